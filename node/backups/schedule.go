package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"trivet/backup"
	"trivet/internal/base/crypt"
	"trivet/internal/base/partial"
	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/gate"
	"trivet/internal/storage/dispatch"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/jobs"
	"trivet/node/replica"
	"trivet/storage"
)

// Scheduler makes the scheduled backups of a cluster, and restores parts of them.
type Scheduler struct {
	*replica.Replica
	cluster *cluster.Membership
	jobs    *jobs.Runner
	shipped atomic.Pointer[position] // nil unless this node ships the log
	turn    atomic.Pointer[turn]     // nil until Run

	claiming    sync.Mutex                // guards this node's ledgers
	tookOver    atomic.Pointer[time.Time] // see takeoverPause
	unreachable atomic.Pointer[failedLook]
	stating     singleflight.Group

	prunedOnFailure atomic.Pointer[prunedWith]
}

// New returns the scheduler of a replica.
func New(r *replica.Replica, members *cluster.Membership, runner *jobs.Runner) *Scheduler {
	return &Scheduler{Replica: r, cluster: members, jobs: runner}
}

const (
	// backupPoll is how often the leader checks whether a backup is due.
	backupPoll = 2 * time.Second
	// LeastBackupInterval is the shortest interval that a schedule may have.
	LeastBackupInterval = 10 * time.Minute
	// backupBackOff is the delay before a failed backup is retried.
	backupBackOff = 5 * time.Minute
	// lastingBackOff replaces backupBackOff once a retry has lacked the same data.
	lastingBackOff = time.Hour
	// recentHours is how long a schedule keeps every backup at its destination, manual ones too.
	recentHours = 48
)

// Names of the replicated backup settings.
const (
	settingBackupSchedule = "backup.schedule"
	settingBackupLast     = "backup.last"        // a Note
	settingBackupPlaced   = "backup.placed"      // a Note for the last backup at the scheduled destination
	settingBackupFailure  = "backup.failure"     // a Failure of the last scheduled backup
	settingBackupChecked  = "backup.checked"     // a Checked
	settingUnscheduled    = "backup.unscheduled" // the destination of a schedule that a restore has turned off
	// The times at which a backup and a check were last requested, and the requests that the leader
	// has served. They are separate settings with one writer each, so that no update is lost.
	settingBackupAsked  = "backup.asked"       // a time
	settingCheckAsked   = "backup.check-asked" // a time
	settingBackupServed = "backup.served"      // a requests
)

