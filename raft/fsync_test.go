package raft

import (
	"errors"
	"fmt"
	"path/filepath"
	"syscall"
	"testing"

	wal "github.com/hashicorp/raft-wal"

	"trivet/internal/testkit/await"
	"trivet/test/powercut"
)

// A process exits after a failed fsync, and the next reads the unwritten data from the page cache.
// Whatever it reads must survive a power cut.
func TestWhatIsReadIsDurable(t *testing.T) {
	entry := entriesOf(11, 11, 1, 100)
	term := []byte{7, 0, 0, 0, 0, 0, 0, 0}
	for name, c := range map[string]struct {
		pattern string
		after   int
		write   func(*wal.WAL) error
	}{
		"entries": {"*-*.wal", 0, func(w *wal.WAL) error { return w.StoreLogs(plainEntries.encode(entry)) }},
		"term":    {"wal-meta.db", 1, func(w *wal.WAL) error { return w.Set([]byte(keyCurrentTerm), term) }},
	} {
		t.Run(name, func(t *testing.T) {
			disk := powercut.New(t)
			cfg := testConfig(t)
			cfg.Dir = disk.Dir
			log := openTestLog(t, cfg)
			mustStore(t, log, entriesOf(1, 10, 1, 100))
			if err := log.close(); err != nil {
				t.Fatal(err)
			}
			plain, closePlain := openPlain(t, cfg.Dir)
			disk.FailFsync(c.pattern, c.after)
			if err := c.write(plain); !errors.Is(err, syscall.EIO) {
				t.Fatalf("the write says %v, want %v", err, syscall.EIO)
			}
			closePlain()

			log = openTestLog(t, cfg)
			found := holds(t, log)
			if err := log.close(); err != nil {
				t.Fatal(err)
			}
			disk.Cut(1, 0)
			disk.PowerOn()
			if after := holds(t, openTestLog(t, cfg)); after != found {
				t.Fatalf("%s before the power cut, %s after it", found, after)
			}
		})
	}
}

// holds says what a log has.
func holds(t *testing.T, log *logStore) string {
	t.Helper()
	last, _ := log.LastIndex()
	checkEntries(t, log, 1, last, 1)

	term, err := log.GetUint64([]byte(keyCurrentTerm))
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%d entries, term %d", last, term)
}

// TestFailedFsyncLosesNothing fails an fsync of each kind of file once, under load, and cuts the power later on.
func TestFailedFsyncLosesNothing(t *testing.T) {
	for _, pattern := range []string{"log/*-*.wal", "log/spare.unfinished", "log/wal-meta.db", "log/snapshot.next", "state.next"} {
		t.Run(filepath.Base(pattern), func(t *testing.T) {
			disk := powercut.New(t)
			cfg := testConfig(t)
			cfg.Dir = filepath.Join(disk.Dir, "log")
			cfg.SegmentBytes = 16 << 10
			cfg.LogBytes = 16 << 10
			mustBootstrap(t, cfg)
			state := filepath.Join(disk.Dir, "state")
			n := mustOpen(t, cfg, newLedger(t, state))
			waitReady(t, n)
			w := startWriters(t, n, 8)
			w.waitFor(200)
			disk.FailFsync(pattern, 1)
			await.Success(t, "failing", func() error {
				_ = n.Snapshot(t.Context())
				if disk.Failed() == 0 {
					return errors.New("no fsync has failed")
				}
				return nil
			})
			waitReady(t, n)
			w.waitFor(200)
			if err := n.Snapshot(t.Context()); err != nil {
				t.Fatalf("snapshot after recovery: %v", err)
			}
			w.waitFor(20)
			acknowledged := w.stop()
			mustClose(t, n) // which makes nothing durable
			disk.Cut(1, 0)
			disk.PowerOn()

			sm := newLedger(t, state)
			n = mustOpen(t, cfg, sm)
			waitReady(t, n)
			checkLedger(t, sm, acknowledged)
			mustClose(t, n)
		})
	}
}
