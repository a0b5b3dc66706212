package backups

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"trivet/backup"
	"trivet/internal/storage/restore"
	"trivet/node/control"
	"trivet/storage"
	"trivet/web"
)

// maxOwnCopies limits the restored copies of an account that may not create databases.
const maxOwnCopies = 3

// copySuffix matches the end of the name of a restored copy.
var copySuffix = regexp.MustCompile(`_\d{8}_\d{6}$`)

// console serves the SQL console's requests for earlier states of databases.
type console struct{ *Scheduler }

// Console returns the restores that the SQL console offers.
func (s *Scheduler) Console() restore.Databases { return console{s} }

func owns(address string, d storage.Database) bool {
	return address != "" && d.Owner == address || slices.ContainsFunc(d.Grants,
		func(g storage.DatabaseGrant) bool { return g.Address == address && g.Privilege == "own" })
}

// authorize returns an account and a database that it may restore, and how many copies it has.
func (c console) authorize(
	ctx context.Context, account int64, name string,
) (a storage.Account, d storage.Database, copies int, err error) {
	if a, err = c.Store.Account(ctx, account); err != nil {
		return a, d, 0, err
	}
	all, err := c.Store.Databases(ctx, false)
	for _, other := range all {
		if other.Name == name && (a.Admin || owns(a.Address, other)) {
			d = other
		}
		if other.Owner == a.Address && copySuffix.MatchString(other.Name) {
			copies++
		}
	}
	if err == nil && d.ID == 0 {
		err = &storage.Error{Op: "restore database " + name, Kind: storage.KindNotFound}
	}
	return a, d, copies, err
}

func copyJob(a storage.Account, d storage.Database) string { return fmt.Sprint("copy ", a.ID, d.ID) }

// History implements [restore.Databases].
func (c console) History(ctx context.Context, account int64, name string) (restore.History, error) {
	a, d, _, err := c.authorize(ctx, account, name)
	if err != nil {
		return restore.History{}, err
	}
	status, err := c.Status(ctx)
	job := c.jobs.Last(copyJob(a, d))
	return restore.History{From: status.Restorable.From, Until: status.Restorable.Until,
		Encrypted: len(status.Schedule.Recipients) > 0,
		Copy:      job.Subject, Running: job.Subject != "" && job.Ended.IsZero(), Error: job.Error}, err
}

// CopyAsOf implements [restore.Databases].
// A node runs one long job at a time, so meanwhile it refuses other copies, and the administration's
// restores, checks, imports and repairs.
func (c console) CopyAsOf(ctx context.Context, account int64, name string, at time.Time, key string) error {
	if err := c.ReadBarrier(ctx); err != nil {
		return err
	}
	a, d, copies, err := c.authorize(ctx, account, name)
	if err != nil {
		return err
	}
	if !a.Admin && copies >= maxOwnCopies {
		return refuseCopy("copies", copies)
	}
	part := &Part{Dir: c.Dir, Database: name, To: d.Owner, requester: a, Plain: true, // its own data
		As: fmt.Sprintf("%.47s_%s", name, at.Format("20060102_150405"))}
	if !a.Admin {
		part.To = a.Address
	}
	if _, err := c.Store.DatabaseByName(ctx, part.As); err == nil {
		return refuseCopy("exists", part.As)
	}
	if part.Repository, part.At, err = c.openAsOf(ctx, at, key); err != nil {
		return err
	}
	if at.Add(time.Second).Before(d.Created) {
		return control.Invalid("restore database "+name, "the database did not exist at that time; choose a later time")
	}
	return c.jobs.Begin(copyJob(a, d), part.As, c.Now,
		func(ctx context.Context, reach func(done, of int64)) (any, error) {
			part.Progress = jobProgress{reach: reach}
			result, err := part.restore(ctx)
			if _, typed := errors.AsType[*storage.Error](err); err != nil && result == nil && !typed && !a.Admin &&
				!errors.Is(err, backup.ErrKey) && !errors.Is(err, backup.ErrRange) { // it may name the destination
				c.Log.Warn("cannot restore a copy of a database", "database", name, "error", err)
				err = errors.New("the backup cannot be read; ask an administrator")
			}
			return result, err
		})
}

func refuseCopy(reason string, args ...any) error {
	return control.Invalid("restore a copy", "%w", web.NewPhrase("continuous."+reason, args...))
}

// openAsOf opens the scheduled destination, and returns the selector of a time in this cluster's log.
func (c console) openAsOf(ctx context.Context, at time.Time, key string) (*backup.Repository, string, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return nil, "", err
	}
	// The log may reach further than a follower knows, so the restore itself checks the end.
	if from := status.Restorable.From; from.IsZero() || at.Before(from) || at.After(time.Now()) {
		return nil, "", refuseCopy("outside")
	}
	schedule, repository, err := c.readableDestination(ctx)
	if err == nil && len(schedule.Recipients) > 0 {
		var keys backup.Keys
		if keys, err = backup.ParseIdentities([]byte(key)); err != nil {
			return nil, "", refuseCopy("key")
		}
		repository, err = Open(schedule.Where, &schedule.Access, keys)
	}
	return repository, status.Placed.Backup.ID + "@" + at.Format(time.RFC3339), err
}

// checkRequester refuses a restore from the console unless old is the same database as today's, and
// the requester owned it then too.
func (p *Part) checkRequester(e *excerpt, old storage.Database) error {
	refusal := &storage.Error{Op: "restore database " + p.Database, Kind: storage.KindDenied}
	switch a := p.requester; {
	case a.ID == 0:
		return nil
	case !sameDatabase(e.database)(old):
		refusal.Kind, refusal.Hint = storage.KindNotFound, "the database did not exist at that time; choose a later time"
	case a.Admin || e.people.now[a.ID].ID == a.ID && owns(e.people.then[a.ID].Address, old):
		return nil
	default:
		refusal.Hint = "you did not own it at that time; ask an administrator"
	}
	return refusal
}
