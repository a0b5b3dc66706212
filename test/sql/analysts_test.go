package sql

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/pgsql"
	"trivet/test/internal/harness"
)

// bills has numbers, times and NULL.
const bills = `CREATE TABLE bill (id int PRIMARY KEY, day date, at timestamptz, local timestamp, total numeric(8, 2),
		share float8, count bigint, paid boolean, note text);
	INSERT INTO bill VALUES (1, '2026-01-05', '2026-01-05 10:30:00.12+01', '2026-01-05 10:30', 10.50, 0.25, 5000000000, true, 'Zoë'),
		(2, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)`

// mailAsTable has the same row in PostgreSQL as the administrator's my_email has in Trivet.
const mailAsTable = `CREATE TABLE my_email AS SELECT 'Offer' AS subject, timestamptz '2026-01-05 10:30+00' AS received,
	100::bigint AS size, false AS seen, 1::bigint AS uid, NULL::text AS list`

// condaProgram returns a program of an environment that .ci/install has made.
func condaProgram(t *testing.T, environment, name string) string {
	path := pgsql.Must(filepath.Abs(filepath.Join("../../bin/tools", environment, "bin", name)))
	if _, err := os.Stat(path); err != nil {
		need.Missing(t, name+" from conda-forge", ".ci/install sqltools")
	}
	return path
}

// analysis has the same data in Trivet and in PostgreSQL 18.
type analysis struct {
	t    *testing.T
	node *harness.Node
	peer string // its URL
}

func newAnalysis(t *testing.T) analysis {
	a := analysis{t, harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}}, "ann").Nodes[0],
		postgres.StartFrom(t, filepath.Dir(condaProgram(t, "postgresql18", "initdb")))}

	a.node.Command("", "database", "add", "shop", "--dialect", "postgresql", "--owner", "ann@"+domain)
	a.node.Command(bills, "sql", "-d", "shop")
	a.node.RawIMAP("ann").Append(`INBOX "05-Jan-2026 10:30:00 +0000"`, "From: pat@far.test\nSubject: Offer\n\nHello\n")

	conn := pgsql.Must(pgconn.Connect(t.Context(), a.peer))
	defer conn.Close(t.Context())
	pgsql.Must(conn.Exec(t.Context(), bills+"; "+mailAsTable).ReadAll())
	return a
}

func (a analysis) url(database string) string {
	u := url.URL{Scheme: "postgresql", User: url.UserPassword("ann@"+domain, password), Host: a.node.At("sql"), Path: database,
		RawQuery: "sslmode=disable"}
	return u.String()
}

// run returns the output of a program, in whose arguments URL stands for a database.
func (a analysis) run(database, program string, args ...string) string {
	a.t.Helper()
	cmd := need.CommandContext(a.t.Context(), a.t, program)
	for _, arg := range args {
		cmd.Args = append(cmd.Args, strings.ReplaceAll(arg, "URL", database))
	}

	out, err := cmd.CombinedOutput()
	if err != nil {
		a.t.Errorf("%s %q: %v\n%s", filepath.Base(program), args, err, out)
	}
	return string(out)
}

// compare runs a program against a database of Trivet, and against PostgreSQL.
func (a analysis) compare(database, program string, args ...string) {
	a.t.Helper()
	if got, want := a.run(a.url(database), program, args...), a.run(a.peer, program, args...); got != want || got == "" {
		a.t.Errorf("%q in %s: got\n%s\nwant\n%s", args, database, got, want)
	}
}

// TestAnalystsToolsBesidePostgreSQL runs the first steps of today's clients, which Debian 12 lacks.
func TestAnalystsToolsBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	need.Long(t, "make sqltools")
	a := newAnalysis(t)

	const script = "testdata/sqltools/analyst.py"
	for _, client := range []string{"connectorx", "adbc", "pgcli"} {
		python := condaProgram(t, client, "python")
		a.compare("shop", python, script, client, "URL", "read")
		a.compare("mail.postgresql", python, script, client, "URL", "mail")
		harness.WantAll(t, a.run(a.url("mail"), python, script, client, "URL", "mail"), "Offer")
	}
	a.compare("shop", condaProgram(t, "adbc", "python"), script, "adbc", "URL", "write")

	psql := condaProgram(t, "postgresql18", "psql")
	a.compare("shop", psql, "-X", "URL", "-c", "TABLE bill", "-c", `\d bill`, "-c", `\copy bill TO STDOUT CSV`)
	a.compare("mail.postgresql", psql, "-X", "URL", "-c", "SELECT subject, received, seen, uid, list FROM my_email")
	harness.WantAll(t, a.run(a.url("shop"), psql, "-X", "URL", "-v", "ON_ERROR_STOP=1", "-c", "CREATE EXTENSION citext",
		"-c", `\dx`, "-c", `\l`), "citext", "mail.postgresql")

	a.moveIn(psql)
}

// moveIn loads a dump of PostgreSQL 18 whose keys default to uuidv7().
func (a analysis) moveIn(psql string) {
	file := filepath.Join(a.t.TempDir(), "dump.sql")
	a.run(a.peer, psql, "-X", "URL", "-c", "CREATE TABLE note (id uuid PRIMARY KEY DEFAULT uuidv7(), n int); INSERT INTO note (n) VALUES (1)")
	a.run(a.peer, condaProgram(a.t, "postgresql18", "pg_dump"), "--no-owner", "-t", "note", "-f", file, "URL")

	a.node.Command("", "database", "import", "shop", file)
	a.compare("shop", psql, "-X", "URL", "-c", "TABLE note", "-c", "INSERT INTO note (n) VALUES (2)",
		"-c", "SELECT n, substr(id::text, 15, 1) FROM note ORDER BY id")
}
