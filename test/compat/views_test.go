package compat

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
	"trivet/test/internal/harness"
)

const (
	unresolvedViews = "935f644" // the last release that stored the sources of views as they were written
	casesInRound    = 40        // they share a node
)

func TestUpgradeKeepsViews(t *testing.T) {
	t.Parallel()
	old := earlierBinary(t, unresolvedViews)
	t.Run("beside PostgreSQL", func(t *testing.T) { compareViews(t, old, postgres.Start(t), 0) })
	t.Run("dropped field", func(t *testing.T) { viewWithDroppedFieldIsUsable(t, old) })
	t.Run("doctor", func(t *testing.T) { doctorNamesUnrecordedViews(t, old) })
}

// TestViewsBesidePostgreSQL runs 2,000 cases of [compareViews].
func TestViewsBesidePostgreSQL(t *testing.T) {
	need.Long(t, "make meaning")
	t.Parallel()

	old := earlierBinary(t, unresolvedViews)
	peer := postgres.Start(t)
	for round := range 2000 / casesInRound {
		t.Run(fmt.Sprint(round), func(t *testing.T) { compareViews(t, old, peer, round) })
	}
}

// viewTrial has a database in Trivet, and one in PostgreSQL that gets the same statements.
type viewTrial struct {
	t          *testing.T
	node       *harness.Node
	ours, peer *pgconn.PgConn
	history    map[*viewCase][]string
	isEarlier  bool // the node runs the earlier release
}

// compareViews defines views and alters their tables with an earlier release, upgrades it, does so again,
// and restores a dump. After each step the views must have PostgreSQL's rows.
func compareViews(t *testing.T, old string, peer postgres.Server, round int) {
	v := &viewTrial{t: t, node: startSQLNode(t, old), peer: emptyPeer(t, peer), history: map[*viewCase][]string{}, isEarlier: true}
	v.ours = createAndConnect(v.node, "views")

	random := seeds.Rand(uint64(round))
	var cases []*viewCase
	for i := range casesInRound {
		c, statements := newViewCase(random, i)
		if !v.run(c, strings.Join(statements, ";\n")) {
			t.Fatalf("the tables were refused: %q", statements)
		}
		cases = append(cases, c)
	}

	for _, c := range cases {
		v.define(c, "VIEW", viewForms)
		v.migrate(c)
	}

	upgradeInPlace(v.node)
	v.ours, v.isEarlier = connectTo(v.node, "views"), false
	v.compare("after the upgrade", v.ours, cases)
	if findings := viewFindings(v.node); findings != nil {
		t.Errorf("doctor names views that can be recovered: %q", findings)
	}
	v.compare("restored after the upgrade", v.restored("first"), cases)

	for _, c := range cases {
		v.define(c, "VIEW", slices.Concat(viewForms, laterForms))
		v.define(c, "MATERIALIZED VIEW", slices.Concat(viewForms, laterForms))
		v.migrate(c)
		v.run(c, "SET TimeZone = 'Asia/Tokyo'; REFRESH MATERIALIZED VIEW "+c.views[len(c.views)-1])
	}

	v.run(cases[0], "CREATE TYPE mood AS ENUM ('glad'); ALTER TYPE mood ADD VALUE 'sad' BEFORE 'glad'") // translates all views
	v.compare("after later migrations", v.ours, cases)
	v.compare("restored", v.restored("second"), cases)
}

func startSQLNode(t *testing.T, binary string) *harness.Node {
	n := &harness.Node{T: t, Binary: binary, Data: t.TempDir(), Listen: harness.UsualListeners(t)}
	n.Listen["sql"] = freeport.Addr(t)
	n.SetUp()
	n.Start()
	t.Cleanup(n.Stop)
	return n
}

func upgradeInPlace(n *harness.Node) {
	n.Stop()
	n.Binary = ""
	n.Start()
}

func createAndConnect(n *harness.Node, database string) *pgconn.PgConn {
	n.Command("", "database", "add", database, "--dialect", "postgresql")
	return connectTo(n, database)
}

