package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"trivet/backup"
	"trivet/format/textfile"
	"trivet/node/config"
	"trivet/node/control"
)

const (
	settingDrills  = "backup.drills"  // a DrillSchedule
	settingDrilled = "backup.drilled" // a Drilled
	// leastDrillInterval also spaces the retries of a failed drill.
	leastDrillInterval = time.Hour
)

// DrillSchedule has one node perform drills on the scheduled destination. The secret key stays in a
// file on that node.
type DrillSchedule struct {
	Every    config.Duration `json:"every"` // 0 means no schedule
	Identity string          `json:"identity,omitempty"`
	Work     string          `json:"work,omitempty"` // empty: in the data directory
	Node     string          `json:"node"`
	Since    time.Time       `json:"since"`
}

// DrillRequest asks the node for one drill on the scheduled destination.
type DrillRequest struct {
	At       string `json:"at"`
	Identity string `json:"identity"` // the secret key itself
	Work     string `json:"work"`
}

func (s *Scheduler) newDrill(ctx context.Context, in DrillRequest) (d Drill, _ error) {
	schedule, _, err := s.readableDestination(ctx)
	if err != nil {
		return d, err
	}
	keys, err := backup.ParsePair([]byte(in.Identity))
	if err != nil {
		return d, err
	}
	if in.Identity == "" && in.At == "" && len(schedule.Recipients) > 0 {
		return d, backup.ErrKey
	}
	d = Drill{At: in.At, Work: cmp.Or(in.Work, s.Dir.Path("local")), Disk: s.reserve(),
		Progress: func(_, _ int64) {}, Warn: func(err error) { s.Log.Warn(err.Error()) }}
	d.Repository, err = Open(schedule.Where, &schedule.Access, keys)
	return d, err
}

// drillNow performs a drill, and records it if it was one of the newest state.
func (s *Scheduler) drillNow(ctx context.Context, in DrillRequest) (result Drilled, _ error) {
	d, err := s.newDrill(ctx, in)
	if err == nil {
		result, err = d.Run(ctx)
	}
	if err != nil {
		return result, drillError("start the restore test", err)
	}
	if in.At == "" {
		err = s.noteDrill(ctx, result)
	}
	return result, err
}

func drillError(op string, err error) error {
	if errors.Is(err, backup.ErrKey) {
		err = fmt.Errorf("%w; give the secret key file with --identity", err)
	}
	return control.Invalid(op, "%w", err)
}

// NoteDrill tells the node, if one runs here, the result of a drill of the newest state.
func (c ControlState) NoteDrill(ctx context.Context, result Drilled) error {
	if c.Ask(ctx, "status", control.Nothing{}, &control.Nothing{}) != nil {
		return nil
	}
	return c.Ask(ctx, "backup.report", outcome{Drill: &result}, &control.Nothing{})
}

// noteDrill records a drill. After a new failure, a full check finds what the next backup must replace.
func (s *Scheduler) noteDrill(ctx context.Context, result Drilled) error {
	status, err := s.Status(ctx)
	if err != nil || result.Where != status.watched() {
		return err
	}
	result.At = s.Now()
	if result.Error != "" && result.Backup != "" && status.Drilled.Error == "" && status.Schedule.Where != "" {
		err = s.orderBackup(ctx, Order{Check: true})
	}
	return errors.Join(err, s.SaveSetting(ctx, settingDrilled, result))
}

// scheduleDrills makes this node perform the drills, once it has found the key and the space.
func (s *Scheduler) scheduleDrills(ctx context.Context, in DrillSchedule) (none control.Nothing, _ error) {
	unpause := func(p *Paused) { p.Drills = DrillSchedule{} }
	if in.Every == 0 {
		return none, errors.Join(s.SaveSetting(ctx, settingDrills, DrillSchedule{}), s.SaveSetting(ctx, settingDrilled, Drilled{}),
			s.editPaused(ctx, unpause))
	}
	if err := s.tryDrills(ctx, in); err != nil {
		return none, drillError("schedule restore tests on node "+s.ID(), err)
	}
	if err := s.editPaused(ctx, unpause); err != nil {
		return none, err
	}

	in.Node = s.ID()
	in.Since = s.Now()
	return none, s.SaveSetting(ctx, settingDrills, in)
}

