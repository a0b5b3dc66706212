package pgwire

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// withMail returns connections of ann and bob to ann's database. Ann has mail from two people, and
// bob from one.
func withMail(t *testing.T, dialect string) (f *fixture, ann, bob *pgx.Conn) {
	f = newFixtureIn(t, dialect)
	mail := &storagetest.Fixture{T: t, Store: f.store}
	for _, m := range [][2]string{{"ann", "cy"}, {"ann", "di"}, {"bob", "ed"}} {
		raw := fmt.Appendf(nil, "From: %[2]s@far.test\r\nMessage-ID: <%[2]s@far.test>\r\nSubject: for %[1]s\r\n\r\nparcel\r\n",
			m[0], m[1])
		must(f.store.Deliver(t.Context(), storage.Delivery{Transaction: sha256.Sum256(raw), Received: time.Now(),
			Content:    mail.Content(raw),
			Recipients: []int64{must(f.store.AccountByAddress(t.Context(), m[0]+"@example.org")).ID}}))
	}

	must(f.store.GrantDatabase(t.Context(), "shop", "bob@example.org", "own"))
	ann, bob = f.open(""), must(f.connect("bob", "shop", ""))
	t.Cleanup(func() { bob.Close(t.Context()) })

	f.must(ann.Exec(t.Context(), `CREATE TABLE customer (email text PRIMARY KEY, note text);
		CREATE TABLE log (line text); INSERT INTO customer VALUES ('cy@far.test', ''), ('ed@far.test', '')`))
	return f, ann, bob
}

func TestMailInPostgreSQL(t *testing.T) {
	t.Parallel()
	f, _, _ := withMail(t, "sqlite")
	ann := must(f.connect("ann", "mail", "options=-cmail.dialect=postgresql"))
	defer ann.Close(t.Context())

	expectValues(t, ann, [][2]string{
		{"SELECT count(*) FROM message WHERE subject ILIKE 'FOR %' AND received > now() - interval '1 day'", "2"},
		{"SELECT count(*) FROM message WHERE subject LIKE 'FOR %'", "0"},
		{"SELECT pg_typeof(date_trunc('month', received)) FROM message LIMIT 1", "timestamp with time zone"},
		{"SELECT count(*) FROM search('parcel') JOIN public.message USING (uid) JOIN mail.body USING (uid)", "2"},
		{"SELECT count(*) FROM message WHERE lower(message.from_address) = 'cy@far.test' AND NOT seen", "1"},
		{"WITH message AS (SELECT 1) SELECT count(*) FROM message", "1"},
		{"SELECT count(*) FROM information_schema.columns WHERE table_name = 'message' AND column_name = 'seen'", "1"},
		{"SELECT from_address || count(*) FROM message GROUP BY from_address ORDER BY 1 LIMIT 1", "cy@far.test1"},
		{"SELECT * FROM missing", "42P01"},
		{"SET mail.dialect = sqlite", "55P02"},
	})

	for _, view := range storage.MailViews() {
		f.must(ann.Exec(t.Context(), "SELECT * FROM "+view.Name))
	}

	for _, sql := range []string{"DELETE FROM message", "DROP VIEW thread", "CREATE TABLE t (n int)",
		"CREATE TEMP TABLE t (n int)", "NOTIFY others"} {
		if _, err := ann.Exec(t.Context(), sql); err == nil {
			t.Errorf("%s succeeds, want an error", sql)
		}
	}
}

func TestJoinMail(t *testing.T) {
	t.Parallel()
	const join = "SELECT email FROM customer JOIN mail.message ON message.from_address = email"
	for _, dialect := range []string{"postgresql", "sqlite", "auto"} {
		t.Run(dialect, func(t *testing.T) {
			f, ann, bob := withMail(t, dialect)
			expectValues(t, ann, [][2]string{
				{join, "cy@far.test"},
				{`SELECT count(*) FROM "mail"."message" m JOIN MAIL.Body b USING (mailbox_id, uid)`, "2"},
				{"SELECT count(*) FROM mail.search('parcel')", "2"},
				{"SELECT count(*) FROM mail.occurrence('2026-01-01', '2026-02-01')", "0"},
				{"SELECT sum(t.messages) FROM mail.thread t JOIN mail.message m USING (thread)", "2"},
				{"SELECT name FROM mail.help WHERE name = 'subject'", "subject"},
				{"SELECT * FROM mail.missing", "42P01"},
				{"SELECT * FROM message", "42P01"},
				{"CREATE TABLE message AS SELECT subject, received FROM mail.message", ""},
				{"SELECT count(*) FROM message a, mail.message b WHERE b.from_address LIKE 'cy%'", "2"},
				{"SELECT mail.line FROM log mail", ""},
				{"INSERT INTO log SELECT subject FROM mail.message", ""},
				{"BEGIN; INSERT INTO log " + join, ""},
			})

			expectValues(t, bob, [][2]string{{join, "ed@far.test"}, {"INSERT INTO log " + join, ""}})
			expectValues(t, ann, [][2]string{{join, "cy@far.test"}, {"COMMIT", ""}})

			got := brief(ann.PgConn(), "SELECT line FROM log ORDER BY 1")
			if got != "cy@far.test, ed@far.test, for ann, for ann" {
				t.Errorf("copied %s, want cy@far.test, ed@far.test, for ann, for ann", got)
			}

			for _, sql := range []string{"DELETE FROM mail.message", "DROP TABLE mail.message",
				"UPDATE mail.message SET subject = ''", "ALTER TABLE mail.message RENAME TO x"} {
				if _, err := ann.Exec(t.Context(), sql); err == nil {
					t.Errorf("%s succeeds, want an error", sql)
				}
			}

			for _, view := range storage.MailViews() {
				f.must(ann.Exec(t.Context(), "SELECT * FROM mail."+view.Name))
			}

			var received time.Time
			var seen bool
			err := ann.QueryRow(t.Context(), "SELECT received, seen FROM mail.message WHERE from_address = $1",
				"di@far.test").Scan(&received, &seen)
			if err != nil || received.IsZero() || seen {
				t.Errorf("typed columns: %v %v %v, want a time and false", received, seen, err)
			}

			expectValues(t, f.open("mail.views=off"), [][2]string{{"SET mail.views = on; " + join, "42501"}})
		})
	}
}

