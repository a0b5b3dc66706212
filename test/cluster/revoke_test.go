package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"trivet/auth"
	"trivet/test/internal/harness"
)

// closingTime bounds the wait for a connection to be closed. It leaves a busy machine more than the
// two seconds that auth's tests hold to, but less than any periodic check takes.
const closingTime = 10 * time.Second

// revocation is a row of the table: a way to take a right away.
type revocation struct {
	name    string
	prepare func(*victim)              // before the connections are opened
	refused func(*liveConnection) bool // those that cannot be opened after that
	revoke  func(*victim)
	ends    func(*liveConnection) bool // all others must stay open
}

func runs(lines ...string) func(*victim) {
	return func(v *victim) {
		for _, line := range lines {
			v.run(line)
		}
	}
}

func everyConnection(*liveConnection) bool { return true }

func openedBy(kinds ...credentialKind) func(*liveConnection) bool {
	return func(c *liveConnection) bool { return slices.Contains(kinds, c.credential) }
}

func using(rights ...usedRight) func(*liveConnection) bool {
	return func(c *liveConnection) bool { return slices.Contains(rights, c.kind.uses) }
}

// An OAuth token belongs to the web session in which it was granted. A device ends with the login.
var passwordOrSession = openedBy(byPassword, bySession, byOAuth, byOAuthDevice)

var revocations = []revocation{
	{name: "disable", revoke: runs("account disable $address"), ends: everyConnection},
	{name: "disable by provisioning", revoke: runs("account set $address --disabled"),
		ends: everyConnection},
	{name: "lock", revoke: runs("account lock $address"), ends: everyConnection},
	{name: "remove", revoke: runs("account remove $address"), ends: everyConnection},
	{name: "end all connections", revoke: runs("account connection remove $address all"),
		ends: everyConnection},
	{name: "rename and release the address", ends: everyConnection,
		revoke: runs("account rename $address new-$address", "alias remove $address")},
	{name: "change the password", revoke: runs("account password $address"), ends: passwordOrSession},
	{name: "change the password on the web", ends: passwordOrSession, revoke: func(v *victim) {
		v.post(v.newBrowser(), "/account/password", "current", password, "new", "another one",
			"again", "another one")
	}},
	{name: "remove the app password", revoke: runs("account app-password remove $address phone"),
		ends: openedBy(byAppPassword)},
	{name: "remove the token", revoke: runs("database token remove $address script"),
		ends: openedBy(byToken)},
	{name: "remove the OAuth client", revoke: runs("sso client remove $name"), ends: openedBy(byOAuth)},
	{name: "revoke the OAuth device", revoke: runs("account device remove $address all"),
		ends: openedBy(byOAuthDevice)},
	{name: "remove the device", revoke: func(v *victim) { v.run("device remove " + v.device) },
		ends: openedBy(byDevice)},
	{name: "end the session", revoke: runs("account session remove $address"),
		ends: openedBy(bySession, byOAuth)},
	{name: "add a second factor", revoke: func(v *victim) { v.addSecondFactor(v.newBrowser()) },
		ends: passwordOrSession},
	{name: "end the opt-out", ends: openedBy(byPassword),
		prepare: func(v *victim) {
			v.addSecondFactor(v.browser)
			v.post(v.browser, "/account/security/choice", "open", "1", "current", password)
		},
		refused: func(c *liveConnection) bool {
			return c.credential == byPassword && !slices.Contains(auth.OptOuts(), c.kind.service)
		},
		revoke: func(v *victim) {
			v.post(v.browser, "/account/security/choice", "open", "0", "current", password)
		}},
	{name: "revoke the grant", revoke: runs("database grant $name $address --revoke"),
		ends: using(usesGrant)},
	{name: "reduce the grant", revoke: runs("database grant $name $address read"),
		ends: using(usesGrant)},
	{name: "drop the database", revoke: runs("database drop $name --yes"), ends: using(usesGrant)},
	{name: "end the share", revoke: func(v *victim) { v.asAdministrator("DELETEACL $name $address") },
		ends: using(usesShare)},
	{name: "reduce the share", revoke: func(v *victim) { v.asAdministrator("SETACL $name $address -e") },
		ends: using(usesShare)},
	{name: "leave the site's group", ends: using(usesSiteRule, usesSiteRole),
		revoke: runs("group set $name-team@" + domain + " --leave $address")},
	{name: "revoke the site role", revoke: runs("site grant $name $address --revoke"),
		ends: using(usesSiteRole)},
	{name: "deny the proxy", revoke: runs("group set blocked@" + domain + " --join $address"),
		ends: using(usesProxyRule)},
	{name: "take nothing away", ends: openedBy(), revoke: runs(
		"account app-password add $address laptop", "account app-password remove $address laptop",
		"database token add $address --name other", "database token remove $address other",
		"database grant $name $address own", "site grant $name $address owner",
		"account rename $address new-$address")},
}

// try opens all connections of a new account, takes the right away, and waits for those that must
// end. It returns the others.
func (r revocation) try(t *testing.T, c *revocationCluster, name string) (left []*liveConnection) {
	v := c.newVictim(t, name)
	if r.prepare != nil {
		r.prepare(v)
	}
	open := v.connect(c.Nodes, r.refused)
	r.revoke(v)
	awaitClosed(t, slices.DeleteFunc(slices.Clone(open), func(c *liveConnection) bool { return !r.ends(c) }))
	return slices.DeleteFunc(open, r.ends)
}

func awaitClosed(t *testing.T, connections []*liveConnection) {
	t.Helper()
	began := time.Now()
	for _, c := range connections {
		select {
		case <-c.closed:
		case <-time.After(time.Until(began.Add(closingTime))):
			if !c.isClosed() {
				t.Errorf("%v is still open", c)
			}
		}
	}
	t.Logf("%d connections ended within %v", len(connections), time.Since(began).Round(time.Millisecond))
}

