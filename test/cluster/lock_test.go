package cluster

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

// newSchedulingVictim has a message to the administrator scheduled, on a node with a clock file.
func newSchedulingVictim(t *testing.T) (v *victim, later func()) {
	clock := filepath.Join(t.TempDir(), "clock")
	c := newRevocationCluster(t, 1, harness.ClusterOptions{
		Env: func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }})
	v = c.newVictim(t, "ann")
	v.schedule("admin")
	return v, func() {
		// Messages go out in the order of their times, so Bob's shows that Ann's was dealt with.
		bob := c.newVictim(t, "bob")
		bob.schedule("bob")
		c.SetClock(clock, 5*time.Hour)
		n := c.Nodes[0]
		n.Wait("Bob's message", func() bool { return n.MailboxSize("bob", "INBOX") == 1 })
		if inbox := strings.Join(n.InboxOf("admin@"+domain), ""); strings.Contains(inbox, "Scheduled") {
			t.Error("the scheduled message was sent")
		}
	}
}

func (v *victim) schedule(to string) {
	v.post(v.browser, "/mail/compose", "do", "later:later", "to", to+"@"+domain, "subject", "Scheduled")
}

func TestDisabledAccountSendsNoScheduledMail(t *testing.T) {
	t.Parallel()
	v, later := newSchedulingVictim(t)
	v.run("account disable $address")
	later()
}

func TestLock(t *testing.T) {
	t.Parallel()
	v, later := newSchedulingVictim(t)
	n := v.Nodes[0]
	for _, line := range []string{
		"forward add $address thief@other.example --keep", "alias add sales@" + domain + " $address",
		"calendar add $address Work", "calendar share $address Work admin@" + domain + " read",
		"database add own --owner $address", "database grant own admin@" + domain + " read",
		"route set other.example 127.0.0.1:" + harness.Port(freeport.Addr(t)),
	} {
		v.run(line)
	}
	link, err := url.Parse(v.field(v.run("calendar publish $address Work"), "url"))
	v.must(err)
	_, _, inbox := v.browser.Ask("/mail")
	v.post(v.browser, "/mail/settings/sharing", "level", "send", "address", "admin@"+domain,
		"mailbox", path.Base(inbox))
	v.run("site grant $name $address owner")
	v.post(v.browser, "/mail/settings/filters", "do", "add", "subject", "invoice",
		"forward", "thief@other.example")
	submission, err := n.Login(v.address)
	v.must(err)
	defer submission.Close()
	from := "sales@" + domain // not what 'queue list --from' would be asked for
	_, err = submission.Post(from, harness.PlainMessage(from, "x@other.example", "spam"), [2]string{}, "x@other.example")
	v.must(err)
	n.Wait("the first attempt", func() bool { return n.Queue().Recipients[0].Attempts > 0 })

	var locked struct {
		Sessions, Tokens, Links, Scheduled, Held int
		AppPasswords                             int `json:"app_passwords"`
		Review                                   []struct{ Kind, Name, Detail string }
	}
	v.must(json.Unmarshal(v.run("account lock $address"), &locked))
	want := "{1 1 1 1 1 1 [{forward thief@other.example } {rule #1 forward thief@other.example, stop} " +
		"{folder-share INBOX admin@test.example: eilrstw} " +
		"{delegate admin@test.example } {collection-share Work admin@test.example: read} " +
		"{device 127.0.1.1/32 } {database-grant own admin@test.example: read} " +
		"{site-role ann ann@test.example: owner}]}"
	if got := fmt.Sprint(locked); got != want {
		t.Errorf("locked:\n%s\nwant:\n%s", got, want)
	}
	if held := n.Queue("--state", "held").Recipients; len(held) != 1 {
		t.Errorf("held: %+v", held)
	}

	// Nothing that the thief knows works once the account is enabled again.
	v.run("account disable $address --undo")
	for _, credential := range sqlCredentials {
		(&liveConnection{victim: v, credential: credential, node: n}).request("401", "GET /status", "localhost")
	}
	if status, _, _ := v.browser.Ask(link.Path); status != http.StatusNotFound || v.browser.In() {
		t.Errorf("the calendar's link answers %d, or the session still holds", status)
	}
	later()

	admin := n.Caller(t).Enter("admin", password)
	page := v.post(admin, "/admin/accounts/"+v.address, "do", "account-lock", "address", v.address, "sure", "1")
	if !strings.Contains(page, "Still in effect") || !strings.Contains(page, "Shared folder") ||
		v.field(v.run("account show $address"), "disabled") != "true" {
		t.Errorf("after the button:\n%s", page)
	}
}

// An upload may take half an hour; its token is checked again at the end.
func TestDeploymentEndsWithItsToken(t *testing.T) {
	t.Parallel()
	v := newRevocationCluster(t, 1, harness.ClusterOptions{}).newVictim(t, "ann")
	v.secrets[byToken] = v.field(v.run("site token add $name ci"), "token")
	var site bytes.Buffer
	files := zip.NewWriter(&site)
	_, err := files.Create("index.html")
	v.must(errors.Join(err, files.Close()))
	c := &liveConnection{victim: v, credential: byToken, node: v.Nodes[0]}
	c.request("100", "POST /api/sites/ann/deploy", "localhost", "Expect: 100-continue",
		fmt.Sprint("Content-Length: ", site.Len()))
	v.run("site token remove $name ci")
	c.conn.Write(site.Bytes())
	c.await("HTTP/1.1 401")
}
