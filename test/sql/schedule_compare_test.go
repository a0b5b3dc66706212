package sql

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/internal/testkit/postgres"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// TestSchedulesBesidePostgreSQL runs generated schedules in step on both servers, and compares the results,
// who waits, and the final rows. A tenth go through a follower. TRIVET_SCHEDULES sets their number.
func TestSchedulesBesidePostgreSQL(t *testing.T) {
	t.Parallel()
	count, err := strconv.Atoi(cmp.Or(os.Getenv("TRIVET_SCHEDULES"), "160"))
	if err != nil {
		t.Fatal(err)
	}

	peer := postgres.Start(t)
	c := harness.StartCluster(t, 2, harness.ClusterOptions{More: []string{"sql"}})
	leader := c.Leader()
	follower := c.Nodes[1-slices.Index(c.Nodes, leader)]
	lanes := []*harness.Node{leader, leader, leader, follower}
	for lane := range lanes {
		createDatabaseIn(c, "postgresql", fmt.Sprint("lane", lane))
	}

	endings := make([]string, count)
	var all sync.WaitGroup
	for lane, n := range lanes {
		name := fmt.Sprint("lane", lane)
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				ours := newSessionGroup(t, func() (*pgconn.PgConn, error) { return n.ConnectWhenThere(name) })
				theirs := newPeerGroup(t, peer, name)
				for i := range count {
					if i%10/3 != lane {
						continue
					}

					run := comparison{t: t, number: i, schedule: newSchedule(seeds.Rand(uint64(i))), ours: ours, theirs: theirs}
					endings[i] = run.compare()
				}
			})
		})
	}
	all.Wait()

	tally := map[string]int{}
	for _, ending := range endings {
		tally[ending]++
	}
	t.Logf("of %d schedules: %v", count, tally)
	if tally[sameThroughout] < count*2/3 {
		t.Errorf("%d of %d schedules were the same throughout, want two thirds", tally[sameThroughout], count)
	}
}

// newPeerGroup connects to a new database of PostgreSQL, which then visits rows in the order of their keys.
func newPeerGroup(t *testing.T, peer postgres.Server, name string) *sessionGroup {
	conn, err := pgconn.Connect(t.Context(), peer.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())

	if result := resultOf(conn, "CREATE DATABASE "+name); isError(result) {
		t.Fatal(result)
	}
	return newSessionGroup(t, func() (*pgconn.PgConn, error) {
		return pgconn.Connect(t.Context(), peer.Address+" deadlock_timeout=1ms enable_seqscan=off enable_bitmapscan=off dbname="+name)
	})
}

// comparison is the run of one schedule. After an allowed difference Trivet finishes it alone, and must
// still keep the constraints and be serializable.
type comparison struct {
	*schedule
	t            *testing.T
	number       int
	ours, theirs *sessionGroup

	ending  string // sameThroughout, or the reason for the first difference
	sent    [maxSessions][]sentStatement
	history []string
}

// sentStatement is a statement with Trivet's result.
type sentStatement struct{ sql, result string }

const sameThroughout = "the same throughout"

func (c *comparison) fail(format string, args ...any) {
	c.ending = "failed"
	c.t.Errorf("schedule %d: %s\n%s", c.number, fmt.Sprintf(format, args...), strings.Join(c.history, "\n"))
}

func (c *comparison) compare() (ending string) {
	c.ending = sameThroughout
	c.ours.must(c.reset)
	c.theirs.must(c.reset)

	for {
		session, sql, ok := c.next(c.ours.waiting())
		if !ok {
			break
		}
		c.step(session, sql)
	}

	c.ours.rollBack()
	c.theirs.rollBack()
	c.checkRows()
	return c.ending
}

func (c *comparison) step(session int, sql string) {
	waiters := c.ours.waiting()
	running := append([]int{session}, waiters...)
	c.sent[session] = append(c.sent[session], sentStatement{sql: sql})

	settled := c.ours.send(session, sql)
	for _, i := range running {
		last := c.last(i)
		if last.result != c.ours.results[i] {
			last.result = c.ours.results[i]
			c.history = append(c.history, fmt.Sprintf("%s: %s -> %s", sessionName(i), last.sql, last.result))
		}
	}
	if !settled {
		c.fail("a statement neither ends nor has a blocker")
	}
	if c.ending != sameThroughout {
		return
	}

	if !c.theirs.send(session, sql) {
		c.fail("a statement of PostgreSQL neither ends nor has a blocker")
	}
	for _, i := range running {
		if c.ours.results[i] == c.theirs.results[i] {
			continue
		}
		c.ending = c.allowance(i, waiters)
		if c.ending != "" {
			return
		}
	}
	if c.ending == "" {
		c.fail("results = %q, want %q", c.ours.results, c.theirs.results)
	}
}

func (c *comparison) last(session int) *sentStatement {
	return &c.sent[session][len(c.sent[session])-1]
}

func (c *comparison) checkRows() {
	if c.violations != "" {
		if got := c.ours.must(c.violations); got != "SELECT 0" {
			c.fail("%s = %s, want no rows", c.violations, got)
		}
	}

	got := c.ours.must(c.rows)
	if c.ending == sameThroughout {
		if want := c.theirs.must(c.rows); got != want {
			c.fail("final rows = %s, want %s", got, want)
		}
		return
	}
	if slices.ContainsFunc(c.levels, func(level string) bool { return level != serializable }) {
		return
	}

	var committed []int
	for session := range c.levels {
		if c.last(session).result == "COMMIT" {
			committed = append(committed, session)
		}
	}
	if !c.hasSerialOrder(nil, committed, got) {
		c.fail("no serial order gives these results and the rows %s", got)
	}
}

// hasSerialOrder reports whether PostgreSQL gives Trivet's results and rows when it runs the transactions
// one after the other: those of first, and then the others in some order.
func (c *comparison) hasSerialOrder(first, others []int, rows string) bool {
	if len(others) == 0 {
		c.theirs.must(c.reset)
		return !slices.ContainsFunc(first, c.differsAlone) && c.theirs.must(c.rows) == rows
	}

	for i := range others {
		if c.hasSerialOrder(slices.Concat(first, others[i:i+1]), slices.Concat(others[:i], others[i+1:]), rows) {
			return true
		}
	}
	return false
}

// differsAlone runs a session's transaction on PostgreSQL, and reports whether a result differs from Trivet's.
func (c *comparison) differsAlone(session int) bool {
	defer c.theirs.rollBack()

	for _, s := range c.sent[session] {
		if resultOf(c.theirs.conns[session], s.sql) != s.result && !s.showsConcurrency() {
			return true
		}
	}
	return false
}

// showsConcurrency reports whether the result depends on the locks or sequence values of others.
func (s sentStatement) showsConcurrency() bool {
	return slices.ContainsFunc([]string{"SKIP LOCKED", "try_lock", "nextval", "error 40", "error 55P03"},
		func(part string) bool { return strings.Contains(s.sql+s.result, part) })
}