type (
	// Schedule configures the leader's automatic backups.
	Schedule struct {
		Where      string          `json:"where"` // destination; empty means no schedule
		Every      config.Duration `json:"every"`
		Keep       backup.Keep     `json:"keep"`
		Recipients []string        `json:"recipients"`
		Rate       int64           `json:"rate"`                 // bytes per second; 0 means unlimited
		Access     backup.Access   `json:"access,omitempty"`     // never displayed
		Continuous bool            `json:"continuous,omitempty"` // ship the log between the backups
		// VerifyDays is the number of days in which everything is read back. In a [Plan], 0 keeps it.
		VerifyDays int `json:"verify_days,omitempty"`
		// Plain records [Plan.Plain] for a schedule without recipients.
		Plain bool `json:"plain,omitempty"`
	}
	// Note records a successful backup, scheduled or manual.
	Note struct {
		Where  string        `json:"where"`
		Backup backup.Backup `json:"backup"`
	}
	Failure struct {
		Error string    `json:"error"`
		At    time.Time `json:"at"` // zero if the last backup succeeded
		// Remedy suggests a fix, if one is known.
		Remedy  Remedy `json:"remedy,omitzero"`
		Lasting bool   `json:"lasting,omitempty"` // see lastingBackOff
	}
	// Order asks the leader for a one-off backup or check.
	Order struct {
		Backup bool `json:"backup"`
		Check  bool `json:"check"` // verify all backups at the scheduled destination
	}
	requests struct {
		Backup time.Time `json:"backup"`
		Check  time.Time `json:"check"`
	}
	// Checked is the result of the last check.
	Checked struct {
		At     time.Time      `json:"at"` // zero if there has been no check
		Found  backup.Checked `json:"found"`
		Error  string         `json:"error,omitempty"` // why the check did not finish
		Where  string         `json:"where,omitempty"`
		Backup string         `json:"backup,omitempty"` // ID of the last backup at that time
		Read   time.Time      `json:"read,omitzero"`    // when a share was last read back
		Full   time.Time      `json:"full,omitzero"`    // when the last pass over all objects ended
	}
	// Status describes the schedule and the latest backups.
	Status struct {
		Schedule Schedule       `json:"schedule"`
		Last     Note           `json:"last"`
		Placed   Note           `json:"placed"` // the last backup at the scheduled destination
		Failure  Failure        `json:"failure"`
		Next     time.Time      `json:"next,omitzero"` // zero if no backup is scheduled
		Order    Order          `json:"order"`
		Checked  Checked        `json:"checked"`
		Finding  *health.Result `json:"finding,omitempty"` // as reported by 'trivet doctor'
		// Restorable is set if the schedule is continuous.
		Restorable Restorable          `json:"restorable,omitzero"`
		Kept       Kept                `json:"kept,omitzero"`
		History    string              `json:"history"`          // the lineage of this cluster's next backup
		Rivals     map[string][]string `json:"rivals,omitempty"` // see settingRivals
		Versioning backup.Versioning   `json:"versioning,omitzero"`
		Drills     DrillSchedule       `json:"drills,omitzero"`
		Drilled    Drilled             `json:"drilled,omitzero"`
		Paused     Paused              `json:"paused,omitzero"`

		asked, served requests
		shipped       position
		surveyed      survey
		damage        map[string]damage
		incomplete    backup.Backup
		unscheduled   string
	}
	// backupKeyPair is a newly generated key pair. The server does not store it.
	backupKeyPair struct {
		Identity  string `json:"identity"` // the secret key, as an age key file
		Recipient string `json:"recipient"`
	}
	// Plan is a request to set the schedule.
	Plan struct {
		Schedule
		Plain   bool `json:"plain,omitempty"`    // allow unencrypted backups of an encrypted node, after encrypted ones, or in a bucket
		NewDisk bool `json:"new_disk,omitempty"` // accept the scheduled directory although it lacks its marker
	}
	// listedBackups lists the backups at the scheduled destination, newest first.
	listedBackups struct {
		Backups  []backup.Backup `json:"backups"`
		Problems []string        `json:"problems"`
	}
)

// reveals reports whether this node is encrypted, and would write plain backups without being told to.
func (s Schedule) reveals() bool { return crypt.On() && len(s.Recipients) == 0 && !s.Plain }

// check validates the plan and opens its destination, so that the operator sees errors at once.
func (p *Plan) check(ctx context.Context, former Schedule) (*backup.Repository, error) {
	switch {
	case min(p.Keep.Days, p.Keep.Weeks, p.Keep.Months) < 0 || p.Keep == (backup.Keep{}):
		return nil, errors.New("specify how many daily, weekly or monthly backups to keep")
	case time.Duration(p.Every) < LeastBackupInterval:
		return nil, fmt.Errorf("the interval between backups must be at least %v", LeastBackupInterval)
	case p.VerifyDays < 0:
		return nil, errors.New("the days in which backups are read back must be at least 1")
	case !backup.Remote(p.Where) && !filepath.IsAbs(p.Where):
		return nil, fmt.Errorf(
			"%q is not an absolute path, such as /srv/backups, and not s3://BUCKET/PREFIX", p.Where)
	case backup.Remote(p.Where) && p.Access.Passing():
		return nil, errors.New("temporary S3 credentials cannot be used for a schedule: " +
			"use a permanent access key")
	}
	keys, err := backup.ParseRecipients(p.Recipients)
	if err != nil {
		return nil, err
	}
	p.Recipients = keys.Recipients()
	p.Schedule.Plain = p.Plain && len(p.Recipients) == 0
	if p.reveals() {
		return nil, errPlainBackup
	}
	repository, err := Open(p.Where, &p.Access, keys)
	if err != nil {
		return nil, err
	}
	p.Where = repository.String()
	if len(p.Recipients) == 0 && !p.Plain {
		return repository, refusePlainSchedule(ctx, former, repository)
	}
	_, _, err = repository.List(ctx)
	return repository, err
}

