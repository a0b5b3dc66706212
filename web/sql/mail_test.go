package sql

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// addMail gives Ann four messages. Clients has copies of the first two, and the only copy of the last.
func addMail(t *testing.T, store *storage.Store) storage.Account {
	store.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: store}).Translate)
	f := &storagetest.Fixture{T: t, Store: store}
	ann, err := store.AccountByAddress(t.Context(), "ann@example.org")
	f.Must(err)
	clients, err := store.CreateMailbox(t.Context(), ann.ID, "Clients", "")
	f.Must(err)

	add := func(box int64, days int, from, subject string) {
		raw := fmt.Appendf(nil, "From: %s\r\nTo: Ann@Example.org\r\nMessage-ID: <%d@far.test>\r\nSubject: %s\r\n\r\ntrivet stool\r\n", from, days, subject)
		_, err := f.AppendAtLevel(box, raw, time.Now().AddDate(0, 0, -days))
		f.Must(err)
	}

	inbox := f.Inbox(ann)
	add(inbox.ID, 1, "Cy@Far.test", "Invoice 100%")
	add(inbox.ID, 2, "cy@far.test", "Übersicht")
	_, err = store.Copy(t.Context(), inbox.ID, []storage.Range{{First: 1, Last: 1<<32 - 1}}, clients.ID)
	f.Must(err)
	add(inbox.ID, 100, "di@far.test", "INVOICE 1000")
	add(clients.ID, 200, "ed@far.test", `C:\temp`)
	return ann
}

// entrance is a database, and the dialect that a request names.
type entrance struct{ database, dialect string }

// mailEntrances reach the mail views in every dialect. The databases other than mail have the table customer.
var mailEntrances = []entrance{{"mail", ""}, {"mail", "postgresql"}, {"mail", "sqlite"},
	{"postgresql", ""}, {"auto", ""}, {"sqlite", ""}}

func newMailFixture(t *testing.T) *fixture {
	f := newFixture(t)
	addMail(t, f.store)
	for _, e := range mailEntrances[3:] {
		if _, err := f.store.CreateDatabaseIn(t.Context(), e.database, "in_"+e.database, "ann@example.org", 0); err != nil {
			t.Fatal(err)
		}
		f.expectRows(e, "CREATE TABLE customer (address text PRIMARY KEY, folder text)", "")
		f.expectRows(e, "INSERT INTO customer VALUES ('CY@far.test', 'Clients'), ('zed@far.test', 'INBOX')", "")
	}
	return f
}

// expectRows compares the rows of a statement as JSON, without the outer brackets. If want begins with "error: ",
// the error must contain the rest.
func (f *fixture) expectRows(e entrance, sql, want string, args ...any) {
	f.t.Helper()
	if e.database != "mail" {
		e.database = "in_" + e.database
	}
	body, _ := json.Marshal(map[string]any{"database": e.database, "dialect": e.dialect, "sql": sql, "args": args})
	status, got := f.post("/api/v1/sql", string(body))

	var answer struct {
		Results []struct{ Rows json.RawMessage }
	}
	if json.Unmarshal([]byte(got), &answer); status == http.StatusOK {
		got = strings.Trim(string(answer.Results[0].Rows), "[]")
	}
	part, fails := strings.CutPrefix(want, "error: ")
	if fails && (status == http.StatusOK || !strings.Contains(got, part)) || !fails && got != want {
		f.t.Errorf("%v: %s: got %s, want %s", e, sql, got, want)
	}
}

