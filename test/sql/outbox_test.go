package sql

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	msgauth "github.com/emersion/go-msgauth/dkim"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

func TestSQLMailDialects(t *testing.T) {
	t.Parallel()
	for _, dialect := range []string{"postgresql", "sqlite", "auto"} {
		t.Run(dialect, func(t *testing.T) {
			t.Parallel()
			s := harness.NewMailShop(t)
			for name, check := range map[string]func(harness.MailDB){"send": outboxSends, "refuse": outboxRefuses,
				"change": outboxSurvivesChanges, "receive": inboxReceives, "copy": outboxCopiesStaySilent} {
				s.Step(name, func(*testing.T) { check(s.Create(name+dialect, dialect)) })
			}
			s.Verify()
		})
	}
}

func outboxSends(d harness.MailDB) {
	d.Run("BEGIN;" + harness.OutboxInsert("ann", "undone") + "ROLLBACK")
	d.Run(harness.OutboxInsert("ann", "future", "send_at", "'2099-01-01 00:00:00+02'"))
	full := harness.OutboxInsert("ann", "full", "text", "'plain'", "html", "'<b>rich</b>'", "sender", "'Shop <"+d.Address+">'",
		"cc", "'Bob <bob@far.example>, admin@"+domain+"'", "bcc", "'secret@far.example'", "reply_to", "'desk@far.example'",
		"attachments", `'[{"filename": "a.pdf", "content": "AAEC"}]'`, "idempotency_key", "'order 1'")
	d.Run("BEGIN;" + full + "COMMIT")
	d.Run(strings.TrimSuffix(full, ";") + " ON CONFLICT (idempotency_key) DO NOTHING")
	d.Reaches("full", "delivered")
	m := d.Copies("full", 1)
	d.Has(m.Data, "Shop", "plain", "<b>rich</b>", "Reply-To: <desk@", "application/pdf", "AAEC",
		"Message-ID: "+d.Run("SELECT message_id FROM mail_outbox WHERE subject = 'full'")+"\r")
	signatures, _ := msgauth.VerifyWithOptions(strings.NewReader(m.Data), &msgauth.VerifyOptions{LookupTXT: d.World.Texts})
	if len(m.To) != 3 || strings.Contains(m.Data, "secret@") ||
		!slices.ContainsFunc(signatures, func(v *msgauth.Verification) bool { return v.Err == nil }) {
		d.T.Errorf("wrong recipients or signature: %v", m)
	}
	if _, err := d.Post(harness.SQLRequest{Database: d.Name, Statements: []harness.SQLStatement{{SQL: harness.OutboxInsert("ann", "http")}}}); err != nil {
		d.T.Fatal(err)
	}
	d.Yields("SELECT state, substr(reply, 1, 3) FROM mail_outbox WHERE subject = 'http'", "delivered|250")
	d.Sends("delivered", "ann", "soon", "send_at", "'"+time.Now().Add(time.Second).Format(time.RFC3339)+"'")
	d.Reaches("future", "pending")
	d.Run("UPDATE mail_outbox SET send_at = NULL, subject = 'now' WHERE subject = 'future'")
	d.Copies("now", 1)
	d.Copies("undone", 0)
}

func outboxRefuses(d harness.MailDB) {
	for _, sql := range []string{harness.OutboxInsert("a@far.example, b", "two"), harness.OutboxInsert("a b", "space"),
		harness.OutboxInsert("", "empty"), harness.OutboxInsert("ann", "x\nBcc: b@far.example"), harness.OutboxInsert("ann", "x\ry"),
		harness.OutboxInsert("ann", "x", "sender", "'admin@"+domain+"'"), harness.OutboxInsert("ann", "x", "cc", "'nobody'"),
		harness.OutboxInsert("ann", "x", "attachments", "'{}'"), harness.OutboxInsert("ann", "x", "list", "'a'", "cc", "'b@c'"),
		harness.OutboxInsert("ann", "bad file", "attachments", `'[{"filename": "a", "content": "?"}]'`)} {
		if _, err := numbers(d.Conn, sql); !strings.Contains(fmt.Sprint(err), "23514") {
			d.T.Errorf("%q: %v", sql, err)
		}
	}
	d.Sends("failed", "ann", "forged form", "form", "'0 {}'", "sender", "'admin@"+domain+"'")
	d.Sends("bounced", "ann", "unknown cc", "cc", "'nobody@"+domain+"'")
	d.Copies("unknown cc", 1)
	d.Command("", "database", "outbox", d.Name, "--send-from", "admin@"+domain)
	d.Sends("delivered", "ann", "granted", "sender", "'admin@"+domain+"'")
	d.Run("ALTER TABLE mail_outbox DROP CONSTRAINT sender_is_permitted")
	d.Sends("failed", "ann", "revoked", "sender", "'"+d.Address+"'")
}

