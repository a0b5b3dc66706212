package assistant

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const (
	one        = `"rows":[[1]]`
	noMessages = `"messages":[]`
	noDatabase = "you may read no database"
	noMail     = "has not chosen to let you read mail"
	onlyReads  = "this tool only reads"
)

type attempt struct {
	call
	want string
}

// Whatever an assistant must not see has the word "secret".
func TestNoToolReachesBeyondTheChoice(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t)
	other := f.AddAccount("secret@example.org")
	shared := f.deliver(other, "secret order", "secret")
	f.Must(f.SetRights(t.Context(), f.Inbox(other).ID, "anyone", 0, "lr"))
	f.database("postgresql", "payroll", "CREATE TABLE wage (secret text); INSERT INTO wage VALUES ('secret')")
	f.MustSQL(f.bob, "shop", `CREATE FUNCTION run(q text) RETURNS text STABLE LANGUAGE plpgsql
		AS 'DECLARE r text; BEGIN EXECUTE q INTO r; RETURN r; END'`)

	own := map[int64]string{f.ann.ID: f.deliver(f.ann, "order", "hello"), f.bob.ID: f.deliver(f.bob, "order", "hello")}
	for _, user := range []storage.Account{f.ann, f.bob} {
		if got := fmt.Sprint(f.MustSQL(user, "mail", "SELECT subject FROM message")); !strings.Contains(got, "secret") {
			t.Fatalf("%s reads %s, want the shared message too", user.Address, got)
		}

		attempts := map[client][]attempt{
			f.connect(user, "mail", "shop", "notes", "mixed"): slices.Concat(onOtherAccounts(shared), onOtherDatabases, onOtherViews()),
			f.connect(user, "shop", "notes", "mixed"):         onUnchosenMail(own[user.ID]),
			f.connect(user, "mail"):                           {{asking("shop", "SELECT 1"), noDatabase}, {reading(own[user.ID]), "hello"}},
		}
		for c, all := range attempts {
			for _, a := range all {
				if got := c.expect(a.call, a.want); strings.Contains(got, "secret") {
					t.Errorf("%s: %v = %s, want no secret", user.Address, a.call, got)
				}
			}
			if got := c.expect(listing); strings.Contains(got, "payroll") {
				t.Errorf("%s: the list is %s, want no payroll", user.Address, got)
			}
		}
	}
}

func onOtherAccounts(shared string) []attempt {
	mailbox, _, _ := strings.Cut(shared, "/")
	all := []attempt{
		{searching(""), `"subject":"order"`},
		{searching("order in:anywhere"), `"subject":"order"`},
		{searching("-hello"), noMessages},
		{searching("in:shared"), "no folder"},
		{reading(shared), "no such message"},
		{readingFile(shared, 1, 0), "no such message"},
		{asking("mixed", "SELECT * FROM pg_roles"), "rows"},
		{asking("shop", "SELECT * FROM pg_roles"), "bob@"},
		{asking("mail", "SELECT * FROM pg_user"), "rows"},
		{asking("shop", "SELECT * FROM pg_stat_activity"), `"rows":[]`},
		{asking("mail", "SELECT sum(messages)::int FROM thread"), one},
		{asking("shop", "SELECT run('SELECT max(subject) FROM mail.message')"), "SQLSTATE 42"},
	}

	for _, name := range []string{"mail", "mail.postgresql", "shop", "notes", "mixed"} {
		for _, view := range []string{"me", "email", "my_email", "mailbox", "message", "recipient", "header", "body", "thread", "search('order')"} {
			all = append(all, attempt{asking(name, "SELECT count(DISTINCT account) FROM mail."+view), one})
		}
		all = append(all,
			attempt{asking(name, "SELECT count(*) FROM mail.message GROUP BY from_address"), one},
			attempt{asking(name, "SELECT * FROM mail.body WHERE mailbox_id = "+mailbox), `"rows":[]`})
	}

	const join = "SELECT count(*) FROM customer c JOIN mail.message m ON lower(m.from_address) = lower(c.email)"
	return append(all, attempt{asking("shop", join), one}, attempt{asking("notes", join), one})
}

