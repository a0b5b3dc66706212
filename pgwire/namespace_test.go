package pgwire

import (
	"errors"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/storage"
)

// The scripts schemas*.txt in pgsql/testdata/postgresql compare single sessions with PostgreSQL.

func TestSessionsFollowTheirSearchPaths(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	plain := f.open("")
	tenant := f.open("search_path=tenant,public")
	f.must(plain.Exec(t.Context(), "CREATE TABLE t AS SELECT 'public' AS place"))
	must(tenant.Prepare(t.Context(), "place", "SELECT place FROM t"))

	expect := func(want string) {
		t.Helper()
		var got string
		if err := tenant.QueryRow(t.Context(), "place").Scan(&got); err != nil || got != want {
			t.Errorf("want %s, got %q, %v", want, got, err)
		}
	}

	expect("public")
	expectValues(t, tenant, [][2]string{{"SELECT current_schema()", "public"}})
	f.must(plain.Exec(t.Context(), "CREATE SCHEMA tenant; CREATE TABLE tenant.t AS SELECT 'tenant' AS place"))
	expectValues(t, tenant, [][2]string{{"SELECT current_schema()", "tenant"}})
	expect("tenant")
	f.must(tenant.Exec(t.Context(), "BEGIN; SET search_path = public"))
	expect("public")
	f.must(tenant.Exec(t.Context(), "ROLLBACK"))
	expect("tenant")
	f.must(plain.Exec(t.Context(), "DROP SCHEMA tenant CASCADE"))
	expect("public")

	expectValues(t, plain, [][2]string{
		{"CREATE SCHEMA AUTHORIZATION CURRENT_USER; SELECT current_schema()", "ann@example.org"},
		{`SELECT * FROM "trivet:public:trivet_sequence"`, "42939"},
		{`DO $$BEGIN DROP VIEW "trivet:public:trivet_namespace"; END$$`, "42939"},
		{`CREATE TABLE public."trivet:other:t" (n int)`, "42939"},
	})
}

func TestViolationNamesItsSchema(t *testing.T) {
	t.Parallel()
	c := newFixtureIn(t, "postgresql").open("")
	expectValues(t, c, [][2]string{{`CREATE SCHEMA app; CREATE TABLE app.t (id int PRIMARY KEY,
		u int UNIQUE CHECK (u > 0), up int REFERENCES app.t); INSERT INTO app.t VALUES (1, 1), (2, 2)`, ""}})

	for change, want := range map[string]string{
		"id = 1":    "app t t_pkey Key (id)=(1) already exists.",
		"u = u - 1": "app t t_u_key Key (u)=(1) already exists.",
		"u = 0":     "app t t_u_check ",
		"up = 9":    `app t t_up_fkey Key (up)=(9) is not present in table "t".`,
	} {
		_, err := c.Exec(t.Context(), "UPDATE app.t SET "+change+" WHERE id = 2")
		e, ok := errors.AsType[*pgconn.PgError](err)
		if !ok || strings.Join([]string{e.SchemaName, e.TableName, e.ConstraintName, e.Detail}, " ") != want {
			t.Errorf("%s: %#v, want %v", change, err, want)
		}
	}
}

// Earlier releases keep all objects in one schema, which need not be public.
func TestSchemaOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	c := f.open("")

	expectValues(t, c, [][2]string{
		{"SET trivet.untranslated = on", ""},
		{"CREATE VIEW trivet_namespace AS VALUES ('wiki'), ('public'), ('wiki')", ""}, // their CREATE SCHEMA wiki
		{"SET trivet.untranslated = off", ""},
		{"CREATE TABLE wiki.page (id serial); CREATE VIEW wiki.pages AS SELECT * FROM page", ""},
		{"INSERT INTO page DEFAULT VALUES RETURNING id", "1"},
		{"CREATE TABLE page AS SELECT 7 AS id; CREATE SCHEMA other; SELECT id FROM page", "7"},
		{"SELECT id FROM wiki.pages", "1"},
		{"SELECT string_agg(schemaname, ' ' ORDER BY schemaname) FROM pg_tables WHERE tablename = 'page'", "public wiki"},
		{"DROP SCHEMA wiki CASCADE; SELECT id FROM public.page", "7"},
		{"CREATE TABLE wiki.page (id int)", "3F000"},
	})
}

func TestFeedNamesTheSchema(t *testing.T) {
	t.Parallel()
	f := newFixtureIn(t, "postgresql")
	c := f.open("")
	f.must(c.Exec(t.Context(), "CREATE SCHEMA app; CREATE TABLE t (ok bool); CREATE TABLE app.t (ok bool)"))
	from := must(f.store.SetDatabaseFeed(t.Context(), "shop", true))
	f.must(c.Exec(t.Context(), "INSERT INTO t VALUES (false); INSERT INTO app.t VALUES (true)"))

	changes := must(f.store.DatabaseChanges(t.Context(), storage.SQLUser{Operator: true}, "shop", from.Version))
	for _, want := range []string{`"table":"t"`, `"table":"app.t"`, `"ok":true`} {
		if !strings.Contains(string(changes[0].Rows), want) {
			t.Errorf("%s lacks %s", changes[0].Rows, want)
		}
	}
}
