package sql

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"golang.org/x/sys/unix"

	"trivet/internal/testkit/await"
	"trivet/node/config"
	"trivet/test/internal/harness"
)

const (
	// createWide makes a table of 2 MB, and rewriteWide changes all its pages.
	createWide = `CREATE TABLE t (id int PRIMARY KEY, n int, x text);
		INSERT INTO t SELECT g, 2, repeat(md5(g::text), 60) FROM generate_series(1, 1000) g`
	rewriteWide = "UPDATE t SET n = n + 1"
)

// sessionOf connects to a database as an account of the test's domain.
func sessionOf(t *testing.T, n *harness.Node, account, database string) session {
	t.Helper()
	cfg, err := n.ConfigSQL(database)
	if err != nil {
		t.Fatal(err)
	}

	cfg.User = account + "@" + harness.Domain
	conn, err := pgconn.ConnectConfig(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Conn().Close() })
	return session{conn, t}
}

// try runs SQL, and discards its rows.
func (s session) try(sql string) error { return s.Exec(s.t.Context(), sql).Close() }

// refused reports whether SQL fails for lack of disk space. Any other error fails the test.
func (s session) refused(sql string) bool {
	s.t.Helper()
	err := s.try(sql)
	if refusal, ok := errors.AsType[*pgconn.PgError](err); err != nil && (!ok || refusal.Code != "53100") {
		s.t.Fatalf("%s: got %v, want success or 53100", sql, err)
	}
	return err != nil
}

func (s session) wantRefusal(sql string) {
	s.t.Helper()
	if !s.refused(sql) {
		s.t.Errorf("%s: succeeded, want 53100", sql)
	}
}

// keepDoing calls f again and again until the test ends.
func keepDoing(t *testing.T, f func(ctx context.Context)) {
	var caller sync.WaitGroup
	caller.Go(func() {
		for t.Context().Err() == nil {
			f(t.Context())
		}
	})
	t.Cleanup(caller.Wait)
}

// keepRunning repeats SQL until the test ends. It must never fail.
func keepRunning(t *testing.T, s session, sql string) {
	keepDoing(t, func(ctx context.Context) {
		if err := s.try(sql); err != nil && ctx.Err() == nil {
			t.Errorf("%s: %v", sql, err)
			<-ctx.Done()
		}
	})
}

// wantReserveKept fails the test if a disk ever has less than the default reserve free.
func wantReserveKept(t *testing.T, disk string) {
	least := int64(math.MaxInt64)
	t.Cleanup(func() {
		t.Logf("at least %d MiB were free", least>>20)
		if least < int64(config.DefaultDiskReserve) {
			t.Errorf("free space fell to %d MiB, below the reserve", least>>20)
		}
	})

	keepDoing(t, func(context.Context) {
		var fs unix.Statfs_t
		if unix.Statfs(disk, &fs) == nil {
			least = min(least, int64(fs.Bavail)*fs.Bsize)
		}
		time.Sleep(2 * time.Millisecond)
	})
}

// Ann tries to fill a disk of 300 MiB by SQL. Bob's mail and SQL go on.
func TestSQLLeavesTheDiskToMail(t *testing.T) {
	t.Parallel()
	disk := harness.SmallDisk(t, "300m")
	n := harness.StartCluster(t, 1, harness.ClusterOptions{
		More: []string{"sql"},
		Data: func(int) string { return filepath.Join(disk, "data") },
		Env:  func(int) []string { return []string{"TMPDIR=" + disk} },
	}, "ann", "bob").Nodes[0]

	for name, dialect := range map[string]string{"ann": "postgresql", "bob": "postgresql", "ann-blobs": "sqlite"} {
		n.Command("", "database", "add", name, "--dialect", dialect, "--owner", name[:3]+"@"+harness.Domain)
	}
	sessionOf(t, n, "ann", "ann").value(createWide)
	sessionOf(t, n, "bob", "bob").value(createWide)
	harness.SendAll(t, n.At("smtp"), 4, harness.MailsTo("ann", 100, 37_000))

	for _, attempt := range []struct {
		name string
		fill func(*testing.T, *harness.Node)
	}{
		{"sorts", fillBySorts},
		{"cursors", fillByCursors},
		{"a long snapshot", fillBehindSnapshot},
		{"a client that takes no rows", fillBehindStalledClient},
		{"the log", fillByLog},
		{"rows", fillByRows},
	} {
		t.Run(attempt.name, func(t *testing.T) {
			wantReserveKept(t, disk)
			attempt.fill(t, n)

			harness.SendAll(t, n.At("smtp"), 1, harness.MailsTo("bob", 1, 100_000))
			sessionOf(t, n, "bob", "bob").value(rewriteWide)
		})
	}
}

func fillBySorts(t *testing.T, n *harness.Node) {
	s := sessionOf(t, n, "ann", "ann")
	s.value("SELECT count(DISTINCT a.x || b.id) FROM t a, t b WHERE b.id <= 5")
	s.wantRefusal("SELECT a.x FROM t a, t b WHERE b.id <= 150 ORDER BY a.id + b.id")
	sessionOf(t, n, "ann", "mail").wantRefusal("SELECT m.subject, b.text FROM message m, body b ORDER BY m.subject || b.text")

	err := s.try("SELECT repeat(a.typname, 10000) FROM pg_type a, pg_type b, pg_type c ORDER BY a.oid + b.oid + c.oid")
	if got := fmt.Sprint(err); !strings.Contains(got, "53200") {
		t.Errorf("a large sort of the catalogue: got %s, want 53200", got)
	}
}

