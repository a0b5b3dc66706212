package pgwire

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
)

// programs runs PostgreSQL's client programs against Trivet and a real server.
type programs struct {
	*testing.T
	server    postgres.Server
	databases int
}

// try runs a program and returns its output, or an error with its messages.
func (p *programs) try(input, name string, args ...string) (string, error) {
	cmd := need.Command(p.T, filepath.Join(p.server.Bin, name), args...)
	var messages bytes.Buffer
	cmd.Stdin = strings.NewReader(input)
	cmd.Stderr = &messages
	cmd.Env = append(os.Environ(), "PGPASSWORD="+password)

	out, err := cmd.Output()
	if err != nil || name == "pg_dump" && messages.Len() > 0 {
		return "", fmt.Errorf("%s: %v\n%s", name, err, &messages)
	}
	return string(out), nil
}

func (p *programs) run(input, name string, args ...string) string {
	p.Helper()
	out, err := p.try(input, name, args...)
	if err != nil {
		p.Fatalf("%v\nThe input:\n%s", err, input)
	}
	return out
}

func (p *programs) psql(address, script string) string {
	p.Helper()
	return p.run(script, "psql", "-XAqt", "-v", "ON_ERROR_STOP=1", "-f", "-", address)
}

// restored returns a new database of PostgreSQL in which a script has run.
func (p *programs) restored(script string) string {
	p.Helper()
	p.databases++
	p.psql(p.server.Address, fmt.Sprint("CREATE DATABASE d", p.databases))
	address := fmt.Sprint(p.server.Address, " dbname=d", p.databases)
	p.psql(address, script)
	return address
}

// restrictions matches the lines of a dump that have a random key.
var restrictions = regexp.MustCompile(`(?m)^\\(un)?restrict .*`)

// contents returns a dump without the parts that vary.
func (p *programs) contents(address string, options ...string) string {
	p.Helper()
	return restrictions.ReplaceAllString(p.run("", "pg_dump", append(options, "--no-owner", address)...), "")
}

func (p *programs) same(what, got, want string) {
	p.Helper()
	if got == want {
		return
	}

	a := strings.Split(got+"\x00", "\n")
	b := strings.Split(want+"\x00", "\n")
	for i := range a {
		if a[i] != b[i] {
			p.Errorf("%s, line %d:\n%s\nnot\n%s", what, i+1, strings.Join(a[i:min(i+5, len(a))], "\n"),
				strings.Join(b[i:min(i+5, len(b))], "\n"))
			return
		}
	}
}

// addressOf returns the connection string of one of ann's databases.
func (f *fixture) addressOf(database string) string {
	host, port, _ := net.SplitHostPort(f.address)
	return "host=" + host + " port=" + port + " user=ann@example.org dbname=" + database
}

func TestDumpOfAutoDatabase(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	p, ours := &programs{T: t, server: postgres.Start(t)}, newFixture(t).addressOf("shop")
	p.psql(ours, string(must(os.ReadFile("testdata/dump/auto.sql"))))

	const rows = `SELECT * FROM "user" ORDER BY id; SELECT * FROM visit; SELECT * FROM part ORDER BY n;
		SELECT "Id", "order", price, sold, added, stamp, data, loose, count, twice FROM "Item" ORDER BY 1;
		SELECT * FROM z_parts; SELECT * FROM a_sold ORDER BY 2; SELECT * FROM people;`
	want := p.psql(ours, rows)
	theirs := ""
	for _, form := range []string{"--inserts", "--format=plain"} {
		theirs = p.restored(p.run("", "pg_dump", form, ours))
		p.same(form, p.psql(theirs, rows), want)
	}

	p.same("defaults, sequences and comments", p.psql(theirs, `SELECT nextval('ticket');
		INSERT INTO "user" (name) VALUES ('cy') RETURNING id, is_admin, mood, tags, about, token IS NULL;
		INSERT INTO visit DEFAULT VALUES RETURNING id, day = current_date;
		INSERT INTO "Item" DEFAULT VALUES RETURNING "Id", "order", price, sold, data, twice, stamp > 1e9;
		SELECT obj_description('"user"'::regclass), col_description('"user"'::regclass, 2);
		SELECT string_agg(conname, ' ' ORDER BY conname) FROM pg_constraint WHERE connamespace = 2200;
		SELECT indexdef FROM pg_indexes WHERE indexname IN ('cheap', 'UQE_user_name') ORDER BY indexname`),
		`3
4|f|fine|{a,"b c"}|{}|f
2|t
8|none|-1.5|f|\x01|16|t
it's people|the login
Item_pkey Item_sold_check one part_item_fkey part_one plain user_credit_check user_name_key user_pkey visit_pkey visit_who_fkey
CREATE UNIQUE INDEX "UQE_user_name" ON public."user" USING btree (lower((name)::text))
CREATE INDEX cheap ON public."Item" USING btree (price DESC, abs(stamp)) WHERE ((NOT sold) AND (price < (10)::double precision))
`)
}

