package querymail

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/tz"
	"trivet/internal/feature/querymail/state"
	"trivet/internal/mail/readers"
	"trivet/internal/mail/submit"
	"trivet/internal/storage/question"
	"trivet/storage"
)

const (
	queryTime = 20 * time.Second
	// retryTime is how long after its time a run is tried again if the failure is temporary.
	retryTime = 15 * time.Minute
)

// RunNow mails a query outside its schedule.
func (s *Service) RunNow(ctx context.Context, in state.Schedule) error {
	return explain(s.send(ctx, in, state.Run{Key: in.Key}))
}

// Due returns the schedules that are due, the longest waiting first. That includes those that last
// ran more than a day in the future, when a clock was wrong.
func (s *Service) Due(ctx context.Context) ([]Schedule, error) {
	now := s.Now()
	wrongClock := now.Add(24 * time.Hour)
	all, err := s.Store.Schedules.Active(ctx, now.Add(tz.LargestChange), wrongClock)
	if err != nil {
		return nil, err
	}

	waits := func(in Schedule) bool { return NextRun(in) > now.UnixMilli() && in.Ran <= wrongClock.UnixMilli() }
	return slices.DeleteFunc(all, waits), nil
}

// RunDue mails a query that is due, or tells its owner why not. Times that were missed make one run
// together. After an error the schedule is still due.
func (s *Service) RunDue(ctx context.Context, in state.Schedule) error {
	now := s.Now()
	following, err := next(in.Cron, in.Zone, now)
	run := state.Run{Key: in.Key, Due: in.Due}
	if err == nil {
		run.Next = following.UnixMilli()
		err = explain(s.send(ctx, in, run))
	}
	switch kind := storage.KindOf(err); {
	case err == nil, kind == storage.KindExists:
		return nil
	case ctx.Err() != nil, kind == storage.KindUnknown, kind == storage.KindNoQuorum,
		kind == storage.KindUnavailable && now.Sub(time.UnixMilli(NextRun(in))) < retryTime:
		return err
	}
	const day = 24 * time.Hour
	told := in.Problem != "" && time.UnixMilli(in.Ran).Truncate(day).Equal(now.Truncate(day))
	run.Problem = strings.ToValidUTF8(fmt.Sprintf("%.600s", err), "?")
	in.Problem = run.Problem
	if !told {
		if err := s.Notify(ctx, in); err != nil {
			return err
		}
	}
	return s.Store.Schedules.Finish(ctx, run, nil)
}

// explain gives the errors of SQL and of submission a kind.
func explain(err error) error {
	temporary := false
	if _, typed := errors.AsType[*storage.Error](err); typed || err == nil {
		return err
	} else if e, ok := errors.AsType[*storage.SQLError](err); ok {
		temporary = strings.HasPrefix(string(e.State), "57P")
	} else if e, ok := errors.AsType[*submit.Error](err); ok {
		temporary = e.Code < 500
	}
	if temporary {
		return &storage.Error{Op: "scheduled query", Kind: storage.KindUnavailable, Err: err}
	}
	return invalid("%w", err)
}

// send runs the query and finishes the run with its mail.
func (s *Service) send(ctx context.Context, in state.Schedule, run state.Run) error {
	query, err := s.saved(ctx, in.Key)
	if err != nil {
		return err
	}
	all, err := s.results(ctx, in, query)
	if err != nil {
		return err
	}

	var mail []storage.Delivery
	defer func() {
		for _, d := range mail {
			d.Content.Close()
		}
	}()
	for _, r := range all {
		if run.Rows = r.count; r.count == 0 && in.IfRows {
			continue
		}

		deliveries, err := s.prepare(ctx, in, r)
		if err != nil {
			return err
		}
		mail = append(mail, deliveries...)
	}
	if err := s.Store.Schedules.Finish(ctx, run, mail); err != nil {
		return err
	}

	_ = s.review(ctx, in, query) // the run has succeeded, and the next one reviews again
	return nil
}

func (s *Service) prepare(ctx context.Context, in state.Schedule, r *result) ([]storage.Delivery, error) {
	if len(r.to) == 0 {
		return nil, invalid("all recipients have been removed; name new ones")
	}
	text, err := r.message(in, s.Now())
	submitter, request := s.Submitter(), envelope(in)
	if err != nil || submitter == nil {
		return nil, cmp.Or(err, error(submit.ErrStarting))
	}
	request.To, request.Message = r.to, bytes.NewReader(text)
	return submitter.Prepare(ctx, request)
}

// results runs a query once, and returns its table and its file in each language of the recipients.
func (s *Service) results(ctx context.Context, in state.Schedule, query storage.TeamQuery) (results, error) {
	byReader, err := readers.ByLanguage(ctx, s.Store, in.Account, in.To)
	if err != nil {
		return nil, err
	}
	if len(byReader) == 0 {
		byReader[in.Account] = nil
	}

	var all results
	for _, reader := range slices.Sorted(maps.Keys(byReader)) {
		r, err := newResult(s.Language(ctx, reader))
		if err != nil {
			return nil, err
		}
		r.to = byReader[reader]
		all = append(all, r)
	}

	warning, err := s.ask(ctx, in, query, all)
	for _, r := range all {
		r.warning = warning
	}
	return all, err
}

// ask runs a query with the present rights of its owner. A query without a time zone gets the schedule's.
func (s *Service) ask(ctx context.Context, in state.Schedule, query storage.TeamQuery, to storage.SQLSink) (warning string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, queryTime)
	defer cancel()

	owner, err := s.Store.Account(ctx, in.Account)
	switch {
	case err != nil:
		return "", err
	case owner.Disabled:
		return "", invalid("%s is disabled; enable it first", owner.Address)
	case query.SQL == "" || in.Database == "":
		return "", invalid("%s has no saved query %.100q in %.63q; save it first", owner.Address, in.Name, in.Database)
	}

	reading := question.OfSaved(query)
	reading.Zone = cmp.Or(reading.Zone, in.Zone)
	user := storage.SQLUser{AccountID: owner.ID, Admin: owner.Admin, Mail: true}
	session, err := question.Open(ctx, s.Store, user, in.Database, reading, storage.ConsistencyLinearizable)
	if err != nil {
		return "", err
	}
	defer session.Close()

	sink := &question.WarnedSink{SQLSink: to}
	err = s.Query(ctx, session, query, sink)
	return sink.Warning, err
}
