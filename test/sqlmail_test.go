package test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	msgauth "github.com/emersion/go-msgauth/dkim"

	"trivet/internal/testkit/need"
)

func TestSQLMailDialects(t *testing.T) {
	t.Parallel()
	for _, dialect := range []string{"postgresql", "sqlite", "auto"} {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			s := newMailShop(t)
			for name, check := range map[string]func(mailDB){"send": outboxSends, "refuse": outboxRefuses,
				"change": outboxSurvivesChanges, "receive": inboxReceives, "copy": outboxCopiesStaySilent} {
				s.step(name, func(*testing.T) { check(s.create(name+dialect, dialect)) })
			}
			s.verify()
		})
	}
}

func outboxSends(d mailDB) {
	d.run("BEGIN;" + outboxInsert("ann", "undone") + "ROLLBACK")
	d.run(outboxInsert("ann", "future", "send_at", "'2099-01-01 00:00:00+02'"))
	full := outboxInsert("ann", "full", "text", "'plain'", "html", "'<b>rich</b>'", "sender", "'Shop <"+d.address+">'",
		"cc", "'Bob <bob@far.example>, admin@"+domain+"'", "bcc", "'secret@far.example'", "reply_to", "'desk@far.example'",
		"attachments", `'[{"filename": "a.pdf", "content": "AAEC"}]'`, "idempotency_key", "'order 1'")
	d.run("BEGIN;" + full + "COMMIT")
	d.run(strings.TrimSuffix(full, ";") + " ON CONFLICT (idempotency_key) DO NOTHING")
	d.reaches("full", "delivered")
	m := d.copies("full", 1)
	d.has(m.data, "Shop", "plain", "<b>rich</b>", "Reply-To: <desk@", "application/pdf", "AAEC",
		"Message-ID: "+d.run("SELECT message_id FROM mail_outbox WHERE subject = 'full'")+"\r")
	signatures, _ := msgauth.VerifyWithOptions(strings.NewReader(m.data), &msgauth.VerifyOptions{LookupTXT: d.world.texts})
	if len(m.to) != 3 || strings.Contains(m.data, "secret@") ||
		!slices.ContainsFunc(signatures, func(v *msgauth.Verification) bool { return v.Err == nil }) {
		d.t.Errorf("wrong recipients or signature: %v", m)
	}
	if _, err := d.post(sqlRequest{Database: d.name, Statements: []sqlStatement{{outboxInsert("ann", "http")}}}); err != nil {
		d.t.Fatal(err)
	}
	d.yields("SELECT state, substr(reply, 1, 3) FROM mail_outbox WHERE subject = 'http'", "delivered|250")
	d.sends("delivered", "ann", "soon", "send_at", "'"+time.Now().Add(time.Second).Format(time.RFC3339)+"'")
	d.reaches("future", "pending")
	d.run("UPDATE mail_outbox SET send_at = NULL, subject = 'now' WHERE subject = 'future'")
	d.copies("now", 1)
	d.copies("undone", 0)
}

func outboxRefuses(d mailDB) {
	for _, sql := range []string{outboxInsert("a@far.example, b", "two"), outboxInsert("a b", "space"),
		outboxInsert("", "empty"), outboxInsert("ann", "x\nBcc: b@far.example"), outboxInsert("ann", "x\ry"),
		outboxInsert("ann", "x", "sender", "'admin@"+domain+"'"), outboxInsert("ann", "x", "cc", "'nobody'"),
		outboxInsert("ann", "x", "attachments", "'{}'"), outboxInsert("ann", "x", "list", "'a'", "cc", "'b@c'")} {
		if _, err := numbers(d.conn, sql); !strings.Contains(fmt.Sprint(err), "23514") {
			d.t.Errorf("%q: %v", sql, err)
		}
	}
	d.sends("failed", "ann", "bad file", "attachments", `'[{"filename": "a", "content": "?"}]'`)
	d.sends("failed", "ann", "forged form", "form", "'0 {}'", "sender", "'admin@"+domain+"'")
	d.sends("bounced", "ann", "unknown cc", "cc", "'nobody@"+domain+"'")
	d.copies("unknown cc", 1)
	d.command("", "database", "outbox", d.name, "--send-from", "admin@"+domain)
	d.sends("delivered", "ann", "granted", "sender", "'admin@"+domain+"'")
	d.run("ALTER TABLE mail_outbox DROP CONSTRAINT sender_is_permitted")
	d.sends("failed", "ann", "revoked", "sender", "'"+d.address+"'")
}

