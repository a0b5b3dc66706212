package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/feature"
	"trivet/internal/feature/level"
	"trivet/storage"
	"trivet/storage/engine"
)

// PassOn gives colleagues the shared calendars, address books and queries of an account that is about to be removed
// or erased, and describes them.
func (d *Directory) PassOn(ctx context.Context, address string) ([]string, error) {
	a, err := d.Store.AccountByAddress(ctx, address)
	if err != nil || d.Calendars == nil { // the removal reports the error
		return nil, nil
	}

	var queries []string
	collections, err := d.Calendars.OnBehalfOf(a).LeaveToColleagues(ctx)
	if err == nil {
		queries, err = d.passOnQueries(ctx, a)
	}
	if err != nil {
		return nil, fmt.Errorf("%s stays, because colleagues would lose what it shares: %w", address, err)
	}
	return append(collections, queries...), nil
}

// AfterPassing adds to the error of a removal what [Directory.PassOn] has done all the same.
func AfterPassing(passed []string, err error) error {
	if err == nil || len(passed) == 0 {
		return err
	}

	failure := storage.Error{Kind: storage.KindOf(err), Err: err}
	if typed, is := errors.AsType[*storage.Error](err); is {
		failure = *typed
	}
	failure.Hint = strings.TrimPrefix(failure.Hint+"; colleagues keep what has passed to them: "+strings.Join(passed, "; "), "; ")
	return &failure
}

// sharedQuery is a saved query that the users of its database see.
type sharedQuery struct {
	storage.TeamQuery
	database string
}

func (d *Directory) passOnQueries(ctx context.Context, a storage.Account) (passed []string, _ error) {
	all, err := feature.Query(ctx, d.Store, `SELECT d.name, q.name, sql, view FROM saved_query q
		JOIN database d ON d.id = q.shared_in WHERE q.account_id = ?1 AND d.dropped = 0
		AND (?2 OR d.owner_id = ?1 OR d.id IN (SELECT database_id FROM database_grant WHERE account_id = ?1)) ORDER BY 1, 2`,
		func(st *sqlite.Stmt) (q sharedQuery) {
			q.database, q.Name, q.SQL, q.View = st.ColumnText(0), st.ColumnText(1), st.ColumnText(2), st.ColumnText(3)
			q.Account = a.ID
			return q
		}, a.ID, a.Admin)
	if err != nil {
		return nil, err
	}

	for _, q := range all {
		heir, err := d.passOnQuery(ctx, q)
		if err != nil {
			return nil, fmt.Errorf("hand over the query %q: %w", q.Name, err)
		}
		if heir != "" {
			passed = append(passed, fmt.Sprintf("the query %q of the database %s, which %s now shares", q.Name, q.database, heir))
		}
	}
	return passed, nil
}

// passOnQuery returns the user of the database who now shares a query, or "" if there is no user. That is the one with
// the most rights who has room for it.
func (d *Directory) passOnQuery(ctx context.Context, q sharedQuery) (string, error) {
	heirs, err := feature.Query(ctx, d.Store, `SELECT a.id, a.address FROM database d JOIN account a
		LEFT JOIN database_grant g ON g.database_id = d.id AND g.account_id = a.id
		WHERE d.name = ?1 AND d.dropped = 0 AND (a.id = d.owner_id OR g.privilege) AND a.id <> ?2 AND NOT a.disabled AND NOT a.service
		ORDER BY a.id <> d.owner_id, g.privilege DESC, a.id`, func(st *sqlite.Stmt) storage.Account {
		return storage.Account{ID: st.ColumnInt64(0), Address: st.ColumnText(1)}
	}, q.database, q.Account)

	for _, heir := range heirs {
		if err = d.shareAs(ctx, q, heir); err == nil {
			return heir.Address, d.Store.SaveTeamQuery(ctx, q.database, q.TeamQuery) // no longer shared
		}
		if storage.KindOf(err) != storage.KindOverQuota {
			break
		}
	}
	return "", err
}

// shareAs saves a copy of a query for an heir, under a name that the heir does not use, and at the same level.
func (d *Directory) shareAs(ctx context.Context, q sharedQuery, heir storage.Account) error {
	own, err := d.Store.SavedQueries(ctx, heir.ID, q.database)
	if err != nil {
		return err
	}
	original, err := d.levelOf(ctx, q)
	if err != nil {
		return err
	}

	isTaken := func(other storage.SavedQuery) bool { return other.Name == q.Name }
	for name, n := q.Name, 2; slices.ContainsFunc(own, isTaken); n++ {
		q.Name = fmt.Sprintf("%s (%d)", engine.Clip(name, 90), n)
	}

	q.Account, q.Shared = heir.ID, true
	if err := d.Store.SaveTeamQuery(ctx, q.database, q.TeamQuery); err != nil {
		return err
	}
	saved, err := d.levelOf(ctx, q)
	if err != nil || saved.Level == original.Level {
		return err
	}
	return d.Store.Levels.Restore(ctx, saved.Key, original.Level)
}

func (d *Directory) levelOf(ctx context.Context, q sharedQuery) (level.Program, error) {
	all, err := d.Store.Levels.OfAccount(ctx, "saved-query", q.Account)
	if i := slices.IndexFunc(all, func(p level.Program) bool { return p.Label == q.database+": "+q.Name }); i >= 0 {
		return all[i], nil
	}
	return level.Program{}, err
}