// Operations are the operations on backups and their schedule.
func (s *Scheduler) Operations() map[string]control.Operation {
	return map[string]control.Operation{
		"backup.about": control.Op(func(ctx context.Context, in stateRequest) (stateAbout, error) {
			return nodeState{s}.about(ctx, in)
		}),
		"backup.status": control.Op(func(ctx context.Context, _ control.Nothing) (Status, error) {
			return s.describeBackups(ctx)
		}),
		"backup.note": control.Op(func(ctx context.Context, in Note) (control.Nothing, error) {
			return control.Nothing{}, s.noteBackup(ctx, in)
		}),
		"backup.set": control.Op(func(ctx context.Context, in Plan) (Trial, error) {
			return s.scheduleBackups(ctx, in)
		}),
		"backup.tokens":   control.Op(s.judgeClaims),
		"backup.claim":    control.Op(s.claimScheduled),
		"backup.report":   control.Op(s.noteOutcome),
		"backup.drill":    control.Op(s.drillNow),
		"backup.drills":   control.Op(s.scheduleDrills),
		"backup.holders":  control.Op(s.listHolders),
		"backup.folders":  control.Op(s.listFolders),
		"backup.settings": control.Op(s.addSettings),
		"backup.hashes":   control.Op(s.listHashes),
		"backup.list":     control.Op(s.listBackups),
		"backup.restore":  control.Op(s.beginRestore),
		"backup.key": control.Op(func(context.Context, control.Nothing) (backupKeyPair, error) {
			text, recipient, err := backup.NewIdentity()
			return backupKeyPair{string(text), recipient}, err
		}),
		"backup.order": control.Op(func(ctx context.Context, in Order) (control.Nothing, error) {
			return control.Nothing{}, s.orderBackup(ctx, in)
		}),
	}
}

// scheduleBackups replaces the schedule. A plan without a destination disables scheduled backups.
func (s *Scheduler) scheduleBackups(ctx context.Context, request Plan) (tried Trial, err error) {
	var in Plan
	var replaced Schedule
	load := func(ctx context.Context) (stored Schedule, err error) {
		err = s.LoadSetting(ctx, settingBackupSchedule, &stored)
		return stored, err
	}
	prepare := func(before Schedule) (_ Schedule, err error) {
		former, err := s.formerSchedule(ctx, before)
		if err != nil {
			return before, err
		}

		in, replaced = request.keeping(ctx, former), before
		if before.Where == "" && request.Where == "" {
			in.Where = "" // a change of one value must not switch the schedule on again
		}
		tried, err = s.tryPlan(ctx, &in, former)
		return in.Schedule, err
	}
	store := func(ctx context.Context, schedule Schedule) error {
		return s.SaveSetting(ctx, settingBackupSchedule, schedule)
	}
	if err := dispatch.Replace(ctx, s.Dispatcher, load, prepare, store); err != nil {
		return tried, err
	}

	err = errors.Join(s.SaveSetting(ctx, settingVersioning, tried.Versioning),
		s.notePause(ctx, replaced, in.Schedule),
		s.SaveSetting(ctx, settingUnscheduled, ""),
		s.SaveSetting(ctx, settingBackupFailure, Failure{}))
	if err != nil || !in.NewDisk || in.Where == "" {
		return tried, err
	}
	return tried, s.beginNewDisk(ctx, in.Where)
}

