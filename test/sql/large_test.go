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

	"trivet/internal/testkit/need"
	"trivet/internal/testkit/postgres"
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

// repeat calls f again and again until stop is called, which returns the number of calls and the
// duration of the longest.
func repeat(f func(ctx context.Context, i int)) (stop func() (int, time.Duration)) {
	ctx, cancel := context.WithCancel(context.Background())
	var calls int
	var longest time.Duration
	var caller sync.WaitGroup
	caller.Go(func() {
		for ; ctx.Err() == nil; calls++ {
			began := time.Now()
			f(ctx, calls)
			longest = max(longest, time.Since(began))
			time.Sleep(200 * time.Millisecond) // bounds the load
		}
	})
	return func() (int, time.Duration) {
		cancel()
		caller.Wait()
		return calls, longest
	}
}

// dumpEvents has PostgreSQL dump a table with rows of 1,000 bytes, and returns the file.
func dumpEvents(t *testing.T, rows int) string {
	file := filepath.Join(t.TempDir(), "dump")
	fill := fmt.Sprintf(`%s; INSERT INTO event SELECT i, 0, repeat(encode(sha512(int4send(i)), 'hex'), 8)::char(990)
		FROM generate_series(1, %d) i; ALTER TABLE event ADD PRIMARY KEY (id)`, createEvents, rows)

	server := postgres.Start(t)
	run := func(program string, args ...string) {
		command := []string{filepath.Join(server.Bin, program), "-d", server.Address}
		if err := harness.Run(t, append(command, args...)...); err != nil {
			t.Fatal(err)
		}
	}

	run("psql", "-X", "-c", fill)
	run("pg_dump", "-Fc", "-Z0", "-f", file)
	run("psql", "-X", "-c", "DROP TABLE event") // frees disk space: the server runs until the test ends
	return file
}

// TestLargeTransactions restores a dump of TRIVET_SQL_MB through a follower and rewrites its table,
// beside mail, another writer, a continuous backup and a node that joins. `make sqlbig` uses 2 GB.
func TestLargeTransactions(t *testing.T) {
	t.Parallel()
	rows := 1000 * harness.Number(t, "TRIVET_SQL_MB", 20)
	dump, backups := dumpEvents(t, rows), t.TempDir()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{More: []string{"sql"}}, "ann")
	defer func() {
		for i, n := range c.Nodes {
			if t.Failed() {
				t.Logf("node %d: %s", i, n.Last(20000))
			}
		}
	}()
	createDatabaseIn(c, "postgresql", "big")
	leader := harness.Office{Node: c.Leader()}
	follower := c.Nodes[(slices.Index(c.Nodes, leader.Node)+1)%3]
	leader.Run("backup schedule " + backups + " --continuous")
	leader.Until("backup schedule", `"from"`)
	stopMail := repeat(func(ctx context.Context, i int) {
		began, mail := time.Now(), harness.NewMail(uint64(i), 2000, "ann@"+harness.Domain)
		for c.Offer(mail, i) != nil && ctx.Err() == nil {
			time.Sleep(harness.Backoff(began))
		}
	})
	defer stopMail()

	began := time.Now()
	restore := need.Command(t, "pg_restore", "--exit-on-error", "--no-owner", "-U", "admin@"+harness.Domain,
		"-d", "postgres://"+follower.Listen["sql"]+"/big?sslmode=disable", dump)
	restore.Env = append(restore.Environ(), "PGPASSWORD="+harness.Password)
	s, other := openSession(follower, "big"), openSession(follower, "big")
	if out, err := restore.CombinedOutput(); err != nil {
		t.Fatalf("pg_restore: %v\n%s", err, out)
	}
	t.Logf("%v: pg_restore", time.Since(began))
	other.value("CREATE TABLE beat (n int)")
	stopWriter := repeat(func(context.Context, int) { other.value("INSERT INTO beat VALUES (1)") })
	defer stopWriter()
	for _, sql := range []string{"UPDATE event SET n = n + 1", "CREATE INDEX event_body ON event (substr(body, 1, 150))"} {
		began = time.Now()
		s.value(sql)
		t.Logf("%v: %s", time.Since(began), sql)
	}
	beats, slowestWrite := stopWriter()
	_, slowestMail := stopMail()
	t.Logf("the slowest other write took %v, the slowest message %v", slowestWrite, slowestMail)

	// The time limit of a read grows with the database only in a serializable transaction.
	const begin = "BEGIN ISOLATION LEVEL SERIALIZABLE;"
	const sums = begin + "SELECT sum(n) || ' and ' || (SELECT count(*) FROM beat) FROM event;"
	want := fmt.Sprint(rows, " and ", beats)
	c.Add()
	c.Settle()
	for i, n := range c.Nodes {
		reader := openSession(n, "big")
		reader.want(sums, want)
		reader.value("COMMIT")
		peak := n.PeakMemory() >> 20
		t.Logf("node %d: %d MiB of memory, %d MiB of disk", i, peak, harness.DiskUse(n.Data)>>20)
		if peak > 512 {
			t.Errorf("node %d needed over 512 MiB", i)
		}
	}
	c.Nodes[3].Verify() // checksums cannot be compared while the backup keeps changing the state
	harness.WantAll(t, restoreLatest(c, backups).Outcome("sql", "-d", "big", "-c", sums+"COMMIT"), want)
}

// restoreLatest replaces a cluster by a node that is restored from its continuous backup.
func restoreLatest(c *harness.Cluster, backups string) *harness.Node {
	at := harness.Office{Node: c.Leader()}.ShippedSecond()
	for _, n := range c.Nodes {
		n.Kill()
		harness.Office{Node: n}.Must(os.RemoveAll(n.Data))
	}
	n := &harness.Node{T: c.T, Data: filepath.Join(c.T.TempDir(), "data"), Listen: harness.UsualListeners(c.T)}
	n.Command("", "restore", backups, "--at", at.Format(time.RFC3339), "--listen", n.ListenFlag())
	n.Start()
	c.T.Cleanup(n.Stop)
	return n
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
	t.Cleanup(n.Stop)
	n.Command("", "database", "add", "big", "--dialect", "sqlite")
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

// A transaction that would fill another node's disk is refused, and that node stays in service.
func TestLargeTransactionSparesOtherDisks(t *testing.T) {
	t.Parallel()
	disks := []string{t.TempDir(), harness.SmallDisk(t, "288m")}
	data := func(i int) string { return filepath.Join(disks[i], "data") }
	c := harness.StartCluster(t, 2, harness.ClusterOptions{More: []string{"sql"}, Data: data})
	createDatabaseIn(c, "sqlite", "big")
	s := openSession(c.Nodes[0], "big")
	s.value("CREATE TABLE t (b)")
	_, err := s.Exec(t.Context(), `BEGIN; WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 70)
		INSERT INTO t SELECT zeroblob(1000000) FROM n; COMMIT`).ReadAll()
	harness.WantAll(t, fmt.Sprint(err), "53100", "more disk space")
	s.value("INSERT INTO t VALUES (1)")
	c.Settle()
	openSession(c.Nodes[1], "big").want("SELECT count(*) FROM t", 1)
}
