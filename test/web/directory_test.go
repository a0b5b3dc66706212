package web

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/harness"
)

// Colleagues, aliases and groups are offered before any mail was sent, until an administrator turns
// the directory off.
func TestBrowserDomainDirectory(t *testing.T) {
	t.Parallel()
	a := newAgenda(t)
	a.node.Command(password, "account", "add", "sm@"+domain, "--name", "Salma Müller", "--password-stdin")
	a.node.Command("", "alias", "add", "sales@"+domain, "bob@"+domain)
	a.node.Command("", "group", "add", "salsa@"+domain, "ann@"+domain)
	a.node.Command(password, "account", "add", "salon@"+domain, "--password-stdin")
	a.node.Command("", "calendar", "set", "salon@"+domain, "Calendar", "--resource", "room")
	offers := func(path, want string) {
		t.Helper()
		got, err := chromedp.Run(a.Ctx, chromedp.Evaluate[string](
			fmt.Sprintf(`fetch(%q).then((answer) => answer.text())`, path), chromedp.EvalAwaitPromise))
		if got = strings.ReplaceAll(got, domain, ""); got != want || err != nil {
			t.Errorf("%s offers %q, want %q (%v)", path, got, want, err)
		}
	}
	for _, path := range []string{"/mail/contacts/match?q=", "/calendar/guests?q="} {
		offers(path+"sal", "sales@\nsalon@\nsalsa@\nSalma Müller <sm@>\n")
		offers(path+"muller+salma", "Salma Müller <sm@>\n")
	}
	a.Open("/contacts")
	a.Follow("Directory")
	a.Text("Salma Müller")
	a.Shots("directory")

	harness.DAVHas(t, a.node.Command("", "domain", "set", domain, "--directory", "off"), "no_directory")
	harness.DAVHas(t, a.node.Command("", "settings", "export"), "no_directory = true")
	offers("/calendar/guests?q=sal", "salon@\n")
	offers("/mail/contacts/match?q=sal", "")
	a.Open("/search?q=salma")
	a.Text("No results")
	a.Open("/contacts")
	a.Absent("Directory")

	a.Open("/admin/domains/" + domain)
	a.run(`document.querySelector("[name=directory]:not(:checked)").click()`)
	a.run(`document.querySelector("[name=directory]").scrollIntoView({block: "center"})`)
	a.Shots("directory-switch")
	a.run(`document.querySelector(".savebar .primary").click()`)
	a.has("[name=directory][checked]")
	offers("/mail/contacts/match?q=sales", "sales@\n")
}
