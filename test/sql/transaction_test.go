package sql

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"
	"github.com/jackc/pgx/v5/pgconn"

	"trivet/test/internal/harness"
)

// ledger is a postgresql database in which each transaction increments two counters, and inserts an
// entry for each new value.
type ledger struct {
	*harness.Cluster
	began     time.Time
	snapshots bool // every other client uses REPEATABLE READ
	history   [ledgerCounters]harness.History

	mu       sync.Mutex
	outcomes map[int]error // of each transaction, by its number
	keys     map[int]int   // the transaction to which each key of an entry was given, if it committed
}

const ledgerCounters = 5

var errOutcomeUnknown = errors.New("the outcome is unknown")

func createDatabaseIn(c *harness.Cluster, dialect, name string) {
	c.T.Helper()
	c.Nodes[0].Wait("able to create a database", func() bool {
		_, err := c.Nodes[0].Try("", "database", "add", name, "--dialect", dialect)
		return err == nil
	})
	c.Settle()
}

func newLedger(c *harness.Cluster) *ledger {
	createDatabaseIn(c, "postgresql", "ledger")
	l := &ledger{Cluster: c, began: time.Now(), outcomes: map[int]error{}, keys: map[int]int{}}
	l.query(c.Nodes[0], fmt.Sprintf(`CREATE TABLE counter (k int PRIMARY KEY, v int NOT NULL);
		CREATE TABLE entry (id serial PRIMARY KEY, k int REFERENCES counter, v int, tx int, UNIQUE (k, v));
		INSERT INTO counter SELECT k, 0 FROM generate_series(0, %d) k`, ledgerCounters-1))
	return l
}

// numbers returns the rows of the last statement in sql.
func numbers(conn *pgconn.PgConn, sql string) (rows [][]int, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, err
	}
	for _, values := range results[len(results)-1].Rows {
		row := make([]int, len(values))
		for i, v := range values {
			row[i], _ = strconv.Atoi(string(v))
		}
		rows = append(rows, row)
	}
	return rows, nil
}

func (l *ledger) query(n *harness.Node, sql string) [][]int {
	l.T.Helper()
	conn, err := n.ConnectWhenThere("ledger")
	if err != nil {
		l.T.Fatal(err)
	}
	defer conn.Close(context.Background())
	rows, err := numbers(conn, sql)
	if err != nil {
		l.T.Fatal(err)
	}
	return rows
}