func (s *Scheduler) tryDrills(ctx context.Context, in DrillSchedule) error {
	if time.Duration(in.Every) < leastDrillInterval {
		return fmt.Errorf("the interval must be at least %v", leastDrillInterval)
	}
	d, err := s.scheduledDrill(ctx, in)
	if err != nil {
		return err
	}
	b, err := d.Repository.Find(ctx, "")
	if err == nil {
		_, err = d.Repository.Browse(ctx, b)
	}
	if err != nil && !errors.Is(err, backup.ErrNone) {
		return err
	}
	_, remove, err := d.makeDirectory(b)
	if err != nil {
		return err
	}
	return remove()
}

func (s *Scheduler) scheduledDrill(ctx context.Context, in DrillSchedule) (_ Drill, err error) {
	var key []byte
	if in.Identity != "" {
		if key, err = textfile.ReadFile(in.Identity); err != nil {
			return Drill{}, err
		}
	}
	return s.newDrill(ctx, DrillRequest{Identity: string(key), Work: in.Work})
}

// drillDue reports whether a scheduled drill is due. A failed one is repeated on the next backup.
func (s Status) drillDue(now time.Time) bool {
	last, age := s.Drilled, now.Sub(s.Drilled.At).Abs()
	retry := last.Error != "" && last.Backup != s.Placed.Backup.ID && age >= leastDrillInterval
	first := last.At.Before(s.Drills.Since) && !now.Before(s.Drills.Since)
	return s.Placed.Backup.ID != "" && !s.needsBase() && (first || retry || age >= time.Duration(s.Drills.Every))
}

// drillIfDue performs a scheduled drill, if it is this node's turn.
func (s *Scheduler) drillIfDue(ctx context.Context) error {
	var drills DrillSchedule
	if err := s.LoadSetting(ctx, settingDrills, &drills); err != nil || drills.Node != s.ID() {
		return err
	}
	status, err := s.Status(ctx)
	if err != nil || !status.drillDue(s.Now()) {
		return err
	}
	if err := s.ReadBarrier(ctx); err != nil { // without a majority the result could not be recorded
		return err
	}
	var result Drilled
	d, err := s.scheduledDrill(ctx, drills)
	if err == nil {
		result, err = d.Run(ctx) // at normal priority, or its time would say nothing about a restore
	}
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		result = Drilled{Where: status.Schedule.Where, Error: err.Error()}
	}
	return s.noteDrill(ctx, result)
}

// moveDrills gives the drills of a removed node to this one, or turns them off if it cannot make them.
func (s *Scheduler) moveDrills(ctx context.Context, node, _ string, report *control.Mentions) error {
	var drills DrillSchedule
	if err := s.LoadSetting(ctx, settingDrills, &drills); err != nil || drills.Node != node {
		return err
	}

	if node != s.ID() {
		limited, cancel := context.WithTimeout(ctx, control.Timeout/3) // the destination may be gone too
		defer cancel()

		if _, err := s.scheduleDrills(limited, drills); err == nil {
			report.Cleared = append(report.Cleared, "its restore tests now run on node "+s.ID())
			return nil
		}
	}

	report.Remaining = append(report.Remaining, fmt.Sprintf("its restore tests are off: run 'trivet backup restore-test --every %s' "+
		"on another node, with --identity and --work if they need those", drills.Every.String()))
	return s.SaveSetting(ctx, settingDrills, DrillSchedule{})
}

// inheritDrills takes over the drills of this machine's former node. If their key was lost with its data,
// the next drill reports that.
func (s *Scheduler) inheritDrills(ctx context.Context, old string) error {
	var drills DrillSchedule
	if err := s.LoadSetting(ctx, settingDrills, &drills); err != nil || drills.Node != old {
		return err
	}

	drills.Node = s.ID()
	return s.SaveSetting(ctx, settingDrills, drills)
}

// RecoverDrills treats the drills of any other node like those of a removed one, and says what it has done.
func (s *Scheduler) RecoverDrills(ctx context.Context) (notes []string, _ error) {
	var drills DrillSchedule
	if err := s.LoadSetting(ctx, settingDrills, &drills); err != nil || drills.Node == "" || drills.Node == s.ID() {
		return nil, err
	}

	var report control.Mentions
	err := s.moveDrills(ctx, drills.Node, "", &report)
	for _, note := range slices.Concat(report.Cleared, report.Remaining) {
		notes = append(notes, "node "+drills.Node+" is gone; "+note)
	}
	return notes, err
}
