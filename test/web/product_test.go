package web

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// productBrowser returns a node with the account bob and the database shop, and a browser of who.
func productBrowser(t *testing.T, who string) (harness.Office, *browser.Browser) {
	n, _ := harness.NewTLSNode(t, "--resolver", "off")
	n.Command(password, "account", "add", "bob@"+domain, "--password-stdin")
	n.Command("", "database", "add", "shop", "--dialect", "auto")
	b := browser.New(t, n)
	b.Open("/account")
	b.LogIn(who+"@"+domain, password)
	b.Text("Storage used")
	return harness.Office{Node: n}, b
}

// besideField waits until an invalid field is described by a visible text.
func besideField(b *browser.Browser, name, text string) {
	b.T.Helper()
	b.Until(fmt.Sprintf(`((field) => !!field?.checkVisibility() && !!document.getElementById(
		field.getAttribute("aria-describedby").split(" ")[0])?.innerText.includes(%q))(
		document.querySelector("[name=%s][aria-invalid]"))`, text, name))
}

// A form shows what a second client has changed meanwhile. Saving again keeps the changes of both.
func TestBrowserConflictingChanges(t *testing.T) {
	t.Parallel()
	n, b := productBrowser(t, "admin")
	run := func(line string) string {
		return string(n.Command("Back soon", strings.Fields(strings.ReplaceAll(line, "@", "@"+domain))...))
	}
	run("group add team@ admin@")
	run("site add club --host www.one.example")
	const saveBar = ".saves .savebar .primary"

	b.Open("/admin/addresses/team@" + domain)
	n.Command("", "group", "set", "team@"+domain, "--join", "near@far.example")
	b.Send("group-set", "Saved", "name", "Crew")
	n.Has(run("group list"), "Crew", "near@far.example") // different fields merge

	for _, c := range []struct {
		page, field, typed, button string
		other, changed, shown      string
		check, kept                string
	}{
		{"/admin/addresses/team@", "members", "far@far.example", saveBar,
			"group set team@ --join bob@", "members", "bob@", "group list", ""},
		{"/admin/addresses/alias/abuse@", "targets", "far@far.example", saveBar,
			"alias set abuse@ bob@", "targets", "bob@", "alias show abuse@", ""},
		{"/mail/settings/vacation", "text", "On leave", "[value=on]",
			"vacation set admin@ --subject Away", "text", "Back soon", "vacation show admin@", "Away"},
		{"/sites/club/settings", "hosts", "www.two.example", saveBar,
			"site configure club --host www.three.example", "hosts", "three", "site show club", ""},
		{"/sql/shop/mail", "addresses", "admin@" + domain, "[value=outbox]", // not sent by script
			"database outbox shop --send-from bob@", "addresses", "bob@", "database mail shop", ""},
	} {
		b.Open(strings.ReplaceAll(c.page, "@", "@"+domain))
		b.Do("type", chromedp.SetValue("(//*[@name='"+c.field+"'])[1]", c.typed))
		run(c.other)
		b.Do("save", browser.Click(c.button))
		besideField(b, c.changed, c.shown)
		n.Has(run(c.check), "!"+c.typed)
		b.Shots("conflict-" + c.field)
		b.Do("save again", chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`document.querySelector(%q).click()`, c.button)))
		b.Until(`!document.querySelector("[aria-invalid]")`)
		n.Has(run(c.check), c.typed, c.kept)
	}

	n.Command("", "sql", "-d", "shop", "-c",
		"INSERT INTO mail_outbox (recipient, subject, text) VALUES ('nobody@"+domain+"', 's', 't')")
	v := n.Visitor("admin@" + domain)
	n.Wait("the count", func() bool { return strings.Contains(v.Get("/sql/shop/mail"), "<code>bounced</code> 1") })
	b.Open("/sql/shop/mail")
	b.Text("INSERT INTO mail_outbox")
	b.Accessible(browser.Checker(t), "outbox")

	b.Open("/admin/addresses/team@" + domain)
	run("group remove team@")
	b.Send("group-set", "removed elsewhere", "name", "Late")
}

