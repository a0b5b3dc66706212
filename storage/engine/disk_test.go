package engine_test

import (
	"context"
	"path/filepath"
	"testing"

	"trivet/internal/testkit/need"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
	"trivet/test/powercut"
)

// TestFailedFsyncLosesNothing has an fsync of each kind of file fail once, whoever asked for it.
// Then the power is cut. What Persist has called durable by then is in the files, and the log
// brings the rest.
func TestFailedFsyncLosesNothing(t *testing.T) {
	need.FullRun(t)
	small := func(c *storage.Config) { c.PackBytes = 300_000 }
	f := storagetest.NewFixture(t, small)
	exercise(f)

	want := f.Sound()
	for file, after := range map[string]int{"mail.db-wal": 0, "mail.db": 0, "packs/*.db-wal": 2,
		"packs/1.db": 1, "databases/*.db-wal": 0, "databases/*.db": 0} {
		t.Run(file, func(t *testing.T) {
			disk := powercut.New(t)
			g := storagetest.OpenFixture(t, disk.Dir, small)
			disk.FailFsync(filepath.Join("state", file), after)
			durable := uint64(0)
			for i, e := range f.Log.Entries {
				if _, err := g.Machine().Apply([]engine.Entry{e}); err != nil {
					break
				}

				if i%5 == 0 {
					_ = g.Machine().CopyWAL()
				}
				if index, err := g.Machine().Persist(t.Context()); err == nil {
					durable = index
				}

				if disk.Failed() > 0 {
					break
				}
			}
			if index, err := g.Machine().Persist(t.Context()); err == nil {
				durable = index
			}
			if disk.Failed() == 0 {
				t.Fatal("no fsync has failed")
			}
			disk.Cut(uint64(after), 0)
			_ = g.Store.Close() // the process ends
			disk.PowerOn()

			g = storagetest.OpenFixture(t, disk.Dir, small)
			defer g.Store.Close()
			if has := g.Machine().Applied(); has < durable {
				t.Fatalf("%d commands are there, %d were durable", has, durable)
			}
			for _, e := range f.Log.Entries {
				if e.Index <= durable {
					continue
				}
				if _, err := g.Machine().Apply([]engine.Entry{e}); err != nil {
					t.Fatal(err)
				}
			}
			if got := g.Sound(); got.Sum != want.Sum {
				t.Fatal("the state differs from one without faults")
			}
		})
	}
}

// TestWALIsRewrittenAfterFailedFsync: after a failed fsync the WAL is written again, so that its
// data survives a power cut.
func TestWALIsRewrittenAfterFailedFsync(t *testing.T) {
	disk := powercut.New(t)
	f := storagetest.OpenFixture(t, disk.Dir)
	f.Must(f.RaiseLevel(context.Background(), engine.Level))
	f.AddAccount("alice@example.org")
	disk.FailFsync("state/mail.db-wal", 0)

	if _, err := f.Machine().Persist(t.Context()); err == nil {
		t.Fatal("Persist succeeds without its fsync")
	}
	if _, err := f.Machine().Persist(t.Context()); err == nil {
		t.Fatal("the second Persist succeeded, want the first failure to last")
	}
	if err := f.AwaitRestart(t.Context()); err == nil {
		t.Fatal("AwaitRestart = nil, want the failed fsync")
	}

	disk.Cut(1, 0)
	_ = f.Store.Close() // the process ends
	disk.PowerOn()
	g := storagetest.OpenFixture(t, disk.Dir)
	defer g.Store.Close()

	if _, err := g.AccountByAddress(t.Context(), "alice@example.org"); err != nil {
		t.Fatal(err)
	}
}

// The first write to an empty WAL syncs its header. For a pack, that write may be a snapshot's.
func TestFailedFsyncOfEmptyWALStopsWrites(t *testing.T) {
	disk := powercut.New(t)
	f := storagetest.OpenFixture(t, disk.Dir)
	defer f.Store.Close()

	f.Must(f.RaiseLevel(t.Context(), engine.Level))
	f.AddAccount("alice@example.org")
	f.Must(f.Machine().ExecInPack("PRAGMA wal_checkpoint(TRUNCATE)"))
	disk.FailFsync("state/packs/*.db-wal", 0)

	if _, err := f.Machine().Persist(t.Context()); err == nil {
		t.Fatal("Persist succeeds without its fsync")
	}
	if _, err := f.Machine().Persist(t.Context()); err == nil {
		t.Fatal("the second Persist succeeded, want the first failure to last")
	}
}