func outboxSurvivesChanges(d harness.MailDB) {
	d.Sends("delivered", "ann", "first", "id", "1000")
	d.Run("UPDATE mail_outbox SET state = 'pending', reply = NULL, message_id = NULL") // as an ORM saves an old copy
	d.Reaches("first", "delivered")
	d.Run("DELETE FROM mail_outbox; CREATE TABLE strict (n int NOT NULL)")
	d.Sends("delivered", "ann", "same id", "id", "1000")
	drop := d.Trigger("broken", "UPDATE", "mail_outbox", "NEW.subject = 'stuck'", "INSERT INTO strict VALUES (NULL);")
	d.Run(harness.OutboxInsert("ann", "stuck") + harness.OutboxInsert("ann", "next"))
	d.Reaches("next", "delivered")
	d.Reports("failures: 1")
	drop()
	d.Command("", "database", "retry", d.Name)
	d.Reaches("stuck", "delivered")
	d.Command("", "database", "outbox", d.Name, "--send-from", "")
	d.Run("DROP TABLE mail_outbox")
	d.Command("", "database", "outbox", d.Name, "--send-from", d.Address)
	d.Sends("delivered", "ann", "last")
	d.Copies("first", 1)
	d.Copies("stuck", 1)
}

func inboxReceives(d harness.MailDB) {
	const ann = "ann@far.example"
	d.Command("", "database", "inbox", d.Name, d.Address)
	d.Sends("delivered", "ann", "question", "id", "0")
	d.Run("CREATE TABLE seen (files int NOT NULL)")
	d.Trigger("counts", "INSERT", "mail_inbox", "NEW.subject = 'answer'",
		"INSERT INTO seen SELECT count(*) FROM mail_inbox_attachment WHERE inbox_id = NEW.id;")
	drop := d.Trigger("broken", "INSERT", "mail_inbox", "NEW.subject = 'stuck'", "INSERT INTO seen VALUES (NULL);")
	d.Receive("forger@other.example", "junk", "\nDMARC fails")
	d.Receive(ann, "stuck", "In-Reply-To: <0@"+domain+">\n\nguessed")
	d.Receive(ann, "answer", "In-Reply-To: "+d.Run("SELECT message_id FROM mail_outbox")+
		"\nContent-Type: multipart/mixed; boundary=b\n\n--b\n\nYes.\n\nShop wrote:\n> Well?\n"+
		"--b\nContent-Type: text/csv; name=a.csv\n\n1,2\n--b\nContent-Type: text/csv; name=empty.csv\n\n\n--b--")
	d.Yields("SELECT sender, spf, dmarc, reply_text, outbox_id, files FROM mail_inbox, seen", ann+"|pass|pass|Yes.|0|2")
	d.Yields("SELECT filename, length(content) FROM mail_inbox_attachment ORDER BY number", "a.csv|3,empty.csv|0")
	d.Reports(`mail_inbox, "stuck"`)
	owner := d.Caller(d.T.(*testing.T)).Enter(d.Name, password)
	owner.Showing(200, "Failures: 1", "/sql/"+d.Name+"/mail")
	drop()
	owner.Ask("/sql/"+d.Name+"/mail", "do", "retry")
	d.Yields("SELECT subject, outbox_id FROM mail_inbox ORDER BY id", "answer|0,stuck|")

	d.Trigger("echo", "INSERT", "mail_inbox", "NEW.subject = 'loop'",
		"INSERT INTO mail_outbox (recipient, subject, text) VALUES (NEW.sender, 'loop', '');")
	d.Run("INSERT INTO mail_outbox (recipient, subject, text) VALUES ('" + d.Address + "', 'loop', '')")
	d.Yields("SELECT state, count(*) FROM mail_outbox WHERE subject = 'loop' GROUP BY 1 ORDER BY 1", "delivered|4,held|1")
}

