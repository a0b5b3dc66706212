package sqlmail

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
)

// A task is one kind of work for a database. Each has its own goroutine on the leader, so that a slow
// trigger or a locked row holds up nothing else.
type task struct {
	name  string
	cause state.Cause
	pause time.Duration // the least time between two passes, during which work collects
	busy  time.Duration // replaces pause after a pass with several messages, for larger batches
	run   func(*pass, context.Context) error
}

var tasks = [...]task{
	{"send", state.Committed, 2 * time.Millisecond, 40 * time.Millisecond, (*pass).sendImmediate},
	{"schedule", state.Committed, 50 * time.Millisecond, 0, (*pass).sendScheduled},
	{"write back", state.Resulted, 20 * time.Millisecond, 400 * time.Millisecond, (*pass).writeBack},
	{"receive", state.Arrived, 0, 0, (*pass).receive},
	{"prune", state.Configured, time.Hour, 0, (*pass).prune},
}

const (
	superviseEvery = 250 * time.Millisecond
	retryAfter     = time.Second
	idleAfter      = time.Minute // finds the changes that wake nobody, such as a restored account
)

// worker runs the tasks of one database.
type worker struct {
	*Service
	database int64
	wake     []chan struct{}
	stop     context.CancelFunc
	loops    loopGuard // only for the task that receives
}

// pass is one run of a task.
type pass struct {
	*worker
	link       state.Link
	again      time.Duration // when the next pass is due without a wake
	seen, done int           // messages
}

// Run does the leader's work until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var running sync.WaitGroup
	defer running.Wait()
	configured := make(chan struct{}, 1)
	s.state.OnWake(func(w state.Wake) {
		if found, ok := s.workers.Load(w.Database); ok {
			found.(*worker).notify(w.Cause)
		} else if w.Cause == state.Configured {
			signal(configured)
		}
	})
	running.Go(func() {
		for wait(ctx, nil, retryAfter) {
			if s.cfg.Leads() {
				s.sendDue(ctx)
			}
		}
	})
	for wait(ctx, configured, superviseEvery) {
		if !s.cfg.Leads() {
			s.supervise(ctx, nil, &running)
		} else if linked, err := s.state.Linked(ctx); err == nil {
			s.supervise(ctx, linked, &running)
		}
	}
}

// supervise starts and stops workers, so that exactly the given databases have one.
func (s *Service) supervise(ctx context.Context, databases []int64, running *sync.WaitGroup) {
	slices.Sort(databases)
	for id, w := range s.workers.Range {
		if _, wanted := slices.BinarySearch(databases, id.(int64)); !wanted {
			w.(*worker).stop()
			s.workers.Delete(id)
		}
	}
	for _, id := range databases {
		if _, has := s.workers.Load(id); has {
			continue
		}
		ctx, stop := context.WithCancel(ctx)
		w := &worker{Service: s, database: id, stop: stop}
		for range tasks {
			w.wake = append(w.wake, make(chan struct{}, 1))
		}
		s.workers.Store(id, w)
		for i, t := range tasks {
			running.Go(func() { w.repeat(ctx, t, w.wake[i]) })
		}
	}
}

func (w *worker) notify(cause state.Cause) {
	for i, t := range tasks {
		if cause == t.cause || cause == state.Configured {
			signal(w.wake[i])
		}
	}
}

func (w *worker) repeat(ctx context.Context, t task, wake <-chan struct{}) {
	for {
		p, began, pause := pass{worker: w, again: idleAfter}, time.Now(), t.pause
		if err := p.do(ctx, t); err != nil {
			w.cfg.Logger.Debug("mail of a database waits", "database", p.link.Name, "task", t.name, "error", err)
			p.again = retryAfter
		}
		if p.done > 1 {
			pause = t.busy
		} else if p.again < idleAfter || p.seen > 10*state.Page { // rows that must wait get a fifth of the time
			pause = max(pause, min(4*time.Since(began), 5*time.Second))
		}
		if !wait(ctx, nil, pause) || !wait(ctx, wake, p.again) {
			return
		}
	}
}

// do runs a task, and records its problem for the database's owner.
func (p *pass) do(ctx context.Context, t task) (err error) {
	if p.link, err = p.state.Link(ctx, p.database); err != nil || p.link.Name == "" {
		return err
	}
	problem := ""
	if err = t.run(p, ctx); err != nil {
		problem = Explain(err)
	}
	return errors.Join(err, p.state.NoteProblem(ctx, p.link, t.name, problem))
}

// recoverTo makes a panic the error of one message, which would otherwise crash each leader in turn.
func recoverTo(err *error) {
	if cause := recover(); cause != nil {
		*err = invalid("internal error: %v", cause)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// wait waits for a signal or a timeout, and reports whether ctx is still alive.
func wait(ctx context.Context, c <-chan struct{}, timeout time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-c:
	case <-time.After(timeout):
	}
	return ctx.Err() == nil
}

// hasState reports whether err has an SQLSTATE with one of the prefixes.
func hasState(err error, prefixes ...string) bool {
	e, ok := errors.AsType[*storage.SQLError](err)
	return ok && slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(string(e.State), p) })
}

// locked reports whether a write has met another transaction.
func locked(err error) bool { return hasState(err, "55P03", "40P01", "40001") }

// refused reports whether a statement has failed by the database's schema, data or triggers, and not
// for a reason that passes by itself.
func refused(err error) bool {
	return hasState(err, "") && !hasState(err, "08", "3D", "40", "531", "533", "55P03", "57P", "58", "XX")
}
