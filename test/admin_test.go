package test

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/await"
)

// form is a form of the administration, by the action that it asks for.
func form(action string) string { return fmt.Sprintf(`form:has([name=do][value="%s"])`, action) }

// send fills in a form and sends it, and waits until the page says that it is done.
func (b *browser) send(action, done string, fields ...string) {
	b.t.Helper()
	b.do("open "+action, chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector('%s').closest("details")?.setAttribute("open", "")`, form(action))))
	for i := 0; i+1 < len(fields); i += 2 {
		b.do("fill in "+fields[i], chromedp.SetValue(form(action)+" [name="+fields[i]+"]", fields[i+1]))
	}
	b.do("send "+action, chromedp.Click(
		form(action)+":not(.saves [data-save]) button:not([type=button]), "+
			".savebar:not([hidden]) .primary"))
	b.text(done)
}

// An administrator adds a domain, accounts and addresses, looks for a message and reads the audit log, in the browser and with the
// real operations behind it; then somebody who administers one domain sees only that. Without script all of it works too.
func TestBrowserAdministration(t *testing.T) {
	t.Parallel()
	n, _ := newTLSNode(t, "--resolver", "off")
	b := newBrowser(t, n)
	b.withoutScript()
	b.open("/admin")
	b.logIn("admin@"+domain, password)
	b.text("Overview")
	b.open("/admin/domains")
	b.send("domain-add", "Added. Publish its DNS records now: second.example", "domain", "second.example")
	b.open("/admin/accounts")
	b.send("account-add", "Copy it now: it is not shown again.", "address", "dora@second.example")
	if made := b.says("pre.paste"); !n.imapOpens("dora@second.example", made) {
		t.Errorf("the password %q that was made up does not open IMAP", made)
	}
	b.send("account-add", "already exists", "address", "dora@second.example", "password", password)
	b.open("/admin/accounts/dora@second.example")
	b.send("account-password", "all browsers are logged out", "password", password)
	b.send("forward-set", "Saved: dora@second.example", "targets", "dora@example.com")
	b.open("/admin/addresses")
	b.send("alias-add", "Added: info@second.example", "address", "info@second.example", "targets", "dora@second.example")
	b.send("group-add", "Added: team@second.example", "address", "team@second.example", "members", "dora@second.example")
	b.send("alias-remove", "Remove abuse@second.example?")
	b.do("be sure", chromedp.Click("main button.danger"))
	b.text("Removed: abuse@second.example")
	b.open("/admin/domains/second.example")
	b.text("v=DKIM1")
	b.send("administrator", "Changed for dora@second.example", "address", "dora@second.example")
	n.wait("in the audit log", func() bool { // which is written every two seconds
		return strings.Contains(string(n.command("", "sql", "-d", "mail", "-c", "SELECT operation FROM audit")), "alias.remove")
	})
	b.open("/admin/audit?operation=alias&subject=info")
	b.text("alias.add")
	if text := b.says("tbody"); strings.Contains(text, "alias.remove") || strings.Contains(text, "domain.add") {
		t.Errorf("the filter lets through %s", text)
	}

	dora := newBrowser(t, n)
	dora.open("/admin")
	dora.logIn("dora@second.example", password)
	dora.text("second.example")
	dora.open("/admin/accounts/dora@second.example")
	dora.text("Remove with all mail")
	dora.open("/admin/accounts/admin@" + domain)
	dora.text("There is no such page")
	dora.open("/admin/cluster")
	dora.text("has no access")
}

// Mail that cannot be sent is found in the queue, held, tried and dropped, with script and without; its trace tells of that.
func TestBrowserQueue(t *testing.T) {
	t.Parallel()
	n := &node{t: t, data: t.TempDir(), flags: []string{"--resolver", "off"}, listen: map[string]string{"smtp": free(t), "imap": free(t), "http": free(t), "submission": free(t), "https": free(t)}}
	n.command(password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.command("", "route", "set", "*", free(t), "--tls", "none") // nobody listens there
	tool := client{t, t.TempDir()}
	for _, to := range []string{"one@example.com", "two@example.com", "three@example.net"} {
		tool.run("swaks", "--server", n.at("submission"), "--auth", "PLAIN", "--auth-user", "admin@"+domain, "--auth-password", password, "--from", "admin@"+domain, "--to", to)
	}
	b := newBrowser(t, n)
	b.open("/admin/queue")
	b.logIn("admin@"+domain, password)
	b.text("three@example.net")
	b.do("only one domain", chromedp.SetValue(".filter [name=domain]", "example.com"), chromedp.Click(".filter button"))
	b.gone("three@example.net")
	b.do("hold all that match", chromedp.Click("tv-pick input"), chromedp.Click(`[value="queue-hold"]`))
	b.text("They are held.")
	b.shots("admin-queue")
	b.open("/admin/queue?state=held")
	b.text("two@example.com")
	b.gone("three@example.net")

	b.withoutScript()
	b.open("/admin/queue?domain=example.com")
	b.do("drop all that match", chromedp.Click("form [name=all]"), chromedp.Click(`[value="queue-drop"]`))
	b.text("Their senders get a bounce.")
	b.do("be sure", chromedp.Click("main button.danger"))
	b.text("They are dropped.")
	n.wait("rid of what was dropped", func() bool { return !strings.Contains(string(n.command("", "queue", "list")), "two@example.com") }) // once its sender has the report
	b.open("/admin/queue")
	b.text("three@example.net")
	b.gone("two@example.com")
	b.open("/admin/trace?q=one@example.com")
	b.text("Dropped for one@example.com")
}

// gone waits until the page does not say something any more.
func (b *browser) gone(what string) {
	b.t.Helper()
	b.absentFrom("body", what)
}

// A node is invited in the browser, joins by the command that is shown there, appears on the page that is open, leads, and is taken out.
// Then one of two nodes is gone: the other says so, shows everything and changes nothing.
func TestBrowserCluster(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, clusterOptions{more: []string{"https"}, flags: []string{"--resolver", "off"}})
	first := c.nodes[0]
	b := newBrowser(t, first)
	b.open("/admin/cluster")
	b.logIn("admin@"+domain, password)
	b.text("Add a server")
	join := func() (*node, string) {
		t.Helper()
		b.open("/admin/cluster")
		b.send("invite", "trivet cluster join")
		command := strings.Fields(b.says("tv-copy pre"))
		n := &node{t: t, data: filepath.Join(t.TempDir(), "data"), flags: first.flags,
			listen: map[string]string{"smtp": free(t), "imap": free(t), "http": free(t), "https": free(t), "cluster": free(t)}}
		out, err := exec.Command(binary, append(command[1:], "--data", n.data, "--listen", n.listenFlag(), "--json")...).CombinedOutput()
		var joined struct{ Node string }
		if err != nil || json.Unmarshal(out, &joined) != nil {
			t.Fatalf("%v: %s", err, out)
		}
		n.start()
		t.Cleanup(n.stop)
		b.text(joined.Node) // by itself
		c.nodes = append(c.nodes, n)
		c.settle()
		return n, joined.Node
	}
	second, name := join()
	b.open("/admin/cluster")
	b.shots("admin-cluster")
	b.do("make it lead", chromedp.Click(`button[name=node][value="`+name+`"]:not(.danger)`))
	b.text("New leader: " + name)
	if s, err := first.status(); err != nil || s.Leader != name {
		t.Errorf("%s leads, %v", s.Leader, err)
	}
	b.open("/admin/cluster")
	b.do("nobody asks in a test", chromedp.Evaluate[chromedp.Void]("window.confirm = () => true"), chromedp.Click(`button.danger[value="`+name+`"]`))
	b.text("Removed: " + name)
	b.open("/admin/cluster")
	b.gone(name)
	second.stop()
	c.nodes = c.nodes[:1]
	c.settle()

	third, _ := join()
	third.kill()
	await.True(t, "the loss of the quorum", func() bool { return !first.ready() })
	for page, want := range map[string]string{"": "Not ready", "/domains": domain, "/domains/" + domain: "v=DKIM1", "/accounts": "admin@" + domain, "/accounts/admin@" + domain: "New password",
		"/addresses": "postmaster@", "/queue": "The queue is empty", "/spam": "Policies", "/reports": "No reports yet", "/cluster": "not ready", "/certificates": "mail.", "/settings": "Preview changes", "/audit": "cluster.invite"} {
		b.open("/admin" + page)
		b.text("Nothing can be changed")
		b.text(want)
	}
	b.shots("admin-no-quorum")
	b.open("/admin/domains")
	b.send("domain-add", "wait until a majority", "domain", "late.example")
	third.start()
	c.settle()
	b.open("/admin/domains")
	b.gone("Nothing can be changed")
	b.gone("late.example")
}

// Backups are scheduled, made and checked in the browser, and a certificate of one's own is uploaded there.
func TestBrowserBackupsAndCertificate(t *testing.T) {
	t.Parallel()
	n, _ := newTLSNode(t, "--resolver", "off")
	b := newBrowser(t, n)
	b.open("/admin/backups")
	b.logIn("admin@"+domain, password)
	b.text("No backups are scheduled")
	b.send("backup-set", "is not an absolute path", "where", "backups")
	shelf := filepath.Join(t.TempDir(), "backups")
	b.send("backup-set", "The schedule is saved", "where", shelf)
	b.until(`document.querySelectorAll("[data-again=backups] tbody tr").length === 1`) // by itself
	b.do("check", chromedp.Click(form("backup-check")+" button"))
	b.text("The check begins within seconds")
	b.text("intact")
	latest := func() string {
		t.Helper()
		var all []struct{ ID string }
		if err := json.Unmarshal(n.command("", "backup", "list", shelf), &all); err != nil || len(all) == 0 {
			t.Fatalf("%d backups, %v", len(all), err)
		}
		return all[len(all)-1].ID
	}
	first := latest()
	b.do("once more", chromedp.Click(form("backup-now")+" button"))
	n.wait("backing up again", func() bool { return latest() != first }) // the last one of a day is kept
	b.shots("admin-backups")
	b.do("a key", chromedp.Click(form("backup-key")+" button"))
	b.text("AGE-SECRET-KEY-")
	b.until(`document.querySelector("[name=recipients]").value.startsWith("age1")`)

	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	if out, err := tool(t, "", "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30", "-subj", "/CN=own.test.example",
		"-addext", "subjectAltName=DNS:own.test.example", "-keyout", key, "-out", cert); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b.open("/admin/certificates")
	upload := func(first, second, says string) {
		t.Helper()
		at := form("certificate-import")
		b.do("upload", chromedp.SetUploadFiles(at+" [name=certificate]", []string{first}), chromedp.SetUploadFiles(at+" [name=key]", []string{second}), chromedp.Click(at+" button"))
		b.text(says)
	}
	upload(key, cert, "use PEM files")
	upload(cert, key, "The certificate is in use")
	if out, _ := tool(t, "", "openssl", "s_client", "-connect", n.at("https"), "-servername", "own.test.example"); !strings.Contains(out, "CN = own.test.example") {
		t.Errorf("shown:\n%s", out)
	}
	if out, _ := tool(t, "", "openssl", "s_client", "-connect", n.at("https"), "-servername", "mail."+domain); strings.Contains(out, "CN = own.test.example") {
		t.Error("it is shown for names that it does not have")
	}
	b.do("nobody asks in a test", chromedp.Evaluate[chromedp.Void]("window.confirm = () => true"), chromedp.Click(form("certificate-remove")+" button"))
	b.text("Removed: own.test.example")
}
