package sql

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

// sendBatch sends statements in one pipeline. The parameters of each follow it, after bars.
func sendBatch(ctx context.Context, conn *pgconn.PgConn, statements []string) *pgconn.MultiResultReader {
	var batch pgconn.Batch
	for _, statement := range statements {
		parts := strings.Split(statement, " | ")
		var params [][]byte
		for _, p := range parts[1:] {
			params = append(params, []byte(p))
		}
		batch.ExecParams(parts[0], params, nil, nil, nil)
	}
	return conn.ExecBatch(ctx, &batch)
}

// outcomes describes the results of a pipeline or a script.
func outcomes(reader *pgconn.MultiResultReader) (text string) {
	results, err := reader.ReadAll()
	for _, r := range results {
		if r.Err == nil {
			text += fmt.Sprintf("%s %.40s; ", r.CommandTag, r.Rows)
		}
	}

	if refusal, ok := errors.AsType[*pgconn.PgError](err); ok {
		return text + strings.TrimSpace(refusal.Code+" "+refusal.Detail)
	}
	return text + fmt.Sprint(err)
}

const (
	createPiped = `DROP TABLE IF EXISTS piped; DROP SEQUENCE IF EXISTS drawn; CREATE SEQUENCE drawn;
		CREATE TABLE piped (id serial PRIMARY KEY, n int UNIQUE, s varchar(30), at timestamptz,
			parent int REFERENCES piped DEFERRABLE INITIALLY DEFERRED)`
	addRow   = "INSERT INTO piped DEFAULT VALUES RETURNING id"
	addOne   = "INSERT INTO piped (n) VALUES (1)"
	addN     = "INSERT INTO piped (n) VALUES ($1) | "
	countAll = "SELECT count(*) FROM piped"
)

// pipelineCases has pipelines, of which those of a case are sent one after the other.
var pipelineCases = map[string][][]string{
	"reads between":  {{addRow, countAll, addN + "5", "UPDATE piped SET n = n + 1 RETURNING n", "DELETE FROM piped WHERE id = 1", countAll}},
	"long":           {slices.Repeat([]string{addRow}, 300)},
	"violation":      {{addOne, addRow, addOne, addRow}},
	"first fails":    {{addOne}, {addOne, addRow}},
	"COMMIT fails":   {{addRow, "INSERT INTO piped (parent) VALUES (99)", addRow}},
	"bad parameter":  {{addRow, addRow, addN + "x", addRow}},
	"long parameter": {{addRow, addRow, "INSERT INTO piped (s) VALUES ($1) | " + strings.Repeat("x", 31), addRow}},
	"bad statement":  {{addRow, addRow, "INSERT INTO missing VALUES (1)", addRow}},
	"sequences": {{"INSERT INTO piped (n) VALUES (nextval('drawn'))", "INSERT INTO piped (n) VALUES (currval('drawn') + 10)",
		addRow, "UPDATE piped SET parent = lastval()"}},
	"setting": {{addRow, "INSERT INTO piped (s) VALUES (set_config('timezone', 'Asia/Tokyo', true))",
		"INSERT INTO piped (at) VALUES ('2026-01-01 12:00')", "INSERT INTO piped (at) VALUES ($1) | 2026-01-01 12:00"}},
	"DDL":         {{addRow, addRow, "ALTER TABLE piped ADD extra int DEFAULT 3", addRow, "SELECT * FROM piped ORDER BY id"}},
	"savepoint":   {{"BEGIN", addRow, addRow, "SAVEPOINT a", addOne, addOne, addRow}, {addRow}, {"ROLLBACK TO a", addOne, addRow, "COMMIT"}},
	"two commits": {{"BEGIN", addRow, addOne, "COMMIT", addRow, addOne}},
	"statement times": {append(slices.Repeat([]string{"INSERT INTO piped (at) VALUES (statement_timestamp())"}, 3),
		"SELECT count(DISTINCT at) FROM piped", "DELETE FROM piped")},
	"rollback":     {{"BEGIN", addRow, addRow}, {addRow, addRow, "ROLLBACK"}},
	"serializable": {{"BEGIN ISOLATION LEVEL SERIALIZABLE", addRow, countAll, addRow, addOne, "COMMIT"}},
	"read only":    {{"BEGIN READ ONLY", addRow, addRow}, {"ROLLBACK"}},
	"large rows":   {{addRow, "SELECT repeat('x', 2000000) FROM piped", addRow, addRow}},
	"advisory":     {{addRow, "INSERT INTO piped (s) SELECT pg_try_advisory_lock(1)::text", addRow, "SELECT pg_advisory_unlock(1)"}},
}

