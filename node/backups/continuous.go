package backups

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"trivet/backup"
	"trivet/node/health"
)

const (
	// surveyEvery is how often the leader lists the log, to notice what others have deleted.
	surveyEvery = time.Hour
	// staleAfter is the lag at which continuous backup counts as failed.
	staleAfter = 4 * recordEvery

	settingLogShipped  = "backup.shipped"  // a position
	settingLogSurveyed = "backup.surveyed" // a survey
)

type (
	// chainID identifies a sequence of segments that was shipped without a gap.
	chainID struct {
		Where   string `json:"where"`
		Lineage string `json:"lineage"`
		Start   uint64 `json:"start"` // the index after which it begins
	}
	// position records how far the log has been shipped.
	position struct {
		chainID
		Index uint64    `json:"index"` // 0: shipping has not begun
		Until time.Time `json:"until"`
		Error string    `json:"error,omitempty"`
	}
	// survey records what a listing of the destination found of a chain.
	survey struct {
		chainID
		At     time.Time `json:"at"`
		Backup string    `json:"backup"`          // ID of the last backup at that time
		From   time.Time `json:"from"`            // zero if no backup leads up to the end of the log
		Early  bool      `json:"early,omitempty"` // the log did not cover a whole second after that backup yet
	}
	// Restorable describes the current range of a continuous backup.
	Restorable struct {
		From  time.Time `json:"from,omitzero"` // zero until a backup leads up to the end of the log
		Until time.Time `json:"until,omitzero"`
		Index uint64    `json:"index"`           // the last index shipped
		Error string    `json:"error,omitempty"` // why shipping fails
	}
)

// recordedPosition returns the position in the state for this schedule and lineage.
func (s *Scheduler) recordedPosition(ctx context.Context, schedule Schedule) (at position, err error) {
	lineage, err := s.Lineage(ctx)
	err = errors.Join(err, s.LoadSetting(ctx, settingLogShipped, &at))
	if at.Where != schedule.Where || at.Lineage != lineage {
		at = position{chainID: chainID{Where: schedule.Where, Lineage: lineage}}
	}
	return at, err
}

// position is like recordedPosition, but up to date on the leader.
func (s *Scheduler) position(ctx context.Context, schedule Schedule) (position, error) {
	at, err := s.recordedPosition(ctx, schedule)
	if own := s.shipped.Load(); own != nil && own.chainID == at.chainID && own.Index >= at.Index {
		at = *own
	}
	return at, err
}

// Retain returns the first log index that this node must keep for continuous backup, in case it
// becomes the leader.
func (s *Scheduler) Retain() uint64 {
	ctx := context.Background()
	var schedule Schedule
	if s.LoadSetting(ctx, settingBackupSchedule, &schedule) == nil && schedule.Continuous {
		if at, err := s.position(ctx, schedule); err == nil && at.Index > 0 {
			return at.Index + 1
		}
	}
	return math.MaxUint64
}

// addRestorable completes the status of a continuous schedule.
func (s *Scheduler) addRestorable(ctx context.Context, status *Status) error {
	at, err := s.position(ctx, status.Schedule)
	err = errors.Join(err, s.LoadSetting(ctx, settingLogSurveyed, &status.surveyed))
	status.shipped, status.Restorable = at, Restorable{Index: at.Index, Error: at.Error}
	if status.surveyed.chainID != at.chainID {
		status.surveyed = survey{}
	}
	from, until := status.surveyed.From, backup.Segment{Until: at.Until}.LastSecond().UTC()
	if !from.IsZero() && !until.Before(from) && !status.damageAt(at.Where).Fatal {
		status.Restorable.From, status.Restorable.Until = from, until
	}
	return err
}

// needsBase reports whether the log cannot be restored, with the schedule's keys, without a new backup.
func (s Status) needsBase() bool {
	b := s.Placed.Backup
	return s.Schedule.Continuous && (b.Lineage != s.shipped.Lineage || b.Applied < s.shipped.Start ||
		!slices.Equal(b.Recipients, s.Schedule.Recipients) ||
		s.surveyed.Backup == b.ID && s.surveyed.From.IsZero())
}

// canSurvey reports whether the log has passed the last backup.
func (s Status) canSurvey() bool {
	return s.Schedule.Continuous && !s.needsBase() && s.shipped.Index > s.Placed.Backup.Applied && s.shipped.Error == ""
}

func (s Status) isEarly() bool {
	return s.shipped.Until.Sub(s.Placed.Backup.Time).Abs() <= 2*time.Second
}

// needsSurvey reports whether the range may have changed.
func (s Status) needsSurvey(now time.Time) bool {
	b, last := s.Placed.Backup, s.surveyed
	return s.canSurvey() && !s.isEarly() &&
		(last.Backup != b.ID || now.Sub(last.At).Abs() > surveyEvery ||
			last.Early)
}

// surveyLog finds and records the start of the range that reaches the shipped position.
func (s *Scheduler) surveyLog(ctx context.Context, status Status) error {
	_, repository, _, err := s.scheduledDestination(ctx)
	if err != nil {
		return err
	}
	if err := s.noticeForeignLog(ctx, repository); err != nil {
		return err
	}
	ranges, err := repository.Ranges(ctx)
	if err != nil {
		return err
	}
	at := status.shipped
	found := survey{chainID: at.chainID, At: s.Now(), Backup: status.Placed.Backup.ID, Early: status.isEarly()}
	for _, r := range ranges {
		if r.Lineage == at.Lineage && r.Last >= at.Index {
			found.From = r.From
		}
	}
	if s.writes() {
		err = s.SaveSetting(ctx, settingLogShipped, at)
	}
	return errors.Join(err, s.SaveSetting(ctx, settingLogSurveyed, found))
}

// judgeLog adjusts a good finding on the backups to the state of continuous backup.
func judgeLog(f health.Finding, status Status) health.Finding {
	const layout = time.DateTime + " MST"
	at, r := status.shipped, status.Restorable
	stale := at.Index > 0 && time.Since(at.Until) > staleAfter
	switch {
	case at.Error != "":
		f.Found = health.Say("log-failed", at.Until.UTC().Format(layout), at.Error)
	case stale:
		f.Found = health.Say("log-stale", at.Until.UTC().Format(layout))
	case status.needsBase():
		f.Found = health.Say("log-no-base")
	case r.From.IsZero():
		return f // the survey follows within seconds
	default:
		f.Found = health.Say("log-range", r.From.Format(layout), r.Until.Format(layout), at.Where)
		return f
	}
	f.Status, f.Advice = health.Warn, health.Say("see-backups")
	if stale {
		f.Status = health.Fail
	}
	return f
}