func connectTo(n *harness.Node, database string) *pgconn.PgConn {
	conn, err := n.ConnectWhenThere(database)
	if err != nil {
		n.T.Fatal(err)
	}
	n.T.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

// emptyPeer connects to PostgreSQL, and removes what an earlier round has left.
func emptyPeer(t *testing.T, peer postgres.Server) *pgconn.PgConn {
	conn := pgsql.Must(pgconn.Connect(t.Context(), peer.Address))
	t.Cleanup(func() { conn.Close(context.Background()) })
	mustRun(t, conn, "DROP SCHEMA public CASCADE; CREATE SCHEMA public")
	return conn
}

func mustRun(t *testing.T, conn *pgconn.PgConn, sql string) {
	t.Helper()
	if err := conn.Exec(t.Context(), sql).Close(); err != nil {
		t.Fatalf("%s: %v", sql, err)
	}
}

// run executes a statement in both databases, and reports whether they took it. Only the earlier release may
// refuse what PostgreSQL takes.
func (v *viewTrial) run(c *viewCase, sql string) bool {
	err := v.peer.Exec(v.t.Context(), "BEGIN; "+sql).Close()
	if err == nil {
		if err = v.ours.Exec(v.t.Context(), sql).Close(); err != nil && !v.isEarlier {
			v.t.Errorf("%s\ngot %v after\n%s", sql, err, strings.Join(v.history[c], ";\n"))
		}
	}

	if err != nil {
		mustRun(v.t, v.peer, "ROLLBACK")
		return false
	}
	mustRun(v.t, v.peer, "COMMIT")
	v.history[c] = append(v.history[c], sql)
	return true
}

// define gives a case another view.
func (v *viewTrial) define(c *viewCase, kind string, forms []string) {
	name := fmt.Sprint(c.prefix, "v", len(c.views))
	for range 100 {
		if v.run(c, c.view(kind, name, forms)) {
			c.views = append(c.views, name)
			return
		}
	}
	v.t.Fatalf("no view was valid after\n%s", strings.Join(v.history[c], ";\n"))
}

func (v *viewTrial) migrate(c *viewCase) {
	for range 6 {
		if sql, done := c.migration(v.isEarlier); v.run(c, sql) {
			done()
		}
	}
}

// compare reads all views in a database of Trivet and in PostgreSQL.
func (v *viewTrial) compare(when string, ours *pgconn.PgConn, cases []*viewCase) {
	const zone = "SET TimeZone = 'America/Los_Angeles'"
	mustRun(v.t, ours, zone)
	mustRun(v.t, v.peer, zone)

	for _, c := range cases {
		for _, name := range c.views {
			if got, want := rowsOfView(ours, name), rowsOfView(v.peer, name); !got.Equal(want) || want.State() != "" {
				v.t.Errorf("%s %s: got\n%swant\n%safter\n%s", name, when, got, want, strings.Join(v.history[c], ";\n"))
			}
		}
	}
}

func rowsOfView(conn *pgconn.PgConn, name string) sqlscript.Answer {
	answer := (&sqlscript.Statement{SQL: "SELECT * FROM " + name}).Run(conn)
	slices.SortFunc(answer.Rows, slices.Compare)
	return answer
}

// restored returns a new database with the contents of a dump.
func (v *viewTrial) restored(database string) *pgconn.PgConn {
	file := filepath.Join(v.t.TempDir(), "dump.sql")
	dump := need.Command(v.t, "pg_dump", "--no-owner", "-f", file, "-U", "admin@"+domain, "postgres://"+v.node.At("sql")+"/views")
	dump.Env = append(os.Environ(), "PGPASSWORD="+password)
	if out, err := dump.CombinedOutput(); err != nil {
		v.t.Fatalf("pg_dump: %v: %s", err, out)
	}

	conn := createAndConnect(v.node, database)
	v.node.Command("", "database", "import", database, file)
	return conn
}

// viewFindings returns the lines of doctor that concern definitions.
func viewFindings(n *harness.Node) (lines []string) {
	out, _ := n.Exec(n.T.Context(), "doctor", "--offline", "--data", n.Data).CombinedOutput() // other checks may fail
	if !strings.Contains(string(out), "database") {
		n.T.Fatalf("doctor says nothing about databases: %s", out)
	}

	for line := range strings.Lines(string(out)) {
		if strings.Contains(line, "keeps the results of an earlier release") {
			lines = append(lines, line)
		}
	}
	return lines
}

// unrecordedViews has views whose meaning 0.5.0 did not store, and two that it did.
const unrecordedViews = `
	CREATE TABLE customer (id int PRIMARY KEY, discount int); INSERT INTO customer VALUES (1, 10);
	CREATE TABLE invoice (total int, paid timestamptz); INSERT INTO invoice VALUES (150, '2025-12-31 23:30+00');
	CREATE MATERIALIZED VIEW kept AS SELECT (SELECT sum(total - discount) FROM invoice) AS n FROM customer;
	CREATE MATERIALIZED VIEW dated AS SELECT count(*) AS n FROM invoice WHERE paid > '2026-01-01';
	CREATE MATERIALIZED VIEW plain AS SELECT total AS n FROM invoice, customer WHERE id = 1;
	CREATE VIEW shadowed AS SELECT (SELECT sum(total - discount) FROM invoice t) AS n FROM customer t;
	CREATE VIEW translated AS SELECT (SELECT sum(total - discount) FROM invoice) AS n FROM customer;
	ALTER TABLE invoice ADD discount int DEFAULT 0;
	CREATE TYPE mood AS ENUM ('glad'); ALTER TYPE mood ADD VALUE 'sad' BEFORE 'glad';
	SET TimeZone = 'Europe/Berlin';
	CREATE VIEW seasons AS SELECT count(*) AS n FROM invoice WHERE paid = ANY ('{2026-01-01 00:30, 2026-07-01}');
	CREATE VIEW qualified AS SELECT (SELECT sum(i.total - i.discount) FROM invoice i) AS n FROM customer`

// doctorNamesUnrecordedViews checks that a view is named if its meaning is lost, until it is defined again.
func doctorNamesUnrecordedViews(t *testing.T, old string) {
	n := startSQLNode(t, old)
	mustRun(t, createAndConnect(n, "shop"), unrecordedViews)
	upgradeInPlace(n)

	want := []string{"materialized view kept ", "materialized view dated ", "view shadowed ", "view translated ", "view seasons "}
	wantLines(t, viewFindings(n), want...)

	conn := connectTo(n, "shop")
	mustRun(t, conn, "ALTER TABLE invoice ADD id int DEFAULT 2; REFRESH MATERIALIZED VIEW plain")
	for view, want := range map[string]string{"plain": "150", "seasons": "1"} {
		if got := rowsOfView(conn, view); fmt.Sprint(got.Rows) != "[["+want+"]]" {
			t.Errorf("%s: got %s, want %s", view, got, want)
		}
	}

	mustRun(t, conn, "CREATE OR REPLACE VIEW translated AS SELECT (SELECT sum(total - discount) FROM invoice) AS n FROM customer")
	wantLines(t, viewFindings(n), slices.Delete(want, 3, 4)...)
}

// viewWithDroppedFieldIsUsable has a view whose stored SQL still reads a dropped column, so that SQLite knows
// none of its columns.
func viewWithDroppedFieldIsUsable(t *testing.T, old string) {
	n := startSQLNode(t, old)
	mustRun(t, createAndConnect(n, "shop"), `CREATE TABLE item (a int, b int); INSERT INTO item VALUES (1, 2);
		CREATE VIEW document AS SELECT a, to_jsonb(item) AS fields FROM item; ALTER TABLE item DROP b`)
	upgradeInPlace(n)

	conn := connectTo(n, "shop")
	const columns = "information_schema.columns WHERE table_name = 'document' AND data_type = 'jsonb'"
	if got := rowsOfView(conn, columns); len(got.Rows) != 1 {
		t.Fatalf("got %s, want the column fields", got)
	}
	wantLines(t, viewFindings(n), "view document ")

	mustRun(t, conn, "ALTER TABLE item RENAME a TO id")
	if got, want := fmt.Sprint(rowsOfView(conn, "document").Rows), `[[1 {"id": 1}]]`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	wantLines(t, viewFindings(n))
}
