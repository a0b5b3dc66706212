package web

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

var invitationLink = regexp.MustCompile(`/invitation\?token=\w+`)

const chosen = "chosen-by-myself"

func TestBrowserInvitation(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"https"}})
	first, second := harness.Office{Node: c.Nodes[0]}, harness.Office{Node: c.Nodes[1]}
	link := invitationLink.FindString(first.Visitor("admin@"+domain).Post("/admin/accounts", "do=account-add-invite&address=kim@"+domain))
	first.Has(first.Visitor("").Get(link), "200 OK") // a mail scanner

	b := browser.New(t, second.Node)
	b.URL = second.URL("")
	b.Open(link)
	b.Text("Choose your password")
	b.Shots("invitation")
	b.Do("choose", chromedp.SetValue("[name=password]", chosen), chromedp.SetValue("[name=again]", chosen), browser.Click("button.primary"))
	b.Text("autodiscover." + domain)

	c.Nodes[2].Wait("open to Kim", func() bool { return c.Nodes[2].IMAPOpens("kim@"+domain, chosen) })
	first.Has(first.Visitor("").Post(link, "password=somebody-else&again=somebody-else"), "410 Gone")
}

func TestInvitationEnds(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"https"}}, "ann", "bob", "cat").Nodes[0]}
	run := func(line string) string {
		return n.Run(strings.NewReplacer("@", "@"+domain, "DOMAIN", domain).Replace(line))
	}
	invite := func(line string) string { return invitationLink.FindString(run("account invite " + line)) }
	guest := n.Visitor("")

	for _, ending := range []string{"account invite ann@", "account password ann@", "account set ann@ --admin",
		"domain administrator DOMAIN ann@", "account lock ann@", "account offboard ann@ bob@"} {
		link := invite("ann@")
		n.Has(guest.Get(link), "200 OK")
		run(ending)
		run("account enable ann@")
		n.Has(ending+": "+guest.Get(link), "410 Gone")
	}

	run("domain administrator DOMAIN bob@")
	bob := n.Visitor("bob@" + domain)
	n.Has(bob.Post("/admin/accounts", "do=account-invite&address=admin@"+domain), "403 ")
	link := invitationLink.FindString(bob.Post("/admin/accounts", "do=account-invite&address=cat@"+domain))
	run("account lock bob@")
	n.Has(guest.Get(link), "410 Gone")

	link = invite("cat@ --valid 1h")
	run("account rename cat@ kit@")
	n.Has(guest.Post(link, "password=short&again=short"), "400 ", "kit@")
	n.Has(n.IMAP("kit@"+domain, password), " OK ")

	imported := n.Command("email,Invite to\nlee@"+domain+",kit@"+domain+"\n", "account", "import", "-", "--invite")
	n.Has(guest.Get(invitationLink.FindString(n.Has(string(imported), `!"password"`))), "lee@")
	n.Arrives("kit@"+domain, "Choose your password for lee@")

	n.Later(2 * time.Hour)
	n.Has(guest.Get(link), "410 Gone")
}

func TestInvitationAsksForTheSecondFactor(t *testing.T) {
	t.Parallel()
	const ann = "ann@" + domain
	n := harness.Office{Node: harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"https"}}, "ann").Nodes[0]}
	owner, guest := n.Visitor(ann), n.Visitor("")
	_, key, _ := strings.Cut(owner.Post("/account/security/totp/new", "current="+password), `id="totp-secret">`)
	key, _, _ = strings.Cut(strings.ReplaceAll(key, " ", ""), "<")
	owner.Post("/account/security/totp", "code="+harness.TOTPCode(t, key, 0))

	link := invitationLink.FindString(n.Run("account invite " + ann))
	n.Has(guest.Post(link, "address="+ann+"&password="+chosen+"&again="+chosen), "/login/second")
	n.Has(guest.Get("/account"), `action="/login"`)
	n.Has(n.IMAP(ann, chosen), " NO ")
}
