package pgsql_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
)

// TestRecordedQueriesAsViews defines a view for each query of some scripts. Its source must be resolved without
// a warning, and give the query's rows.
func TestRecordedQueriesAsViews(t *testing.T) {
	need.FullRun(t)
	for _, name := range strings.Fields(`composites composites-in-use frames functions grouped-sets more-queries
		nestings schemas-equal-names spelling structure user-aggregates values-in-use`) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			compareWithViews(t, "testdata/postgresql/"+name+".txt")
		})
	}
}

func compareWithViews(t *testing.T, path string) {
	config := pgsql.Must(pgconn.ParseConfig(startTrivetIn(t, "postgresql")))
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if strings.Contains(n.Message, "cannot be fixed") {
			t.Errorf("got the warning %q", n.Message)
		}
	}
	conn := pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	defer conn.Close(t.Context())

	compared := 0
	for _, s := range sqlscript.Read(path) {
		want := s.Run(conn)
		isQuery := want.Outcome == "" && want.Columns != nil && s.Params == nil && conn.TxStatus() == 'I'
		if !isQuery || !s.Run(conn).Equal(want) {
			continue
		}

		// A view cannot have two columns of one name, or read the catalogues.
		if conn.Exec(t.Context(), "BEGIN; CREATE VIEW resolved AS "+s.SQL).Close() == nil {
			compared++
			if got := (&sqlscript.Statement{SQL: "TABLE resolved"}).Run(conn); fmt.Sprint(got.Rows) != fmt.Sprint(want.Rows) {
				t.Errorf("%s:%d: %sgot\n%swant\n%s", path, s.Line, s.SQL, got, want)
			}
		}
		ask(t, conn, "ROLLBACK")
	}

	if compared == 0 {
		t.Error("no query became a view")
	}
}

// TestResolvedSourcesSuitPostgreSQL has views whose expressions PostgreSQL compares, when it loads a dump.
func TestResolvedSourcesSuitPostgreSQL(t *testing.T) {
	t.Parallel()
	conn := pgsql.Must(pgconn.Connect(t.Context(), startTrivetIn(t, "postgresql")))
	defer conn.Close(t.Context())
	ask(t, conn, `CREATE TABLE a (id int PRIMARY KEY, n int); CREATE TABLE b (id bigint); CREATE TABLE c (id bigint);
		CREATE FUNCTION plus(numeric, numeric) RETURNS numeric LANGUAGE sql AS 'SELECT $1 + $2';
		CREATE AGGREGATE added(numeric) (sfunc = plus, stype = numeric)`)

	for query, want := range map[string]string{
		"SELECT (SELECT id + 1) FROM a JOIN b USING (id) GROUP BY id":       "GROUP BY a.id;",
		"SELECT id, n FROM a JOIN b USING (id) NATURAL JOIN c GROUP BY 1":   "GROUP BY a.id;",
		"SELECT GROUPING(id) FROM a JOIN b USING (id) GROUP BY ROLLUP (id)": "ROLLUP (a.id::int8)",
		"SELECT added(DISTINCT n ORDER BY n) FROM a":                        "CAST(n AS numeric) ORDER BY CAST(n AS numeric)",
	} {
		ask(t, conn, "DROP VIEW IF EXISTS v; CREATE VIEW v AS "+query)
		if got := ask(t, conn, "SELECT pg_get_viewdef('v')"); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want it with %s", query, got, want)
		}
	}
}

func TestMigrationWarnsOnceOfView(t *testing.T) {
	t.Parallel()
	var warnings []string
	config := pgsql.Must(pgconn.ParseConfig(startTrivetIn(t, "postgresql")))
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) { warnings = append(warnings, n.Message) }
	conn := pgsql.Must(pgconn.ConnectConfig(t.Context(), config))
	defer conn.Close(t.Context())

	ask(t, conn, `CREATE TABLE a (id int); CREATE TABLE b (id int);
		CREATE VIEW unresolved AS SELECT (SELECT id) FROM a FULL JOIN b USING (id) GROUP BY id`)
	warnings = nil
	ask(t, conn, "ALTER TABLE a ADD x int, ADD y int")
	if len(warnings) != 1 {
		t.Errorf("got %q, want one warning", warnings)
	}
}
