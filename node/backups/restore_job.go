package backups

import (
	"context"
	"errors"

	"trivet/backup"
	"trivet/node/control"
	"trivet/node/transfer"
	"trivet/storage"
)

// jobRestore is the kind of job that brings a mailbox or a database back.
const jobRestore = "restore"

// restoreRequest asks the node for a part of a backup in the place of the schedule.
type restoreRequest struct {
	Backup string `json:"backup"` // its ID; empty: the newest
	// Identity is the secret key of an encrypted backup. It is in memory until the job ends, and
	// nowhere else.
	Identity string `json:"identity"`
	Address  string `json:"address"` // of the account whose mail it is about, or:
	Name     string `json:"name"`    // of the database
	// mailbox, or name of the new database; empty: as the command chooses it
	Into string `json:"into"`
}

// beginRestore does what `trivet restore --account` and `--database` do, for who does not wait.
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

// jobProgress tells a job how much of a backup was read. What follows is not counted.
type jobProgress struct {
	transfer.Silent
	reach func(done, of int64)
}

func (p jobProgress) Restoring(done, of int64) { p.reach(done, of) }
func (p jobProgress) End()                     { p.reach(0, 0) }

// restorePart checks what is asked for while somebody is there to read what is wrong with it.
func (s *Scheduler) restorePart(ctx context.Context, in restoreRequest) (part Part, err error) {
	switch {
	case (in.Address == "") == (in.Name == ""):
		return part, &storage.Error{
			Op:   "restore",
			Kind: storage.KindInvalid,
			Hint: "say which account or which database",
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

// backupsWithKey opens the place of the schedule, and the backup with the key that came along.
func (s *Scheduler) backupsWithKey(
	ctx context.Context, in restoreRequest,
) (*backup.Repository, error) {
	schedule, repository, _, err := s.scheduledPlace(ctx)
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
			Hint: "it is encrypted: give the secret key for it, which begins with AGE-SECRET-KEY-1",
		}
	}
	return Open(schedule.Where, &schedule.Access, keys)
}

// restore returns what the command prints as JSON, or nil if nothing came back.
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
