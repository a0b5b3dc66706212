package sql

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
	"trivet/internal/testkit/sqlgen"
	"trivet/internal/testkit/sqlscript"
	"trivet/pgsql"
	"trivet/test/internal/harness"
)

// TestFormsKeepAnswers sends statements in the [forms] that must not change their answers, and compares
// those with PostgreSQL's. With TRIVET_LONG, each recorded script runs once in each form. Otherwise a few
// scripts run, with a random form for each statement.
func TestFormsKeepAnswers(t *testing.T) {
	t.Parallel()
	options := harness.ClusterOptions{More: []string{"sql"}}
	c := &formsTest{single: harness.StartCluster(t, 1, options).Nodes[0], cluster: harness.StartCluster(t, 3, options),
		compared: map[string]int{}, refused: map[string]int{}}
	c.console = c.single.Caller(t).Enter("admin", password)
	reference := postgres.Start(t).Address

	const testdata = "../../pgsql/testdata/"
	paths := append(pgsql.Must(filepath.Glob(testdata+"*.txt")), pgsql.Must(filepath.Glob(testdata+"postgresql/*.txt"))...)
	runs := slices.Collect(slices.Chunk(forms, 1))
	batches := 50
	if os.Getenv("TRIVET_LONG") == "" {
		paths = []string{testdata + "postgresql/spelling.txt", testdata + "postgresql/own-writes.txt",
			testdata + "postgresql/triggers.txt"}
		runs = [][]form{forms[:1], forms[1:]}
		batches = 1
	}

	for _, path := range paths {
		t.Run(strings.ReplaceAll(strings.TrimPrefix(path, testdata), "/", "-"), func(t *testing.T) {
			t.Parallel()
			for _, chosen := range runs {
				c.replayRecorded(t, path, chosen)
			}
		})
	}
	for batch := range batches {
		t.Run(fmt.Sprint("generated-", batch), func(t *testing.T) {
			t.Parallel()
			c.compareGenerated(t, reference, batch)
		})
	}
	t.Cleanup(func() { c.report(t) })
}

// formsTest holds what the runs of all scripts share.
type formsTest struct {
	single  *harness.Node
	console *harness.Caller // at single
	cluster *harness.Cluster

	mu                sync.Mutex
	databases         int
	compared, refused map[string]int // statements, by the name of the form
}

func (c *formsTest) count(counts map[string]int, f form) {
	c.mu.Lock()
	defer c.mu.Unlock()
	counts[f.name]++
}

// report fails if a form has too few answers to prove anything.
func (c *formsTest) report(t *testing.T) {
	for _, f := range forms {
		t.Logf("%s: %d compared, %d refused", f.name, c.compared[f.name], c.refused[f.name])
		if c.compared[f.name] <= c.refused[f.name] {
			t.Errorf("%s: got %d answers and %d refusals, want mostly answers", f.name, c.compared[f.name], c.refused[f.name])
		}
	}
}

// replay is a session on a database of its own.
type replay struct {
	*formsTest
	*rand.Rand
	t            *testing.T
	node         *harness.Node
	database     string
	isPostgreSQL bool
	conn         *pgconn.PgConn
	hasState     bool     // another session might answer differently
	countsDepth  bool     // a trigger would notice one more around it
	raised       []string // the values that a function or a trigger has sent
}

// begin creates a database and connects to it, at a follower if that is the chosen form.
func (c *formsTest) begin(t *testing.T, dialect string, chosen []form) *replay {
	c.mu.Lock()
	c.databases++
	r := &replay{formsTest: c, Rand: seeds.Rand(0), t: t, database: fmt.Sprint("forms", c.databases),
		isPostgreSQL: dialect == "postgresql"}
	c.mu.Unlock()

	r.node = c.single
	if chosen[0].name == atFollower {
		leader := c.cluster.Leader()
		r.node = c.cluster.Nodes[slices.IndexFunc(c.cluster.Nodes, func(n *harness.Node) bool { return n != leader })]
	}
	r.node.Command("", "database", "add", r.database, "--dialect", dialect)

	config := pgsql.Must(r.node.ConfigSQL(r.database))
	config.OnNotice = func(_ *pgconn.PgConn, n *pgconn.Notice) {
		if value, ok := strings.CutPrefix(n.Message, raisedPrefix); ok {
			r.raised = append(r.raised, value)
		}
	}
	await.Success(t, "the node has the database", func() (err error) {
		r.conn, err = pgconn.ConnectConfig(t.Context(), config)
		return err
	})
	return r
}

func (r *replay) end() {
	r.conn.Close(context.Background())
	r.node.Command("", "database", "drop", r.database, "--yes")
}

func (r *replay) exec(sql string) error { return r.conn.Exec(r.t.Context(), sql).Close() }