// A follower sends the statements of a pipeline to the leader together. No client can tell.
func TestPipelinesAtFollower(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "app")
	c.HandOver(c.Nodes[0])
	leader, follower := openSession(c.Nodes[0], "app"), openSession(c.Nodes[1], "app")

	for name, pipelines := range pipelineCases {
		for _, asScript := range []bool{false, true} {
			leader.value(createPiped) // the follower's session has an outdated schema
			got := follower.transcript(pipelines, asScript)

			leader.value(createPiped)
			if want := leader.transcript(pipelines, asScript); got != want {
				t.Errorf("%s, as a script: %t:\ngot  %s\nwant %s", name, asScript, got, want)
			}
		}
	}

	// interrupt makes the third statement of a pipeline wait for a lock, and then calls event.
	interrupt := func(event func()) string {
		leader.value(createPiped)
		leader.value("BEGIN;" + addOne)
		results := make(chan string)
		go func() {
			results <- outcomes(sendBatch(t.Context(), follower.PgConn, []string{addN + "2", addN + "3", addOne, addN + "4"}))
		}()

		c.Nodes[0].Wait("blocking the pipeline", func() bool {
			return leader.value("SELECT count(*) FROM pg_locks WHERE NOT granted") != "0"
		})
		event()
		return <-results
	}

	const inserted = "INSERT 0 1 []; "
	for _, test := range []struct {
		event func()
		want  string
		rows  int
	}{
		{func() { leader.value("ROLLBACK") }, strings.Repeat(inserted, 4) + "<nil>", 4},
		{func() { leader.value("COMMIT") }, strings.Repeat(inserted, 2) + "23505 Key (n)=(1) already exists.", 1},
		{c.Nodes[0].Kill, "40001", 0},
	} {
		if got := interrupt(test.event); !strings.HasSuffix(got, test.want) {
			t.Errorf("after a wait: got %s, want %s", got, test.want)
		}
		follower.want(countAll, test.rows)
	}
}

// transcript runs pipelines, and describes their results and the table afterwards.
func (s session) transcript(pipelines [][]string, asScript bool) (text string) {
	ctx := s.t.Context()
	for _, statements := range pipelines {
		if asScript {
			statements = slices.DeleteFunc(slices.Clone(statements), func(sql string) bool { return strings.Contains(sql, "$1") })
			text += outcomes(s.Exec(ctx, strings.Join(statements, ";")))
		} else {
			text += outcomes(sendBatch(ctx, s.PgConn, statements))
		}
		text += fmt.Sprintf(" %c\n", s.TxStatus())
	}
	return text + outcomes(s.Exec(ctx, addRow+"; SELECT * FROM piped ORDER BY id"))
}

// A follower describes a table that is new to a session as it is now, although its own copy may lag. With the
// old type, the parameter would lose its zeros.
func TestPrepareAfterChangeAtLeader(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}, RoundTrip: 10 * time.Millisecond})
	createDatabaseIn(c, "postgresql", "app")
	c.HandOver(c.Nodes[0])
	leader := openSession(c.Nodes[0], "app")

	for _, returning := range []string{"", " RETURNING *"} {
		leader.value("DROP TABLE IF EXISTS agent; CREATE TABLE agent (code int)")
		follower := openSession(c.Nodes[1], "app")
		follower.value("SELECT 1")
		leader.value("ALTER TABLE agent ALTER code TYPE text")

		insert := "INSERT INTO agent VALUES ($1)" + returning
		result := outcomes(sendBatch(t.Context(), follower.PgConn, []string{insert + " | 007"}))
		if got := leader.value("SELECT code FROM agent"); got != "007" {
			t.Errorf("%s: stored %q (%s), want 007", insert, got, result)
		}
	}
}

// A session that knows a table has no reason to catch up. It must still not read a parameter with the old type.
func TestPrepareAfterChangeOfKnownTable(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}, RoundTrip: 10 * time.Millisecond})
	createDatabaseIn(c, "postgresql", "app")
	c.HandOver(c.Nodes[0])
	leader := openSession(c.Nodes[0], "app")

	for _, test := range []struct{ name, from, to, value, want string }{
		{"", "int", "text", "007", "007"},
		{"named", "int", "text", "007", "007"},
		{"", "timestamp", "timestamptz", "2026-01-01 12:00+02", "2026-01-01 10:00:00+00"},
		{"", "int", "bigint", "007", "7"},
	} {
		leader.value("DROP TABLE IF EXISTS agent; CREATE TABLE agent (code " + test.from + ")")
		follower := openSession(c.Nodes[1], "app")
		follower.value("SELECT count(*) FROM agent")
		insert := func() error {
			if _, err := follower.Prepare(t.Context(), test.name, "INSERT INTO agent VALUES ($1)", nil); err != nil {
				return err
			}
			return follower.ExecPrepared(t.Context(), test.name, [][]byte{[]byte(test.value)}, nil, nil).Read().Err
		}

		leader.value("ALTER TABLE agent ALTER code TYPE " + test.to)
		err := insert()
		mayRefuse := test.name == "" && test.to != "bigint"
		if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == "40001" && mayRefuse {
			err = insert()
		}

		if got := leader.value("SELECT code FROM agent"); got != test.want || err != nil {
			t.Errorf("%+v: stored %q, with the error %v", test, got, err)
		}
	}
}

// A session with a statement_timeout sends its statements one by one, so preparing the later ones early would be wasted.
func TestTimedPipelineCostsLinearCalls(t *testing.T) {
	t.Parallel()
	const statements = 30
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "app")
	c.HandOver(c.Nodes[0])
	follower := openSession(c.Nodes[1], "app")
	follower.value("SET statement_timeout = '1min'")
	follower.value("BEGIN; CREATE TABLE piped (n int)")

	before := c.Nodes[1].Metric("trivet_raft_leader_calls_total")
	result := outcomes(sendBatch(t.Context(), follower.PgConn, slices.Repeat([]string{addN + "1"}, statements)))
	calls := c.Nodes[1].Metric("trivet_raft_leader_calls_total") - before

	if want := strings.Repeat("INSERT 0 1 []; ", statements) + "<nil>"; result != want || calls > 6*statements {
		t.Errorf("got %s after %d calls, want %d inserts after at most %d", result, calls, statements, 6*statements)
	}
}
