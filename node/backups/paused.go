package backups

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"strings"

	"trivet/backup"
	"trivet/internal/feature/gate"
)

// settingPaused holds a Paused.
const settingPaused = "backup.paused"

// Paused has the values of the schedules that a restore or an administrator has turned off.
type Paused struct {
	Schedule Schedule      `json:"schedule,omitzero"` // without credentials
	Drills   DrillSchedule `json:"drills,omitzero"`
}

// formerSchedule returns the schedule whose values a new one keeps: the stored one, or else the paused one.
func (s *Scheduler) formerSchedule(ctx context.Context, stored Schedule) (Schedule, error) {
	if stored.Where != "" {
		return stored, nil
	}

	var paused Paused
	err := s.LoadSetting(ctx, settingPaused, &paused)
	return paused.Schedule, err
}

// Command returns the command that sets all values of the drills.
func (d DrillSchedule) Command() string {
	words := []string{"trivet backup restore-test --every", d.Every.String()}
	if d.Identity != "" {
		words = append(words, "--identity", shellWord(d.Identity))
	}
	if d.Work != "" {
		words = append(words, "--work", shellWord(d.Work))
	}
	return strings.Join(words, " ")
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// shellWord quotes text only if a shell needs that.
func shellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return shellQuoted(text)
}

// editPaused changes the stored values of the schedules that are off.
func (s *Scheduler) editPaused(ctx context.Context, edit func(*Paused)) error {
	var paused Paused
	if err := s.LoadSetting(ctx, settingPaused, &paused); err != nil {
		return err
	}

	edit(&paused)
	paused.Schedule.Access = backup.Access{}
	return s.SaveSetting(ctx, settingPaused, paused)
}

// notePause keeps the values of a schedule that was turned off, until there is a new one.
func (s *Scheduler) notePause(ctx context.Context, before, now Schedule) error {
	return s.editPaused(ctx, func(p *Paused) {
		if now.Where != "" {
			p.Schedule = Schedule{}
		} else if before.Where != "" {
			p.Schedule = before
		}
	})
}

// Unschedule pauses scheduled backups and drills after a restore, and forgets what was known of
// the destination. The finding warns until the schedule is set again.
func (s *Scheduler) Unschedule(ctx context.Context) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}

	err = s.editPaused(ctx, func(p *Paused) {
		if status.Schedule.Where != "" {
			p.Schedule = status.Schedule
		}
		if status.Drills.Every > 0 {
			p.Drills = status.Drills
		}
	})
	for _, name := range []string{settingBackupSchedule, settingBackupFailure, settingBackupChecked,
		settingDamage, settingVersioning, settingDrills, settingDrilled} {
		err = errors.Join(err, s.SaveSetting(ctx, name, struct{}{}))
	}
	return errors.Join(err, s.SaveSetting(ctx, settingUnscheduled, cmp.Or(status.Schedule.Where, status.unscheduled)))
}

// resumption returns the command that resumes the schedule that a restore has paused.
func (s Status) resumption() string {
	return "trivet backup schedule " + shellWord(cmp.Or(s.Paused.Schedule.Where, s.unscheduled))
}

// waiting lists the schedules that a restore has paused.
func (s *Scheduler) waiting(ctx context.Context) (all []gate.Waiting, _ error) {
	var status Status
	err := errors.Join(s.LoadSetting(ctx, settingUnscheduled, &status.unscheduled),
		s.LoadSetting(ctx, settingPaused, &status.Paused))
	if err != nil {
		return nil, err
	}

	if status.unscheduled != "" {
		all = append(all, gate.Waiting{What: "scheduled backups", Reason: gate.Manual,
			Why: "the original may still write there", Fix: status.resumption()})
	}
	if drills := status.Paused.Drills; drills.Every > 0 {
		all = append(all, gate.Waiting{What: "scheduled restore tests", Reason: gate.Manual,
			Why: "they ran on the original", Fix: drills.Command()})
	}
	return all, nil
}
