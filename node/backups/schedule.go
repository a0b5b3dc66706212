package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"trivet/backup"
	"trivet/internal/base/work"
	"trivet/internal/feature"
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
}

// New returns the scheduler of a replica.
func New(r *replica.Replica, members *cluster.Membership, runner *jobs.Runner) *Scheduler {
	return &Scheduler{Replica: r, cluster: members, jobs: runner}
}

const (
	// backupPoll is how often the leader checks whether a backup is due and whether it still leads.
	backupPoll = 2 * time.Second
	// LeastBackupInterval is the shortest interval that a schedule may have.
	LeastBackupInterval = 10 * time.Minute
	// backupBackOff is the delay before a failed backup is retried.
	backupBackOff = 5 * time.Minute
	// recentHours is how long a schedule keeps every backup at its destination, manual ones too.
	recentHours = 48
)

// Names of the replicated backup settings.
const (
	settingBackupSchedule = "backup.schedule"
	settingBackupLast     = "backup.last"    // a Note
	settingBackupPlaced   = "backup.placed"  // a Note for the last backup at the scheduled destination
	settingBackupFailure  = "backup.failure" // a Failure of the last scheduled backup
	settingBackupChecked  = "backup.checked" // a Checked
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
		Remedy Remedy `json:"remedy,omitzero"`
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
	// Checked is the result of the last requested check.
	Checked struct {
		At    time.Time      `json:"at"` // zero if there has been no check
		Found backup.Checked `json:"found"`
		Error string         `json:"error,omitempty"` // why the check did not finish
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
		Restorable Restorable `json:"restorable,omitzero"`

		asked, served requests
		shipped       position
		surveyed      survey
	}
	// backupKeyPair is a newly generated key pair. The server does not store it.
	backupKeyPair struct {
		Identity  string `json:"identity"` // the secret key, as an age key file
		Recipient string `json:"recipient"`
	}
	// Plan is a request to set the schedule.
	Plan struct {
		Schedule
		Plain bool `json:"plain,omitempty"` // allow unencrypted backups after encrypted ones
	}
	// listedBackups lists the backups at the scheduled destination, newest first.
	listedBackups struct {
		Backups  []backup.Backup `json:"backups"`
		Problems []string        `json:"problems"`
	}
)

// check validates the plan and opens its destination, so that the operator sees errors at once.
func (p *Plan) check(ctx context.Context) (*backup.Repository, error) {
	switch {
	case min(p.Keep.Days, p.Keep.Weeks, p.Keep.Months) < 0 || p.Keep == (backup.Keep{}):
		return nil, errors.New("specify how many daily, weekly or monthly backups to keep")
	case time.Duration(p.Every) < LeastBackupInterval:
		return nil, fmt.Errorf("the interval between backups must be at least %v", LeastBackupInterval)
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
	repository, err := Open(p.Where, &p.Access, keys)
	if err != nil {
		return nil, err
	}
	p.Where = repository.String()
	if len(p.Recipients) == 0 && !p.Plain {
		return repository, RefusePlain(ctx, repository)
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
func (s *Scheduler) scheduleBackups(ctx context.Context, in Plan) (tried Trial, err error) {
	if in.Continuous && s.Store.Level() < continuousLevel {
		return tried, control.Invalid("schedule continuous backups", "upgrade all nodes first")
	}
	if in.Where != "" {
		var before Schedule
		if err := s.LoadSetting(ctx, settingBackupSchedule, &before); err != nil {
			return tried, err
		}
		if in.Access == (backup.Access{}) && in.Where == before.Where {
			in.Access = before.Access // credentials are never displayed, so the caller cannot resend them
		}
		repository, err := in.check(ctx)
		if err != nil {
			return tried, &storage.Error{
				Op:   "schedule backups",
				Kind: storage.KindInvalid,
				Err:  err,
			}
		}
		if tried, err = s.testDestination(ctx, in.Schedule, repository); err != nil {
			return tried, err
		}
	}
	if in.Continuous {
		if _, err := s.Secret(settingLogKey)(ctx); err != nil {
			return tried, err
		}
	}
	return tried, errors.Join(s.SaveSetting(ctx, settingBackupSchedule, in.Schedule),
		s.SaveSetting(ctx, settingBackupFailure, Failure{}))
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
		r, err = Open(schedule.Where, &schedule.Access, keys)
	}
	return schedule, r, keys, err
}

// listBackups lists the backups at the scheduled destination as this node sees it. A directory may
// differ between nodes.
func (s *Scheduler) listBackups(ctx context.Context, _ control.Nothing) (listedBackups, error) {
	_, repository, _, err := s.scheduledDestination(ctx)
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

// Status returns the schedule, without its credentials, and the latest results.
func (s *Scheduler) Status(ctx context.Context) (status Status, err error) {
	err = errors.Join(
		s.LoadSetting(ctx, settingBackupSchedule, &status.Schedule),
		s.LoadSetting(ctx, settingBackupLast, &status.Last),
		s.LoadSetting(ctx, settingBackupPlaced, &status.Placed),
		s.LoadSetting(ctx, settingBackupFailure, &status.Failure),
		s.LoadSetting(ctx, settingBackupChecked, &status.Checked),
		s.LoadSetting(ctx, settingBackupAsked, &status.asked.Backup),
		s.LoadSetting(ctx, settingCheckAsked, &status.asked.Check),
		s.LoadSetting(ctx, settingBackupServed, &status.served),
	)
	status.Order = Order{!status.asked.Backup.Equal(status.served.Backup),
		!status.asked.Check.Equal(status.served.Check)}
	status.Schedule.Access = backup.Access{}
	if status.Placed.Where != status.Schedule.Where {
		status.Placed = Note{}
	}
	if status.Schedule.Where == "" {
		return status, err
	}
	if status.Last.Where == status.Schedule.Where &&
		status.Last.Backup.Time.After(status.Placed.Backup.Time) {
		status.Placed = status.Last // older releases record only Last
	}
	if status.Schedule.Continuous {
		err = errors.Join(err, s.addRestorable(ctx, &status))
	}
	if status.Next = s.Now(); status.Placed.Where != "" && !status.needsBase() {
		status.Next = status.Placed.Backup.Time.Add(time.Duration(status.Schedule.Every))
	}
	if retry := status.Failure.At.Add(backupBackOff); !status.Failure.At.IsZero() &&
		retry.After(status.Next) {
		status.Next = retry
	}
	if status.Order.Backup && status.Next.After(s.Now()) {
		status.Next = s.Now()
	}
	return status, err
}

// Unschedule disables scheduled backups.
func (s *Scheduler) Unschedule(ctx context.Context) error {
	return s.SaveSetting(ctx, settingBackupSchedule, Schedule{})
}

// Feature declares backups.
func (s *Scheduler) Feature() feature.Part {
	return feature.Part{
		Name:       "backups",
		Operations: s.Operations(),
		Reads: []string{"backup.about", "backup.folders", "backup.hashes", "backup.holders", "backup.key",
			"backup.list", "backup.status"},
		Changes: []string{"backup.note", "backup.order", "backup.restore", "backup.set", "backup.settings"},
		Effects: map[string]work.Effect{
			"backup.about": work.Requested,
			"backup.order": work.External,
			"backup.set":   work.External,
		},
		Streams: func(mux *http.ServeMux) {
			mux.HandleFunc("POST "+PathStream, s.ServeState)
			mux.HandleFunc("POST "+PathTier, s.ServeTier)
		},
		Peers: s.PeerHandlers(),
		Jobs:  feature.Loop("make, check and prune backups", work.External, s.Run),
		None:  feature.Pages | feature.Findings,
	}
}
