package sql

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"trivet/node/config"
	"trivet/test/internal/harness"
)

// session is a connection whose errors fail the test.
type session struct {
	*pgconn.PgConn
	t testing.TB
}

func openSession(n *harness.Node, database string) session {
	n.T.Helper()
	conn, err := n.ConnectWhenThere(database)
	if err != nil {
		n.T.Fatal(err)
	}
	n.T.Cleanup(func() { conn.Close(context.Background()) })
	return session{conn, n.T}
}

// value runs SQL, and returns the first value of its last statement, if there is one.
func (s session) value(sql string) string {
	s.t.Helper()
	results, err := s.Exec(s.t.Context(), sql).ReadAll()
	if err != nil {
		s.t.Fatalf("%s: %v", sql, err)
	}
	if rows := results[len(results)-1].Rows; len(rows) > 0 {
		return string(rows[0][0])
	}
	return ""
}

func (s session) want(sql string, want any) {
	s.t.Helper()
	if got := s.value(sql); got != fmt.Sprint(want) {
		s.t.Fatalf("%s: got %s, want %v", sql, got, want)
	}
}

// copyEvents loads rows of 1,000 bytes.
func (s session) copyEvents(rows int) error {
	from, to := io.Pipe()
	defer from.Close()
	go func() {
		out := bufio.NewWriter(to)
		for i := range rows {
			fmt.Fprintf(out, "%d\t0\t%s\n", i, strings.Repeat(rand.Text()+rand.Text()+rand.Text()+rand.Text(), 10)[:990])
		}
		to.CloseWithError(out.Flush())
	}()
	_, err := s.CopyFrom(s.t.Context(), from, "COPY event FROM stdin")
	return err
}

const createEvents = "CREATE TABLE event (id int NOT NULL, n int, body text)"

// longestDelivery sends mail until stop is called, which returns the longest time that one took.
func longestDelivery(c *harness.Cluster) (stop func() time.Duration) {
	ctx, cancel := context.WithCancel(c.T.Context())
	var longest time.Duration
	var sender sync.WaitGroup
	sender.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			began, mail := time.Now(), harness.NewMail(uint64(i), 2000, "ann@"+harness.Domain)
			for c.Offer(mail, i) != nil && ctx.Err() == nil {
				time.Sleep(harness.Backoff(began))
			}
			longest = max(longest, time.Since(began))
			time.Sleep(100 * time.Millisecond) // bounds the load
		}
	})
	return func() time.Duration {
		cancel()
		sender.Wait()
		return longest
	}
}

// TestLargeTransactions loads a table of TRIVET_SQL_MB through a follower as pg_restore does, and
// rewrites it, while mail arrives. `make sqlbig` uses 2 GB.
func TestLargeTransactions(t *testing.T) {
	t.Parallel()
	rows := 1000 * harness.Number(t, "TRIVET_SQL_MB", 70)
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}}, "ann")
	createDatabaseIn(c, "postgresql", "big")
	leader := c.Leader()
	defer func() {
		for i, n := range c.Nodes {
			if t.Failed() {
				t.Logf("node %d: %s", i, n.Last(20000))
			}
		}
	}()
	s := openSession(c.Nodes[(slices.Index(c.Nodes, leader)+1)%3], "big")
	s.value(createEvents)
	stop, began := longestDelivery(c), time.Now()
	defer stop()
	if err := s.copyEvents(rows); err != nil {
		t.Fatal(err)
	}
	t.Logf("%v: COPY", time.Since(began))
	for _, sql := range []string{
		"ALTER TABLE ONLY event ADD CONSTRAINT event_pkey PRIMARY KEY (id)",
		"UPDATE event SET n = n + 1",
		"CREATE INDEX event_body ON event (substr(body, 1, 150))",
	} {
		began = time.Now()
		s.value(sql)
		t.Logf("%v: %s", time.Since(began), sql)
	}
	t.Logf("the slowest message took %v", stop())
	c.Add()
	c.Settle()
	for i, n := range c.Nodes {
		openSession(n, "big").want("SELECT sum(n) FROM event", rows)
		peak := n.PeakMemory() >> 20
		t.Logf("node %d: %d MiB of memory, %d MiB of disk", i, peak, harness.DiskUse(n.Data)>>20)
		if peak > 512 {
			t.Errorf("node %d needed over 512 MiB", i)
		}
	}
	c.Agree()
}

// A large transaction that is killed while its parts are replicated leaves all rows or none.
func TestLargeTransactionIsKilled(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}})
	createDatabaseIn(c, "sqlite", "big")
	n := c.Nodes[0]
	s := openSession(n, "big")
	s.value(createEvents)
	done := make(chan error, 1)
	go func() { done <- s.copyEvents(30_000) }()
	for len(done) == 0 && harness.DiskUse(filepath.Join(n.Data, "state/databases")) < 4<<20 {
		time.Sleep(time.Millisecond)
	}
	if len(done) > 0 {
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		done <- nil
	}
	n.Kill()
	err := <-done
	n.Start()
	s = openSession(n, "big")
	if got := s.value("SELECT count(*) FROM event"); got != "30000" && (got != "0" || err == nil) {
		t.Errorf("%s rows after the result %v", got, err)
	}
	if left, err := os.ReadDir(filepath.Join(n.Data, "local/spool")); err != nil || len(left) > 0 {
		t.Errorf("in the spool: %v, %v", left, err)
	}
	s.value("DELETE FROM event")
	if err := s.copyEvents(12_000); err != nil {
		t.Fatal(err)
	}
	n.Verify()
}

// The disk fills up first while a transaction runs, and then has no room to replicate one.
func TestLargeTransactionFillsTheDisk(t *testing.T) {
	t.Parallel()
	disk := harness.SmallDisk(t, "1g")
	n := harness.SetUp(t, filepath.Join(disk, "data"))
	n.Start()
	n.Command("", "database", "create", "big", "--dialect", "sqlite")
	n.Command("", "sql", "-d", "big", "-c", "CREATE TABLE t (b)")
	insert := func(megabytes int) string {
		return n.Outcome("sql", "-d", "big", "-c", fmt.Sprintf(`WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL
			SELECT i + 1 FROM n LIMIT %d) INSERT INTO t SELECT zeroblob(1000000) FROM n`, megabytes))
	}
	ballast := harness.FillDisk(t, disk, 0)
	info, err := os.Stat(ballast)
	if err == nil {
		err = os.Truncate(ballast, info.Size()-2*int64(config.DefaultDiskReserve)-40<<20)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, megabytes := range []int{330, 30} {
		harness.WantAll(t, insert(megabytes), "53100", "temporary data")
	}
	n.Wait("writing again", func() bool {
		_, err := n.Try("", "sql", "-d", "big", "-c", "INSERT INTO t VALUES (1)")
		return err == nil
	})
	harness.WantAll(t, n.Outcome("sql", "-d", "big", "-c", "SELECT count(*) || ' in all' FROM t"), "1 in all")
	n.Verify()
}