func outboxCopiesStaySilent(d harness.MailDB) {
	d.Command("", "database", "inbox", d.Name, d.Address)
	d.Receive("ann@far.example", "before", "Content-Type: image/png\n\nx")
	d.Yields("SELECT subject FROM mail_inbox", "before")
	d.Run(harness.OutboxInsert("ann", "waits", "send_at", "'2099-01-01 00:00:00'", "attachments", "'[]'"))
	dialect, dir := strings.TrimPrefix(d.Name, "copy"), d.T.TempDir()
	d.Command("", "database", "export", d.Name, filepath.Join(dir, "a.sqlite"))
	dump := need.Command(d.T, "pg_dump", "--no-owner", "-f", filepath.Join(dir, "a.sql"),
		"-U", "admin@"+domain, "postgres://"+d.At("sql")+"/"+d.Name)
	dump.Env = append(os.Environ(), "PGPASSWORD="+password)
	if out, err := dump.CombinedOutput(); err != nil {
		d.T.Fatalf("pg_dump: %v: %s", err, out)
	}
	for format, dialect := range map[string]string{"sqlite": dialect, "sql": "postgresql"} {
		name := "from" + format
		d.Command("", "database", "add", name, "--dialect", dialect)
		d.Command("", "database", "import", name, filepath.Join(dir, "a."+format))
		c := d.Connect(name)
		c.Run("UPDATE mail_outbox SET send_at = NULL")
		d.Command("", "database", "outbox", name, "--send-from", d.Address)
		c.Sends("delivered", "ann", name)
		c.Reaches("waits", "held")
	}
	if dialect != "postgresql" {
		d.Command("", "database", "convert", d.Name, "--dialect", "postgresql")
	}
	d.Command("", "database", "drop", d.Name, "--yes")
	d.Receive("ann@far.example", "after", "Content-Type: image/png\n\nx")
	d.Command("", "database", "restore", d.Name, "--as", "renamed")
	c := d.Connect("renamed")
	c.Run("UPDATE mail_outbox SET send_at = NULL")
	c.Reaches("waits", "delivered")
	c.Sends("delivered", "ann", "converted")
	d.Receive("ann@far.example", "wakes", "Content-Type: image/png\n\nx") // otherwise the inbox rests for a minute
	c.Yields("SELECT subject FROM mail_inbox ORDER BY id", "before,after,wakes")
	d.Copies("waits", 1)
}

func TestSQLMail(t *testing.T) {
	t.Parallel()
	s := harness.NewMailShop(t)
	for name, check := range map[string]func(harness.MailDB){"feedback": outboxFeedback, "locks": outboxBesideTransactions,
		"limits": outboxFollowsAccount, "rights": outboxRights, "api": mailAPI, "help": helpDeskOfTheManual,
		"full": inboxOfFullDatabase, "backup": outboxOfRestoredServer} {
		s.Step(name, func(*testing.T) { check(s.Create(name, "postgresql")) })
	}
	s.Verify()
}

