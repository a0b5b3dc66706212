package cluster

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

	"trivet/test/internal/harness"
)

const peopleZelda, peopleBob = "zelda@a.example", "bob@b.example"

// newEntangledNode has a person with something in every part of the product. All her own texts
// begin with "diagnosis".
func newEntangledNode(t *testing.T) harness.Office {
	n := harness.NewOffice(t, peopleZelda, peopleBob, "boss@b.example")
	pushService := httptest.NewTLSServer(http.HandlerFunc(
		func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusCreated) }))
	t.Cleanup(pushService.Close)
	roots := filepath.Join(t.TempDir(), "roots.pem")
	n.Must(os.WriteFile(roots, pem.EncodeToMemory(
		&pem.Block{Type: "CERTIFICATE", Bytes: pushService.Certificate().Raw}), 0o600))
	n.Stop()
	n.Env = []string{"SSL_CERT_FILE=" + roots}
	n.Flags = append(n.Flags, "--log-snapshot", "1MiB", "--egress-allow", "127.0.0.1")
	n.Start()
	n.Mail(harness.Stranger, "diagnosis-mail", peopleZelda)
	n.Mail(harness.Stranger, "order", peopleBob)
	zelda, bob := n.Visitor(peopleZelda), n.Visitor(peopleBob)
	firstOf := func(v harness.Visitor, user string) string {
		r, err := v.Client.Get(n.URL("/mail"))
		v.Read(r, err)
		return path.Base(r.Request.URL.Path) + "." + n.FirstUID(user)
	}
	key, err := ecdh.P256().GenerateKey(rand.Reader)
	n.Must(err)
	encode := base64.RawURLEncoding.EncodeToString
	n.Has(bob.Post("/mail/settings/sharing", "level=send&address="+peopleZelda), "200 OK")
	for _, c := range [][2]string{
		{"/mail/settings/sharing", "level=send&address=" + peopleBob},
		{"/mail/act", "do=snooze:tomorrow&sel=" + firstOf(zelda, peopleZelda)},
		{"/mail/team", "do=take:0&sel=" + firstOf(bob, peopleBob)},
		{"/mail/team", "do=note&note=diagnosis-note&sel=" + firstOf(bob, peopleBob)},
		{"/account/notifications", "endpoint=" + pushService.URL + "/diagnosis-push&p256dh=" +
			encode(key.PublicKey().Bytes()) + "&auth=" + encode(make([]byte, 16))},
	} {
		n.Has(zelda.Post(c[0], c[1])[:2], "20")
	}
	n.Has(n.IMAP(peopleBob, password, `SUBSCRIBE "Other Users/`+peopleZelda+`/INBOX"`), "t2 OK")
	n.Groupware(peopleZelda, "diagnosis")
	n.Run("calendar share " + peopleZelda + " calendar " + peopleBob + " read")
	n.Site(peopleZelda, "diagnosis-page")
	n.Run("site deploy home " + harness.SiteFiles{"app.ts": harness.AppEvaluator,
		"migrations/1.sql": "CREATE TABLE diagnosis_table (a)"}.Folder(t))
	n.Run("site set home --send-from " + peopleZelda)
	return n
}

func TestPeopleRenameEverywhere(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	const jo = "jo@c.example"
	n.Run("alert set --every 10m --mail " + peopleZelda)
	n.Run("account rename " + peopleZelda + " jo@a.example")
	n.Run("domain rename a.example c.example")
	n.Run("alias remove zelda@c.example")
	n.Run("account add zelda@c.example --password-stdin")

	n.Run("alert set --every 10m", jo, "!zelda")
	n.Has(n.IMAP(peopleBob, password, `LSUB "" *`), "Other Users/"+jo+"/INBOX", "!zelda")
	n.Has(n.Visitor(peopleBob).Get("/mail/settings/sharing"), jo, "!zelda")
	n.Run("calendar list "+jo, peopleBob)
	for from, want := range map[string]string{jo: "messageId", "zelda@c.example": "!messageId"} {
		n.Has(n.Basic(jo, "POST", "home.example", "/",
			"return env.MAIL.send({ from: '"+from+"', to: 'x@far.example', text: 'Hi' })"), want)
	}

	files := export(n, jo)
	n.Has(holding(n, files, "diagnosis"), "<mail/Snoozed/", "message_note.json", "e.ics",
		"<databases/site_home_production.sqlite>", "migrations/1.sql", "!push_subscription")
	records := []string{"snooze", "push_subscription", "mail_delegate", "message_assignment",
		"collection_share", "site_role", "app_sender"}
	namesake := holding(n, export(n, "zelda@c.example"), "")
	for _, table := range records {
		n.Has(holding(n, files, "_id"), "<records/"+table+".json>")
		n.Has(namesake, "!"+table)
	}

	n.Run("domain administrator b.example boss@b.example")
	boss := n.Visitor("boss@b.example")
	// Bob's page names Jo, with whom he shares his mail, but nothing of hers.
	n.Has(boss.Get("/admin/accounts/"+peopleBob), jo, "!shared-mailbox", "!zelda", "!home.example", "!site_home", "!diagnosis")
	for _, page := range []string{"/admin/addresses", "/sites",
		"/admin/queue", "/admin/trace?q=" + harness.Stranger, "/calendar", "/contacts", "/sql"} {
		n.Has(boss.Get(page), "!"+jo, "!zelda", "!home.example", "!site_home", "!diagnosis")
	}
	for _, page := range []string{"/admin/accounts/" + jo, "/admin/alerts", "/admin/compliance",
		"/admin/sso", "/admin/provisioning", "/admin/databases", "/sites/home"} {
		n.Has(boss.Get(page)[:2], "40")
	}
	n.Has(boss.Post("/admin/export", "address="+peopleBob), "403 ")
	n.Verify()
}

func TestPeopleHoldKeepsSites(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	n.Run("archive hold " + peopleZelda + " case")
	n.Run("archive search a.example", "diagnosis-mail")
	n.Run("database add other --owner " + peopleBob)
	n.Run("database drop other --yes")
	n.Run("database drop site_home_production --yes")
	n.Refuses("site remove home", "legal hold")
	n.Later(40 * 24 * time.Hour)
	n.Wait("a purge",
		func() bool { return !strings.Contains(n.Run("database list --dropped"), "other") })
	n.Run("database list --dropped", "site_home_production")
}

func TestPeopleErasureEverywhere(t *testing.T) {
	t.Parallel()
	n := newEntangledNode(t)
	n.Run("alert set --every 10m --mail " + peopleZelda)
	n.Run("site remove home")
	n.Run("account erase " + peopleZelda)
	n.Until("database list --dropped", "[]")
	n.Flags = append(n.Flags, "--scrub-hours", "off")
	// The ten minutes of the bodies begin with a round of housekeeping, which no command shows.
	ahead, jumped := 8*24*time.Hour, time.Time{}
	n.Wait("done with the bodies", func() bool {
		if time.Since(jumped) > time.Second {
			ahead += time.Hour
			n.Later(ahead)
			jumped = time.Now()
		}
		return strings.Contains(n.Run("erasure list"), `"stage":"nodes"`)
	})
	n.Has(doctor(n), "trivet erasure scrub")
	n.Flags = append(n.Flags, "--scrub-hours", "0-24")
	n.Later(ahead)
	n.Until("erasure list", `"stage":"gone"`)
	n.Has(holding(n, os.DirFS(n.Data), "zelda", "diagnosis"), "!<")
	n.Has(doctor(n), "!trivet erasure scrub")
}
