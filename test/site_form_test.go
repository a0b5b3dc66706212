package test

import (
	"fmt"
	"mime/multipart"
	"strings"
	"testing"
)

// siteUpload returns the body of a form with a field and a file, and its Content-Type.
func siteUpload(field, value, file, content string) (string, string) {
	var body strings.Builder
	w := multipart.NewWriter(&body)
	w.WriteField(field, value)
	part, _ := w.CreateFormFile("file", file)
	fmt.Fprint(part, content)
	w.Close()
	return body.String(), "Content-Type: " + w.FormDataContentType()
}

func siteQuery(n *node, sql, want string) {
	n.t.Helper()
	got := n.plain("sql", "-d", "site_club_production", "-c", sql)
	if !strings.Contains(string(got), want) {
		n.t.Errorf("%s:\n%s\nwant %s", sql, got, want)
	}
}

var siteWithForm = siteFiles{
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
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	attach := func(path, file, content string) siteAnswer {
		body, kind := siteUpload("name", "Bob", file, content)
		return v.post(path, body, kind)
	}
	siteDeploy(n, siteWithForm)
	v.post("/contact", "name=Ann+O'Neil&E-Mail=ann@else.example&search=x").is(303).
		has("Location", "/thanks")
	n.arrives("admin@"+domain, "Reply-To: <ann@else.example>", "name: Ann O'Neil")
	siteQuery(n, "SELECT name || e_mail || _spam || _other FROM contact",
		`Ann O'Neilann@else.example0{"search":"x"}`)

	attach("/contact", "notes.txt", strings.Repeat("text ", 60_000)).is(303)
	n.arrives("admin@"+domain, "filename=notes.txt")
	siteQuery(n, "SELECT _id || name || length(content) FROM contact_file", "2notes.txt300000")

	v.post("/contact", "E-Mail=ann@else.example").is(400, `"name"`)
	v.post("/contact", "name=robot&_gotcha=1").is(303)
	v.post("/contact", "name=elsewhere", "Sec-Fetch-Site: cross-site").is(403)
	attach("/contact", "big.txt", strings.Repeat("x", 1_000_000)).is(413)
	siteQuery(n, "SELECT count(*) || ' rows' FROM contact", "2 rows")
	attach("/vote", "a.txt", "a").is(400, "too many files")
	v.post("/vote", "for=pizza").is(200, "Thank you")
	v.post("/vote", "for=pizza").is(429)

	n.command("", "spam", "policy", "admin@"+domain, "--junk", "0.6", "--reject", "1")
	attach("/contact", "invoice.pdf.exe", "MZ").is(303)
	siteQuery(n, "SELECT group_concat(_spam) FROM contact", "0,0,1")
	n.wait("holding the spam in Junk", func() bool { return n.mailboxSize("admin", "Junk") == 1 })
	n.command("", "group", "add", "board@"+domain, "far@else.example")
	siteDeploy(n, siteFiles{"site.toml": "[[form]]\npath = '/a'\nmail = 'board@" + domain + "'"})
	v.post("/a", "name=Ann").is(200)
	n.wait("sending to the group's member", func() bool { return len(n.trace("far@else.example")) > 0 })
	relay := siteFiles{"site.toml": "[[form]]\npath = '/a'\nmail = 'ann@else.example'"}
	siteRefused(n, "of this server", "site", "deploy", "club", relay.folder(t))
}

func TestSiteFormUsesOutbox(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	n.awaitOutboxLevel()
	siteDeploy(n, siteWithForm)
	n.command("", "account", "quota", "admin@"+domain, "--size", "1")
	newSiteVisitor(n).post("/contact", "name=Ann").is(303)
	siteQuery(n, "SELECT count(_unsent) || ' marks' FROM contact", "0 marks")
	siteQuery(n, "SELECT text FROM mail_outbox", "name: Ann")
	n.wait("queueing for the full mailbox", func() bool { return len(n.queue().Recipients) == 1 })
}

func TestSiteFormSentAgain(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	siteDeploy(n, siteWithForm)
	siteQuery(n, "CREATE INDEX _unsent_contact ON contact (_unsent)", "") // as an earlier release made it
	send := func(status int, rows string, mails uint32) {
		t.Helper()
		v.post("/contact", "name=Ann").is(status)
		siteQuery(n, "SELECT count(_unsent) || ' unsent of ' || count(*) FROM contact", rows)
		if got := n.mailboxSize("admin", "INBOX"); got != mails {
			t.Errorf("%d mails, want %d", got, mails)
		}
	}
	n.command("", "account", "quota", "admin@"+domain, "--size", "1")
	send(503, "1 unsent of 1", 0)
	n.command("", "account", "quota", "admin@"+domain, "--size", "1GiB")
	siteQuery(n,
		"CREATE TRIGGER cut BEFORE UPDATE ON contact BEGIN SELECT raise(ABORT, ''); END", "")
	send(303, "1 unsent of 1", 1) // as after a crash behind the mail
	siteQuery(n, "DROP TRIGGER cut", "")
	send(303, "0 unsent of 1", 1)
	send(303, "0 unsent of 2", 2) // another Ann
}