func outboxFeedback(d harness.MailDB) {
	report := func(kind, fields, original string) {
		d.Receive("", "report", "Content-Type: multipart/report; boundary=r\n\n--r\n\nSorry\n--r\nContent-Type: message/"+
			kind+"\n\n"+fields+"\n\n--r\nContent-Type: message/rfc822\n\n"+original+"\n--r--")
	}
	bounce := func(user, original string) {
		report("delivery-status", "Final-Recipient: rfc822; "+user+"@far.example\nAction: failed\nStatus: 5.1.1", original)
	}
	d.Sends("bounced", "gone", "hard")
	d.Sends("bounced", "picky", "policy")
	d.Sends("delivered", "late", "late")
	d.Sends("delivered", "angry", "angry")
	d.Sends("delivered", "ann", "shared", "cc", "'bob@far.example'")
	d.Sends("delivered", "ann", "news", "list", "'News'")
	bounce("ann", "Message-ID: <aaaaaaaaaaaaaaaaaaaaaaaaaa@"+domain+">\n\n")
	bounce("ann", d.Copies("late", 1).Data)
	bounce("bob", d.Copies("shared", 1).Data) // Ann could have written it
	bounce("late", d.Copies("late", 1).Data)
	report("feedback-report", "Feedback-Type: abuse", d.Copies("angry", 1).Data)
	d.Reaches("late", "bounced")
	d.Reaches("angry", "complained")
	link := regexp.MustCompile(`\nList-Unsubscribe:\s+<(.*)>`).FindStringSubmatch(d.Copies("news", 1).Data)[1]
	harness.ListMember(d.T.(*testing.T), d.Node, http.MethodPost, link, "en")
	var list []struct{ Address, Reason string }
	json.Unmarshal(d.Command("", "suppression", "list", d.Address), &list)
	d.Has(strings.ReplaceAll(fmt.Sprint(list), "@far.example", ""),
		"[{angry complaint} {ann unsubscribe} {gone bounce} {late bounce}]")
	d.Sends("suppressed", "ann", "more news", "list", "'News'")
	d.Sends("delivered", "ann", "receipt")
	d.Sends("suppressed", "Late", "again")
	d.Command("", "suppression", "remove", d.Address, "late@far.example")
	d.Sends("delivered", "late", "forgiven")
	d.Caller(d.T.(*testing.T)).Enter(d.Name, password).
		Showing(200, "cat@far.example", "/sql/mail/suppressions", "do", "add", "address", "cat@far.example")
	d.Sends("suppressed", "cat", "by hand")
	d.Sends("deferred", "busy", "soft")
}

func outboxBesideTransactions(d harness.MailDB) {
	slow := d.Connect(d.Name)
	slow.Run("BEGIN;" + harness.OutboxInsert("ann", "low id"))
	d.Sends("delivered", "ann", "high id")
	slow.Run("COMMIT")
	d.Reaches("low id", "delivered")

	d.Command("", "account", "disable", d.Address)
	d.Run("TRUNCATE mail_outbox RESTART IDENTITY;" + harness.OutboxInsert("ann", "locked"))
	d.Reports("disabled")
	slow.Run("BEGIN; SELECT * FROM mail_outbox FOR UPDATE")
	d.Command("", "account", "disable", d.Address, "--undo")
	d.Sends("delivered", "ann", "free")
	slow.Run("COMMIT")
	d.Reaches("locked", "delivered")
	d.Copies("locked", 1)
}

func outboxFollowsAccount(d harness.MailDB) {
	d.Command("", "account", "limit", d.Address, "--messages", "1")
	d.Run(strings.Repeat(harness.OutboxInsert("ann", "limited"), 3))
	d.Reports("an hour")
	d.Yields("SELECT DISTINCT state FROM mail_outbox ORDER BY 1", "delivered,pending")
	d.Command("", "account", "limit", d.Address, "--messages", "100")
	d.Copies("limited", 3)
	old := d.Address
	d.Address = "newname@" + domain
	d.Command("", "account", "rename", old, d.Address)
	d.Sends("delivered", "ann", "renamed", "sender", "'"+old+"'")
	d.Copies("renamed", 1)
	d.Command("", "account", "remove", d.Address)
	d.Reports("sends from: nobody")
}

