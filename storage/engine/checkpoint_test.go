package engine_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/storage/spill"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

// TestWALOfBusyDatabase: the WAL of a database that is written all the time is emptied once it is
// long, and starts anew from time to time.
func TestWALOfBusyDatabase(t *testing.T) {
	f := storagetest.NewFixture(t)
	alice := f.AddAccount("alice@example.org")
	d, err := f.CreateDatabase(t.Context(), "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (id INTEGER PRIMARY KEY, b)")
	wal := filepath.Join(f.Dir, "state", engine.DatabaseFileName(d.ID)) + "-wal"
	var writers sync.WaitGroup
	var longest atomic.Int64
	var emptied atomic.Bool
	f.MustSQL(alice, "shop", "INSERT INTO t VALUES (-1, zeroblob(?))", int64(engine.LongWAL))
	longest.Store(engine.LongWAL)

	for i := range 4 {
		writers.Go(func() {
			for range 100 { // 80 MB together
				if _, err := f.SQL(alice, "shop",
					"INSERT OR REPLACE INTO t VALUES (?, randomblob(200000))",
					int64(i)); err != nil {
					t.Error(err)
					return
				}

				info, err := os.Stat(wal)
				if err != nil {
					t.Error(err)
					return
				}
				if emptied.Load() || info.Size() < longest.Load()/2 {
					emptied.Store(true)
					return
				}

				longest.Store(max(info.Size(), longest.Load()))
				if info.Size() > engine.LongWAL {
					select {
					case f.Machine().Checkpointer() <- struct{}{}:
					default:
					}
				}
			}
		})
	}

	writers.Wait()

	// at their end writers leave it time
	if !emptied.Load() || longest.Load() > 5*engine.LongWAL/2 {
		t.Errorf("the WAL grew to %d MB", longest.Load()>>20)
	}
}

// TestWALStartsAnewUnderItsOnlyWriter has a checkpoint come between a statement and its effect.
func TestWALStartsAnewUnderItsOnlyWriter(t *testing.T) {
	f := storagetest.NewFixture(t)
	alice := f.AddAccount("alice@example.org")
	d, err := f.CreateDatabase(t.Context(), "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (b)")
	f.Attach(checkpointingLog{f.Log, f.Machine()})

	for range 50 {
		f.MustSQL(alice, "shop", "INSERT INTO t VALUES (1)")
	}

	info, err := os.Stat(filepath.Join(f.Dir, "state", engine.DatabaseFileName(d.ID)) + "-wal")
	f.Must(err)
	if info.Size() > 64<<10 {
		t.Errorf("the WAL has grown to %d bytes", info.Size())
	}
}

type checkpointingLog struct {
	engine.Log
	machine *engine.Machine
}

func (l checkpointingLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if err := l.machine.CopyWAL(); err != nil {
		return nil, err
	}
	return l.Log.Propose(ctx, command)
}

// A start after a crash rewrites the WAL, so a large one must not outlast its cause.
func TestLargeWALIsTruncated(t *testing.T) {
	f := storagetest.NewFixture(t)
	wal := filepath.Join(f.Dir, "state", "mail.db-wal")
	f.Must(os.Truncate(wal, 500<<20))

	await.True(t, "a small WAL", func() bool {
		f.Must(f.Engine().Machine().CopyWAL())
		info, err := os.Stat(wal)
		f.Must(err)
		return info.Size() < 1<<20
	})
}

// Deliveries fill about 60 MiB between two checkpoints. That file is used again, not truncated.
func TestUsualWALIsReused(t *testing.T) {
	f := storagetest.NewFixture(t)
	path := filepath.Join(f.Dir, "state", "mail.db")
	f.Must(f.Engine().Snapshot(t.Context(), func(c *engine.Conn) error { // keeps the WAL from restarting
		_, err := c.Row("SELECT count(*) FROM account", nil)
		for i := byte(0); err == nil && spill.WALSize(path) < 60<<20; i++ {
			err = f.Engine().SetSetting(t.Context(), "filler", bytes.Repeat([]byte{i}, engine.MaxSettingValue))
		}
		return err
	}))
	want := spill.WALSize(path)

	f.Must(f.Machine().CopyWAL())
	f.Must(f.Engine().SetSetting(t.Context(), "filler", []byte{1}))

	if got := spill.WALSize(path); got < want {
		t.Errorf("the WAL has %d bytes after a checkpoint, want %d", got, want)
	}
}

// Long queries of the mail views read mail.db in many short transactions, which may always overlap.
func TestWALRestartsBetweenOverlappingReads(t *testing.T) {
	need.FullRun(t)
	f := storagetest.NewFixture(t)
	alice := f.AddAccount("alice@example.org")
	_, err := f.CreateDatabase(t.Context(), "shop", alice.Address, 0)
	f.Must(err)
	f.MustSQL(alice, "shop", "CREATE TABLE t (id INTEGER PRIMARY KEY, b)")

	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	begun := make(chan struct{})
	for range 2 {
		readers.Go(func() { readOverlapping(t, f.Engine(), begun) })
	}

	path := filepath.Join(f.Dir, "state", "mail.db")
	for longest := int64(0); spill.WALSize(path) > longest; { // until a write has not made it grow
		longest = spill.WALSize(path)
		if longest > 400<<20 {
			t.Fatalf("the WAL of mail.db has %d MiB, and has never restarted", longest>>20)
		}
		f.MustSQL(alice, "shop", "REPLACE INTO t VALUES (1, randomblob(4000000))") // its parts pass through mail.db
	}
}

// readOverlapping reads mail.db until the test ends. Each transaction lasts until another has begun.
func readOverlapping(t *testing.T, e *engine.Engine, begun chan struct{}) {
	ctx := t.Context()
	for ctx.Err() == nil {
		err := e.Snapshot(ctx, func(c *engine.Conn) error {
			_, err := c.Row("SELECT count(*) FROM account", nil)
			time.Sleep(time.Millisecond) // bounds the load

			select {
			case begun <- struct{}{}:
			case <-begun: // both have begun at once
				return err
			case <-ctx.Done():
			}

			select {
			case <-begun:
			case <-ctx.Done():
			}
			return err
		})
		if err != nil && ctx.Err() == nil {
			t.Error(err)
			return
		}
	}
}
