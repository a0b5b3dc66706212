package web

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/freeport"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// An administrator adds a domain, accounts and addresses, looks for a message and reads the audit log, in the browser and with the
// real operations behind it; then somebody who administers one domain sees only that. Without script all of it works too.
func TestBrowserAdministration(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	b := browser.New(t, n)
	b.WithoutScript()
	b.Open("/admin")
	b.LogIn("admin@"+domain, password)
	b.Text("Overview")
	b.Open("/admin/domains")
	b.Send("domain-add", "Added. Publish its DNS records now: second.example", "domain", "second.example")
	b.Open("/admin/accounts")
	b.Send("account-add", "Copy it now: it is not shown again.", "address", "dora@second.example")
	if made := b.TextOf("pre.paste"); !n.IMAPOpens("dora@second.example", made) {
		t.Errorf("the password %q that was made up does not open IMAP", made)
	}
	b.Send("account-add", "the address is in use", "address", "dora@second.example", "password", password)
	b.Open("/admin/accounts/dora@second.example")
	b.Send("account-password", "all browsers are logged out", "password", password)
	b.Send("forward-set", "Saved: dora@second.example", "targets", "dora@example.com")
	b.Open("/admin/addresses")
	b.Send("alias-add", "Added: info@second.example", "address", "info@second.example", "targets", "dora@second.example")
	b.Send("group-add", "Added: team@second.example", "address", "team@second.example", "members", "dora@second.example")
	b.Send("alias-remove", "Remove abuse@second.example?")
	b.Do("be sure", browser.Click("main button.danger"))
	b.Text("Removed: abuse@second.example")
	b.Open("/admin/domains/second.example")
	b.Text("v=DKIM1")
	b.Send("administrator", "Changed for dora@second.example", "address", "dora@second.example")
	n.Wait("in the audit log", func() bool { // which is written every two seconds
		return strings.Contains(string(n.Command("", "sql", "-d", "mail", "-c", "SELECT operation FROM audit")), "alias.remove")
	})
	b.Open("/admin/audit?operation=alias&subject=info")
	b.Text("alias.add")
	if text := b.TextOf("tbody"); strings.Contains(text, "alias.remove") || strings.Contains(text, "domain.add") {
		t.Errorf("the filter lets through %s", text)
	}

	dora := browser.New(t, n)
	dora.Open("/admin")
	dora.LogIn("dora@second.example", password)
	dora.Text("second.example")
	dora.Open("/admin/accounts/dora@second.example")
	dora.Do("open the menu", browser.Click(".head .menu summary"), browser.Click(`[href="?open=remove"]`))
	dora.Text("Remove with all mail")
	dora.Open("/admin/accounts/admin@" + domain)
	dora.Text("There is no such page")
	dora.Open("/admin/cluster")
	dora.Text("has no access")
}

// Mail that cannot be sent is found in the queue, held, tried and dropped, with script and without; its trace tells of that.
func TestBrowserQueue(t *testing.T) {
	t.Parallel()
	n := &harness.Node{T: t, Data: t.TempDir(), Flags: []string{"--resolver", "off"}, Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t), "submission": freeport.Addr(t), "https": freeport.Addr(t)}}
	n.Command(password, "setup", "admin@"+domain, "--password-stdin", "--listen", n.ListenFlag())
	n.Start()
	t.Cleanup(n.Stop)
	n.Command("", "route", "set", "*", freeport.Addr(t), "--tls", "none") // nobody listens there
	tool := harness.Client{T: t, Home: t.TempDir()}
	for _, to := range []string{"one@example.com", "two@example.com", "three@example.net"} {
		tool.Run("swaks", "--server", n.At("submission"), "--auth", "PLAIN", "--auth-user", "admin@"+domain, "--auth-password", password, "--from", "admin@"+domain, "--to", to)
	}
	b := browser.New(t, n)
	b.Open("/admin/queue")
	b.LogIn("admin@"+domain, password)
	b.Text("three@example.net")
	b.Do("only one domain", chromedp.SetValue(".filter [name=domain]", "example.com"), browser.Click(".filter button"))
	b.Gone("three@example.net")
	b.Do("hold all that match", browser.Click("tv-pick input"), browser.Click(`[value="queue-hold"]`))
	b.Text("They are held.")
	b.Shots("admin-queue")
	b.Open("/admin/queue?state=held")
	b.Text("two@example.com")
	b.Gone("three@example.net")

	b.WithoutScript()
	b.Open("/admin/queue?domain=example.com")
	b.Do("drop all that match", browser.Click("form [name=all]"), browser.Click(`[value="queue-drop"]`))
	b.Text("Their senders get a bounce.")
	b.Do("be sure", browser.Click("main button.danger"))
	b.Text("They are dropped.")
	n.Wait("rid of what was dropped", func() bool { return !strings.Contains(string(n.Command("", "queue", "list")), "two@example.com") }) // once its sender has the report
	b.Open("/admin/queue")
	b.Text("three@example.net")
	b.Gone("two@example.com")
	b.Open("/admin/trace?q=one@example.com")
	b.Text("Dropped for one@example.com")
}

