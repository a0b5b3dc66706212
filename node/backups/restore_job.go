package backups

import (
	"cmp"
	"context"
	"errors"

	"trivet/backup"
	"trivet/node/control"
	"trivet/node/transfer"
	"trivet/storage"
)

// jobRestore is the kind of job that restores a [Part].
const jobRestore = "restore"

// restoreRequest asks the node to restore a [Part] from the scheduled destination.
type restoreRequest struct {
	Backup string `json:"backup"` // as [Part.At]
	// Identity is the secret key of an encrypted backup. It is held only in memory, until the job
	// ends.
	Identity string `json:"identity"`
	Address  string `json:"address"` // the account to restore, or else
	Name     string `json:"name"`    // the database to restore
	// Into names the target mailbox or the new database. If empty, the command's default applies.
	Into string `json:"into"`
	// The other fields are those of [Part].
	Site        string `json:"site"`
	To          string `json:"to"`
	Missing     bool   `json:"missing"`
	Folder      string `json:"folder"`
	Calendar    string `json:"calendar"`
	AddressBook string `json:"address_book"`
}

// beginRestore starts the work of a partial `trivet restore` as a background job.
func (s *Scheduler) beginRestore(ctx context.Context, in restoreRequest) (control.Nothing, error) {
	part, err := s.restorePart(ctx, in)
	if err != nil {
		return control.Nothing{}, err
	}
	repository, err := s.backupsWithKey(ctx, in)
	if err != nil {
		return control.Nothing{}, err
	}
	return control.Nothing{}, s.jobs.Begin(jobRestore, in.Address+in.Name+in.Site, s.Now,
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
	part = Part{Plain: true, // the scheduled destination has this cluster's own data
		Account: in.Address, Into: in.Into, Database: in.Name, Site: in.Site, To: in.To,
		Missing: in.Missing, Folder: in.Folder, Calendar: in.Calendar, AddressBook: in.AddressBook, revives: true}
	if in.Name != "" {
		part.Into, part.As = "", cmp.Or(in.Into, in.Name)
	}
	switch err := part.Check(); {
	case err != nil:
		return part, control.Invalid("restore", "%w", err)
	case in.Address+in.Name+in.Site == "":
		return part, control.Invalid("restore", "specify an account, a database or a site")
	case in.Site != "", in.Address != "" && in.To == "":
		return part, nil
	case in.Address != "":
		address, err := s.Store.People.CurrentName(ctx, in.To)
		if err == nil {
			_, err = s.Store.AccountByAddress(ctx, address)
		}
		return part, err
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
	schedule, repository, err := s.readableDestination(ctx)
	if err != nil {
		return nil, err
	}
	wanted, err := (&Part{Repository: repository, At: in.Backup}).locate(ctx)
	if err != nil && !errors.Is(err, backup.ErrKey) {
		return nil, &storage.Error{Op: "open the backup", Kind: storage.KindNotFound, Err: err}
	}
	if err == nil && len(wanted.Backup.Recipients) == 0 && in.Identity == "" {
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

// restore restores the part, and returns the command's JSON result, or nil if
// nothing was restored.
func (p *Part) restore(ctx context.Context) (any, error) {
	if p.Site != "" {
		return p.RestoreSite(ctx)
	}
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
	return struct {
		RestoredAccount
		Revived string `json:"revived"`
	}{result, p.revived}, transfer.Incomplete(result.Imported)
}