// TestDumpOfPostgreSQLDatabase compares a restored dump with a database that PostgreSQL has made
// from the same script.
func TestDumpOfPostgreSQLDatabase(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	p, f := &programs{T: t, server: postgres.Start(t)}, newFixture(t)
	filled := func(name, script string) string {
		must(f.store.CreateDatabaseIn(t.Context(), "postgresql", name, "ann@example.org", 0))
		p.psql(f.addressOf(name), script)
		return f.addressOf(name)
	}
	script := string(must(os.ReadFile("testdata/dump/postgresql.sql")))
	ours, theirs := filled("first", script), p.restored(script)
	// Restoring changes some of PostgreSQL's own definitions.
	want := p.contents(p.restored(p.contents(theirs)))
	dump := p.run("", "pg_dump", ours)
	same := func(what, dump string) { p.same(what, p.contents(p.restored(p.contents(p.restored(dump)))), want) }
	same("plain", dump)
	const source = "\\sf label_of\n\\sf label_of(x_parcel)\n\\d x_parcel"
	p.same("psql", p.psql(ours, source), p.psql(theirs, source))
	same("inserts", p.run("", "pg_dump", "--inserts", ours))
	same("custom", p.run(p.run("", "pg_dump", "-Fc", ours), "pg_restore", "-f", "-"))
	same("through Trivet", p.run("", "pg_dump", filled("second", dump)))
	same("moved in", p.run("", "pg_dump", filled("third", p.contents(theirs))))
	p.same("schema only", p.contents(p.restored(p.run("", "pg_dump", "-s", ours)), "-s"), p.contents(theirs, "-s"))
	rows := regexp.MustCompile(`(?s)\nCOPY .*?\\\.|\nSELECT pg_catalog.setval[^\n]*`)
	for _, options := range [][]string{{"--data-only"}, {"-t", `"Visit"`}} {
		lines := func(address string) string {
			return strings.Join(slices.Sorted(slices.Values(rows.FindAllString(p.contents(address, options...), -1))), "")
		}
		p.same(options[0], lines(ours), lines(theirs))
	}

	p.psql(theirs, "ALTER SCHEMA public RENAME TO wiki; COMMENT ON SCHEMA wiki IS NULL;"+
		"CREATE SCHEMA public AUTHORIZATION pg_database_owner; GRANT USAGE ON SCHEMA public TO PUBLIC;"+
		"COMMENT ON SCHEMA public IS 'standard public schema'")
	renamed := p.contents(p.restored(p.contents(theirs)))
	want, dump = p.contents(p.restored(renamed)), p.run("", "pg_dump", filled("fourth", renamed))
	same("in another schema", dump)

	// The script's objects twice, with references between the two schemas.
	script += "CREATE SCHEMA \"Twin\"; SET search_path = \"Twin\", public;" +
		regexp.MustCompile(`CREATE EXTENSION .*|COMMENT ON (SCHEMA|EXTENSION) .*|public\.`).ReplaceAllString(script, "") +
		`CREATE VIEW public.across AS SELECT count(*) FROM "Visit", public."Visit" v;`
	want, dump = p.contents(p.restored(p.contents(p.restored(script)))), p.run("", "pg_dump", filled("fifth", script))
	same("two schemas", dump)
}