func TestMailSpeaksPostgreSQL(t *testing.T) {
	f := newMailFixture(t)
	const count, step = "SELECT count(*) FROM my_email WHERE ", `error: \"dialect\": \"sqlite\"`
	for _, c := range [][2]string{
		{"received > current_date - 30", "2"},
		{"lower(subject) = 'übersicht'", "1"},
		{"subject LIKE '%invoice%'", "2"},
		{"subject NOT LIKE '%invoice%'", "2"},
		{"subject LIKE 'üBER%'", "1"},
		{"subject ~~ 'invoice%'", "2"},
		{"subject !~~ 'invoice%'", "2"},
		{"subject || '' LIKE 'invoice%'", "2"},
		{"subject LIKE ANY (ARRAY['invoice%', 'über%'])", "3"},
		{"subject LIKE 'invoice 100!%' ESCAPE '!'", "1"},
		{`subject LIKE 'invoice 100\%'`, "1"},
		{`subject LIKE 'c:\temp'`, "1"},
		{"received >= '2000-05-01 09:30:00' AND NOT seen", "4"},
		{"seen = 0", step},
		{"received >= '2026-05'", step},
		{"received LIKE '2%'", step},
		{"received > datetime('now', '-30 days')", step},
		{"subject = 'übersicht' COLLATE NOCASE", step},
		{`subject = "Übersicht"`, step},
		{"substr(subject, -4) = '1000'", step},
	} {
		f.expectRows(entrance{"mail", ""}, count+c[0], c[1])
	}

	f.expectRows(entrance{"mail", ""}, count+"subject LIKE ?", "2", "%invoice%")
	f.expectRows(entrance{"mail", ""}, "SELECT count(m.subject) FROM search('trivet stool') s JOIN email m USING (mailbox_id, uid)", "4")
	f.expectRows(entrance{"mail", "postgresql"}, count+"subject LIKE 'Invoice%'", "1")
	f.expectRows(entrance{"mail", "sqlite"}, count+"seen = 0", "4")
	f.expectRows(entrance{"postgresql", ""}, "SELECT count(*) FROM mail.my_email WHERE subject LIKE 'Invoice%'", "1")

	for _, c := range [][2]string{ // as reporting tools ask
		{`SELECT count(*) FROM pg_catalog.pg_class WHERE relname LIKE 'my\_email'`, "1"},
		{`SELECT count(*) FROM information_schema.tables WHERE table_name LIKE 'my\_e%' AND table_schema NOT LIKE 'pg\_%'`, "1"},
		{`SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'pub%' AND nspname !~ '^pg_'`, "1"},
	} {
		f.expectRows(entrance{"mail", ""}, c[0], c[1])
	}
}