func outboxRights(d harness.MailDB) {
	const page = "/sql/rights/mail"
	owner := d.Caller(d.T.(*testing.T)).Enter(d.Name, password)
	for _, table := range []string{"outbox", "inbox"} {
		owner.Showing(403, "is not your address", page, "do", table, "addresses", "admin@"+domain)
	}
	alias := d
	alias.Address = "invoices@" + domain
	d.Command("", "alias", "add", alias.Address, d.Address)
	owner.Showing(200, alias.Address, page, "do", "inbox", "addresses", alias.Address)
	d.Receive("ann@far.example", "private", "\nx")
	alias.Receive("ann@far.example", "invoice", "\nx")
	d.Yields("SELECT subject FROM mail_inbox", "invoice")

	d.Command("", "database", "add", "shared", "--dialect", "auto")
	d.Command("", "database", "grant", "shared", d.Address, "own")
	owner.Showing(200, d.Address, "/sql/shared/mail", "do", "inbox", "addresses", d.Address)
	d.Command("", "database", "grant", "shared", d.Address, "write")
	owner.Showing(404, "", "/sql/shared/mail", "do", "outbox", "addresses", d.Address)
	d.Connect("shared").Reports("receives for: nobody")
}

func inboxOfFullDatabase(d harness.MailDB) {
	d.Command("", "database", "inbox", d.Name, d.Address)
	d.Command("", "database", "quota", d.Name, "--size", "100KiB")
	d.Receive("ann@far.example", "large", strings.Repeat("\nsome words", 20_000))
	d.Reports("waiting")
	d.Command("", "database", "quota", d.Name, "--size", "0")
	d.Yields("SELECT subject FROM mail_inbox", "large")
}

func outboxOfRestoredServer(d harness.MailDB) {
	d.Run(harness.OutboxInsert("ann", "doubtful", "send_at", "'2099-01-01'"))
	dir := d.T.TempDir()
	d.Command("", "backup", filepath.Join(dir, "backup"))
	n := &harness.Node{T: d.T, Data: filepath.Join(dir, "data"), Flags: d.Flags, Listen: harness.UsualListeners(d.T)}
	n.Listen["sql"] = freeport.Addr(d.T)
	n.Command("", "restore", filepath.Join(dir, "backup"), "--listen", n.ListenFlag())
	n.Start()
	d.T.Cleanup(n.Stop)
	c := harness.MailShop{Node: n, World: d.World, Far: d.Far}.Connect(d.Name)
	c.Run("UPDATE mail_outbox SET send_at = NULL")
	c.Reports("paused")
	c.Command("", "database", "outbox", d.Name, "--send-from", d.Address)
	c.Sends("delivered", "ann", "resumed")
	c.Reaches("doubtful", "held")
}

func mailAPI(d harness.MailDB) {
	var bearer struct{ Token string }
	user := d.Address
	call := func(status int, method, path, key, body string) (out struct{ ID, State, Detail, OpenAPI string }) {
		d.T.Helper()
		r, _ := http.NewRequest(method, "http://"+d.At("http")+"/api/v1/mail"+path, strings.NewReader(body))
		r.Header.Set("Idempotency-Key", key)
		r.SetBasicAuth(user, password)
		if bearer.Token != "" {
			r.Header.Set("Authorization", "Bearer "+bearer.Token)
		}
		response, err := http.DefaultClient.Do(r)
		if err != nil {
			d.T.Fatal(err)
		}
		defer response.Body.Close()
		if err := json.NewDecoder(response.Body).Decode(&out); err != nil || response.StatusCode != status {
			d.T.Fatalf("%s: %s, %+v, %v", body, response.Status, out, err)
		}
		return out
	}
	const to = `{"recipient": "ann@far.example", `
	id := ""
	for subject, at := range map[string]time.Time{"now": {}, "later": time.Now().Add(time.Second)} {
		body := fmt.Sprintf(to+`"subject": %q, "send_at": %q}`, subject, at.Format(time.RFC3339Nano))
		id = call(202, "POST", "", subject, body).ID
		d.Has(call(202, "POST", "", subject, body).ID, id)
		d.Wait("delivered", func() bool { return call(200, "GET", "/"+id, "", "").State == "delivered" })
		d.Copies(subject, 1)
	}
	d.Has(call(202, "POST", "", "", to+`"send_at": "2099-01-01T00:00:00Z"}`).State, "pending")
	keyed := call(202, "POST", "", "", to+`"subject": "keyed", "idempotency_key": "k"}`).ID
	d.Has(call(202, "POST", "", "k", to+`"subject": "keyed"}`).ID, keyed)
	d.Has(call(200, "POST", "/"+keyed+"/release", "", "").ID, keyed)
	call(400, "POST", "", "other", to+`"idempotency_key": "k"}`)
	call(422, "POST", "", "now", to+`"subject": "other"}`)
	call(400, "POST", "", "", to+`"subject": "a\nBcc: b@far.example"}`)
	call(400, "POST", "", "", to+`"body": "unknown key"}`)
	call(403, "POST", "", "", to+`"sender": "admin@`+domain+`"}`)
	d.Command("", "account", "limit", d.Address, "--recipients", "1")
	call(429, "POST", "", "", to+`"cc": "bob@far.example"}`)
	json.Unmarshal(d.Command("", "database", "token", "add", d.Address), &bearer)
	call(401, "POST", "", "", to+`"subject": "by a token for SQL"}`)
	user, bearer.Token = "admin@"+domain, ""
	call(404, "GET", "/"+id, "", "")
	user = "nobody@" + domain
	call(401, "POST", "", "", to+`"subject": "x"}`)
	d.Has(call(200, "GET", "/openapi.json", "", "").OpenAPI, "3.1")
}