func outboxSurvivesChanges(d mailDB) {
	d.sends("delivered", "ann", "first", "id", "1000")
	d.run("UPDATE mail_outbox SET state = 'pending', reply = NULL, message_id = NULL") // as an ORM saves an old copy
	d.reaches("first", "delivered")
	d.run("DELETE FROM mail_outbox; CREATE TABLE strict (n int NOT NULL)")
	d.sends("delivered", "ann", "same id", "id", "1000")
	drop := d.trigger("broken", "UPDATE", "mail_outbox", "NEW.subject = 'stuck'", "INSERT INTO strict VALUES (NULL);")
	d.run(outboxInsert("ann", "stuck") + outboxInsert("ann", "next"))
	d.reaches("next", "delivered")
	d.reports("failures: 1")
	drop()
	d.command("", "database", "retry", d.name)
	d.reaches("stuck", "delivered")
	d.run("DROP TABLE mail_outbox")
	d.reports("waiting")
	d.command("", "database", "outbox", d.name, "--send-from", d.address)
	d.sends("delivered", "ann", "last")
	d.copies("first", 1)
	d.copies("stuck", 1)
}

func inboxReceives(d mailDB) {
	const ann = "ann@far.example"
	d.command("", "database", "inbox", d.name, d.address)
	d.sends("delivered", "ann", "question", "id", "0")
	d.run("CREATE TABLE seen (files int NOT NULL)")
	d.trigger("counts", "INSERT", "mail_inbox", "NEW.subject = 'answer'",
		"INSERT INTO seen SELECT count(*) FROM mail_inbox_attachment WHERE inbox_id = NEW.id;")
	drop := d.trigger("broken", "INSERT", "mail_inbox", "NEW.subject = 'stuck'", "INSERT INTO seen VALUES (NULL);")
	d.receive("forger@other.example", "junk", "\nDMARC fails")
	d.receive(ann, "stuck", "In-Reply-To: <0@"+domain+">\n\nguessed")
	d.receive(ann, "answer", "In-Reply-To: "+d.run("SELECT message_id FROM mail_outbox")+
		"\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\nYes.\n\nShop wrote:\n> Well?\n"+
		"--b\nContent-Type: text/csv; name=a.csv\n\n1,2\n--b\nContent-Type: text/csv; name=empty.csv\n\n\n--b--")
	d.yields("SELECT sender, spf, dmarc, reply_text, outbox_id, files FROM mail_inbox, seen", ann+"|pass|pass|Yes.|0|2")
	d.yields("SELECT filename, length(content) FROM mail_inbox_attachment ORDER BY number", "a.csv|3,empty.csv|0")
	d.reports(`mail_inbox, "stuck"`)
	owner := d.caller(d.t.(*testing.T)).enter(d.name, password)
	owner.showing(200, "Failed writes: 1", "/sql/"+d.name+"/mail")
	drop()
	owner.ask("/sql/"+d.name+"/mail", "do", "retry")
	d.yields("SELECT subject, outbox_id FROM mail_inbox ORDER BY id", "answer|0,stuck|")

	d.trigger("echo", "INSERT", "mail_inbox", "NEW.subject = 'loop'",
		"INSERT INTO mail_outbox (recipient, subject) VALUES (NEW.sender, 'loop');")
	d.run("INSERT INTO mail_outbox (recipient, subject) VALUES ('" + d.address + "', 'loop')")
	d.yields("SELECT state, count(*) FROM mail_outbox WHERE subject = 'loop' GROUP BY 1 ORDER BY 1", "delivered|4,held|1")
}

