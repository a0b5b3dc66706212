package web

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

func TestNewDomainShowsItsRecords(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, "ann@a.example")
	v := n.Visitor("admin@" + domain)
	n.Has(v.Post("/admin/domains", "do=domain-add&domain=Bücher.Example"),
		"Publish its DNS records", "v=spf1", "._domainkey.xn--bcher-kva.example")
	n.Has(v.Post("/admin/domains/a.example", "do=domain-rename&name=a.example&to=c.example"),
		"_dmarc.c.example")
}

// oldProvider has mail, an event and a contact for ann and bob.
func oldProvider(t *testing.T) harness.Office {
	old := harness.NewOffice(t, "ann@a.example", "bob@a.example")
	for _, name := range []string{"ann", "bob"} {
		old.Mail(harness.Stranger, "mail-of-"+name, name+"@a.example")
		old.Groupware(name+"@a.example", "item-of-"+name)
	}
	return old
}

// imported waits for the end of the wizard's imports, and returns their page.
func imported(v harness.Visitor) (page string) {
	v.Wait("done with the imports", func() bool {
		page = v.Get("/setup/move/import")
		return !strings.Contains(page, "errand-stop")
	})
	return page
}

func TestBrowserWizardMovesIn(t *testing.T) {
	t.Parallel()
	old := oldProvider(t)
	started, _ := harness.NewTLSNode(t, "--resolver", "off")
	n, b := harness.Office{Node: started}, browser.New(t, started)
	next := func(heading string) {
		b.Do("go on", browser.Click(".row.end a.primary"))
		b.Text(heading)
	}
	b.Open("/setup/phone")
	b.LogIn("admin@"+domain, password)
	next("Add your colleagues")
	b.Send("import-apply", "shown only now", "csv", "address,name\nann@"+domain+",Ann Smith")
	if made := b.TextOf(".notice code"); !n.IMAPOpens("ann@"+domain, made) {
		t.Errorf("the password %q does not open IMAP", made)
	}
	b.Shots("move-colleagues")

	next("Import mail, calendars and contacts")
	b.Send("move-begin", "Found 1: 1 imported", "mail", "imap://"+old.At("imap"),
		"calendars", old.URL("/"), "contacts", old.URL("/"),
		`"user:ann@`+domain+`"`, "ann@a.example", `"password:ann@`+domain+`"`, password)
	b.Gone("You can leave this page")
	b.Shots("move-import")

	next("Set up backups")
	b.Send("backup-key", "AGE-SECRET-KEY-")
	file := filepath.Join(t.TempDir(), "file")
	n.Must(os.WriteFile(file, nil, 0o600))
	b.Send("backup-set", "not a directory", "where", file+"/backups") // the key must survive this
	destination := t.TempDir()
	b.Send("backup-set", "If an import ends later", "where", destination)
	b.Do("see the backup", chromedp.WaitVisible("#first-backup .notice.ok"))
	n.Run("backup list "+destination, "age1")
	b.Shots("move-backup")
}

func TestMoveInSeveralAccounts(t *testing.T) {
	t.Parallel()
	old, n := oldProvider(t), harness.NewOffice(t, "ann@a.example", "bob@b.example")
	v := n.Visitor("admin@" + domain)
	form := url.Values{"do": {"move-begin"}, "address": {"ann@a.example", "bob@b.example"},
		"mail": {"imap://" + old.At("imap")}, "calendars": {old.URL("/")}, "contacts": {old.URL("/")}}
	n.Has(v.Post("/setup/move/import", form.Encode()), "400 ", "old password of at least one")
	form.Set("password:ann@a.example", "wrong-canary")
	form.Set("user:bob@b.example", "bob@a.example")
	form.Set("password:bob@b.example", password)
	n.Run("domain administrator a.example ann@a.example")
	n.Has(n.Visitor("ann@a.example").Post("/admin/accounts", form.Encode()), "403 ")

	count := func(page, text string, want int) {
		t.Helper()
		if got := strings.Count(page, text); got != want {
			t.Errorf("%d times %q in %s", got, text, page)
		}
	}
	v.Post("/setup/move/import", form.Encode())
	page := n.Has(imported(v), "does not accept this user name", "!canary")
	count(page, "tick fail", 3)
	count(page, "Found 1: 1 imported", 3)

	form.Set("password:ann@a.example", password)
	v.Post("/setup/move/import", form.Encode())
	page = n.Has(imported(v), "!tick fail")
	count(page, "0 imported, 1 already here", 3)
	for name, address := range map[string]string{"ann": "ann@a.example", "bob": "bob@b.example"} {
		n.Has(n.IMAP(address, password, "SELECT INBOX", "FETCH 1 ENVELOPE"), "1 EXISTS", "mail-of-"+name)
		owner := n.Visitor(address)
		n.Has(owner.Get("/contacts"), "item-of-"+name)
		n.Run("calendar list "+address, `"objects":1`)
	}
}

func TestMoveInPinsACertificate(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"imaps"}}, "ann").Nodes[0]}
	v, ann := n.Visitor("admin@"+domain), "ann@"+domain
	form := url.Values{"do": {"move-begin"}, "mail": {"imaps://" + n.At("imaps")}, "address": {ann},
		"user:" + ann: {"admin@" + domain}, "password:" + ann: {password}}
	v.Post("/setup/move/import", form.Encode())
	_, pin, _ := strings.Cut(n.Has(imported(v), "tick fail"), `name="pin" value="`)
	pin, _, _ = strings.Cut(pin, `"`)
	form.Set("pin", pin)
	v.Post("/setup/move/import", form.Encode())
	n.Has(imported(v), "tick ok", "!tick fail")
}

func TestMoveInCanBeStopped(t *testing.T) {
	t.Parallel()
	asked := make(chan struct{}, 1)
	slow := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		asked <- struct{}{}
		<-r.Context().Done()
	}))
	t.Cleanup(slow.Close)
	v := harness.NewOffice(t, "ann@a.example").Visitor("admin@" + domain)
	form := "do=move-begin&address=ann@a.example&password:ann@a.example=x&calendars=" + slow.URL +
		"&contacts=" + slow.URL
	v.Post("/setup/move/import", form)
	v.Wait("importing", func() bool { return len(asked) > 0 })
	v.Has(v.Post("/setup/move/import", form), "429 ", "Waiting.")
	v.Post("/setup/move/import", "do=errand-stop")
	v.Has(imported(v), "It was stopped.", "!Waiting.", "!tick ok")
}
