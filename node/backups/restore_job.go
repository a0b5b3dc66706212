package backups

import (
	"context"
	"errors"

	"trivet/backup"
	"trivet/node/control"
	"trivet/node/transfer"
	"trivet/storage"
)

// jobRestore is the kind of job that restores an account or a database.
const jobRestore = "restore"

// restoreRequest asks the node to restore an account or a database from the scheduled destination.
type restoreRequest struct {
	Backup string `json:"backup"` // backup ID; empty means the newest
	// Identity is the secret key of an encrypted backup. It is held only in memory, until the job
	// ends.
	Identity string `json:"identity"`
	Address  string `json:"address"` // the account to restore, or else
	Name     string `json:"name"`    // the database to restore
	// Into names the target mailbox or the new database. If empty, the command's default applies.
	Into string `json:"into"`
}

// beginRestore starts the work of `trivet restore --account` or `--database` as a background job.
func (s *Scheduler) beginRestore(ctx context.Context, in restoreRequest) (control.Nothing, error) {
	part, err := s.restorePart(ctx, in)
	if err != nil {
		return control.Nothing{}, err
	}
	repository, err := s.backupsWithKey(ctx, in)
	if err != nil {
		return control.Nothing{}, err
	}
	return control.Nothing{}, s.jobs.Begin(jobRestore, in.Address+in.Name, s.Now,
		func(ctx context.Context, reach func(done, of int64)) (any, error) {
			part.Dir, part.Repository, part.At = s.Dir, repository, in.Backup
			part.Progress = jobProgress{reach: reach}
			result, err := part.restore(ctx)
			if errors.Is(err, backup.ErrKey) {
				err = errors.New("the backup is encrypted for another key")
			}
			return result, err
		})
}

// jobProgress reports to a job how much of a backup was read. It ignores the import that follows.
type jobProgress struct {
	transfer.Silent
	reach func(done, of int64)
}

func (p jobProgress) Restoring(done, of int64) { p.reach(done, of) }
func (p jobProgress) End()                     { p.reach(0, 0) }

// restorePart validates a request before the job starts, so that the caller sees the error.
func (s *Scheduler) restorePart(ctx context.Context, in restoreRequest) (part Part, err error) {
	switch {
	case (in.Address == "") == (in.Name == ""):
		return part, &storage.Error{
			Op:   "restore",
			Kind: storage.KindInvalid,
			Hint: "specify either an account or a database",
		}
	case in.Address != "":
		part.Account, part.Into = in.Address, in.Into
		_, err = s.Store.AccountByAddress(ctx, in.Address)
		return part, err
	}
	if part.Database, part.As = in.Name, in.Into; part.As == "" {
		part.As = in.Name
	}
	_, err = s.Store.DatabaseByName(ctx, part.As)
	if storage.KindOf(err) == storage.KindNotFound {
		return part, nil
	}
	if err == nil {
		err = &storage.Error{
			Op:   "restore as " + part.As,
			Kind: storage.KindExists,
			Hint: "give it another name",
		}
	}
	return part, err
}

// backupsWithKey opens the scheduled destination, with the request's secret key if the selected
// backup is encrypted.
func (s *Scheduler) backupsWithKey(
	ctx context.Context, in restoreRequest,
) (*backup.Repository, error) {
	schedule, repository, _, err := s.scheduledDestination(ctx)
	if err != nil {
		return nil, err
	}
	wanted, err := repository.Find(ctx, in.Backup)
	if err != nil {
		return nil, &storage.Error{Op: "open the backup", Kind: storage.KindNotFound, Err: err}
	}
	if len(wanted.Recipients) == 0 {
		return repository, nil
	}
	keys, err := backup.ParseIdentities([]byte(in.Identity))
	if err != nil {
		return nil, &storage.Error{
			Op:   "open the backup",
			Kind: storage.KindInvalid,
			Hint: "the backup is encrypted: give its secret key, which begins with AGE-SECRET-KEY-1",
		}
	}
	return Open(schedule.Where, &schedule.Access, keys)
}

// restore restores the account or database, and returns the command's JSON result, or nil if
// nothing was restored.
func (p *Part) restore(ctx context.Context) (any, error) {
	if p.Database != "" {
		result, err := p.RestoreDatabase(ctx)
		if err != nil {
			return nil, err
		}
		return result, result.Incomplete()
	}
	result, err := p.RestoreAccount(ctx)
	if err != nil {
		return nil, err
	}
	return result, transfer.Incomplete(result.Imported)
}
