package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"trivet/backup"
	"trivet/internal/base/claim"
	"trivet/internal/base/work"
	"trivet/node/control"
)

const (
	// DefaultVerifyDays is the number of days in which the leader reads a whole destination back.
	DefaultVerifyDays = 30
	// leastShare is how many bytes a day's check may read in any case.
	leastShare = 32 << 20
	checkEvery = 24 * time.Hour
	checkRetry = time.Hour
	// maxProblems limits the problems that the state records.
	maxProblems = 100

	settingDamage     = "backup.damage"     // a damage for each destination
	settingIncomplete = "backup.incomplete" // the last backup, if it was incomplete
)

// damage records a problem at a destination that no backup has repaired yet.
type damage struct {
	At      time.Time `json:"at"`
	Problem string    `json:"problem"`
	Fatal   bool      `json:"fatal"`   // the newest state cannot be restored
	Backup  string    `json:"backup"`  // ID of the last backup at that time
	Probed  bool      `json:"probed"`  // a probe has found it, so a probe can withdraw it
	Lasting bool      `json:"lasting"` // it is not marked at the destination, so no backup repairs it
}

// checkKind says how much a check has read.
type checkKind int

const (
	checkNone   checkKind = iota
	checkAll              // every object
	checkShare            // a day's share
	checkRepair           // only whether a new backup has made the newest state restorable
	checkOne              // one backup
)

// checkReport is the result of a check by the leader or by a command.
type checkReport struct {
	Where string         `json:"where"`
	Kind  checkKind      `json:"kind"`
	Found backup.Checked `json:"found"`
	Kept  Kept           `json:"kept"`
}

// lastAt returns the last complete backup at a destination, if the status knows it.
func (s Status) lastAt(where string) backup.Backup {
	switch where {
	case s.Placed.Where:
		return s.Placed.Backup
	case s.Last.Where:
		return s.Last.Backup
	}
	return backup.Backup{}
}

// watched returns the destination that the cluster relies on.
func (s Status) watched() string { return cmp.Or(s.Schedule.Where, s.Last.Where) }

// damageAt returns the unrepaired damage at a destination, or the zero value.
func (s Status) damageAt(where string) damage {
	if d := s.damage[where]; d.Lasting || d.Backup == s.lastAt(where).ID {
		return d
	}
	return damage{}
}

// dueCheck returns the check that the leader should make now.
func (s Status) dueCheck(now time.Time) checkKind {
	last, checked := s.Placed.Backup, s.Checked
	if checked.Read.IsZero() && !last.Claimed { // an upgrade does not start with a download
		checked.Read = last.Time
	}
	switch {
	case s.Order.Check:
		return checkAll
	case last.ID == "", checked.Error != "" && now.Sub(checked.At).Abs() < checkRetry:
		return checkNone
	case s.Schedule.Continuous && s.shipped.Index <= last.Applied && s.shipped.Error == "":
		return checkNone // the log reaches the backup within seconds
	case now.Sub(checked.Read).Abs() >= checkEvery:
		return checkShare
	case checked.Error != "", checked.Found.Unrestorable != "" && checked.Backup != last.ID:
		return checkRepair
	}
	return checkNone
}

func (s Status) share(kind checkKind) backup.Share {
	switch kind {
	case checkShare:
		return backup.Share{Parts: s.Schedule.VerifyDays, Least: leastShare, After: s.Checked.Found.Cursor}
	case checkRepair:
		return backup.Share{Parts: math.MaxInt}
	}
	return backup.Share{}
}

// checkAndRecord checks the scheduled destination and records the result. If ctx ends first, the check stays due.
func (s *Scheduler) checkAndRecord(ctx context.Context, status Status, kind checkKind) error {
	err := atLowPriority(ctx, func(ctx context.Context) error {
		_, repository, _, err := s.scheduledDestination(ctx)
		if err != nil {
			return err
		}
		found, err := repository.Verify(ctx, status.share(kind), func(_, _ int64) {})
		if err != nil {
			return err
		}
		report, err := newReport(ctx, repository, status, kind, found)
		if err != nil {
			return err
		}
		return s.noteCheck(ctx, report)
	})
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		checked := status.Checked
		checked.Where, checked.At, checked.Error = status.Schedule.Where, s.Now(), err.Error()
		err = s.SaveSetting(ctx, settingBackupChecked, checked)
	}
	return errors.Join(err, s.SaveSetting(ctx, settingBackupServed, requests{status.served.Backup, status.asked.Check}))
}

// newReport adds to a check what only the cluster can know: that its last backup is gone.
func newReport(
	ctx context.Context, r *backup.Repository, status Status, kind checkKind, found backup.Checked,
) (_ checkReport, err error) {
	if last := status.lastAt(r.String()); last.ID != "" && found.Unrestorable == "" {
		found.Unrestorable, err = r.Probe(ctx, last)
	}
	if len(found.Problems) == 0 && found.Unrestorable != "" {
		found.Problems = []string{found.Unrestorable}
	}
	if more := len(found.Problems) - maxProblems; more > 0 {
		found.Problems = append(slices.Clone(found.Problems[:maxProblems]), fmt.Sprintf("and %d more", more))
	}
	return checkReport{r.String(), kind, found, keptAt(ctx, r)}, err
}

// NoteCheck tells the node the result of checking all backups at a destination, or only one.
func (c ControlState) NoteCheck(ctx context.Context, r *backup.Repository, found backup.Checked, all bool) error {
	var status Status
	if c.Ask(ctx, "backup.status", control.Nothing{}, &status) != nil || status.lastAt(r.String()).ID == "" {
		return nil // no node here relies on these backups
	}
	kind := checkOne
	if all {
		kind = checkAll
	}
	report, err := newReport(ctx, r, status, kind, found)
	if err != nil {
		return err
	}
	return c.Do(ctx, "backup.report", outcome{Check: &report}, &control.Nothing{})
}