func TestBrowserErrorsBesideFields(t *testing.T) {
	t.Parallel()
	_, b := productBrowser(t, "admin")
	speak(b, "de")
	b.Open("/admin/addresses")
	b.Send("alias-add", "gibt es hier nicht", "address", "info@"+domain, "targets", "nobody@"+domain)
	besideField(b, "targets", "nobody@")
	b.Send("alias-add", "schon vergeben", "address", "bob@"+domain, "targets", "admin@"+domain)
	besideField(b, "address", "schon vergeben")
	b.Until(`!document.querySelector("[name=targets][aria-invalid]")`)
	b.Accessible(browser.Checker(t), "field-error")

	b.WithoutScript()
	b.Open("/account/webhooks")
	b.Do("add a hook", chromedp.SetValue("[name=name]", "Mein CRM"),
		chromedp.SetValue("[name=url]", "https://crm.example/"), browser.Click("main .primary"))
	besideField(b, "name", "Kleinbuchstaben")
	b.Gone("lower-case")
	b.Open("/account")
	b.Unfold("#password")
	b.Do("mistype", chromedp.SetValue("#password [name=current]", password), chromedp.SetValue("[name=new]", "one password"),
		chromedp.SetValue("[name=again]", "another"), browser.Click("#password .primary"))
	besideField(b, "again", "Passwörter")
	b.Open("/login?again")
	b.LogIn("bob@"+domain, "mistyped")
	besideField(b, "password", "falsch")
}

// Somebody who only uses mail finds all settings in one frame, and nothing about databases on the way.
func TestBrowserOnePlaceForSettings(t *testing.T) {
	t.Parallel()
	n, b := productBrowser(t, "bob")
	b.Until(`![...document.links].some((a) => a.checkVisibility() && /sql|sites|hooks/.test(a.pathname))`)
	b.Follow("Connect a mail client")
	b.Text("port " + harness.Port(n.At("imaps")))

	n.Command("", "database", "grant", "shop", "bob@"+domain, "own")
	v := n.Visitor("bob@" + domain)
	for neighbour, pages := range map[string]string{
		"/account/connect": "/account/security /account/connections /account/devices /account/webhooks " +
			"/mail/settings /mail/settings/sieve /mail/fetching /calendar/settings",
		"/sql/shop/dashboard": "/sql/shop /sql/shop/mail /sql/shop/restore /sql/shop/schedules /sql/shop/files",
	} {
		for page := range strings.FieldsSeq(pages) {
			n.Has(v.Get(page), `id="user-menu"`, `href="/sql"`, `href="`+neighbour+`"`, `href="`+page+`" data-plain aria-current`)
			if size := firstLoad(t, v, page); size > 60_000 {
				t.Errorf("the first load of %s has %d bytes", page, size)
			}
		}
	}
	for words, page := range map[string]string{
		"sieve": "/mail/settings/sieve", "signature": "/mail/settings", "password": "/account#password",
		"2FA": "/account/security", "out of office": "/mail/settings/vacation", "iphone": "/account/connect",
		"forgot password": "/docs/howto/credentials#a-forgotten-password",
	} {
		n.Has(v.Get("/search?q="+url.QueryEscape(words)), `href="`+page+`"`, "!/admin/")
	}
	n.Has(n.Visitor("admin@"+domain).Get("/search?q=add+user"), `href="/admin/accounts"`)

	b.Open("/account/connect")
	b.Press("gt")
	b.Until(`!!document.querySelector('[data-key="gt"][aria-current]')`)
	b.Open("/mail/settings/keys")
	b.Press("c")
	b.Until(`location.pathname === "/mail/compose" && document.readyState === "complete"`)
	b.As(browser.OtherLooks[0], "compose")
	b.Until(`document.querySelector("#write h1").checkVisibility()`)

	const mayLeave = `dispatchEvent(new Event("beforeunload", { cancelable: true }))`
	b.Open(editorPage)
	b.Until(mayLeave)
	b.Do("write a script", chromedp.SetValue("[name=source]", "keep;"))
	b.Until("!" + mayLeave)
	b.Do("check it", browser.Click("[value=check]"), chromedp.WaitVisible(".notice.ok"))
	b.Until("!" + mayLeave)
}

// firstLoad returns the bytes that are sent for a page and the assets that it names.
func firstLoad(t *testing.T, v harness.Visitor, page string) (total int64) {
	paths := map[string]bool{page: true}
	for _, found := range regexp.MustCompile(`(?:src|href)="(/assets/[^"#]+)`).FindAllStringSubmatch(v.Get(page), -1) {
		paths[found[1]] = true
	}
	for path := range paths {
		request, _ := http.NewRequest(http.MethodGet, v.URL(path), nil)
		request.Header.Set("Accept-Encoding", "gzip")
		response, err := v.Client.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		size, _ := io.Copy(io.Discard, response.Body)
		response.Body.Close()
		total += size
	}
	return total
}