// keeping returns the plan with the values of the former schedule that its request omits.
func (p Plan) keeping(ctx context.Context, before Schedule) Plan {
	if before.Where == "" || !partial.Omits(ctx, "off") {
		return p
	}

	p.Where = cmp.Or(p.Where, before.Where)
	partial.Keep(ctx, "every", &p.Every, before.Every)
	partial.Keep(ctx, "days", &p.Keep.Days, before.Keep.Days)
	partial.Keep(ctx, "weeks", &p.Keep.Weeks, before.Keep.Weeks)
	partial.Keep(ctx, "months", &p.Keep.Months, before.Keep.Months)
	partial.Keep(ctx, "rate", &p.Rate, before.Rate)
	partial.Keep(ctx, "continuous", &p.Continuous, before.Continuous)
	partial.Keep(ctx, "verify-days", &p.VerifyDays, before.VerifyDays)

	if !p.Plain {
		partial.Keep(ctx, "recipient", &p.Recipients, before.Recipients)
	}
	if p.Where == before.Where {
		partial.Keep(ctx, "plain", &p.Plain, before.Plain)
	}
	return p
}

// tryPlan does all that must succeed before a plan is stored.
func (s *Scheduler) tryPlan(ctx context.Context, in *Plan, before Schedule) (tried Trial, err error) {
	if in.Where == "" && partial.Omits(ctx, "off") {
		return tried, control.Invalid("schedule backups", "the schedule was just turned off; give a destination")
	}
	if in.Where != "" {
		if tried, err = s.prepare(ctx, in, before); err != nil {
			return tried, err
		}
	}
	if in.Continuous {
		if _, err := s.Secret(settingLogKey)(ctx); err != nil {
			return tried, err
		}
	}
	return tried, nil
}

// prepare completes and checks a plan, and tests and marks its destination.
func (s *Scheduler) prepare(ctx context.Context, in *Plan, before Schedule) (Trial, error) {
	if err := s.refuseElsewhere(ctx, filepath.Clean(in.Where)); err != nil {
		return Trial{}, err
	}

	if filepath.IsAbs(in.Where) && in.Where != before.Where {
		if why, fragile := s.fragility(in.Where); fragile {
			return Trial{}, control.Invalid("schedule backups", "%v; choose another disk or a bucket", why)
		}
	}

	in.VerifyDays = cmp.Or(in.VerifyDays, before.VerifyDays) // the form lacks it
	if in.Access == (backup.Access{}) && in.Where == before.Where {
		in.Access = before.Access // credentials are never displayed, so the caller cannot resend them
	}

	repository, err := in.check(ctx, before)
	if err != nil {
		return Trial{}, &storage.Error{Op: "schedule backups", Kind: storage.KindInvalid, Err: err}
	}
	if err := s.checkPolicy(ctx, len(in.Recipients) > 0); err != nil {
		return Trial{}, err
	}

	unmarked := s.refuseUnmarked(ctx, in.Where)
	if unmarked != nil && !in.NewDisk {
		return Trial{}, unmarked
	}
	in.NewDisk = unmarked != nil // the known faults of the present disk must not be forgotten

	tried, err := s.testDestination(ctx, in.Schedule, repository)
	if err == nil {
		err = s.mark(ctx, repository)
	}
	if isFull(err) && in.Where == before.Where && !in.NewDisk { // a shorter retention is what frees it
		err = nil
	}
	if err != nil {
		return tried, err
	}

	if tried.Expiring, err = s.countExpiring(ctx, in.Schedule, repository); err != nil {
		return tried, err
	}
	return tried, refuseUnaskedExpiry(ctx, in.Schedule, tried.Expiring)
}

// scheduledDestination returns the schedule and opens its destination.
func (s *Scheduler) scheduledDestination(
	ctx context.Context,
) (schedule Schedule, r *backup.Repository, keys backup.Keys, err error) {
	if err = s.LoadSetting(ctx, settingBackupSchedule, &schedule); err != nil {
		return schedule, nil, keys, err
	}
	if schedule.Where == "" {
		return schedule, nil, keys, &storage.Error{
			Op:   "open the backups",
			Kind: storage.KindNotFound,
			Hint: "there is no schedule: set a backup destination first",
		}
	}
	if keys, err = backup.ParseRecipients(schedule.Recipients); err == nil {
		r, err = openWithClock(schedule.Where, &schedule.Access, keys, s.Now)
	}
	if err == nil {
		r, err = s.guard(ctx, r)
	}
	return schedule, r, keys, err
}