func TestRqliteAsksMailInSQLite(t *testing.T) {
	f := newMailFixture(t)
	const sqlite = "SELECT count(*) FROM my_email WHERE seen = 0 AND received > date('now', '-30 days')"
	for _, c := range [][3]string{
		{"/db/query?db=mail", sqlite, "[[2]]"},
		{"/db/request?db=mail", sqlite, `"count(*)"`},
		{"/db/query?db=mail", "SELECT count(*) FROM my_email WHERE received > current_date - 30", "julianday"},
		{"/db/query?db=mail.postgresql", "SELECT count(*) FROM my_email WHERE received > current_date - 30", "[[2]]"},
	} {
		if _, got := f.post(c[0], `["`+c[1]+`"]`); !strings.Contains(got, c[2]) {
			t.Errorf("%s, %s: got %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

func TestAddressesCompareWithoutCase(t *testing.T) {
	f := newMailFixture(t)
	const senders = "SELECT count(*) FROM mail.message WHERE "
	for _, e := range mailEntrances {
		for _, c := range [][2]string{
			{senders + "from_address = 'cy@far.test'", "4"},
			{senders + "'CY@FAR.TEST' = from_address", "4"},
			{senders + "from_address <> 'CY@FAR.TEST'", "2"},
			{senders + "from_address IN ('CY@far.test', 'Di@far.test')", "5"},
			{senders + "from_address LIKE 'Cy@%' AND recipients LIKE '%Ann@%'", "4"},
			{senders + "account = 'Ann@Example.org'", "6"},
			{"SELECT count(*) FROM mail.my_email WHERE from_address = 'Cy@Far.test'", "2"},
			{"SELECT count(*) FROM mail.thread WHERE account = 'Ann@Example.org'", "4"},
			{"SELECT count(*) FROM mail.account WHERE address = 'Ann@Example.org'", "1"},
			{"SELECT count(*) FROM mail.recipient WHERE kind = 'from' AND address = 'CY@far.test'", "4"},
			{"SELECT count(DISTINCT address) FROM mail.recipient", "4"},
			{"SELECT from_address, count(*) FROM mail.message GROUP BY 1 ORDER BY 1 LIMIT 1", `"cy@far.test",4`},
			{"SELECT value FROM mail.header WHERE name = 'To' LIMIT 1", `"Ann@Example.org"`},
		} {
			f.expectRows(e, c[0], c[1])
		}
		f.expectRows(e, senders+"from_address = ?", "4", "CY@far.test")
	}

	for _, e := range mailEntrances[3:] {
		for _, on := range []string{"m.from_address = c.address", "c.address = m.from_address", "m.from_address = lower(c.address)",
			"lower(c.address) = lower(m.from_address)"} {
			f.expectRows(e, "SELECT count(*) FROM customer c JOIN mail.message m ON "+on, "4")
		}
		f.expectRows(e, "SELECT count(*) FROM mail.email WHERE EXISTS (SELECT 1 FROM customer WHERE address = from_address)", "2")
		f.expectRows(e, "SELECT count(*) FROM customer WHERE address IN (SELECT address FROM mail.recipient)", "1")
		f.expectRows(e, "WITH w AS (SELECT from_address AS a FROM mail.email GROUP BY 1) SELECT count(*) FROM customer JOIN w ON address = a", "1")
		f.expectRows(e, "SELECT count(*) FROM mail.recipient JOIN customer USING (address) WHERE kind = 'from'", "4")
		f.expectRows(e, "SELECT address, count(*) FROM customer JOIN mail.recipient USING (address) WHERE address <> '' AND kind = 'from' "+
			"GROUP BY address ORDER BY address", `"CY@far.test",4`)
		f.expectRows(e, "SELECT count(*) FROM (SELECT * FROM mail.email) m JOIN customer c ON c.address = m.from_address", "2")
	}
	f.expectRows(entrance{"sqlite", ""}, "SELECT * FROM customer JOIN mail.recipient USING (address)", "error: join with ON")
}

func TestEnvelopesKeepTheirCase(t *testing.T) {
	f := newMailFixture(t)
	mail := &storagetest.Fixture{T: t, Store: f.store}
	ann, err := f.store.AccountByAddress(t.Context(), "ann@example.org")
	mail.Must(err)
	_, err = f.store.Deliver(t.Context(), storage.Delivery{Content: mail.Content([]byte("From: cy@far.test\r\n\r\nhello\r\n")),
		Recipients: []int64{ann.ID}, Trail: &storage.Trail{ID: "first", Via: "ESMTP", Sender: "Cy@far.test"}})
	mail.Must(err)

	const senders, written = "SELECT sender FROM mail.delivery d WHERE ", `"Cy@far.test"`
	for _, e := range mailEntrances {
		for _, condition := range []string{"sender = 'cY@far.test'", "sender = lower('CY@far.test')", "sender LIKE 'cy@%'",
			"sender IN (SELECT from_address FROM mail.message)", "EXISTS (SELECT 1 FROM mail.message m WHERE m.from_address = d.sender)"} {
			f.expectRows(e, senders+condition, written)
		}
	}
	for _, e := range mailEntrances[3:] {
		f.expectRows(e, "SELECT sender FROM customer c JOIN mail.delivery d ON lower(c.address) = d.sender", written)
	}
	f.expectRows(entrance{"mail", "sqlite"}, senders+"sender GLOB 'cy@*'", written)
}

func TestAddressesAreLookedUpInOwnIndex(t *testing.T) {
	f := newMailFixture(t)
	for _, e := range mailEntrances[3:] {
		f.expectRows(e, "INSERT INTO customer VALUES ('cy@FAR.test', NULL)", "")
		f.expectRows(e, "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2000) "+
			"INSERT INTO customer SELECT 'c' || i || '@far.test', 'INBOX' FROM n", "")
		explain := "EXPLAIN QUERY PLAN "
		if e.database == "postgresql" {
			explain = "EXPLAIN "
		}

		const count = "SELECT count(*) FROM mail.email m "
		for _, c := range [][2]string{
			{count + "LEFT JOIN customer c ON c.address = m.from_address", "6"},
			{count + "LEFT JOIN customer c ON (m.from_address = c.address) AND c.folder <> ''", "4"},
			{count + "WHERE NOT EXISTS (SELECT 1 FROM customer c WHERE c.address = m.from_address)", "2"},
			{count + "WHERE (SELECT count(*) FROM customer AS c WHERE address = from_address) = 2", "2"},
			{count + "LEFT JOIN customer c ON c.address = m.from_address WHERE m.mailbox = 'Clients' OR c.folder = 'none'", "5"},
			{count + "LEFT JOIN customer c ON c.address = lower(m.from_address) AND c.folder = 'none'", "4"},
		} {
			f.expectRows(e, c[0], c[1])
			body, _ := json.Marshal(map[string]any{"database": "in_" + e.database, "sql": explain + c[0]})
			_, plan := f.post("/api/v1/sql", string(body))
			if !strings.Contains(plan, "SEARCH c USING") || strings.Contains(plan, "SCAN spellings") {
				t.Errorf("%s, %s: got the plan %s, want lookups", e.database, c[0], plan)
			}
		}
	}
}

func TestMailboxFindsAnyCopy(t *testing.T) {
	f := newMailFixture(t)
	const count, refused = "SELECT count(*) FROM mail.my_email m WHERE ", "error: the view message"
	for _, e := range mailEntrances {
		for _, c := range [][2]string{
			{count + "mailbox = 'Clients'", "3"},
			{count + "'INBOX' = m.mailbox", "3"},
			{count + "mailbox IN ('INBOX', 'Clients')", "4"},
			{count + "mailbox IN (SELECT name FROM mail.mailbox WHERE name LIKE 'Cl%')", "3"},
			{count + "mailbox = 'Clients' AND mailbox = 'INBOX'", "2"},
			{count + "mailbox = 'Clients' OR subject = 'none'", "3"},
			{count + "NOT (mailbox = 'Clients')", "1"},
			{count + "lower(mailbox) = 'clients'", "3"},
			{count + "mailbox LIKE 'Cl%'", "3"},
			{count + "mailbox = 'Clients' AND direction = 'in' AND mailboxes = 'INBOX, Clients'", "2"},
			{"SELECT count(*) FILTER (WHERE mailbox = 'Clients') FROM mail.email", "3"},
			{"SELECT count(*) FROM (SELECT * FROM mail.email LIMIT 9) e WHERE mailbox = 'Clients'", "3"},
			{"SELECT mailbox FROM mail.email WHERE mailbox = 'Clients' AND subject = 'Übersicht'", `"Clients"`},
			{"SELECT mailbox FROM mail.email WHERE subject = 'Übersicht' ORDER BY mailbox", `"INBOX"`},
			{"SELECT count(*) FROM mail.body b JOIN mail.email m USING (mailbox_id, uid) WHERE m.mailbox = 'Clients'", "3"},
			{"SELECT count(*) FROM mail.body b JOIN mail.email m ON m.mailbox = b.mailbox AND m.uid = b.uid", "4"},
			{"SELECT count(*) FROM (SELECT DISTINCT * FROM mail.email) e", "4"},
			{"SELECT count(*) FROM mail.message GROUP BY mailbox ORDER BY mailbox LIMIT 1", "3"},
			{count + "mailbox = 'Clients' AND (subject = 'Übersicht' OR from_address = 'ed@far.test')", "2"},
			{count + "coalesce(mailbox, '') = 'Clients'", "3"},
			{"SELECT coalesce(mailbox, 'none') FROM mail.email WHERE subject = 'Übersicht'", `"INBOX"`},
			{"SELECT count(*) FROM mail.email GROUP BY coalesce(mailbox, 'none')", refused},
			{"SELECT mailbox, count(*) FROM mail.my_email GROUP BY mailbox", refused},
			{"SELECT lower(mailbox), count(*) FROM mail.my_email GROUP BY 1", refused},
			{"SELECT mailbox AS box, count(*) FROM mail.my_email GROUP BY box", refused},
			{"SELECT DISTINCT mailbox FROM mail.email", refused},
			{"SELECT count(DISTINCT mailbox) FROM mail.email", refused},
			{"SELECT count(*) OVER (PARTITION BY mailbox) FROM mail.email", refused},
			{"WITH e AS (SELECT mailbox AS box FROM mail.email) SELECT count(*) FROM e WHERE box = 'Clients'", refused},
			{"SELECT name FROM mail.mailbox WHERE name IN (SELECT mailbox FROM mail.email)", refused},
			{count + "mailbox <> 'Clients'", refused},
		} {
			f.expectRows(e, c[0], c[1])
		}
		f.expectRows(e, count+"mailbox = ?", "3", "Clients")
		f.expectRows(e, count+"subject = ? OR mailbox = ? AND size > ?", "3", "none", "Clients", 0)
	}
	for _, dialect := range []string{"", "sqlite"} {
		body := fmt.Sprintf(`{"database": "mail", "dialect": %q, "sql": %q, "args": {"box": "Clients"}}`, dialect, count+"mailbox = :box OR size < 0")
		if _, got := f.post("/api/v1/sql", body); !strings.Contains(got, "[[3]]") {
			t.Errorf("%s: got %s, want 3", body, got)
		}
	}
	f.expectRows(entrance{"mail", ""}, count+"mailbox = ANY ($1)", "3", "{Clients}")
	f.expectRows(entrance{"mail", ""}, "SELECT json_build_array(mailbox)::text FROM email WHERE subject = 'Übersicht'", `"[\"INBOX\"]"`)
	f.expectRows(entrance{"mail", "sqlite"}, "SELECT json_object('in', mailbox) FROM email WHERE subject = 'Übersicht'", `"{\"in\":\"INBOX\"}"`)

	for _, e := range mailEntrances[3:] {
		f.expectRows(e, "SELECT count(*) FROM customer c JOIN mail.email m ON m.mailbox = c.folder", "6")
		f.expectRows(e, "SELECT count(c.folder) FROM mail.email m LEFT JOIN customer c ON c.folder = m.mailbox", "6")
		f.expectRows(e, "CREATE TABLE filed AS SELECT subject FROM mail.email WHERE mailbox = 'Clients' OR size < 0", "")
		f.expectRows(e, "SELECT count(*) FROM filed", "3")
	}
}

func TestSQLiteRefusesArithmeticOnDates(t *testing.T) {
	f := newMailFixture(t)
	for _, e := range []entrance{{"mail", "sqlite"}, {"auto", ""}, {"sqlite", ""}} {
		for _, sql := range []string{
			"SELECT current_date - 30", "SELECT 1 + (CURRENT_TIMESTAMP)", "SELECT date('now') - 30", "SELECT datetime('now') - 1",
			"SELECT max(received) - min(received) FROM mail.email", "SELECT m.received + 1 FROM mail.message m",
			"SELECT last - first FROM mail.thread",
		} {
			f.expectRows(e, sql, "error: julianday")
		}
		f.expectRows(e, "SELECT count(*) FROM mail.email WHERE received >= '2026'", "error: '2026-01-31'")
		f.expectRows(e, "SELECT count(*) FROM mail.email WHERE received > date('now', '-30 days')", "2")
		f.expectRows(e, "SELECT count(*) FROM mail.email WHERE received >= ?", "error: '2026-01-31'", "2026")
		f.expectRows(e, "SELECT count(*) FROM mail.email WHERE received >= 2000 || '-01-01' AND received < 'infinity'", "4")
		f.expectRows(e, `SELECT '{"2026-01-31": 2}' ->> '2026-01-31' * 3`, "6")
		f.expectRows(e, "SELECT sent - 1 FROM (SELECT count(*) AS sent FROM mail.email)", "3")
	}

	auto := entrance{"auto", ""}
	f.expectRows(auto, "CREATE VIEW late AS SELECT current_date - 30", "error: julianday")
	stored, err := f.store.OpenSQL(t.Context(), storage.SQLUser{Operator: true, Untranslated: true}, "in_auto", "")
	if err != nil {
		t.Fatal(err)
	}
	defer stored.Close()
	if _, _, err := stored.Run(t.Context(), storage.SQLStatement{SQL: "CREATE VIEW old AS SELECT date('2026-05-01') - 30"}, &storage.SQLRows{}); err != nil {
		t.Fatal(err)
	}
	f.expectRows(auto, "SELECT * FROM old", "1996")

	_, got := f.post("/db/execute?db=in_auto", `["DELETE FROM customer WHERE folder < current_date - 30", "DELETE FROM customer WHERE folder = 'INBOX'"]`)
	if !strings.Contains(got, "julianday") || !strings.Contains(got, `"rows_affected":1`) {
		t.Errorf("rqlite's API: got %s, want a refusal and one deleted row", got)
	}
}

func TestSQLiteRefusesArithmeticOnOwnDates(t *testing.T) {
	f := newMailFixture(t)
	const count, arithmetic, comparison = "SELECT count(*) FROM invoice i WHERE ", "error: julianday", "error: '2026-01-31'"
	for _, e := range []entrance{{"auto", ""}, {"sqlite", ""}} {
		f.expectRows(e, "SELECT count(*) + 1 FROM customer WHERE folder <> ''", "3") // before the schema changes
		f.expectRows(e, "CREATE TABLE invoice (id integer, due DATE, Paid TIMESTAMP, written TEXT, seconds TIMESTAMP, day DATE, mixed DATE)", "")
		f.expectRows(e, "INSERT INTO invoice VALUES (1, '2026-03-01', NULL, '2026-02-01', 1772323200, 2461100.5, '2026-03-01'), "+
			"(2, '2025-12-31', '2026-01-02 10:00:00', '2025-12-01', 1767139200, 2461040.5, 1767139200)", "")

		for _, c := range [][2]string{
			{"SELECT due - 30 FROM invoice", arithmetic},
			{count + `7 + i."paid" > due`, arithmetic},
			{"SELECT max(due) - min(due) FROM invoice", arithmetic},
			{"SELECT written + 1 FROM invoice", arithmetic},
			{"WITH w AS (SELECT due AS d FROM invoice) SELECT (d) - 1 FROM w", arithmetic},
			{"SELECT (SELECT max(due) FROM invoice) - 1", arithmetic},
			{"SELECT due - 1 FROM mail.me, invoice", arithmetic},
			{"UPDATE invoice SET due = due + 30", arithmetic},
			{"CREATE VIEW soon AS SELECT due - 7 FROM invoice", arithmetic},
			{"SELECT CAST(paid AS date) FROM invoice", "error: date(x)"},
			{count + "due >= '2026'", comparison},
			{count + "due BETWEEN 2025 AND 2026", comparison},
			{count + "paid > 1767225600", comparison},
			{count + "due = '31.12.2025'", comparison},
			{"DELETE FROM invoice WHERE due > 2026-01-01", comparison},

			{count + "due >= '2026-01-01' AND due >= '2026-03' AND due >= 2026 || '-01-01' AND due < 'infinity'", "1"},
			{count + "written >= '2026'", "1"},
			{count + "seconds - 3600 > 1767225600", "1"},
			{count + "day > '2461100' AND day + 1 > 2461101", "1"},
			{"SELECT iif(typeof(due) = 'integer', due - 1, due) FROM invoice WHERE id = 1", `"2026-03-01"`},
			{count + "mixed - 1 > 2026", "1"},
			{count + "seconds < strftime('%s', 'now') - 3600 AND seconds < unixepoch() - 1 AND unixepoch(due) - seconds = 0", "2"},
			{count + "strftime('%Y', due) - 1 = 2025 AND id + 1 = 2", "1"},
			{"SELECT julianday(due) - julianday(written) FROM invoice WHERE id = 1", "28"},
			{"SELECT max(seconds) - coalesce(min(seconds), 0), (SELECT +max(seconds) FROM invoice) - 1 FROM invoice", "5184000,1772323199"},
			{"SELECT due - 1 FROM (SELECT count(due) AS due FROM invoice)", "1"},
			{"WITH invoice AS (SELECT 5 AS due) SELECT due - 1 FROM invoice", "4"},
		} {
			f.expectRows(e, c[0], c[1])
		}
		f.expectRows(e, count+"due >= ?", comparison, "2026")
		f.expectRows(e, count+"id < ? AND due >= ?", "1", 2026, "2026-01-01")
		f.expectRows(e, count+"id < ?1 OR due = ?1", "2", 2026)

		for _, c := range [][3]string{{"due", "&transaction", "20513"}, {"written", "", "20485"}} {
			f.post("/db/execute?db=in_"+e.database+c[1],
				fmt.Sprintf(`["UPDATE invoice SET %s = unixepoch(%[1]s)", "UPDATE invoice SET %[1]s = %[1]s / 86400"]`, c[0]))
			f.expectRows(e, "SELECT "+c[0]+" + 0 FROM invoice WHERE id = 1", c[2])
		}
	}
}

func TestConsoleExplainsFacetOfMailbox(t *testing.T) {
	c := newConsoleFixture(t)
	addMail(t, c.store)
	ann := c.as("ann")
	const query = "SELECT * FROM my_email"

	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", query, "_facet", "mailbox"), "use the view message")
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", query, "_has.mailbox", "=Clients"), "Übersicht")
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", query, "_has.mailbox", "clie"), "Übersicht")
}

func TestSavedMailQueryKeepsItsAnswer(t *testing.T) {
	c := newConsoleFixture(t)
	owner := addMail(t, c.store)
	ann := c.as("ann")
	const like = "SELECT 'n=' || count(*) FROM my_email WHERE subject LIKE 'invoice%' AND received > current_date - 365"

	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", like), "n=2")
	ann.has(ann.get("/sql/mail", http.StatusOK, "sql", like, "_dialect", "postgresql"), "n=0")
	ann.has(ann.get("/sql/mail", http.StatusBadRequest, "sql", "SELECT strftime('%Y', received) FROM message"), "beside Run")
	ann.has(ann.post("/sql/mail/saved", http.StatusOK, "name", "New", "sql", like), "n=2")
	ann.post("/sql/shop/saved", http.StatusOK, "name", "New", "sql", "SELECT 1")

	for database, want := range map[string]string{"mail": "_dialect=mail", "shop": "_dialect=sqlite"} {
		if all, err := c.store.TeamQueries(t.Context(), owner.ID, database); err != nil || all[0].View != want {
			t.Errorf("%s: got %v, %v, want %s", database, all, err, want)
		}
	}

	for sql, want := range map[string]string{
		"SELECT 'n=' || count(*) FROM my_email WHERE lower(subject) = 'übersicht'":  "n=0", // in SQLite's dialect
		"SELECT 'n=' || count(*)::text FROM my_email WHERE subject LIKE 'Invoice%'": "n=1", // only PostgreSQL's takes it
	} {
		if err := c.store.SaveQuery(t.Context(), owner.ID, "mail", "Earlier", sql); err != nil {
			t.Fatal(err)
		}
		all, _ := c.store.TeamQueries(t.Context(), owner.ID, "mail")
		_, page := ann.read(ann.client.Get(ann.url + savedQuery("mail", all[0]).url()))
		ann.has(page, want)
	}
}
