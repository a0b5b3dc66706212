package sql_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"trivet/internal/testkit/crash"
	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const (
	// largeInsert changes 10 MB, which is more than a transaction keeps in memory.
	largeInsert = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 100)
		INSERT INTO t SELECT random(), zeroblob(100000) FROM n`
	countParts = "SELECT count(*) FROM database_part"
)

// uploadFixture is a store whose log ends with a large transaction.
type uploadFixture struct {
	*storagetest.Fixture
	owner         storage.Account
	first, commit int // the positions of its first part and of its commit in the log
}

func newShop(t *testing.T, change ...func(*storage.Config)) uploadFixture {
	f := storagetest.NewFixture(t, change...)
	u := uploadFixture{Fixture: f, owner: f.AddAccount("ann@example.org")}
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", u.owner.Address, 0)))
	f.MustSQL(u.owner, "shop", "CREATE TABLE t (a, b)")
	return u
}

func newUploadFixture(t *testing.T) uploadFixture {
	u := newShop(t)
	u.first = len(u.Log.Entries)
	u.MustSQL(u.owner, "shop", largeInsert)

	u.commit = int(u.Count("SELECT changed FROM database") - int64(u.Log.Entries[0].Index))
	if u.commit-u.first < 10 || u.Count(countParts) != 0 {
		t.Fatalf("%d parts, of which %d are left", u.commit-u.first, u.Count(countParts))
	}
	return u
}

// follower returns another node that has applied the first count entries.
func (u uploadFixture) follower(count int) *storagetest.Fixture {
	f := storagetest.OpenFixture(u.T, storagetest.EmptyState(u.T))
	u.T.Cleanup(func() { f.Store.Close() })
	for batch := range slices.Chunk(u.Log.Entries[:count], 3) {
		f.Must(storagetest.ErrorOf(f.Machine().Apply(batch)))
	}
	return f
}

func (u uploadFixture) hasRows(f *storagetest.Fixture, want int64) {
	u.T.Helper()
	if got := f.MustSQL(u.owner, "shop", "SELECT count(*) FROM t")[0][0]; got != want {
		u.T.Fatalf("%d rows, want %d", got, want)
	}
}

// catchUp applies the rest of the log on another node, and compares the states.
func (u uploadFixture) catchUp(f *storagetest.Fixture) {
	u.T.Helper()
	f.Must(storagetest.ErrorOf(f.Machine().Apply(u.Log.Entries)))
	u.hasRows(f, 100)
	if f.Sound().Sum != u.Sound().Sum {
		u.T.Fatal("the states differ")
	}
}

// crashed returns a node that starts on a copy of the files of running ones.
func (u uploadFixture) crashed(state, databases *storagetest.Fixture) *storagetest.Fixture {
	dir := u.T.TempDir()
	crash.Copy(u.T, state.Dir, dir)
	u.Must(os.RemoveAll(filepath.Join(dir, "state/databases")))
	crash.Copy(u.T, filepath.Join(databases.Dir, "state/databases"), filepath.Join(dir, "state/databases"))
	f := storagetest.OpenFixture(u.T, dir)
	u.T.Cleanup(func() { f.Store.Close() })
	return f
}

func TestUploadSurvivesCrashesAndSnapshots(t *testing.T) {
	need.FullRun(t)
	u := newUploadFixture(t)
	for count, rows := range map[int]int64{u.first + 7: 0, u.commit: 0, u.commit + 2: 100} {
		running := u.follower(count)
		state, err := running.Machine().Stream(t.Context())
		u.Must(err)
		var stream bytes.Buffer
		u.Must(storagetest.ErrorOf(state.WriteTo(&stream)))
		u.Must(state.Close())
		joined := u.follower(0)
		u.Must(joined.Machine().Restore(&stream))

		for _, f := range []*storagetest.Fixture{u.crashed(running, running), joined, running} {
			u.hasRows(f, rows)
			u.catchUp(f)
		}
	}

	// A power cut takes the commit from the database's file, but not from mail.db.
	ahead := u.follower(u.commit + 1)
	ahead.Exec("UPDATE applied SET databases = 0")
	u.catchUp(u.crashed(ahead, u.follower(u.first+7)))
}

// The parts are written as they come, so that their commit does not hold up the log.
func TestPartsAreWrittenAhead(t *testing.T) {
	u := newUploadFixture(t)
	f := u.follower(u.commit)

	wal, err := os.Stat(f.Engine().DatabasePath(f.Count("SELECT id FROM database")) + "-wal")
	if err != nil || wal.Size() < 6<<20 {
		t.Fatalf("the WAL before the commit: %v, %v", wal, err)
	}

	f.MustSQL(u.owner, "shop", "INSERT INTO t VALUES (1, 2)")
	commit := u.Log.Entries[u.commit]
	f.Must(storagetest.ErrorOf(f.Log.Propose(t.Context(), commit.Data)))
	u.hasRows(f, 1) // it was overtaken
	f.Sound()
}

func TestAbandonedUploadIsDeleted(t *testing.T) {
	u := newUploadFixture(t)
	f := u.follower(u.commit)
	for _, kept := range []bool{true, false} {
		f.Must(f.Engine().Housekeep(context.Background()))
		if left := f.Count(countParts); left > 0 != kept {
			t.Fatalf("%d parts are left", left)
		}
		f.Clock.Advance(time.Minute)
	}

	f.Must(storagetest.ErrorOf(f.Log.Propose(t.Context(), u.Log.Entries[u.commit].Data)))
	u.hasRows(f, 0)
	f.Sound()
}

// An entry of the upload fails, as on a full disk.
func TestFailedUploadLeavesNothing(t *testing.T) {
	whole := newUploadFixture(t)
	countdown := 0
	u := newShop(t, func(c *storage.Config) {
		c.Failpoint = func(site string) error {
			if site != "storage.database.apply" {
				return nil
			}
			countdown--
			if countdown == 0 {
				return syscall.ENOSPC
			}
			return nil
		}
	})

	for _, entry := range []int{1, 5, whole.commit - whole.first + 1} {
		countdown = entry
		if _, err := u.SQL(u.owner, "shop", largeInsert); err == nil || u.Count(countParts) != 0 {
			t.Fatalf("entry %d: %v, and %d parts are left", entry, err, u.Count(countParts))
		}
		u.hasRows(u.Fixture, 0)
	}

	u.MustSQL(u.owner, "shop", largeInsert)
	u.hasRows(u.Fixture, 100)
	u.Sound()
}

// Another node's disk fills before the upload, during it, or just before its commit.
func TestUploadAsksAllDisks(t *testing.T) {
	need.FullRun(t)
	u := newShop(t)
	checks := 0
	u.SetSQLDisks(1<<20, func(context.Context) map[string]int64 {
		checks--
		return map[string]int64{"roomy": 1 << 40, "tight": int64(max(checks, 0)) << 30}
	})

	for _, failing := range []int{1, 2, 4} {
		checks = failing
		_, err := u.SQL(u.owner, "shop", strings.Replace(largeInsert, "LIMIT 100", "LIMIT 700", 1))
		if !strings.Contains(fmt.Sprint(err), "node tight needs") || u.Count(countParts) != 0 {
			t.Fatalf("check %d: %v, and %d parts are left", failing, err, u.Count(countParts))
		}
	}

	u.MustSQL(u.owner, "shop", largeInsert)
	u.hasRows(u.Fixture, 100)
}

func TestLargeTransactionKeepsASetLimit(t *testing.T) {
	need.FullRun(t)
	u := newShop(t, func(c *storage.Config) { c.SQL.EffectBytes = 9 << 20 })

	_, err := u.SQL(u.owner, "shop", strings.Replace(largeInsert, "LIMIT 100", "LIMIT 700", 1))
	if !strings.Contains(fmt.Sprint(err), "sql-effect-size") {
		t.Errorf("got %v, want a refusal that names sql-effect-size", err)
	}
}