// readableDestination is like scheduledDestination, but refuses one that is on another node's disk.
func (s *Scheduler) readableDestination(ctx context.Context) (Schedule, *backup.Repository, error) {
	schedule, r, _, err := s.scheduledDestination(ctx)
	if err != nil {
		return schedule, nil, err
	}
	return schedule, r, s.refuseElsewhere(ctx, schedule.Where)
}

// listBackups lists the backups at the scheduled destination.
func (s *Scheduler) listBackups(ctx context.Context, _ control.Nothing) (listedBackups, error) {
	_, repository, err := s.readableDestination(ctx)
	if err != nil {
		return listedBackups{}, err
	}
	found, problems, err := repository.List(ctx)
	slices.Reverse(found)
	list := listedBackups{Backups: append([]backup.Backup{}, found...), Problems: []string{}}
	for _, p := range problems {
		list.Problems = append(list.Problems, p.Error())
	}
	return list, err
}

// orderBackup asks the leader for a one-off backup or check.
func (s *Scheduler) orderBackup(ctx context.Context, in Order) error {
	_, _, _, err := s.scheduledDestination(ctx)
	if err == nil && in.Backup {
		err = s.SaveSetting(ctx, settingBackupAsked, s.Now())
	}
	if err == nil && in.Check {
		err = s.SaveSetting(ctx, settingCheckAsked, s.Now())
	}
	return err
}

// noteBackup records the last successful backup. Only a backup to the scheduled destination clears
// the schedule's failure. Without a quorum it logs a warning and returns nil, since the backup
// itself is valid.
func (s *Scheduler) noteBackup(ctx context.Context, note Note) error {
	var schedule Schedule
	err := errors.Join(s.LoadSetting(ctx, settingBackupSchedule, &schedule),
		s.SaveSetting(ctx, settingBackupLast, note))
	if err == nil {
		err = s.SaveSetting(ctx, settingIncomplete, struct{}{})
	}
	if err == nil && note.Where == schedule.Where {
		err = errors.Join(s.SaveSetting(ctx, settingBackupPlaced, note),
			s.SaveSetting(ctx, settingBackupFailure, Failure{}))
	}
	if storage.KindOf(err) == storage.KindNoQuorum {
		s.Log.Warn("a backup was made, but the cluster cannot record it", "backup",
			note.Backup.ID, "error", err)
		return nil
	}
	return err
}

func (s *Scheduler) backgroundJobs() []work.Job {
	return []work.Job{
		{Name: "make, check and prune backups", Effect: work.External, EveryNode: true, Run: work.Func(s.Run)},
		{Name: "drill a restore", Effect: work.External, EveryNode: true, Every: backupPoll, Run: s.drillIfDue},
	}
}

// Feature declares backups.
func (s *Scheduler) Feature() feature.Part {
	return feature.Part{
		Name:       "backups",
		Operations: s.Operations(),
		Reads: []string{"backup.about", "backup.folders", "backup.hashes", "backup.holders", "backup.key",
			"backup.list", "backup.status"},
		Changes: []string{"backup.claim", "backup.drill", "backup.drills", "backup.note", "backup.order",
			"backup.report", "backup.restore", "backup.set", "backup.settings", "backup.tokens"},
		Once: []string{
			"backup.claim", "backup.drill", "backup.drills", "backup.note", "backup.order", "backup.report",
			"backup.restore", "backup.set", "backup.settings", "backup.tokens",
		},
		Effects: map[string]work.Effect{
			"backup.about": work.Requested,
			"backup.claim": work.External,
			"backup.order": work.External,
			"backup.set":   work.External,
		},
		Streams: func(mux *http.ServeMux) {
			mux.HandleFunc("POST "+PathStream, s.ServeState)
			mux.HandleFunc("POST "+PathTier, s.ServeTier)
		},
		Peers:        s.PeerHandlers(),
		Jobs:         s.backgroundJobs,
		Findings:     []feature.Check{{Topic: health.Setup, Run: s.findings}},
		Holds:        []gate.Hold{{List: s.waiting}},
		NodeRemoved:  s.moveDrills,
		NodeReplaced: s.inheritDrills,
		None:         feature.Pages,
	}
}