func outboxCopiesStaySilent(d mailDB) {
	d.command("", "database", "inbox", d.name, d.address)
	d.receive("ann@far.example", "before", "Content-Type: image/png\n\nx")
	d.yields("SELECT subject FROM mail_inbox", "before")
	d.run(outboxInsert("ann", "waits", "send_at", "'2099-01-01 00:00:00'", "attachments", "'[]'"))
	dialect, dir := strings.TrimPrefix(d.name, "copy"), d.t.TempDir()
	d.command("", "database", "export", d.name, filepath.Join(dir, "a.sqlite"))
	dump := exec.Command(need.Program(d.t, "pg_dump"), "--no-owner", "-f", filepath.Join(dir, "a.sql"),
		"-U", "admin@"+domain, "postgres://"+d.at("sql")+"/"+d.name)
	dump.Env = append(os.Environ(), "PGPASSWORD="+password)
	if out, err := dump.CombinedOutput(); err != nil {
		d.t.Fatalf("pg_dump: %v: %s", err, out)
	}
	for format, dialect := range map[string]string{"sqlite": dialect, "sql": "postgresql"} {
		name := "from" + format
		d.command("", "database", "create", name, "--dialect", dialect)
		d.command("", "database", "import", name, filepath.Join(dir, "a."+format))
		c := d.connect(name)
		c.run("UPDATE mail_outbox SET send_at = NULL")
		d.command("", "database", "outbox", name, "--send-from", d.address)
		c.sends("delivered", "ann", name)
		c.reaches("waits", "held")
	}
	if dialect != "postgresql" {
		d.command("", "database", "convert", d.name, "--dialect", "postgresql")
	}
	d.command("", "database", "drop", d.name, "--yes")
	d.receive("ann@far.example", "after", "Content-Type: image/png\n\nx")
	d.command("", "database", "restore", d.name, "--as", "renamed")
	c := d.connect("renamed")
	c.run("UPDATE mail_outbox SET send_at = NULL")
	c.reaches("waits", "delivered")
	c.sends("delivered", "ann", "converted")
	c.yields("SELECT subject FROM mail_inbox ORDER BY id", "before,after")
	d.copies("waits", 1)
}

func TestSQLMail(t *testing.T) {
	t.Parallel()
	s := newMailShop(t)
	for name, check := range map[string]func(mailDB){"feedback": outboxFeedback, "locks": outboxBesideTransactions,
		"limits": outboxFollowsAccount, "rights": outboxRights, "api": mailAPI, "help": helpDeskOfTheManual,
		"full": inboxOfFullDatabase, "backup": outboxOfRestoredServer} {
		s.step(name, func(*testing.T) { check(s.create(name, "postgresql")) })
	}
	s.verify()
}

func outboxFeedback(d mailDB) {
	report := func(kind, fields, original string) {
		d.receive("", "report", "Content-Type: multipart/report; boundary=r\n\n--r\n\nSorry\n--r\nContent-Type: message/"+
			kind+"\n\n"+fields+"\n\n--r\nContent-Type: message/rfc822\n\n"+original+"\n--r--")
	}
	bounce := func(user, original string) {
		report("delivery-status", "Final-Recipient: rfc822; "+user+"@far.example\nAction: failed\nStatus: 5.1.1", original)
	}
	d.sends("bounced", "gone", "hard")
	d.sends("bounced", "picky", "policy")
	d.sends("delivered", "late", "late")
	d.sends("delivered", "angry", "angry")
	d.sends("delivered", "ann", "shared", "cc", "'bob@far.example'")
	d.sends("delivered", "ann", "news", "list", "'News'")
	bounce("ann", "Message-ID: <aaaaaaaaaaaaaaaaaaaaaaaaaa@"+domain+">\n\n")
	bounce("ann", d.copies("late", 1).data)
	bounce("bob", d.copies("shared", 1).data) // Ann could have written it
	bounce("late", d.copies("late", 1).data)
	report("feedback-report", "Feedback-Type: abuse", d.copies("angry", 1).data)
	d.reaches("late", "bounced")
	d.reaches("angry", "complained")
	link := regexp.MustCompile(`\nList-Unsubscribe:\s+<(.*)>`).FindStringSubmatch(d.copies("news", 1).data)[1]
	listMember(d.t.(*testing.T), d.node, http.MethodPost, link, "en")
	var list []struct{ Address, Reason string }
	json.Unmarshal(d.command("", "suppression", "list", d.address), &list)
	d.has(strings.ReplaceAll(fmt.Sprint(list), "@far.example", ""),
		"[{angry complaint} {ann unsubscribe} {gone bounce} {late bounce}]")
	d.sends("suppressed", "ann", "more news", "list", "'News'")
	d.sends("delivered", "ann", "receipt")
	d.sends("suppressed", "Late", "again")
	d.command("", "suppression", "remove", d.address, "late@far.example")
	d.sends("delivered", "late", "forgiven")
	d.caller(d.t.(*testing.T)).enter(d.name, password).
		showing(200, "cat@far.example", "/sql/mail/suppressions", "do", "add", "address", "cat@far.example")
	d.sends("suppressed", "cat", "by hand")
	d.sends("deferred", "busy", "soft")
}