// A node is invited in the browser, joins by the command that is shown there, appears on the page that is open, leads, and is taken out.
// Then one of two nodes is gone: the other says so, shows everything and changes nothing.
func TestBrowserCluster(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"https"}, Flags: []string{"--resolver", "off"}})
	first := c.Nodes[0]
	b := browser.New(t, first)
	b.Open("/admin/cluster")
	b.LogIn("admin@"+domain, password)
	b.Text("Add a server")
	join := func() (*harness.Node, string) {
		t.Helper()
		b.Open("/admin/cluster")
		b.Send("invite", "trivet cluster join")
		command := strings.Fields(b.TextOf("tv-copy pre"))
		n := &harness.Node{T: t, Data: filepath.Join(t.TempDir(), "data"), Flags: first.Flags,
			Listen: map[string]string{"smtp": freeport.Addr(t), "imap": freeport.Addr(t), "http": freeport.Addr(t), "https": freeport.Addr(t), "cluster": freeport.Addr(t)}}
		out, err := exec.Command(harness.Binary, append(command[1:], "--data", n.Data, "--listen", n.ListenFlag(), "--json")...).CombinedOutput()
		var joined struct{ Node string }
		if err != nil || json.Unmarshal(out, &joined) != nil {
			t.Fatalf("%v: %s", err, out)
		}
		n.Start()
		t.Cleanup(n.Stop)
		b.Text(joined.Node) // by itself
		c.Nodes = append(c.Nodes, n)
		c.Settle()
		return n, joined.Node
	}
	second, name := join()
	b.Open("/admin/cluster")
	b.Shots("admin-cluster")
	b.Do("make it lead", browser.Click(`button[name=node][value="`+name+`"]:not(.danger)`))
	b.Text("New leader: " + name)
	if s, err := first.Status(); err != nil || s.Leader != name {
		t.Errorf("%s leads, %v", s.Leader, err)
	}
	b.Open("/admin/cluster")
	b.Do("remove", browser.Click(`button.danger[value="`+name+`"]`), browser.Click("dialog button.danger"))
	b.Text("Removed: " + name)
	b.Open("/admin/cluster")
	b.Gone(name)
	second.Stop()
	c.Nodes = c.Nodes[:1]
	c.Settle()

	third, _ := join()
	third.Kill()
	await.True(t, "the loss of the quorum", func() bool {
		s, err := first.Status()
		return err == nil && s.Leader == "" && !first.Ready()
	})
	for page, want := range map[string]string{"": "Not ready", "/domains": domain, "/domains/" + domain: "v=DKIM1", "/accounts": "admin@" + domain, "/accounts/admin@" + domain: "Last login",
		"/addresses": "postmaster@", "/queue": "The queue is empty", "/spam": "Policies", "/reports": "No reports yet", "/cluster": "not ready", "/certificates": "mail.", "/settings": "All settings as text", "/audit": "cluster.invite"} {
		b.Open("/admin" + page)
		b.Text("Nothing can be changed")
		b.Text(want)
	}
	b.Shots("admin-no-quorum")
	b.Open("/admin/domains")
	b.Send("domain-add", "wait until a majority", "domain", "late.example")
	third.Start()
	c.Settle()
	b.Open("/admin/domains")
	b.Gone("Nothing can be changed")
	b.Gone("late.example")
}

// Backups are scheduled, made and checked in the browser, and a certificate of one's own is uploaded there.
func TestBrowserBackupsAndCertificate(t *testing.T) {
	t.Parallel()
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	b := browser.New(t, n)
	b.Open("/admin/backups")
	b.LogIn("admin@"+domain, password)
	b.Text("No backups are scheduled")
	b.Send("backup-set", "is not an absolute path", "where", "backups")
	shelf := filepath.Join(t.TempDir(), "backups")
	b.Send("backup-set", "The schedule is saved", "where", shelf)
	b.Until(`document.querySelectorAll("main tbody tr").length === 1`) // by itself
	b.Do("check", browser.Click(browser.Form("backup-check")+" button"))
	b.Text("The check begins within seconds")
	b.Text("intact")
	latest := func() string {
		t.Helper()
		var all []struct{ ID string }
		if err := json.Unmarshal(n.Command("", "backup", "list", shelf), &all); err != nil || len(all) == 0 {
			t.Fatalf("%d backups, %v", len(all), err)
		}
		return all[len(all)-1].ID
	}
	first := latest()
	b.Do("once more", browser.Click(browser.Form("backup-now")+" button"))
	n.Wait("backing up again", func() bool { return latest() != first }) // the last one of a day is kept
	b.Shots("admin-backups")

	n.Command(password, "account", "add", "late@"+domain, "--password-stdin")
	b.Open("/admin/backups")
	b.Send("backup-restore", "may be another person", "name", "late@"+domain)
	b.Shots("admin-restore-refused")

	b.Open("/admin/backups")
	b.Do("a key", browser.Click(browser.Form("backup-key")+" button"))
	b.Text("AGE-SECRET-KEY-")
	b.Until(`document.querySelector("[name=recipients]").value.startsWith("age1")`)

	dir := t.TempDir()
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	if out, err := harness.Tool(t, "", "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "30", "-subj", "/CN=own.test.example",
		"-addext", "subjectAltName=DNS:own.test.example", "-keyout", key, "-out", cert); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	b.Open("/admin/certificates")
	upload := func(first, second, says string) {
		t.Helper()
		at := browser.Form("certificate-import")
		b.Do("upload", chromedp.SetUploadFiles(at+" [name=certificate]", []string{first}), chromedp.SetUploadFiles(at+" [name=key]", []string{second}), browser.Click(at+" button"))
		b.Text(says)
	}
	upload(key, cert, "use PEM files")
	upload(cert, key, "The certificate is in use")
	if out, _ := harness.Tool(t, "", "openssl", "s_client", "-connect", n.At("https"), "-servername", "own.test.example"); !strings.Contains(out, "CN = own.test.example") {
		t.Errorf("shown:\n%s", out)
	}
	if out, _ := harness.Tool(t, "", "openssl", "s_client", "-connect", n.At("https"), "-servername", "mail."+domain); strings.Contains(out, "CN = own.test.example") {
		t.Error("it is shown for names that it does not have")
	}
	b.Do("remove", browser.Click(browser.Form("certificate-remove")+" button"), browser.Click("dialog button.danger"))
	b.Text("Removed: own.test.example")
}
