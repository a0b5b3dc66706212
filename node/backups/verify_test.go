package backups

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/backup"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/storage/storagetest"
)

// check performs the check that must be due after some time.
func (f *shipping) check(after time.Duration, want checkKind) {
	f.t.Helper()
	f.flush()
	if got := f.status().dueCheck(time.Now().Add(after)); got != want {
		f.t.Fatalf("check %d is due, want %d", got, want)
	}
	if want != checkNone {
		f.must(f.checkAndRecord(f.t.Context(), f.status(), want))
	}
}

func (f *shipping) isWell() {
	f.t.Helper()
	if got := f.Judge(f.t.Context(), f.status()); got.Status != health.OK {
		f.t.Errorf("finding %+v", got)
	}
	f.flush()
	f.restores("", f.checksum())
}

func TestDailyCheckFindsDamage(t *testing.T) {
	f := newShipping(t)
	f.check(0, checkShare)
	f.check(23*time.Hour, checkNone)
	for _, pattern := range []string{"data/*/*", "log/*/*/*"} {
		paths, _ := filepath.Glob(filepath.Join(f.schedule.Where, pattern))
		for _, path := range paths {
			info, err := os.Stat(path)
			f.must(err, os.WriteFile(path, make([]byte, info.Size()), 0o600))
		}
		f.check(24*time.Hour, checkShare)
		f.finds(health.Fail, "backup-unrestorable")
		if status := f.status(); time.Until(status.Next) > LeastBackupInterval || !status.Restorable.From.IsZero() {
			t.Errorf("%s: the next backup is at %v, and %+v is promised", pattern, status.Next, status.Restorable)
		}
		f.must(f.backUp(t.Context()))
		f.check(0, checkRepair)
		f.isWell()
	}
}

// TestCloneWithoutATokenIsNoticed has the clone of a running machine ship one segment and stop.
func TestCloneWithoutATokenIsNoticed(t *testing.T) {
	f := newShipping(t)
	f.must(storagetest.ErrorOf(f.repository.PutSegment(t.Context(), backup.Segment{Lineage: f.at.Lineage,
		After: f.at.Index, Last: f.at.Index + 1, Until: time.Now()}, nil)))
	f.write(1)
	f.check(0, checkShare)
	f.finds(health.Fail, "backup-rival")
	f.must(storagetest.ErrorOf(f.claimScheduled(t.Context(), control.Nothing{})))
	f.failOver()
	f.flush()
	f.must(f.backUp(t.Context()))
	f.isWell()
}

func TestBackupIsDueAfterAWrongClock(t *testing.T) {
	now := time.Now()
	s := Status{Placed: Note{Backup: backup.Backup{ID: "a", Time: now.AddDate(2, 0, 0)}}, Failure: Failure{At: now.AddDate(2, 0, 0)}}
	if next := s.nextBackup(now); next.After(now) {
		t.Errorf("the next backup is at %v", next)
	}
}

// miscounting is a state whose recorded checksum is not that of its stream.
type miscounting struct{ loneState }

func (m miscounting) stream(ctx context.Context, in streamRequest) (stateStream, error) {
	s, err := m.loneState.stream(ctx, in)
	s.check.Checksum = "another"
	return s, err
}

func TestDrillComparesTheChecksum(t *testing.T) {
	f := storagetest.NewFixture(t)
	r, err := Open(t.TempDir(), nil, backup.Keys{})
	f.Must(err)
	job := &Job{State: miscounting{loneState{f.Store}}, Repository: r, Progress: func(backup.Progress, int64) {},
		Finished: func(context.Context, backup.Backup) error { return nil }}
	f.Must(storagetest.ErrorOf(job.Run(t.Context())))
	result, err := Drill{Repository: r, Work: t.TempDir(), Progress: func(_, _ int64) {}}.Run(t.Context())
	if err != nil || !strings.Contains(result.Error, "was made with another") {
		t.Errorf("%+v, %v", result, err)
	}
}