// transact runs transaction number tx. It changes one counter in place and the other after reading
// it, or both in a pipeline, in an order that cannot deadlock.
func (l *ledger) transact(conn *pgconn.PgConn, client, tx int, random *rand.Rand) (err error) {
	number := func(format string, args ...any) int {
		var rows [][]int
		if err == nil {
			rows, err = numbers(conn, fmt.Sprintf(format, args...))
		}
		if len(rows) == 0 {
			return 0
		}
		return rows[0][0]
	}
	const insert = "INSERT INTO entry (k, v, tx) VALUES (%d, %d, %d) RETURNING id"
	a := random.IntN(ledgerCounters - 1)
	b := a + 1 + random.IntN(ledgerCounters-1-a)
	call := time.Since(l.began).Nanoseconds()
	isolated, before := l.snapshots && client%2 == 1, 0
	if isolated {
		before = number("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT sum(v) FROM counter")
	} else {
		number("BEGIN")
	}

	var va, vb, first, second int
	if err == nil && random.IntN(2) == 0 {
		var got [4]int
		got, err = incrementInPipeline(conn, tx, a, b)
		va, first, vb, second = got[0], got[1], got[2], got[3]
	} else {
		va = number("UPDATE counter SET v = v + 1 WHERE k = %d RETURNING v", a)
		first = number(insert, a, va, tx)
		vb = number("SELECT v FROM counter WHERE k = %d FOR NO KEY UPDATE", b) + 1
		number("UPDATE counter SET v = %d WHERE k = %d", vb, b)
		second = number(insert, b, vb, tx)
	}

	if isolated {
		if entries := number("SELECT count(*) FROM entry"); err == nil && entries != before+2 {
			l.T.Errorf("transaction %d began with %d increments, and sees %d entries after its two", tx, before, entries)
		}
	}
	committing := err == nil
	number("COMMIT")
	ret := time.Since(l.began).Nanoseconds()
	if refusal, ok := errors.AsType[*pgconn.PgError](err); committing && err != nil &&
		(!ok || refusal.Code == "40003") {
		ret, err = harness.Forever, errOutcomeUnknown
	}
	if err == nil || ret == harness.Forever {
		l.history[a].Add(client, nil, increment{va, err == nil}, call, ret)
		l.history[b].Add(client, nil, increment{vb, err == nil}, call, ret)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outcomes[tx] = err
	if err == nil {
		l.keys[first], l.keys[second] = tx, tx
	}
	return err
}

// incrementInPipeline returns the new value and the key of the new entry, for each of two counters.
func incrementInPipeline(conn *pgconn.PgConn, tx, a, b int) (got [4]int, err error) {
	var statements []string
	for _, k := range []int{a, b} {
		statements = append(statements, fmt.Sprint("UPDATE counter SET v = v + 1 WHERE k = $1 RETURNING v | ", k),
			fmt.Sprintf("INSERT INTO entry (k, v, tx) SELECT k, v, %d FROM counter WHERE k = %d RETURNING id", tx, k))
	}

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	results, err := sendBatch(ctx, conn, statements).ReadAll()
	if err != nil {
		return got, err
	}

	for i, r := range results {
		got[i], _ = strconv.Atoi(string(r.Rows[0][0]))
	}
	return got, nil
}

// increment is the value that a transaction gave a counter, and whether it certainly committed.
type increment struct {
	to      int
	certain bool
}

var counterModel = porcupine.Model{
	Init: func() any { return 0 },
	Step: func(state, _, output any) (bool, any) {
		if in := output.(increment); in.to != state.(int)+1 {
			return !in.certain, state
		}
		return true, state.(int) + 1
	},
}

// work runs transactions by clients on all nodes while more returns true. A client moves to another
// node after an error.
func (l *ledger) work(clients int, more func(done int) bool) {
	var all sync.WaitGroup
	for client := range clients {
		all.Go(func() {
			random := harness.WorkerRandom(client)
			for done, at := 0, client; more(done); at++ {
				conn, err := l.Nodes[at%len(l.Nodes)].ConnectSQL("ledger")
				for ; err == nil && more(done); done++ {
					err = l.transact(conn, client, done*clients+client, random)
					time.Sleep(time.Duration(random.IntN(10)) * time.Millisecond) // bounds the history
				}
				if conn != nil {
					conn.Close(context.Background())
				}
				time.Sleep(20 * time.Millisecond) // paces the retries
			}
		})
	}
	all.Wait()
}

// judge checks the history and the final state, and returns how many transactions have committed.
func (l *ledger) judge() (committed int) {
	t, entries, highest := l.T, map[int]int{}, map[int]int{}
	for _, e := range l.query(l.Nodes[0], "SELECT id, k, v, tx FROM entry ORDER BY k, v") {
		id, k, v, tx := e[0], e[1], e[2], e[3]
		if highest[k]++; v != highest[k] {
			t.Fatalf("counter %d has no entry for the value %d", k, highest[k])
		}
		entries[tx]++
		if l.outcomes[tx] == nil && l.keys[id] != tx {
			t.Errorf("transaction %d was not told the key %d of its entry", tx, id)
		}
	}
	for tx, err := range l.outcomes {
		refusal, _ := errors.AsType[*pgconn.PgError](err)
		switch n := entries[tx]; {
		case err == nil && n == 2:
			committed++
		case refusal != nil && (refusal.Code[:2] == "23" || refusal.Code == "40P01"),
			err == nil, n == 1, n == 2 && err != errOutcomeUnknown:
			t.Errorf("transaction %d has %d entries after the result %v", tx, n, err)
		}
	}
	for _, row := range l.query(l.Nodes[0], "SELECT k, v FROM counter") {
		if row[1] != highest[row[0]] {
			t.Errorf("counter %d is %d, and has %d entries", row[0], row[1], highest[row[0]])
		}
		harness.JudgeHistory(t, fmt.Sprint("counter ", row[0]), counterModel, l.history[row[0]].All())
	}
	l.Agree()
	return committed
}

// Concurrent transactions on three nodes all succeed, and every node reads what any has committed.
func TestConcurrentTransactions(t *testing.T) {
	t.Parallel()
	l := newLedger(harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}}))
	l.work(6, func(done int) bool { return done < 25 })
	for tx, err := range l.outcomes {
		if err != nil {
			t.Errorf("transaction %d: %v", tx, err)
		}
	}
	if committed := l.judge(); committed != 6*25 {
		t.Errorf("%d transactions have committed", committed)
	}
	var conns []*pgconn.PgConn
	for _, n := range l.Nodes {
		conn, err := n.ConnectSQL("ledger")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close(context.Background())
		conns = append(conns, conn)
	}
	for i := range 30 {
		_, err := numbers(conns[i%3], fmt.Sprint("UPDATE counter SET v = ", i))
		rows, readErr := numbers(conns[(i+1)%3], "SELECT max(v) FROM counter")
		if err := errors.Join(err, readErr); err != nil || rows[0][0] != i {
			t.Fatalf("after writing %d, another node reads %v: %v", i, rows, err)
		}
	}
	l.checkConcurrentReads()
}