func (c *formsTest) replayRecorded(t *testing.T, path string, chosen []form) {
	dialect := filepath.Base(filepath.Dir(path))
	if dialect != "postgresql" {
		dialect = "auto"
		chosen = slices.DeleteFunc(slices.Clone(chosen), func(f form) bool { return f.applies != nil })
	}
	if len(chosen) == 0 {
		return
	}

	r := c.begin(t, dialect, chosen)
	defer r.end()

	for _, s := range sqlscript.Read(path) {
		r.compare(s, chosen[r.IntN(len(chosen))])
	}
}

// compareGenerated asks PostgreSQL generated queries, and sends each in a random form.
func (c *formsTest) compareGenerated(t *testing.T, address string, batch int) {
	m := &sqlgen.Maker{Rand: seeds.Rand(uint64(1 + batch))}
	r := c.begin(t, "postgresql", forms[1:])
	defer r.end()

	first := pgsql.Must(pgconn.Connect(t.Context(), address))
	defer first.Close(context.Background())
	pgsql.Abort(first.Exec(t.Context(), "CREATE DATABASE "+r.database).Close())
	reference := pgsql.Must(pgconn.Connect(t.Context(), address+" dbname="+r.database))
	defer reference.Close(context.Background())

	setup := m.Tables() + m.Sample()
	pgsql.Abort(reference.Exec(t.Context(), setup).Close())
	pgsql.Abort(r.exec(setup))

	for i := range 500 {
		s := &sqlscript.Statement{SQL: m.Calculation()}
		if i%4 == 0 {
			s.SQL = m.Query(1)
		}

		// PostgreSQL refuses some FULL JOINs, and its plan decides whether it meets an overflow.
		s.Recorded = s.Run(reference)
		if s.Recorded.State() == "" {
			r.compare(s, forms[1+m.IntN(len(forms)-1)])
		}
	}
}

// changesSession matches the statements after which a session differs from a new one.
var changesSession = regexp.MustCompile(`(?i)^SET (SESSION|TIME|search_path|SCHEMA|\w+style|bytea|default_|\w+\.)|\b(TEMP|TEMPORARY|pg_temp|set_config)\b`)

// compare runs a statement exactly once, in a form if that is possible, and checks its answer.
func (r *replay) compare(s *sqlscript.Statement, f form) {
	r.hasState = r.hasState || changesSession.MatchString(s.SQL)
	r.countsDepth = r.countsDepth || strings.Contains(s.SQL, "pg_trigger_depth")
	if s.Differs+s.Refused != "" || f.applies != nil && !f.applies(r, s) {
		s.Run(r.conn)
		return
	}

	got := r.send(s, f)
	if f.mayRefuse && got.State() != "" && got.State() != s.Recorded.State() && !strings.HasPrefix(got.State(), "XX") {
		r.t.Logf("line %d, %s: refused with %s", s.Line, f.name, got.Outcome)
		r.count(r.refused, f)
		got = s.Run(r.conn)
	} else {
		r.count(r.compared, f)
	}

	got.Exact = r.isPostgreSQL
	if want := normalised(s, s.Recorded); !normalised(s, got).Equal(want) {
		r.t.Errorf("line %d, %s: %s\ngot:\n%swant:\n%s", s.Line, f.name, strings.TrimSpace(s.SQL), got, s.Recorded)
	}
}

// send sends a statement in a form. A refusal of the form leaves an open transaction usable.
func (r *replay) send(s *sqlscript.Statement, f form) sqlscript.Answer {
	if !f.mayRefuse || r.conn.TxStatus() != 'T' {
		return f.send(r, s)
	}

	pgsql.Abort(r.exec("SAVEPOINT form"))
	got := f.send(r, s)
	if got.State() != "" && got.State() != s.Recorded.State() {
		pgsql.Abort(r.exec("ROLLBACK TO form"))
	}
	return got
}

// showsDefinition matches the queries that return SQL as it was written.
var showsDefinition = regexp.MustCompile(`pg_get_|indexdef|information_schema|prosrc`)

// normalised returns an answer without what may differ: the spelling of definitions, and the order of
// the rows of a generated query, which has no line.
func normalised(s *sqlscript.Statement, a sqlscript.Answer) sqlscript.Answer {
	a.Rows = slices.Clone(a.Rows)
	if s.Line == 0 {
		slices.SortFunc(a.Rows, slices.Compare)
	}

	if showsDefinition.MatchString(s.SQL) {
		for i, row := range a.Rows {
			text := layout.ReplaceAllString(strings.ToLower(strings.Join(row, "|")), "")
			a.Rows[i] = strings.Split(text, "|")
		}
	}
	return a
}

// layout matches white space in a recorded value, and the quotes that it causes.
var layout = regexp.MustCompile(`\\[nrtf]|[\s"\\]`)
