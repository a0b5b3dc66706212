package raft

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"

	hraft "github.com/hashicorp/raft"
	"github.com/hashicorp/raft-wal/metadb"

	"trivet/internal/testkit/need"
	"trivet/test/powercut"
)

// Earlier releases read a sealed segment with raft-wal's reader, so the index must be in its format.
func TestRaftWALReadsATruncatedSegment(t *testing.T) {
	for _, last := range []uint64{20, 21} { // an index with and without padding
		cfg := testConfig(t)
		log := openTestLog(t, cfg)
		mustStore(t, log, entriesOf(1, 10, 1, 100))
		mustStore(t, log, entriesOf(11, last, 1, 101))

		if err := log.DeleteRange(16, last); err != nil {
			t.Fatal(err)
		}

		fillSegment(t, log) // commits the list again
		if err := log.close(); err != nil {
			t.Fatal(err)
		}

		plain, closePlain := openPlain(t, cfg.Dir)
		for i := uint64(1); i <= 16; i++ {
			var entry hraft.Log
			if err := plain.GetLog(i, &entry); err != nil || entry.Index != i || plainEntries.decode(&entry) != nil {
				t.Fatalf("entry %d: index %d, %v", i, entry.Index, err)
			}
		}

		closePlain()
	}
}

func TestSegmentWithoutAnIndexOpens(t *testing.T) {
	cfg := testConfig(t)
	if err := makeDir(cfg.Dir); err != nil {
		t.Fatal(err)
	}

	plain, closePlain := openPlain(t, cfg.Dir)
	err := errors.Join(plain.StoreLogs(plainEntries.encode(entriesOf(1, 20, 1, 100))), plain.DeleteRange(16, 20),
		plain.StoreLogs(plainEntries.encode(entriesOf(16, 18, 2, 100))))
	if err != nil {
		t.Fatal(err)
	}

	closePlain()
	log := openTestLog(t, cfg)
	for range 2 {
		checkEntries(t, log, 1, 15, 1)
		checkEntries(t, log, 16, 18, 2)
		log = reopen(t, cfg, log)
	}
}

// Each batch fills its segment, so each truncation races with a rotation.
func TestTruncationDuringARotation(t *testing.T) {
	cfg := testConfig(t)
	cfg.SegmentBytes = 4 << 10

	log := openTestLog(t, cfg)
	const rounds = 50
	for i := uint64(1); i <= rounds; i++ {
		mustStore(t, log, entriesOf(i, i+4, 1, 1000))
		if err := log.DeleteRange(i+1, i+4); err != nil {
			t.Fatal(err)
		}
	}

	log = reopen(t, cfg, log)
	if last, _ := log.LastIndex(); last != rounds {
		t.Fatalf("last index %d, want %d", last, rounds)
	}
	checkEntries(t, log, 1, rounds, 1)
}

func TestDamagedSegmentIsNotSealed(t *testing.T) {
	log := openTestLog(t, testConfig(t))
	mustStore(t, log, entriesOf(1, 10, 1, 100))
	path, _ := tailFile(t, log)
	overwrite(t, path, 200, []byte("bitrot"))

	if err := log.DeleteRange(6, 10); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("truncation: %v, want %v", err, ErrCorrupt)
	}
}

// truncations are the cases of a tail truncation in a log of 8 KiB segments with entries 1 to 60.
var truncations = map[string]uint64{"in the newest segment": 58, "in a sealed segment": 10, "of everything": 1}

// truncationStep calls fail at the nth failpoint from the start of a truncation on.
type truncationStep struct {
	n      int64
	fail   func() error
	visits atomic.Int64
}

func (s *truncationStep) at(site string) error {
	if (site == siteTruncateBefore || s.visits.Load() > 0) && s.visits.Add(1) == s.n {
		return s.fail()
	}
	return nil
}

func (s *truncationStep) reached() bool { return s.visits.Load() >= s.n }