// Readers who share their calls to the leader see every commit that was acknowledged before they asked.
func (l *ledger) checkConcurrentReads() {
	writer := openSession(l.Nodes[0], "ledger")
	writer.value("UPDATE counter SET v = 0")

	var acknowledged atomic.Int64
	var stop atomic.Bool
	var readers sync.WaitGroup
	defer readers.Wait()
	defer stop.Store(true)

	for i := range 8 {
		s := openSession(l.Nodes[1+i%2], "ledger")
		readers.Go(func() {
			for !stop.Load() {
				least := int(acknowledged.Load())
				rows, err := numbers(s.PgConn, "SELECT 1; SELECT max(v) FROM counter")
				if err != nil || rows[0][0] < least {
					l.T.Errorf("a reader got %v (%v), want at least %d", rows, err, least)
					return
				}
			}
		})
	}

	for range 50 {
		writer.value("UPDATE counter SET v = v + 1")
		acknowledged.Add(1)
	}
}

// TestTransactionHistory runs READ COMMITTED and REPEATABLE READ transactions under the nemesis of
// TestSQLHistory.
func TestTransactionHistory(t *testing.T) {
	t.Parallel()
	long := 12 * time.Second
	if os.Getenv("TRIVET_NEMESIS") != "" {
		long = harness.NemesisTime(t)
	}
	c, clocks := harness.NewTormented(t, long)
	l := newLedger(c)
	l.snapshots = true
	var stop atomic.Bool
	var clients sync.WaitGroup
	clients.Go(func() { l.work(6, func(int) bool { return !stop.Load() }) })
	c.Nodes[0].Wait("committing", func() bool {
		l.mu.Lock()
		defer l.mu.Unlock()
		return len(l.keys) > 0
	})
	faults := c.Torment(long, clocks)
	stop.Store(true)
	c.Heal(clocks)
	clients.Wait()
	t.Logf("%v; %d of %d transactions have committed", faults, l.judge(), len(l.outcomes))
}

// An advisory lock excludes on all nodes, whether a query or a write has taken it.
func TestAdvisoryLocksOnThreeNodes(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "postgresql", "app")
	first := openSession(c.Nodes[0], "app")
	first.value("CREATE TABLE counter AS SELECT 0 AS n; CREATE TABLE log (n int); SELECT pg_advisory_lock(1)")
	var clients sync.WaitGroup
	for _, n := range c.Nodes {
		for _, lock := range []string{"", "INSERT INTO log "} {
			s := openSession(n, "app")
			s.want("SELECT count(*) FROM pg_locks WHERE objid = 1", 1)
			clients.Go(func() {
				for range 5 {
					seen := s.value("BEGIN;" + lock + "SELECT 1 FROM (SELECT pg_advisory_xact_lock(2)) l; SELECT n FROM counter")
					s.value("UPDATE counter SET n = 1 + " + seen + "; COMMIT")
				}
			})
		}
	}
	clients.Wait()
	first.want("SELECT n FROM counter", 30)
}
