package sql

import (
	"cmp"
	"fmt"
	"math"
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

	delete(tally, sameThroughout)
	for ending, got := range tally {
		usual := float64(count) * cmp.Or(usualShares[ending], rareShare) / 100
		if most := int(2 + usual + 5*math.Sqrt(usual)); got > most { // five standard deviations
			t.Errorf("%s: got %d of %d schedules, want at most %d", ending, got, count, most)
		}
	}
}

// usualShares has the percentages of schedules that end in each allowance. The others stay below rareShare.
var usualShares = map[string]float64{
	"serializable transactions fail at other points":                                    8,
	"the schema is that of the snapshot":                                                1.3,
	"several waiters resume in another order":                                           1.3,
	"of a lock and a violation, the other is noticed first":                             0.9,
	"keys are checked against the snapshot, and deferred ones against the present rows": 0.9,
	"a statement starts again after a wait":                                             0.7,
	"plain readers take no lock":                                                        0.6,
	"PostgreSQL locks more than it documents":                                           0.5,
}

const rareShare = 0.3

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
// still keep the constraints, lose no committed write and be serializable.
type comparison struct {
	*schedule
	t            *testing.T
	number       int
	ours, theirs *sessionGroup

	ending  string // sameThroughout, or the reason for the first difference
	sent    [maxSessions][]sentStatement
	history []string
	allowed []allowedAnswer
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
			c.noteAnswers(running, waiters)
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

	for _, a := range c.allowed {
		if !c.isRight(a) {
			c.fail("%s, but no order of the commits gives %v", c.ending, a.sent[len(a.sent)-1])
		}
	}
	if !c.addsUp(got) {
		c.fail("%s, but no order of the committed writes gives their results and the rows %s", c.ending, got)
	}

	isSerial := func(order []int) bool {
		c.theirs.must(c.reset)
		return !slices.ContainsFunc(order, c.differsAlone) && c.theirs.must(c.rows) == got
	}
	isWeaker := func(level string) bool { return level != serializable }
	if !slices.ContainsFunc(c.levels, isWeaker) && !inSomeOrder(nil, c.committed(), isSerial) {
		c.fail("no serial order gives these results and the rows %s", got)
	}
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