// logForTruncation returns a log with entries 1 to 60 of term 1 in three segments.
func logForTruncation(t *testing.T, cfg *Config, step *truncationStep) *logStore {
	cfg.SegmentBytes = 8 << 10
	cfg.Failpoint = step.at

	log := openTestLog(t, *cfg)
	for i := uint64(1); i <= 60; i += 5 {
		mustStore(t, log, entriesOf(i, i+4, 1, 300))
	}

	cfg.Failpoint = nil
	return log
}

// After a power cut at any step the log is the old one, the truncated one, or the new one, and
// never older than what was acknowledged.
func TestPowerCutAtEachStepOfATruncation(t *testing.T) {
	need.FullRun(t)
	for name, from := range truncations {
		t.Run(name, func(t *testing.T) {
			disk := powercut.New(t)
			for n, reached := int64(1), true; reached; n++ {
				for _, share := range []float64{0, 0.5, 1} {
					reached = cutPowerInTruncation(t, disk, from, n, share)
				}
			}
		})
	}
}

func cutPowerInTruncation(t *testing.T, disk *powercut.Disk, from uint64, n int64, share float64) (reached bool) {
	cfg := testConfig(t)
	cfg.Dir = filepath.Join(disk.Dir, fmt.Sprint(n, "-", share))
	if err := makeDir(cfg.Dir); err != nil {
		t.Fatal(err)
	}
	cut := func() error { disk.Cut(uint64(n), share); return syscall.EIO }
	step := &truncationStep{n: n, fail: cut}
	log := logForTruncation(t, &cfg, step)
	truncated := log.DeleteRange(from, 60) == nil
	stored := truncated && log.StoreLogs(entriesOf(from, from+1, 2, 100)) == nil
	_ = log.close() // fails without power
	if !step.reached() {
		_ = cut()
	}
	disk.PowerOn()

	log = openTestLog(t, cfg)
	defer log.close()
	switch last, _ := log.LastIndex(); {
	case last == 60 && !truncated:
		checkEntries(t, log, 1, 60, 1)
	case last == from-1 && !stored:
		checkEntries(t, log, 1, from-1, 1)
	case last == from+1 && truncated:
		checkEntries(t, log, 1, from-1, 1)
		checkEntries(t, log, from, from+1, 2)
	default:
		t.Fatalf("step %d, share %g: the log ends at %d (truncated: %t, stored: %t)", n, share, last, truncated, stored)
	}
	next := log.last.Load() + 1
	mustStore(t, log, entriesOf(next, next, 3, 100))
	return step.reached()
}

// A running follower completes a truncation whichever step of it fails.
func TestErrorAtEachStepOfATruncation(t *testing.T) {
	for name, from := range truncations {
		t.Run(name, func(t *testing.T) {
			for n, reached := int64(2), true; reached; n++ { // an error at step 1 refuses the truncation
				synctest.Test(t, func(t *testing.T) { // the retries back off
					cfg := testConfig(t)
					step := &truncationStep{n: n, fail: func() error { return syscall.EIO }}
					log := logForTruncation(t, &cfg, step)
					log.running.Store(true)

					if err := log.DeleteRange(from, 60); err != nil {
						t.Fatalf("step %d: %v", n, err)
					}

					mustStore(t, log, entriesOf(from, from+1, 2, 100))
					log = reopen(t, cfg, log)
					checkEntries(t, log, 1, from-1, 1)
					checkEntries(t, log, from, from+1, 2)

					if last, _ := log.LastIndex(); last != from+1 {
						t.Fatalf("step %d: the log ends at %d", n, last)
					}
					reached = step.reached()
				})
			}
		})
	}
}

func TestLockedSegmentListIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cfg := testConfig(t)
		mustBootstrap(t, cfg)
		_, closePlain := openPlain(t, cfg.Dir)
		defer closePlain()
		_, err := Open(cfg, &noopMachine{})
		if !errors.Is(err, ErrInUse) || !strings.Contains(err.Error(), filepath.Join(cfg.Dir, metadb.FileName)) {
			t.Fatalf("open: %v, want ErrInUse that names the file", err)
		}
	})
}