// helpDeskOfTheManual runs the SQL of the manual's page, which must also be the demo's.
func helpDeskOfTheManual(d harness.MailDB) {
	page, _ := os.ReadFile("../../docs/howto/help-desk.md")
	demo, err := os.ReadFile("../../cmd/trivet/demo/helpdesk.sql")
	blocks := regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(string(page), -1)
	if err != nil || len(blocks) != 3 || blocks[0][1] != string(demo) {
		d.T.Fatal("the manual and the demo differ", err)
	}
	d.Command("", "database", "inbox", d.Name, d.Address)
	d.Run(blocks[0][1])
	d.Receive("ann@far.example", "Away", "Auto-Submitted: auto-replied\n\nOn holiday")
	d.Receive("ann@far.example", "Wobble", "\nMy stool wobbles.")
	d.Has(d.Copies("Re: Wobble", 1).Data, "This is ticket 1.", "In-Reply-To: <")
	d.Run(blocks[1][1])
	d.Reaches("Re: Wobble", "delivered,delivered")
	d.Yields(blocks[2][1], "")
	d.Receive("ann@far.example", "Re: Wobble",
		"In-Reply-To: "+d.Run("SELECT message_id FROM mail_outbox ORDER BY id DESC LIMIT 1")+"\n\nIt still does.\n> Please tighten\n> the third leg.")
	d.Yields(blocks[2][1], "1|ann@far.example|Wobble|It still does.")

	own := "In-Reply-To: " + d.Run("SELECT message_id FROM mail_inbox WHERE subject = 'Wobble'")
	d.Receive("ann@far.example", "Re: Wobble", own+"\n\nIt creaks too.")
	d.Receive("ann@far.example", "Form", "Reply-To: bob@far.example\n\nCall me.")
	d.Yields(blocks[2][1], "1|ann@far.example|Wobble|It creaks too.,2|bob@far.example|Form|Call me.")
	d.Yields("SELECT recipient FROM mail_outbox WHERE ticket = 2", "bob@far.example")
}

func TestApplicationSendsByInsert(t *testing.T) {
	t.Parallel()
	n, admin := harness.NewSiteNode(t), "admin@"+domain
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": harness.AppEvaluator, "migrations/1.sql": "CREATE TABLE orders (item NOT NULL)"})
	n.Command("", "database", "outbox", "site_club_production", "--send-from", admin)
	order := func(item string) harness.SiteAnswer {
		return harness.NewSiteVisitor(n).Post("/", fmt.Sprintf(`await env.DB.batch([
			sql('INSERT INTO mail_outbox (recipient, subject, text) VALUES (?, ?, ?)', %q, 'Order of ' + %s, ''),
			sql('INSERT INTO orders VALUES (?)', %[2]s)])`, admin, item))
	}
	order("null").Is(200, "NOT NULL")
	order("'stools'").Is(200, "null")
	n.Arrives(admin, "Subject: Order of stools")
	if all := strings.Join(n.InboxOf(admin), ""); strings.Count(all, "Subject: Order of") != 1 {
		t.Errorf("the inbox has %s", all)
	}
}