// TestDumpRefusals: what PostgreSQL cannot hold is named, and can be left out.
func TestDumpRefusals(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	p, ours := &programs{T: t, server: postgres.Start(t)}, newFixture(t).addressOf("shop")

	cases := []struct{ script, want string }{
		{"TABLE %s (a INT); INSERT INTO %[1]s VALUES ('many')", `value "many" in column "a" of table "t0"`},
		{"TABLE %s (a TEXT PRIMARY KEY); INSERT INTO %[1]s VALUES (NULL)", "part of the primary key"},
		{"TABLE %s (a VARCHAR(2)); INSERT INTO %[1]s VALUES ('abc')", "value too long"},
		{"TABLE %s (a TEXT); INSERT INTO %[1]s VALUES (char(97, 0))", "NUL character"},
		{"TABLE %s (a DATE); INSERT INTO %[1]s VALUES ('2026-03-01 10:00')", "would change it"},
		{"TABLE %s (a); INSERT INTO %[1]s VALUES (1), ('x')", `value "x" in column "a"`},
		{"TABLE %s (a TEXT COLLATE NOCASE)", `column "a" has COLLATE NOCASE`},
		{"TABLE %s (a TEXT CHECK (a GLOB 'x*'))", "a GLOB 'x*'"},
		{"TABLE %s (a INT REFERENCES t1)", `refers to a column of "t1" with the type text`},
		{"TABLE %s (a); CREATE TRIGGER log AFTER INSERT ON %[1]s BEGIN SELECT 1; END", `trigger "log"`},
		{"VIRTUAL TABLE %s USING fts5 (a)", "virtual table"},
		{"VIEW %s AS SELECT printf('%%d', 1)", `view "t11": it has this call of the function printf`},
		{"VIEW %s AS SELECT a, count(*) FROM t0", "neither grouped nor aggregated"},
	}

	for i, c := range cases {
		name := fmt.Sprint("t", i)
		p.psql(ours, "CREATE "+fmt.Sprintf(c.script, name))
		if _, err := p.try("", "pg_dump", "-t", name, ours); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: %v, want %v", c.script, err, c.want)
		}
	}

	p.psql(ours, "CREATE TABLE fine (a INT); INSERT INTO fine VALUES (1)")
	theirs := p.restored(p.run("", "pg_dump", "--exclude-table=t*", ours))
	p.same("the other table", p.psql(theirs, "SELECT * FROM fine"), "1\n")
}

// TestDumpIsOneSnapshot sends the statements of pg_dump between those of a writer.
func TestDumpIsOneSnapshot(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	ctx := t.Context()
	writer := f.open("")
	dump := f.open("application_name=pg_dump")
	f.must(writer.Exec(ctx, "CREATE TABLE t (a INT); INSERT INTO t VALUES (1); SET lock_timeout = 1"))
	f.must(dump.Exec(ctx, `BEGIN; SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY;
		SELECT oid, rolname FROM pg_catalog.pg_roles`))
	f.must(writer.Exec(ctx, "INSERT INTO t VALUES (2); CREATE TABLE later (a INT)"))
	f.must(dump.Exec(ctx, "LOCK TABLE public.t IN ACCESS SHARE MODE"))
	f.must(writer.Exec(ctx, "BEGIN; LOCK t; DROP TABLE t; COMMIT"))
	var rows bytes.Buffer
	f.must(dump.PgConn().CopyTo(ctx, &rows, "COPY public.t (a) TO stdout"))
	f.must(dump.PgConn().CopyTo(ctx, &rows, "COPY (SELECT relname FROM pg_class) TO stdout"))

	if rows.String() != "1\nt\n" {
		t.Errorf("the dump saw %q", &rows)
	}
}
