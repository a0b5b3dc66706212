// Package querymail mails the results of saved queries on a schedule.
//
// A query runs with the rights that its owner has at that time, and its result is submitted as the
// owner's mail. One command stores that mail and advances the schedule, so no failover sends it twice.
//
// A schedule belongs to its database. It waits while that is dropped, returns with database restore, also
// under a new name, and never passes to another database of the same name.
//
// Its feature.Part, with the operations and findings, is in node/automation, and its pages in web/automation.
package querymail

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/querymail/state"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// The types of the state that callers use.
type (
	Key      = state.Key
	Schedule = state.Schedule
)

const maxRecipients = 20

// Service sets and runs schedules.
type Service struct {
	Store *storage.Store
	Now   func() time.Time
	// Query runs a saved query as the console shows it, and refuses one that writes.
	Query func(context.Context, storage.SQLSession, storage.TeamQuery, storage.SQLSink) error
	// Submitter returns nil while the node starts.
	Submitter func() *submit.Service
	// Language returns the language of an account's mail.
	Language func(ctx context.Context, account int64) Language
	// Notify tells the owner of a schedule's Problem.
	Notify func(context.Context, state.Schedule) error
	// NotifyOfReadings tells the owner that the shell would give the query another answer.
	NotifyOfReadings func(context.Context, state.Schedule) error
}

// Language is a language tag with its translations.
type Language struct {
	Tag string
	T   func(key string, args ...any) string
}

func invalid(format string, args ...any) error {
	return &storage.Error{Op: "scheduled query", Kind: storage.KindInvalid, Err: fmt.Errorf(format, args...)}
}

// Set stores a schedule after trying its query and its recipients. If sql is not empty, that is saved
// as the query.
func (s *Service) Set(ctx context.Context, in state.Schedule, sql string, paused bool) error {
	_, err := s.SetWithQuery(ctx, in, QueryChange{SQL: sql}, paused)
	return err
}

// SetWithQuery is like Set, and also returns what the caller should know about the query's answer.
func (s *Service) SetWithQuery(ctx context.Context, in state.Schedule, to QueryChange, paused bool) (warning string, _ error) {
	if in.Detached {
		return "", invalid("%s", in.Problem)
	}
	in.Zone, in.Cron, in.Due = cmp.Or(in.Zone, "UTC"), strings.Join(strings.Fields(in.Cron), " "), 0
	due, err := next(in.Cron, in.Zone, s.Now())
	if err != nil {
		return "", err
	}
	if in.To, err = recipients(in); err != nil {
		return "", err
	}

	stored, err := s.saved(ctx, in.Key)
	if err != nil {
		return "", err
	}
	query, err := s.changed(ctx, in, stored, to)
	if err != nil {
		return "", err
	}

	if !paused {
		in.Due = due.UnixMilli()
		if warning, err = s.try(ctx, in, query); err != nil {
			return "", err
		}
	}
	if to.Dialect == "" {
		warning = strings.Trim(warning+"; "+s.nameDialect(ctx, in, stored, query), "; ")
	}

	if query != stored {
		if err := s.Store.SaveTeamQuery(ctx, in.Database, query); err != nil {
			return "", err
		}
	}
	return warning, s.Store.Schedules.Set(ctx, in)
}

// Restore stores a schedule that was removed. Unlike Set it does not try the query, which may have failed before too.
func (s *Service) Restore(ctx context.Context, in Schedule, paused bool) error {
	if err := s.Set(ctx, in, "", true); err != nil || paused {
		return err
	}

	stored, err := s.Get(ctx, in.Key)
	if err != nil {
		return err
	}
	return s.Resume(ctx, stored)
}

// Restored returns the schedules that a restore or a copy has paused.
func (s *Service) Restored(ctx context.Context) ([]Schedule, error) {
	all, err := s.Store.Schedules.List(ctx, 0)
	return slices.DeleteFunc(all, func(q Schedule) bool { return !q.AwaitsActivation() }), err
}

// Resume lets a schedule run from its next time. It makes up for no missed run.
func (s *Service) Resume(ctx context.Context, in Schedule) error {
	due, err := next(in.Cron, in.Zone, s.Now())
	if err != nil {
		return err
	}

	in.Due = due.UnixMilli()
	return s.Store.Schedules.Set(ctx, in)
}

// Get returns one schedule.
func (s *Service) Get(ctx context.Context, k Key) (Schedule, error) {
	return s.Store.Schedules.Get(ctx, k)
}

// recipients returns the canonical recipients of a schedule, by default its owner.
func recipients(in state.Schedule) (list []string, _ error) {
	if len(in.To) == 0 {
		return []string{in.Address}, nil
	} else if len(in.To) > maxRecipients {
		return nil, invalid("name at most %d recipients, or a group", maxRecipients)
	}
	for _, address := range in.To {
		local, domain, err := storage.CanonicalAddress(address)
		if err != nil {
			return nil, err
		}
		list = append(list, local+"@"+domain)
	}
	return list, nil
}

// saved returns an account's own saved query, whose SQL is empty if there is none. A shared query
// is never used, because its author could change what it reads.
func (s *Service) saved(ctx context.Context, k state.Key) (storage.TeamQuery, error) {
	all, err := s.Store.TeamQueries(ctx, k.Account, k.Database)
	for _, q := range all {
		if q.Account == k.Account && q.Name == k.Name {
			return q, nil
		}
	}
	return storage.TeamQuery{Account: k.Account, SavedQuery: storage.SavedQuery{Name: k.Name}}, err
}

// try returns the warning or the error that a run would have now.
func (s *Service) try(ctx context.Context, in state.Schedule, query storage.TeamQuery) (warning string, _ error) {
	all, err := s.results(ctx, in, query)
	if err != nil {
		return "", explain(err)
	}
	submitter := s.Submitter()
	if submitter == nil {
		return "", explain(submit.ErrStarting)
	}
	return all[0].warning, explain(submitter.Check(ctx, envelope(in)))
}

func envelope(in state.Schedule) submit.Request {
	return submit.Request{User: submit.User{ID: in.Account, Address: in.Address}, Via: "SQL",
		Sender: in.Address, To: in.To, Alert: true}
}