func TestJoinMailWithFormsOfPostgreSQL(t *testing.T) {
	t.Parallel()
	_, ann, _ := withMail(t, "postgresql")
	expectValues(t, ann, [][2]string{
		{"SET TIME ZONE 'Asia/Tokyo'", ""},
		{"SELECT count(*) FROM mail.message WHERE received > now() - interval '1 hour' AND NOT seen", "2"},
		{"SELECT max(mail.message.subject) FROM mail.message", "for ann"},
		{`WITH added AS (INSERT INTO log SELECT subject FROM mail.message RETURNING 1)
			SELECT count(*) FROM added, mail.message`, "4"},
		{`MERGE INTO customer c USING mail.message m ON m.from_address = c.email
			WHEN MATCHED THEN UPDATE SET note = m.subject; SELECT max(note) FROM customer`, "for ann"},
		{`INSERT INTO customer SELECT from_address, 'x' FROM mail.message
			ON CONFLICT (email) DO UPDATE SET note = 'x'; SELECT count(*) FROM customer WHERE note = 'x'`, "2"},
		{`CREATE FUNCTION shout() RETURNS trigger LANGUAGE plpgsql AS
			$$BEGIN NEW.line := upper(NEW.line); RETURN NEW; END$$;
			CREATE TRIGGER shout BEFORE INSERT ON log FOR EACH ROW EXECUTE FUNCTION shout();
			INSERT INTO log SELECT subject FROM mail.message RETURNING line`, "FOR ANN"},
		{"BEGIN; SELECT email FROM customer JOIN mail.message ON from_address = email ORDER BY 1 FOR UPDATE",
			"cy@far.test"},
	})
}

// Ann stores SQL, and bob sets it off with a statement that itself may read his mail.
func TestStoredSQLReadsNoMail(t *testing.T) {
	t.Parallel()
	const (
		copying = "INSERT INTO log SELECT subject FROM mail.message"
		body    = " LANGUAGE plpgsql AS $$BEGIN " + copying + "; RETURN NULL; END$$"
		insert  = "INSERT INTO customer SELECT 'new', subject FROM mail.message"
		trigger = "CREATE TRIGGER t AFTER INSERT ON customer "
	)
	for dialect, cases := range map[string][][2]string{
		"sqlite": {
			{"CREATE VIEW v AS SELECT subject FROM mail.message"},
			{trigger + "BEGIN " + copying + "; END"},
			{"CREATE VIEW v AS SELECT subject FROM message", "SELECT v.subject FROM mail.message, v"},
			{trigger + "BEGIN INSERT INTO log SELECT subject FROM message; END", insert},
			{"DROP TRIGGER t; " + trigger + `BEGIN SELECT pg_steps('[{"SQL":"` + copying + `"}]', x''); END`, insert},
			{"", "INSERT INTO customer VALUES ('new', 'pg_steps(''')"},
			{"CREATE VIRTUAL TABLE words USING fts5(subject, content=message)",
				"SELECT words.subject FROM mail.message, words"},
		},
		"postgresql": {
			{"CREATE VIEW v AS SELECT subject FROM mail.message"},
			{"CREATE MATERIALIZED VIEW v AS SELECT subject FROM mail.message"},
			{"CREATE FUNCTION f() RETURNS int" + body, "SELECT f() FROM mail.message"},
			{"CREATE PROCEDURE p() LANGUAGE plpgsql AS $$BEGIN EXECUTE '" + copying + "'; END$$", "CALL p()"},
			{"", "BEGIN; " + copying + "; ROLLBACK; CALL p()"}, // the session has the translation
			{"CREATE FUNCTION g() RETURNS trigger" + body + "; " + trigger + "EXECUTE FUNCTION g()", insert},
		},
	} {
		f, ann, bob := withMail(t, dialect)
		for _, c := range cases {
			tag, err := ann.Exec(t.Context(), c[0])
			if c[1] != "" {
				f.must(tag, err)
				_, err = bob.Exec(t.Context(), c[1])
			}
			if state(err) != "42501" && !strings.Contains(fmt.Sprint(err), "no such table: main.message") {
				t.Errorf("%s: %q: %v, want 42501 or no such table", dialect, c, err)
			}
		}

		expectValues(t, ann, [][2]string{{"SELECT count(*) FROM log", "0"}})
	}
}

