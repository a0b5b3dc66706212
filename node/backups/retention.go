package backups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"trivet/backup"
	"trivet/internal/base/claim"
	"trivet/internal/base/partial"
	"trivet/internal/base/work"
	"trivet/node/control"
)

// pruneEvery is how often the same retention is applied again while backups fail.
const pruneEvery = time.Hour

// prunedWith records when a retention was applied after a failed backup.
type prunedWith struct {
	where string
	keep  backup.Keep
	at    time.Time
}

// retention returns what the schedule keeps, with the recent backups.
func (s Schedule) retention() backup.Keep {
	keep := s.Keep
	keep.Hours = recentHours
	return keep
}

// prune removes old backups, unless another server may need them.
func (s *Scheduler) prune(ctx context.Context, schedule Schedule, repository *backup.Repository) error {
	if _, err := s.markHold(ctx, schedule, holdMark{}); err != nil {
		return fmt.Errorf("legal holds cannot be recorded there: %w", err)
	}
	v, err := s.assertClaim(ctx, repository, claim.Look)
	if err != nil {
		return fmt.Errorf("old ones cannot be removed: %w", err)
	}
	if at := s.tookOver.Load(); len(v.Rivals) > 0 || at != nil && time.Since(*at) < takeoverPause {
		return nil
	}
	if err := s.Gate.Check(work.Destructive); err != nil {
		s.Log.Warn("old backups are not removed", "reason", err)
		return nil
	}

	pruned, err := repository.PruneScheduled(ctx, schedule.retention())
	if err != nil {
		return fmt.Errorf("old ones cannot be removed: %w", err)
	}
	if len(pruned.Backups) > 0 {
		s.Log.Info("removed old backups", "backups", len(pruned.Backups), "octets", pruned.Octets)
	}
	return nil
}

// pruneAfterFailure applies the retention although a backup has failed, since it may lack only room.
func (s *Scheduler) pruneAfterFailure(ctx context.Context, schedule Schedule, repository *backup.Repository) {
	now := prunedWith{schedule.Where, schedule.Keep, s.Now()}
	last := s.prunedOnFailure.Load()
	if ctx.Err() != nil || last != nil && last.where == now.where && last.keep == now.keep && now.at.Sub(last.at).Abs() < pruneEvery {
		return
	}
	s.prunedOnFailure.Store(&now)

	err := s.prune(ctx, schedule, repository)
	if err == nil {
		err = s.noteKept(ctx, keptAt(ctx, repository))
	}
	if err != nil {
		s.Log.Warn("cannot apply the retention after a failed backup", "error", err)
	}
}

// countExpiring returns how many backups the next scheduled one will remove, if plan shortens the
// retention of its destination. Otherwise it returns nil.
func (s *Scheduler) countExpiring(ctx context.Context, plan Schedule, repository *backup.Repository) (*int, error) {
	status, err := s.Status(ctx)
	if err != nil {
		return nil, err
	}

	former := status.Schedule
	if former.Where == "" {
		former = status.Paused.Schedule
	}
	known := former.Where == plan.Where
	if known && plan.Keep.Days >= former.Keep.Days && plan.Keep.Weeks >= former.Keep.Weeks && plan.Keep.Months >= former.Keep.Months {
		return nil, nil
	}

	next := backup.Backup{Time: s.Now().UTC(), Lineage: status.History}
	if status.Schedule.Where == plan.Where {
		status.Schedule, status.Failure = plan, Failure{}
		if due := status.nextBackup(s.Now()); due.After(next.Time) {
			next.Time = due.UTC()
		}
	}

	var originErr error
	next.Origin, originErr = s.origin(ctx)
	count, err := repository.Expiring(ctx, plan.retention(), next)
	if err = errors.Join(originErr, err); err != nil || !known && count == 0 {
		return nil, err
	}
	return &count, nil
}

// refuseUnaskedExpiry fails if backups would expire under a retention that the request does not give. That happens
// at a destination whose own retention is no longer known.
func refuseUnaskedExpiry(ctx context.Context, plan Schedule, expiring *int) error {
	if expiring == nil || !partial.Omits(ctx, "days") || !partial.Omits(ctx, "weeks") || !partial.Omits(ctx, "months") {
		return nil
	}
	return control.Invalid("schedule backups", "keeping %d days, %d weeks and %d months would remove %d of the backups in %s; "+
		"choose the retention with --days, --weeks or --months", plan.Keep.Days, plan.Keep.Weeks, plan.Keep.Months, *expiring, plan.Where)
}
