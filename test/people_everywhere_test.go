package test

import (
	"crypto/ecdh"
	"crypto/rand"
	"encoding/base64"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const peopleZelda, peopleBob = "zelda@a.example", "bob@b.example"

// newEntangledNode has a person with something in every part of the product. All her own texts
// begin with "diagnosis".
func newEntangledNode(t *testing.T) peopleNode {
	n := newPeopleNode(t, peopleZelda, peopleBob, "boss@b.example")
	pushService := httptest.NewTLSServer(http.HandlerFunc(
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
	t.Cleanup(pushService.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	n.must(os.WriteFile(roots, pem.EncodeToMemory(
		&pem.Block{Type: "CERTIFICATE", Bytes: pushService.Certificate().Raw}), 0o600))
	n.stop()
	n.env = []string{"SSL_CERT_FILE=" + roots}
	n.flags = append(n.flags, "--log-snapshot", "1MiB", "--egress-allow", "127.0.0.1")
	n.start()
	n.mail(peopleStranger, "diagnosis-mail", peopleZelda)
	n.mail(peopleStranger, "order", peopleBob)
	zelda, bob := n.visitor(peopleZelda), n.visitor(peopleBob)
	inboxOf := func(v peopleVisitor) string {
		r, err := v.client.Get(n.url("/mail"))
		v.read(r, err)
		return path.Base(r.Request.URL.Path)
	}
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	n.must(err)
	encode := base64.RawURLEncoding.EncodeToString
	n.has(bob.post("/mail/settings/sharing", "level=send&address="+peopleZelda), "200 OK")
	for _, c := range [][2]string{
		{"/mail/settings/sharing", "level=send&address=" + peopleBob},
		{"/mail/act", "do=snooze:tomorrow&sel=" + inboxOf(zelda) + ".1"},
		{"/mail/team", "do=take:0&sel=" + inboxOf(bob) + ".1"},
		{"/mail/team", "do=note&note=diagnosis-note&sel=" + inboxOf(bob) + ".1"},
		{"/account/notifications", "endpoint=" + pushService.URL + "/diagnosis-push&p256dh=" +
			encode(key.PublicKey().Bytes()) + "&auth=" + encode(make([]byte, 16))},
	} {
		n.has(zelda.post(c[0], c[1])[:2], "20")
	}
	n.has(n.imap(peopleBob, password, `SUBSCRIBE "Other Users/`+peopleZelda+`/INBOX"`), "t2 OK")
	n.groupware(peopleZelda, "diagnosis")
	n.run("calendar share " + peopleZelda + " calendar " + peopleBob + " read")
	n.site(peopleZelda, "diagnosis-page")
	n.run("site deploy home " + siteFiles{"app.ts": appEvaluator,
		"migrations/1.sql": "CREATE TABLE diagnosis_table (a)"}.folder(t))
	n.run("site set home --send-from " + peopleZelda)
	return n
}

func TestPeopleRenameEverywhere(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	const jo = "jo@c.example"
	n.run("alert set --every 10m --mail " + peopleZelda)
	n.run("account rename " + peopleZelda + " jo@a.example")
	n.run("domain rename a.example c.example")
	n.run("alias remove zelda@c.example")
	n.run("account set zelda@c.example --password-stdin")

	n.run("alert set --every 10m", jo, "!zelda")
	n.has(n.imap(peopleBob, password, `LSUB "" *`), "Other Users/"+jo+"/INBOX", "!zelda")
	n.has(n.visitor(peopleBob).get("/mail/settings/sharing"), jo, "!zelda")
	n.run("calendar list "+jo, peopleBob)
	for from, want := range map[string]string{jo: "messageId", "zelda@c.example": "!messageId"} {
		n.has(n.basic(jo, "POST", "home.example", "/",
			"return env.MAIL.send({ from: '"+from+"', to: 'x@far.example', text: 'Hi' })"), want)
	}

	files := n.export(jo)
	n.has(n.holding(files, "diagnosis"), "<mail/Snoozed/1.eml>", "message_note.json", "e.ics",
		"<databases/site_home_production.sqlite>", "migrations/1.sql", "!push_subscription")
	records := []string{"snooze", "push_subscription", "mail_delegate", "message_assignment",
		"collection_share", "site_role", "app_sender"}
	namesake := n.holding(n.export("zelda@c.example"), "")
	for _, table := range records {
		n.has(n.holding(files, "_id"), "<records/"+table+".json>")
		n.has(namesake, "!"+table)
	}

	n.run("domain administrator b.example boss@b.example")
	boss := n.visitor("boss@b.example")
	for _, page := range []string{"/admin/accounts/" + peopleBob, "/admin/addresses", "/sites",
		"/admin/queue", "/admin/trace?q=" + peopleStranger, "/calendar", "/contacts", "/sql"} {
		n.has(boss.get(page), "!"+jo, "!zelda", "!home.example", "!site_home", "!diagnosis")
	}
	for _, page := range []string{"/admin/accounts/" + jo, "/admin/alerts", "/admin/compliance",
		"/admin/sso", "/admin/provisioning", "/admin/databases", "/sites/home"} {
		n.has(boss.get(page)[:2], "40")
	}
	n.has(boss.post("/admin/export", "address="+peopleBob), "403 ")
	n.verify()
}

func TestPeopleHoldKeepsSites(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	n.run("archive hold " + peopleZelda + " case")
	n.run("archive search a.example", "diagnosis-mail")
	n.run("database create other --owner " + peopleBob)
	n.run("database drop other --yes")
	n.run("database drop site_home_production --yes")
	n.refuses("site remove home", "legal hold")
	n.later(40 * 24 * time.Hour)
	n.wait("a purge",
		func() bool { return !strings.Contains(n.run("database list --dropped"), "other") })
	n.run("database list --dropped", "site_home_production")
}

func TestPeopleErasureEverywhere(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	n.run("alert set --every 10m --mail " + peopleZelda)
	n.run("site remove home")
	n.run("account erase " + peopleZelda)
	n.until("database list --dropped", "[]")
	n.flags = append(n.flags, "--scrub-hours", "off")
	// The ten minutes of the bodies begin with a round of housekeeping, which no command shows.
	ahead, jumped := 8*24*time.Hour, time.Time{}
	n.wait("done with the bodies", func() bool {
		if time.Since(jumped) > time.Second {
			ahead += time.Hour
			n.later(ahead)
			jumped = time.Now()
		}
		return strings.Contains(n.run("erasure list"), `"stage":"nodes"`)
	})
	n.has(n.doctor(), "trivet erasure scrub")
	n.flags = append(n.flags, "--scrub-hours", "0-24")
	n.later(ahead)
	n.until("erasure list", `"stage":"gone"`)
	n.has(n.holding(os.DirFS(n.data), "zelda", "diagnosis"), "!<")
	n.has(n.doctor(), "!trivet erasure scrub")
}
