package fetch

import (
	"context"
	"fmt"
	"time"

	"trivet/internal/auth/remoteauth"
	"trivet/internal/base/printable"
	"trivet/internal/feature/fetch/state"
	"trivet/storage"
)

const (
	maxPasses  = 16 // at a time; an account has only one, so that it cannot hold up the others
	notifyAt   = 3  // failures in a row
	maxBackoff = time.Hour
	storeRetry = 10 * time.Second
)

// StartDue starts passes over the sources that are due. They end with ctx. The leader calls it
// periodically.
func (s *Service) StartDue(ctx context.Context) {
	s.mu.Lock() // also while reading, or a pass that ends meanwhile would be repeated
	defer s.mu.Unlock()
	due, err := s.state.Due(ctx)
	if err != nil && ctx.Err() == nil {
		s.cfg.Log.Warn("cannot list the accounts to fetch from", "error", err)
	}
	for _, source := range due {
		if s.busy[source.Account] || len(s.busy) == maxPasses {
			continue
		}
		s.busy[source.Account] = true
		s.passes.Go(func() {
			s.run(ctx, source)
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.busy, source.Account)
		})
	}
}

// Wait waits for the running passes.
func (s *Service) Wait() { s.passes.Wait() }

// run makes a pass and records its outcome.
func (s *Service) run(ctx context.Context, source Source) {
	more, err := s.fetch(ctx, &source)
	if ctx.Err() != nil || storage.KindOf(err) == storage.KindExists {
		return // the source is still due
	}
	if source.Status = s.statusAfter(source, more, err); source.Failures == notifyAt {
		if err := s.cfg.Notify(ctx, source); err != nil {
			s.cfg.Log.Warn("cannot report that fetching fails", "account", source.Address, "error", err)
			source.Failures-- // try again after the next pass
		}
	}
	if err := s.state.Finish(ctx, source.Ref, source.Status); err != nil {
		s.cfg.Log.Warn("cannot record the result of fetching", "account", source.Address, "error", err)
		select { // spare the other server
		case <-ctx.Done():
		case <-time.After(storeRetry):
		}
	}
}

// statusAfter returns the status of a source after a pass that has ended with err.
func (s *Service) statusAfter(source Source, more bool, err error) (next state.Status) {
	if more {
		return next
	}
	pause := time.Duration(source.Minutes) * time.Minute
	if err != nil {
		next.Problem, next.Failures = problemOf(err), source.Failures+1
		next.Detail = printable.Escape(fmt.Sprintf("%.1000s", remoteauth.Redact(err.Error(), source.Password)))
		if source.Problem == ProblemSkipped && source.Failures >= notifyAt && next.Detail != source.Detail {
			next.Failures = 1 // the owner has been told of something else
		}
		if next.Problem != ProblemSkipped {
			pause = max(pause, min(pause*time.Duration(next.Failures), maxBackoff))
		}
	}
	next.Due = s.cfg.Now().Add(pause).UnixMilli()
	return next
}
