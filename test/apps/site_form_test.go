package apps

import (
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

var siteWithForm = harness.SiteFiles{
	"index.html": `<form method=post action=contact><input name=name><input name=E-Mail></form>
		<input name=search>`,
	"site.toml": `[[form]]
		path = "/contact"
		mail = "admin@` + domain + `"
		then = "/thanks"
		required = ["name"]
		max-body = "1MB"
		[[form]]
		path = "/vote"
		files = 0
		rate = "2/h"`,
}

func TestSiteForm(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	attach := func(path, file, content string) harness.SiteAnswer {
		body, kind := harness.SiteUpload("name", "Bob", file, content)
		return v.Post(path, body, kind)
	}
	harness.SiteDeploy(n, siteWithForm)
	v.Post("/contact", "name=Ann+O'Neil&E-Mail=ann@else.example&search=x").Is(303).
		Has("Location", "/thanks")
	n.Arrives("admin@"+domain, "Reply-To: <ann@else.example>", "name: Ann O'Neil")
	harness.SiteQuery(n, "SELECT name || e_mail || _spam || _other FROM contact",
		`Ann O'Neilann@else.example0{"search":"x"}`)

	attach("/contact", "notes.txt", strings.Repeat("text ", 60_000)).Is(303)
	n.Arrives("admin@"+domain, "filename=notes.txt")
	harness.SiteQuery(n, "SELECT _id || name || length(content) FROM contact_file", "2notes.txt300000")

	v.Post("/contact", "E-Mail=ann@else.example").Is(400, `"name"`)
	v.Post("/contact", "name=robot&_gotcha=1").Is(303)
	v.Post("/contact", "name=elsewhere", "Sec-Fetch-Site: cross-site").Is(403)
	attach("/contact", "big.txt", strings.Repeat("x", 1_000_000)).Is(413)
	harness.SiteQuery(n, "SELECT count(*) || ' rows' FROM contact", "2 rows")
	attach("/vote", "a.txt", "a").Is(400, "too many files")
	v.Post("/vote", "for=pizza").Is(200, "Thank you")
	v.Post("/vote", "for=pizza").Is(429)

	n.Command("", "spam", "policy", "admin@"+domain, "--junk", "0.6", "--reject", "1")
	attach("/contact", "invoice.pdf.exe", "MZ").Is(303)
	harness.SiteQuery(n, "SELECT group_concat(_spam) FROM contact", "0,0,1")
	n.Wait("holding the spam in Junk", func() bool { return n.MailboxSize("admin", "Junk") == 1 })
	n.Command("", "group", "add", "board@"+domain, "far@else.example")
	harness.SiteDeploy(n, harness.SiteFiles{"site.toml": "[[form]]\npath = '/a'\nmail = 'board@" + domain + "'"})
	v.Post("/a", "name=Ann").Is(200)
	n.Wait("sending to the group's member", func() bool { return len(n.Trace("far@else.example")) > 0 })
	relay := harness.SiteFiles{"site.toml": "[[form]]\npath = '/a'\nmail = 'ann@else.example'"}
	harness.SiteRefused(n, "of this server", "site", "deploy", "club", relay.Folder(t))
}

func TestSiteFormUsesOutbox(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, siteWithForm)
	n.Command("", "account", "quota", "admin@"+domain, "--size", "1")
	harness.NewSiteVisitor(n).Post("/contact", "name=Ann").Is(303)
	harness.SiteQuery(n, "SELECT count(*) || ' columns' FROM pragma_table_info('contact') WHERE name = '_unsent'", "0 columns")
	harness.SiteQuery(n, "SELECT text FROM mail_outbox", "name: Ann")
	n.Wait("queueing for the full mailbox", func() bool { return len(n.Queue().Recipients) == 1 })
}

func TestSiteFormSentAgain(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	harness.SiteDeploy(n, siteWithForm)
	harness.SiteQuery(n, "ALTER TABLE contact ADD COLUMN _unsent TEXT", "") // as an earlier release made it
	harness.SiteQuery(n, "CREATE INDEX _unsent_contact ON contact (_unsent)", "")
	send := func(status int, rows string, mails uint32) {
		t.Helper()
		v.Post("/contact", "name=Ann").Is(status)
		harness.SiteQuery(n, "SELECT count(_unsent) || ' unsent of ' || count(*) FROM contact", rows)
		if got := n.MailboxSize("admin", "INBOX"); got != mails {
			t.Errorf("%d mails, want %d", got, mails)
		}
	}
	n.Command("", "account", "quota", "admin@"+domain, "--size", "1")
	send(503, "1 unsent of 1", 0)
	n.Command("", "account", "quota", "admin@"+domain, "--size", "1GiB")
	harness.SiteQuery(n,
		"CREATE TRIGGER cut BEFORE UPDATE ON contact BEGIN SELECT raise(ABORT, ''); END", "")
	send(303, "1 unsent of 1", 1) // as after a crash behind the mail
	harness.SiteQuery(n, "DROP TRIGGER cut", "")
	send(303, "0 unsent of 1", 1)
	send(303, "0 unsent of 2", 2) // another Ann
}
