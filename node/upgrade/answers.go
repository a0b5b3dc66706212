package upgrade

import (
	"context"
	"errors"

	"trivet/internal/feature/encryption"
	"trivet/internal/node/answers"
	"trivet/internal/storage/reserve"
)

// planComparison sets u.queries, or says in r why they are not compared. This release has restored the copy.
func (u *Upgrade) planComparison(ctx context.Context, r *Result) {
	queries, err := u.listQueries(ctx)
	switch {
	case err != nil:
		r.omitAll(err)
	case len(queries) == 0:
	case u.CompareTime <= 0:
		r.omitAll(errors.New("--compare-time is 0"))
	default:
		u.queries = queries
	}
}

// omitAll records that no answers are compared.
func (r *Result) omitAll(reason error) {
	r.NotCompared = []string{oneLine("views and saved queries", reason)}
}

// listQueries reads the views and saved queries from the copy.
func (u *Upgrade) listQueries(ctx context.Context) (all []answers.Query, err error) {
	if u.trialKey != nil {
		if err := encryption.OpenWithKey(string(u.copy()), u.trialKey); err != nil {
			return nil, err
		}
	}

	store, err := openStopped(u.copy())
	if err != nil {
		return nil, err
	}
	defer store.Close()
	defer translateSQL(ctx, store)()

	return answers.List(ctx, store)
}

// compareAnswers adds to r what the two releases answer differently. The new one has restored the copy from the
// backup id. What prevents the comparison is reported in r, and does not fail the check.
func (u *Upgrade) compareAnswers(ctx context.Context, r *Result, disk reserve.Disk, id string) {
	old, done, err := u.oldBinary(ctx, r.Release)
	if err != nil {
		r.omitAll(err)
		return
	}
	defer done()
	u.say("comparing the answers of %v and %v", old.Release, r.Release)

	logins := map[string]string{}
	startNew := func(ctx context.Context) (answers.Node, error) {
		return u.serveCopy(ctx, binary{u.Binary, r.Release}, logins)
	}
	startOld := func(ctx context.Context) (answers.Node, error) {
		clear(logins)
		if err := u.restore(ctx, old.path, &id, "--trial"); err != nil { // every release since 0.3.0 knows this name
			return answers.Node{}, err
		}
		return u.serveCopy(ctx, old, logins)
	}

	var report answers.Report
	err = disk.Guard(ctx, u.Work, func(ctx context.Context) (err error) {
		report, err = answers.Compare(ctx, u.queries, startOld, startNew, u.CompareTime)
		return err
	})
	if err != nil {
		r.omitAll(err)
		return
	}

	r.Changes = append(r.Changes, report.Differences...)
	r.Compared, r.NotCompared = report.Compared, report.NotCompared
}