// TestRevocation crosses every way to take a right away with every kind of open connection.
func TestRevocation(t *testing.T) {
	t.Parallel()
	clock := filepath.Join(t.TempDir(), "clock")
	c := newRevocationCluster(t, 3, harness.ClusterOptions{
		Env: func(int) []string { return []string{"TRIVET_CLOCK_FILE=" + clock} }})
	survivors := make([][]*liveConnection, len(revocations))
	var running sync.WaitGroup
	slots := make(chan struct{}, 4)
	for i, r := range revocations {
		running.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			t.Run(r.name, func(t *testing.T) { survivors[i] = r.try(t, c, fmt.Sprint("user", i)) })
		})
	}
	running.Wait()
	checkSurvivors := func(except func(*liveConnection) bool) {
		for i, left := range survivors {
			for _, c := range left {
				if c.isClosed() && !c.kind.expires && !except(c) {
					t.Errorf("%s: %v was closed", revocations[i].name, c)
				}
			}
		}
	}
	checkSurvivors(openedBy())

	// These rows come last because they concern everybody's OAuth tokens. By their end, every node
	// has also looked at the survivors of the others once more.
	for i, r := range []revocation{
		{name: "revoke the signing key", revoke: runs("sso rotate --revoke"), ends: openedBy(byOAuth, byOAuthDevice)},
		{name: "let the tokens expire", ends: openedBy(byToken, byOAuth),
			prepare: func(v *victim) {
				v.secrets[byToken] = v.field(v.run("database token add $address --valid 1h"), "token")
			},
			revoke: func(*victim) { c.SetClock(clock, 61*time.Minute) }},
	} {
		t.Run(r.name, func(t *testing.T) { r.try(t, c, fmt.Sprint("last", i)) })
	}
	checkSurvivors(openedBy(byOAuth, byOAuthDevice))
}

// A node that is cut off from the majority ends its connections and trusts no credential, until it
// is in contact again.
func TestRevocationWithoutMajority(t *testing.T) {
	t.Parallel()
	c := newRevocationCluster(t, 2, harness.ClusterOptions{Flags: []string{"--max-isolation", "4s"}})
	v, alone := c.newVictim(t, "ann"), c.Nodes[0]
	open := v.connect(c.Nodes[:1], nil)
	c.Nodes[1].Kill()
	alone.Wait("the end of all connections", func() bool {
		return !slices.ContainsFunc(open, func(c *liveConnection) bool { return !c.isClosed() })
	})
	for credential, line := range map[credentialKind]string{
		bySession: "GET /account", byToken: "GET /status", byPassword: "GET /status",
	} {
		request := &liveConnection{victim: v, credential: credential, node: alone}
		request.request("503", line, "localhost")
	}
	(&liveConnection{victim: v, credential: bySession, node: alone}).request("200", "GET /docs", "localhost")
	if alone.IMAPOpens(v.address, password) {
		t.Error("a password opens IMAP")
	}
	c.Nodes[1].Start()
	alone.Wait("a login", func() bool { return alone.IMAPOpens(v.address, password) })
}

// Users see their connections on all nodes, and close one.
func TestConnectionsAreListedAndEnded(t *testing.T) {
	t.Parallel()
	c := newRevocationCluster(t, 2, harness.ClusterOptions{})
	ann, bob := c.newVictim(t, "ann"), c.newVictim(t, "bob")
	ann.catchUp()
	near := &liveConnection{victim: ann, kind: connectionKinds[0], credential: byPassword, node: c.Nodes[0]}
	far := &liveConnection{victim: ann, kind: connectionKinds[0], credential: byAppPassword, node: c.Nodes[1]}
	near.start()
	far.start()
	var listed struct{ Connections []auth.ConnectionInfo }
	ann.must(json.Unmarshal(ann.run("account connection list $address"), &listed))
	all := slices.DeleteFunc(listed.Connections,
		func(c auth.ConnectionInfo) bool { return c.Service != auth.ServiceIMAP })
	if len(all) != 2 || all[0].Node == all[1].Node || all[0].Credential != "password" ||
		all[1].Name != "phone" || all[1].Remote != "127.0.0.1" {
		t.Fatalf("%+v", all)
	}
	id := all[1].ID
	if page := bob.post(bob.browser, "/account/connections", "id", id); strings.Contains(page, id) {
		t.Errorf("another account sees the connection:\n%s", page)
	}
	if status, page, _ := ann.browser.Ask("/account/connections"); status != http.StatusOK ||
		!strings.Contains(page, id) || !strings.Contains(page, "phone") {
		t.Fatalf("the connection is gone after another account has tried to close it:\n%s", page)
	}
	page := ann.post(ann.browser, "/account/connections", "id", id)
	awaitClosed(t, []*liveConnection{far})
	if strings.Contains(page, id) || !strings.Contains(page, all[0].ID) || near.isClosed() {
		t.Errorf("after one was closed:\n%s", page)
	}
	harness.SiteRefused(c.Nodes[0], "it is not open", "account", "connection", "remove", ann.address, id)

	admin, account := c.Nodes[0].Caller(t).Enter("admin", password), "/admin/accounts/"+ann.address
	if _, page, _ := admin.Ask(account); !strings.Contains(page, all[0].ID) {
		t.Errorf("the administration does not list the connection:\n%s", page)
	}
	ann.post(admin, account, "do", "connection-end", "address", ann.address, "id", all[0].ID)
	awaitClosed(t, []*liveConnection{near})
}
