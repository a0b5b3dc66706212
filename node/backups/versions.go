package backups

import (
	"context"
	"time"

	"trivet/backup"
	"trivet/node/health"
)

// settingVersioning holds what the last check has found of the scheduled bucket's versioning.
const settingVersioning = "backup.versioning"

func (s *Scheduler) noteVersioning(ctx context.Context, r *backup.Repository) error {
	return s.SaveSetting(ctx, settingVersioning, r.Versioning(ctx))
}

// judgeVersioning reports a bucket that keeps deleted backups.
func (s *Scheduler) judgeVersioning(ctx context.Context) []health.Finding {
	status, err := s.Status(ctx)
	if err != nil || !status.Versioning.Enabled {
		return nil // the finding on the backups reports an unreadable state
	}
	f := health.Finding{Check: health.Say("backup-versions"), Status: health.OK,
		Found: health.Say("backup-versions-expire", status.Schedule.Where, status.Versioning.Days)}
	if status.Versioning.Unbounded() {
		f.Status = health.Warn
		f.Found = health.Say("backup-versions-stay", status.Schedule.Where)
		f.Advice = health.Say("backup-versions-advice")
	}
	return []health.Finding{f}
}

// OldVersions returns the scheduled destination if it is a versioned bucket. keeps reports whether
// that may still have deleted data from before some time.
func (s *Scheduler) OldVersions(ctx context.Context) (where string, keeps func(time.Time) bool, _ error) {
	_, r, _, err := s.scheduledDestination(ctx)
	if err != nil {
		return "", nil, nil // [Scheduler.Copies] reports an unreadable destination
	}
	versioning := r.Versioning(ctx)
	if !versioning.Enabled {
		return "", nil, nil
	}
	oldest, err := r.OldestVersion(ctx)
	// Some servers date a version by its deletion, so its time counts only if versions expire at all.
	keeps = func(t time.Time) bool { return !oldest.IsZero() && (versioning.Unbounded() || oldest.Before(t)) }
	return r.String(), keeps, err
}