// outcome carries the result of a command to the node. One field is set.
type outcome struct {
	Check      *checkReport   `json:"check,omitempty"`
	Kept       *Kept          `json:"kept,omitempty"`
	Plain      *PlainCopies   `json:"plain,omitempty"` // accompanies Kept
	Drill      *Drilled       `json:"drill,omitempty"`
	Incomplete *backup.Backup `json:"incomplete,omitempty"`
}

func (s *Scheduler) noteOutcome(ctx context.Context, in outcome) (_ control.Nothing, err error) {
	switch {
	case in.Check != nil:
		err = s.noteCheck(ctx, *in.Check)
	case in.Kept != nil:
		err = errors.Join(s.noteKept(ctx, *in.Kept), s.notePlain(ctx, in.Plain))
	case in.Drill != nil:
		err = s.noteDrill(ctx, *in.Drill)
	case in.Incomplete != nil:
		err = s.SaveSetting(ctx, settingIncomplete, in.Incomplete)
	}
	return control.Nothing{}, err
}

// noteCheck records a check, and the damage that it has found.
func (s *Scheduler) noteCheck(ctx context.Context, in checkReport) error {
	status, err := s.Status(ctx)
	if err != nil {
		return err
	}
	if err := s.noteDamage(ctx, status, in.Where, status.damageAfter(in, s.Now())); err != nil {
		return err
	}
	if err := s.noteKept(ctx, in.Kept); err != nil || in.Kind == checkOne || in.Where != status.watched() {
		return err
	}
	if in.Where == status.Schedule.Where && !s.Gate.Holds(work.External) {
		if err := s.compareDestination(ctx, status); err != nil {
			return err
		}
	}
	return s.SaveSetting(ctx, settingBackupChecked, status.checkedAfter(in, s.Now()))
}

// compareDestination looks for versioning, plain copies, a second writer, and a log that has lost its end.
func (s *Scheduler) compareDestination(ctx context.Context, status Status) error {
	_, repository, _, err := s.scheduledDestination(ctx)
	if err != nil {
		return err
	}
	if err := s.noteVersioning(ctx, repository); err != nil {
		return err
	}
	if err := s.notePlain(ctx, plainAt(ctx, repository)); err != nil {
		return err
	}
	if _, err := s.assertClaim(ctx, repository, claim.Look); err != nil || !status.canSurvey() {
		return err
	}
	return s.surveyLog(ctx, status)
}

func (s Status) checkedAfter(in checkReport, now time.Time) Checked {
	before := s.Checked
	c := Checked{At: now, Found: in.Found, Where: in.Where, Backup: s.lastAt(in.Where).ID, Read: now, Full: before.Full}
	if in.Kind == checkRepair {
		c.Read = before.Read
		c.Found.Cursor = before.Found.Cursor
	} else if in.Found.Cursor == "" {
		c.Full = now
	}
	return c
}

// damageAfter returns the unrepaired damage after a check. Damage to earlier backups cannot be undone,
// so it counts only until the backup after its discovery.
func (s Status) damageAfter(in checkReport, now time.Time) damage {
	found, before := in.Found, s.damageAt(in.Where)
	d := damage{At: cmp.Or(before.At, now), Backup: s.lastAt(in.Where).ID, Lasting: found.Unrecorded != ""}
	fresh := slices.IndexFunc(found.Problems, func(p string) bool { return !slices.Contains(s.Checked.Found.Problems, p) })
	switch {
	case before.Lasting && in.Kind != checkAll, before.Fatal && in.Kind == checkOne:
		return before
	case found.Unrestorable != "":
		d.Problem, d.Fatal = found.Unrestorable, true
	case fresh >= 0 && in.Kind != checkRepair:
		d.Problem = found.Problems[fresh]
	case in.Kind == checkOne:
		return before
	case len(found.Problems) > 0 && before.Problem != "":
		d.Problem = found.Problems[0]
	default:
		return damage{}
	}
	return d
}

func (s *Scheduler) noteDamage(ctx context.Context, status Status, where string, d damage) error {
	if d == status.damageAt(where) {
		return nil
	}
	if d.Problem != "" {
		s.Log.Error("the backups are damaged", "destination", where, "problem", d.Problem, "hint", "see 'trivet doctor'")
	}
	all := map[string]damage{}
	for _, other := range []string{status.Schedule.Where, status.Last.Where} {
		all[other] = status.damageAt(other)
	}
	all[where] = d
	return s.SaveSetting(ctx, settingDamage, all)
}

// probe notices between the checks that the last backup has vanished, or that a check on another
// machine has found it damaged.
func (s *Scheduler) probe(ctx context.Context, r *backup.Repository, status Status) error {
	last := status.lastAt(r.String())
	if last.ID == "" {
		return nil
	}
	problem, err := r.Probe(ctx, last)
	if err == nil {
		status, err = s.Status(ctx)
	}
	switch known := status.damageAt(r.String()); {
	case err != nil, status.lastAt(r.String()).ID != last.ID:
		return err
	case problem != "" && !known.Fatal:
		d := damage{At: s.Now(), Problem: problem, Fatal: true, Backup: last.ID, Probed: true}
		return s.noteDamage(ctx, status, r.String(), d)
	case problem == "" && known.Probed:
		return s.noteDamage(ctx, status, r.String(), damage{})
	}
	return nil
}