func fillByCursors(t *testing.T, n *harness.Node) {
	const declare = "DECLARE c%d CURSOR WITH HOLD FOR SELECT a.x FROM t a, t b WHERE b.id <= 10"

	// Further connections give an account no larger share.
	for i := 0; !sessionOf(t, n, "ann", "ann").refused(fmt.Sprintf(declare, i)); i++ {
	}
	sessionOf(t, n, "bob", "bob").value(fmt.Sprintf(declare, 0))
}

// rewriteOften writes more than the disk holds to the WAL of Ann's database.
func rewriteOften(t *testing.T, n *harness.Node) {
	writer := sessionOf(t, n, "ann", "ann")
	for range 130 {
		await.Success(t, "a write", func() error {
			if writer.refused(rewriteWide) {
				return errors.New("no disk space")
			}
			return nil
		})
	}
}

func fillBehindSnapshot(t *testing.T, n *harness.Node) {
	var readers []session
	for _, mode := range []string{"REPEATABLE READ READ ONLY", "REPEATABLE READ", "SERIALIZABLE"} {
		reader := sessionOf(t, n, "ann", "ann")
		reader.value("BEGIN ISOLATION LEVEL " + mode + "; SELECT n FROM t WHERE id = 1")
		readers = append(readers, reader)
	}
	before := sessionOf(t, n, "ann", "ann").value("SELECT sum(n) FROM t")

	rewriteOften(t, n)

	for _, reader := range readers {
		if !reader.refused("SELECT sum(n) FROM t") { // it may have all pages in its cache
			reader.want("SELECT sum(n) FROM t", before)
		}
		reader.want("ROLLBACK; SELECT count(n) FROM t", 1000)
	}
}

func fillBehindStalledClient(t *testing.T, n *harness.Node) {
	reader := sessionOf(t, n, "ann", "ann")
	rows := reader.Exec(t.Context(), "SELECT a.x FROM t a, t b WHERE b.id <= 100")
	rows.NextResult()

	rewriteOften(t, n)

	// On a slow machine, the server has given up on the client by now.
	if got := fmt.Sprint(rows.Close()); !strings.Contains(got, "53100") && !reader.IsClosed() {
		t.Errorf("the stalled read: got %s, want 53100 or a closed connection", got)
	}
}

// fillByLog sends changes that cannot be compressed through the log, in a database that does not grow.
func fillByLog(t *testing.T, n *harness.Node) {
	s := sessionOf(t, n, "ann", "ann-blobs")
	s.value("CREATE TABLE changing (b); INSERT INTO changing VALUES (1)")

	for range 70 {
		await.Success(t, "a write", func() error { return s.try("UPDATE changing SET b = randomblob(3000000)") })
	}
}

func fillByRows(t *testing.T, n *harness.Node) {
	s := sessionOf(t, n, "ann", "ann-blobs")
	s.value("CREATE TABLE growing (b)")

	for _, size := range []int{20_000_000, 3_000_000, 200_000} {
		for !s.refused(fmt.Sprintf("INSERT INTO growing VALUES (randomblob(%d))", size)) {
		}
	}
	s.value("DELETE FROM growing")
}

func TestWALsStayShort(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1, harness.ClusterOptions{More: []string{"sql"}}, "ann")
	n := c.Nodes[0]
	createDatabaseIn(c, "postgresql", "shop")
	openSession(n, "shop").value(createWide)

	// awaitEmptied writes until the WAL has been long and was then emptied.
	awaitEmptied := func(t *testing.T) {
		const limit = 600 << 20
		writer := sessionOf(t, n, "admin", "shop")
		for longest := int64(0); walBytes(n) >= longest; {
			longest = walBytes(n)
			if longest > limit {
				t.Fatalf("the WAL has %d MiB, and was never emptied", longest>>20)
			}
			writer.value(rewriteWide)
		}
	}

	for name, read := range map[string]string{
		"read-only snapshots": "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; SELECT count(*) FROM t; SELECT pg_sleep(0.%d); COMMIT",
		"snapshots":           "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM t; SELECT pg_sleep(0.%d); COMMIT",
		"statements":          "SELECT sum(a.id + b.id) FROM t a, t b WHERE b.id < %d",
	} {
		t.Run("overlapping "+name, func(t *testing.T) {
			for _, length := range []int{230, 310, 430} {
				keepRunning(t, sessionOf(t, n, "admin", "shop"), fmt.Sprintf(read, length))
			}
			awaitEmptied(t)
			awaitEmptied(t)
		})
	}

	t.Run("a long reader with enough space", func(t *testing.T) {
		reader := sessionOf(t, n, "admin", "shop")
		writer := sessionOf(t, n, "admin", "shop")
		before := writer.value("SELECT sum(n) FROM t")
		reader.value("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")

		for walBytes(n) < 260<<20 {
			reader.value("SELECT n FROM t WHERE id = 1")
			writer.value(rewriteWide)
		}

		harness.WantAll(t, n.Outcome("doctor", "--offline"), "its write-ahead log has grown to")
		reader.want("SELECT sum(n) FROM t", before)
	})
}