func outboxBesideTransactions(d mailDB) {
	slow := d.connect(d.name)
	slow.run("BEGIN;" + outboxInsert("ann", "low id"))
	d.sends("delivered", "ann", "high id")
	slow.run("COMMIT")
	d.reaches("low id", "delivered")

	d.command("", "account", "disable", d.address)
	d.run("TRUNCATE mail_outbox RESTART IDENTITY;" + outboxInsert("ann", "locked"))
	d.reports("disabled")
	slow.run("BEGIN; SELECT * FROM mail_outbox FOR UPDATE")
	d.command("", "account", "disable", d.address, "--undo")
	d.sends("delivered", "ann", "free")
	slow.run("COMMIT")
	d.reaches("locked", "delivered")
	d.copies("locked", 1)
}

func outboxFollowsAccount(d mailDB) {
	d.command("", "account", "limit", d.address, "--messages", "1")
	d.run(strings.Repeat(outboxInsert("ann", "limited"), 3))
	d.reports("an hour")
	d.yields("SELECT DISTINCT state FROM mail_outbox ORDER BY 1", "delivered,pending")
	d.command("", "account", "limit", d.address, "--messages", "100")
	d.copies("limited", 3)
	old := d.address
	d.address = "newname@" + domain
	d.command("", "account", "rename", old, d.address)
	d.sends("delivered", "ann", "renamed", "sender", "'"+old+"'")
	d.copies("renamed", 1)
	d.command("", "account", "remove", d.address)
	d.reports("sends from: nobody")
}

func outboxRights(d mailDB) {
	const page = "/sql/rights/mail"
	owner := d.caller(d.t.(*testing.T)).enter(d.name, password)
	for _, table := range []string{"outbox", "inbox"} {
		owner.showing(403, "is not your address", page, "do", table, "addresses", "admin@"+domain)
	}
	alias := d
	alias.address = "invoices@" + domain
	d.command("", "alias", "add", alias.address, d.address)
	owner.showing(200, alias.address, page, "do", "inbox", "addresses", alias.address)
	d.receive("ann@far.example", "private", "\nx")
	alias.receive("ann@far.example", "invoice", "\nx")
	d.yields("SELECT subject FROM mail_inbox", "invoice")

	d.command("", "database", "create", "shared")
	d.command("", "database", "grant", "shared", d.address, "own")
	owner.showing(200, d.address, "/sql/shared/mail", "do", "inbox", "addresses", d.address)
	d.command("", "database", "grant", "shared", d.address, "write")
	owner.showing(404, "", "/sql/shared/mail", "do", "outbox", "addresses", d.address)
	d.connect("shared").reports("receives for: nobody")
}

func inboxOfFullDatabase(d mailDB) {
	d.command("", "database", "inbox", d.name, d.address)
	d.command("", "database", "quota", d.name, "--size", "100KiB")
	d.receive("ann@far.example", "large", strings.Repeat("\nsome words", 20_000))
	d.reports("waiting")
	d.command("", "database", "quota", d.name, "--size", "0")
	d.yields("SELECT subject FROM mail_inbox", "large")
}

func outboxOfRestoredServer(d mailDB) {
	d.run(outboxInsert("ann", "doubtful", "send_at", "'2099-01-01'"))
	dir := d.t.TempDir()
	d.command("", "backup", filepath.Join(dir, "backup"))
	n := &node{t: d.t, data: filepath.Join(dir, "data"), flags: d.flags, listen: usualListeners(d.t)}
	n.listen["sql"] = free(d.t)
	n.command("", "restore", filepath.Join(dir, "backup"), "--listen", n.listenFlag())
	n.start()
	d.t.Cleanup(n.stop)
	c := mailShop{n, d.world, d.far}.connect(d.name)
	c.run("UPDATE mail_outbox SET send_at = NULL")
	c.reports("paused")
	c.command("", "database", "outbox", d.name, "--send-from", d.address)
	c.sends("delivered", "ann", "resumed")
	c.reaches("doubtful", "held")
}