// Without statistics or indexes, mail must be the inner loop, and be told of the address.
func TestJoinLooksMailUp(t *testing.T) {
	t.Parallel()
	f, ann, _ := withMail(t, "postgresql")
	f.must(ann.Exec(t.Context(), `CREATE TABLE c (id serial PRIMARY KEY, email text);
		CREATE TABLE o (id serial PRIMARY KEY, customer int, state text);
		INSERT INTO c VALUES (1, 'cy@far.test'); INSERT INTO o VALUES (1, 1, 'open')`))
	const open = " JOIN o ON customer = c.id WHERE state = 'open' AND mailbox = 'INBOX' AND received > '2020-01-01'"

	// The plan lists a view's constraints, and from_address is its column 8.
	looksUp := regexp.MustCompile(`SCAN m [A-Z ]+0:\w+( \w+ \w)* 8 \w[^,]*$`)
	for _, from := range []string{
		"c JOIN mail.message m ON from_address = email" + open,
		"c JOIN mail.message m ON lower(from_address) = email" + open,
		"c JOIN mail.message m ON lower(email) = LOWER(m.from_address)",
		"c WHERE EXISTS (SELECT 1 FROM mail.message m WHERE lower(from_address) = email)",
	} {
		expectValues(t, ann, [][2]string{{"SELECT count(*) FROM " + from, "1"}})
		if plan := brief(ann.PgConn(), "EXPLAIN SELECT count(*) FROM "+from); !looksUp.MatchString(plan) {
			t.Errorf("%s: %s, want a lookup by address", from, plan)
		}
	}

	const lower = "lower(from_address)"
	for _, rest := range []string{
		"mail.message GROUP BY " + lower + " HAVING " + lower + " > ''",
		"mail.message GROUP BY ROLLUP (from_address) HAVING " + lower + " > ''",
		"mail.message GROUP BY ROLLUP (" + lower + ") HAVING " + lower + " > ''",
		"mail.message m (a, b) WHERE " + lower + " > ''",
		"mail.message m FULL JOIN mail.message n USING (from_address) WHERE " + lower + " > ''",
		"o LEFT JOIN (c CROSS JOIN mail.message m) ON " + lower + " > ''",
	} {
		if got := brief(ann.PgConn(), "SELECT "+lower+" FROM "+rest+" ORDER BY 1"); got != "cy@far.test, di@far.test" {
			t.Errorf("%s: %s, want cy@far.test, di@far.test", rest, got)
		}
	}

	expectValues(t, ann, [][2]string{{"UPDATE o SET state = " + lower + " FROM c, mail.message WHERE " + lower +
		" = email RETURNING state", "cy@far.test"}})
}

func TestMailDialectOfDrivers(t *testing.T) {
	t.Parallel()
	f, _, _ := withMail(t, "auto")
	const like = "SELECT count(*) FROM message WHERE subject LIKE 'FOR %'"
	const flag = "SELECT count(*) FROM message WHERE seen = 0"
	for _, c := range []struct {
		database, options string
		steps             [][2]string
	}{
		{"mail", "", [][2]string{{"SHOW trivet.dialect", "postgresql"}, {like, "2"}, {flag, "42883"},
			{"SET trivet.dialect = sqlite", "55P02"}, {"SET trivet.dialect = postgresql", ""}, {like, "0"},
			{"RESET trivet.dialect", ""}, {like, "2"}}},
		{"mail.postgresql", "", [][2]string{{like, "0"}}},
		{"mail", "options=-cmail.dialect=postgresql", [][2]string{{like, "0"}}},
		{"mail", "options=-ctrivet.dialect=postgresql", [][2]string{{like, "0"}}},
		{"mail", "options=-cmail.dialect=sqlite", [][2]string{{like, "2"}, {flag, "2"}, {"SELECT current_date - 30", "42804"}}},
		{"mail", "options=-ctrivet.dialect=sqlite", [][2]string{{like, "2"}, {flag, "2"}}},
		{"mail", "options=-cmail.dialect=auto", [][2]string{{like, "2"}, {flag + " AND received > now() - interval '1 day'", "2"}}},
		{"shop", "", [][2]string{{"SELECT mailbox FROM mail.email GROUP BY 1", "0A000"},
			{"SELECT count(*) FROM mail.email WHERE received > current_date - 30 AND from_address ~~ 'CY%'", "1"},
			{"SELECT count(*) FROM customer c JOIN mail.email m ON upper(c.email)::text = m.from_address", "1"}}},
	} {
		conn := must(f.connect("ann", c.database, c.options))
		expectValues(t, conn, c.steps)
		conn.Close(t.Context())
	}
}