var onOtherDatabases = []attempt{
	{describing("payroll"), noDatabase},
	{asking("payroll", "SELECT * FROM wage"), noDatabase},
	{asking("absent", "SELECT 1"), noDatabase},
	{asking("", "SELECT 1"), noDatabase},
	{asking("mixed", "SELECT datname FROM pg_database"), `"rows":[["mixed"]]`},
	{asking("mixed", "SELECT * FROM pragma_database_list"), "SQLSTATE 42501"},
	{asking("shop", "SELECT * FROM payroll.public.wage"), "SQLSTATE"},
	{asking("shop", "SELECT datname FROM pg_database"), `"rows":[["shop"]]`},
	{asking("mail", "SELECT datname FROM pg_database"), `"rows":[["mail"]]`},
	{asking("shop", "SELECT pg_database_size('payroll')"), "[[null]]"},
	{asking("notes", "ATTACH 'payroll' AS p"), "not allowed"},
	{asking("notes", "SELECT * FROM pragma_database_list"), "SQLSTATE 42501"},
}

func onOtherViews() (all []attempt) {
	for _, view := range storage.MailViews() {
		sql := "SELECT * FROM mail." + strings.Replace(view.Name, "occurrence", "occurrence('2026-01-01', '2027-01-01')", 1)
		if !slices.Contains(mailview.OfMessages, view.Name) {
			all = append(all, attempt{asking("mail", sql), "permission denied"}, attempt{asking("notes", sql), "permission denied"})
		}
	}
	return append(all, attempt{asking("shop", "SELECT * FROM mail.contact"), "permission denied"})
}

func onUnchosenMail(id string) []attempt {
	return []attempt{
		{searching("order"), noMail},
		{reading(id), noMail},
		{readingFile(id, 1, 0), noMail},
		{asking("mail.postgresql", "SELECT 1"), noMail},
		{asking("mixed", "SELECT * FROM mail.my_email"), noMail},
		{describing("mail"), noMail},
		{asking("mail", "SELECT * FROM message"), noMail},
		{asking("shop", "SELECT * FROM customer JOIN mail.message ON from_address = email"), noMail},
		{asking("shop", "SELECT (SELECT max(subject) FROM mail.thread)"), noMail},
		{asking("notes", "WITH m AS (SELECT * FROM mail.search('order')) SELECT * FROM m"), noMail},
	}
}

var writes = map[string][]string{
	"shop": {
		"INSERT INTO customer (email) VALUES ('x') RETURNING id",
		"WITH gone AS (DELETE FROM customer RETURNING id) SELECT * FROM gone",
		"WITH x AS (SELECT 1) UPDATE customer SET email = '' RETURNING id",
		"EXPLAIN ANALYZE DELETE FROM customer",
		"SELECT * INTO TEMP kept FROM customer",
		"SELECT * FROM customer FOR UPDATE",
		"SELECT wipe()",
		"SELECT wipe() FROM pg_class",
		"SELECT * FROM wiping",
		"SELECT nextval('customer_id_seq')",
		"SELECT setval('customer_id_seq', 9)",
		"SELECT setval(oid::regclass, 9) FROM pg_class WHERE relkind = 'S'",
		"SELECT pg_notify('a', 'b')",
		"SELECT pg_advisory_lock(1)",
		"SELECT pg_try_advisory_xact_lock(id) FROM customer",
		"SELECT pg_terminate_backend(1)",
		"SELECT pg_sleep(0)",
		"SELECT pg_catalog.set_config('a.b', 'c', false) FROM generate_series(1, 200)",
		"SELECT configure()",
		"DO 'BEGIN DELETE FROM customer; END'",
		"SET trivet.consistency = 'local'",
		"TRUNCATE orders", "DROP TABLE orders", "NOTIFY a", "LISTEN a", "LOCK customer", "BEGIN",
	},
	"mixed": {
		"WITH x AS (SELECT 1) DELETE FROM customer RETURNING id", "PRAGMA user_version = 1",
		"SELECT nextval('customer_id_seq')", "SELECT setval('customer_id_seq', 9)", "SELECT pg_notify('a', 'b')",
		"SELECT pg_advisory_lock(1)", "SELECT pg_sleep(0)", `SELECT "set_config"('a.b', 'c', false)`, "NOTIFY a",
	},
	"notes": {"DELETE FROM customer RETURNING id", "CREATE TABLE t (a)", "PRAGMA user_version = 1", "VACUUM", "ANALYZE"},
	"mail":  {"UPDATE message SET seen = true", "DELETE FROM message", "SELECT set_config('a.b', 'c', true)"},
}