func mailAPI(d mailDB) {
	var bearer struct{ Token string }
	user := d.address
	call := func(status int, method, path, key, body string) (out struct{ ID, State, Detail, OpenAPI string }) {
		d.t.Helper()
		r, _ := http.NewRequest(method, "http://"+d.at("http")+"/api/v1/mail"+path, strings.NewReader(body))
		r.Header.Set("Idempotency-Key", key)
		if r.SetBasicAuth(user, password); bearer.Token != "" {
			r.Header.Set("Authorization", "Bearer "+bearer.Token)
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			d.t.Fatal(err)
		}
		defer response.Body.Close()
		if err := json.NewDecoder(response.Body).Decode(&out); err != nil || response.StatusCode != status {
			d.t.Fatalf("%s: %s, %+v, %v", body, response.Status, out, err)
		}
		return out
	}
	const to = `{"recipient": "ann@far.example", `
	id := ""
	for subject, at := range map[string]time.Time{"now": {}, "later": time.Now().Add(time.Second)} {
		body := fmt.Sprintf(to+`"subject": %q, "send_at": %q}`, subject, at.Format(time.RFC3339Nano))
		id = call(202, "POST", "", subject, body).ID
		d.has(call(202, "POST", "", subject, body).ID, id)
		d.wait("delivered", func() bool { return call(200, "GET", "/"+id, "", "").State == "delivered" })
		d.copies(subject, 1)
	}
	d.has(call(202, "POST", "", "", to+`"send_at": "2099-01-01T00:00:00Z"}`).State, "pending")
	call(422, "POST", "", "now", to+`"subject": "other"}`)
	call(400, "POST", "", "", to+`"subject": "a\nBcc: b@far.example"}`)
	call(400, "POST", "", "", to+`"body": "unknown key"}`)
	call(403, "POST", "", "", to+`"sender": "admin@`+domain+`"}`)
	d.command("", "account", "limit", d.address, "--recipients", "1")
	call(429, "POST", "", "", to+`"cc": "bob@far.example"}`)
	json.Unmarshal(d.command("", "database", "token", "add", d.address), &bearer)
	call(401, "POST", "", "", to+`"subject": "by a token for SQL"}`)
	user, bearer.Token = "admin@"+domain, ""
	call(404, "GET", "/"+id, "", "")
	user = "nobody@" + domain
	call(401, "POST", "", "", to+`"subject": "x"}`)
	d.has(call(200, "GET", "/openapi.json", "", "").OpenAPI, "3.1")
}

// helpDeskOfTheManual runs the SQL of the manual's page, which must also be the demo's.
func helpDeskOfTheManual(d mailDB) {
	page, _ := os.ReadFile("../docs/howto/help-desk.md")
	demo, err := os.ReadFile("../cmd/trivet/demo/helpdesk.sql")
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if err != nil || len(blocks) != 3 || blocks[0][1] != string(demo) {
		d.t.Fatal("the manual and the demo differ", err)
	}
	d.command("", "database", "inbox", d.name, d.address)
	d.run(blocks[0][1])
	d.receive("ann@far.example", "Away", "Auto-Submitted: auto-replied\n\nOn holiday")
	d.receive("ann@far.example", "Wobble", "\nMy stool wobbles.")
	d.has(d.copies("Re: Wobble", 1).data, "This is ticket 1.", "In-Reply-To: <")
	d.run(blocks[1][1])
	d.reaches("Re: Wobble", "delivered,delivered")
	d.yields(blocks[2][1], "")
	d.receive("ann@far.example", "Re: Wobble",
		"In-Reply-To: "+d.run("SELECT max(message_id) FROM mail_outbox")+"\n\nIt still does.\n> quoted")
	d.yields(blocks[2][1], "1|ann@far.example|Wobble|It still does.")
}

func TestApplicationSendsByInsert(t *testing.T) {
	t.Parallel()
	n, admin := newSiteNode(t), "admin@"+domain
	siteDeploy(n, siteFiles{"app.ts": appEvaluator, "migrations/1.sql": "CREATE TABLE orders (item NOT NULL)"})
	n.command("", "database", "outbox", "site_club_production", "--send-from", admin)
	order := func(item string) siteAnswer {
		return newSiteVisitor(n).post("/", fmt.Sprintf(`await env.DB.batch([
			sql('INSERT INTO mail_outbox (recipient, subject) VALUES (?, ?)', %q, 'Order of ' + %s),
			sql('INSERT INTO orders VALUES (?)', %[2]s)])`, admin, item))
	}
	order("null").is(200, "NOT NULL")
	order("'stools'").is(200, "null")
	n.arrives(admin, "Subject: Order of stools")
	if all := strings.Join(n.inboxOf(admin), ""); strings.Count(all, "Subject: Order of") != 1 {
		t.Errorf("the inbox has %s", all)
	}
}
