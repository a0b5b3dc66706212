package mail

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/internal/auth/oauth"
	"trivet/internal/protocol/jmap"
	"trivet/internal/protocol/jmap/jmaptest"
	"trivet/test/internal/harness"
)

func TestJMAPJam(t *testing.T) {
	t.Parallel()
	modules := harness.NPMPackage(t, "jmap-jam@0.13.1")
	n, c := harness.NewNode(t, "ann", "bob"), harness.Client{T: t, Home: t.TempDir()}
	script, err := filepath.Abs("testdata/jmap_jam.mjs")
	if err != nil {
		t.Fatal(err)
	}
	tokens := c.Write("tokens", oauth.APIToken("ann@"+domain, password)+"\n"+oauth.APIToken("bob@"+domain, password))
	out := c.Run("node", script, modules, "http://"+n.At("http")+jmap.SessionPath, tokens)
	if !strings.Contains(string(out), "all done") {
		t.Errorf("the script ended early:\n%s", out)
	}
}

// TestJMAPSendingAcrossAFailover uploads on one node, submits on another, and repeats the submission
// on a third after the leader has died. Bob and Carol must each get the message once.
func TestJMAPSendingAcrossAFailover(t *testing.T) {
	t.Parallel()
	c := harness.NewCluster(t, 3, "ann", "bob", "carol")
	leader := c.Leader()
	others := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.Node) bool { return n == leader })
	ann := jmaptest.NewClient(t, "", "ann@"+domain, password)
	ann.Vars["domain"] = domain
	use := func(n *harness.Node) {
		ann.URL = "http://" + n.At("http")
		n.Wait("serving JMAP", func() bool {
			r := ann.Open("GET", jmap.SessionPath, "")
			defer r.Body.Close()
			return r.StatusCode == http.StatusOK
		})
	}
	submit := func(id, to string, seconds int) {
		ann.Call(fmt.Sprintf(`EmailSubmission/set {"accountId": "{{ann}}", "create": {"s": {"identityId": "{{identity}}",
			"emailId": "{{email}}", "envelope": {"mailFrom": {"email": "ann@{{domain}}", "parameters": {"HOLDFOR": "%d"}},
			"rcptTo": [{"email": "%s@{{domain}}"}]}}}}`, seconds, to)).Want(`{"created": {"s": {"id": "` + id + `"}}}`)
	}

	use(leader)
	file := strings.Repeat("0123456789", 30_000)
	ann.Session().Want(`{"primaryAccounts": {"` + jmap.Submission + `": "{{ann}}"}}`)
	ann.Do(http.StatusCreated, "POST", "/jmap/upload/{{ann}}", file).Want(`{"blobId": "{{blob}}"}`)

	use(others[0])
	ann.Call(`Identity/get {"accountId": "{{ann}}"}`).Want(`{"list": [{"id": "{{identity}}"}]}`)
	ann.Call(`Mailbox/query {"accountId": "{{ann}}", "filter": {"role": "drafts"}}`).Want(`{"ids": ["{{drafts}}"]}`)
	ann.Call(`Email/set {"accountId": "{{ann}}", "create": {"m": {"mailboxIds": {"{{drafts}}": true},
		"subject": "failover", "attachments": [{"blobId": "{{blob}}"}]}}}`).Want(`{"created": {"m": {"id": "{{email}}"}}}`)
	submit("{{now}}", "bob", 0)
	submit("{{tomorrow}}", "bob", 86400)
	ann.Call(`EmailSubmission/get {"accountId": "{{ann}}"}`).Want(`{"state": "{{state}}"}`)
	submit("{{soon}}", "carol", 1)
	leader.Kill()

	use(others[1])
	others[1].Arrives("carol@"+domain, "Subject: failover")
	submit("{{now}}", "bob", 0)
	submit("{{soon}}", "carol", 1)
	ann.Call(`EmailSubmission/changes {"accountId": "{{ann}}", "sinceState": "{{state}}"}`).Want(`{"created": ["{{soon}}"]}`)
	if ann.Do(http.StatusOK, "GET", "/jmap/download/{{ann}}/{{blob}}/file", "").Body != file {
		t.Error("the upload has changed")
	}

	leader.Start()
	c.Agree()
	for _, name := range []string{"bob", "carol"} {
		if n := len(leader.InboxOf(name + "@" + domain)); n != 1 {
			t.Errorf("%s has %d messages", name, n)
		}
	}
	if out := leader.Command("", "account", "lock", "ann@"+domain); !strings.Contains(string(out), `"scheduled":1,`) {
		t.Errorf("a lock does not stop the held message: %s", out)
	}
}