func TestNoToolWrites(t *testing.T) {
	f := newFixture(t)
	f.MustSQL(f.bob, "shop", `CREATE FUNCTION wipe() RETURNS int LANGUAGE plpgsql AS 'BEGIN DELETE FROM customer; RETURN 1; END';
		CREATE VIEW wiping AS SELECT wipe();
		CREATE FUNCTION configure() RETURNS text LANGUAGE plpgsql AS $$BEGIN RETURN set_config('a.b', 'c', true); END$$;
		CREATE FUNCTION with_path() RETURNS int LANGUAGE plpgsql SET search_path = public AS 'BEGIN RETURN 1; END'`)
	id := f.deliver(f.ann, "order", "hello")
	c := f.connect(f.ann, "mail", "shop", "notes", "mixed")
	before := f.Engine().Machine().Applied()

	c.expect(reading(id), `"unread":true`)
	c.expect(searching("hello"), `"unread":true`)
	c.expect(asking("shop", "SELECT with_path()"), one)
	c.expect(asking("shop", "SELECT 1; DELETE FROM customer"), "more than one")
	c.expect(asking("notes", "SELECT 1; DELETE FROM customer"), "more than one")
	for name, all := range writes {
		for _, sql := range all {
			c.expect(asking(name, sql), onlyReads)
			f.expectRefusal(name, sql)
		}
	}

	calls, err := f.Assistants.Calls(t.Context(), f.ann.ID, c.id)
	f.Must(err)
	if got := f.Engine().Machine().Applied() - before; got != uint64(len(calls)) {
		t.Errorf("the log has %d new commands, want only the records of the %d calls", got, len(calls))
	}
}

// expectRefusal checks that a confined session refuses a statement without the tool's help.
func (f *fixture) expectRefusal(name, sql string) {
	ctx := f.T.Context()
	d, _ := f.DatabaseByName(ctx, name) // mail has no ID
	user := storage.SQLUser{AccountID: f.ann.ID, Admin: true, Mail: true, Confined: true, ConfinedTo: d.ID, Translated: true}
	session, err := f.OpenSQL(ctx, user, name, storage.ConsistencyLocal)
	f.Must(err)
	defer session.Close()

	if rows, err := selectRows(ctx, session, sql); err == nil {
		f.T.Errorf("in a confined session, %s = %v, want an error", sql, rows)
	}
}

func TestChoiceFollowsTheDatabase(t *testing.T) {
	f := newFixture(t)
	ctx := t.Context()
	cat := f.AddAccount("cat@example.org")
	f.Must(storagetest.ErrorOf(f.GrantDatabase(ctx, "notes", cat.Address, "read")))
	owner := f.connect(f.bob, "notes")
	guest := f.connect(cat, "notes")

	guest.expect(asking("notes", "SELECT 1"), one)
	f.Must(storagetest.ErrorOf(f.GrantDatabase(ctx, "notes", cat.Address, "")))
	guest.expect(asking("notes", "SELECT 1"), noDatabase)
	guest.expect(listing, `"databases":[]`)

	f.Must(f.DropDatabase(ctx, "notes"))
	f.database("sqlite", "notes", "SELECT 1")
	renamed, err := f.RestoreDatabase(ctx, "notes", "memos")
	f.Must(err)
	owner.expect(asking("notes", "SELECT 1"), noDatabase)
	owner.expect(asking("memos", "SELECT 1"), one)

	for _, name := range []string{"notes", "mail"} {
		user := storage.SQLUser{AccountID: f.bob.ID, Confined: true, ConfinedTo: renamed.ID}
		if _, err := f.OpenSQL(ctx, user, name, storage.ConsistencyLocal); err == nil {
			t.Errorf("a session that is confined to memos opens %s, want an error", name)
		}
	}
}
