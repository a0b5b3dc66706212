package database

import (
	"context"
	"strings"
	"sync"
	"time"
)

// Statements outside of a transaction run on the node that leads, whichever a
// client asked: two nodes that execute on the same version would conflict all
// the time. A transaction that a client began runs where it is. When it lost
// against others before, the single statements wait for it, for a moment.

// Answer is what became of a [Job] that another node ran.
type Answer struct {
	Result JobResult `cbor:"1,keyasint"`
	Err    *Error    `cbor:"2,keyasint,omitempty"`
}

// refusesPragma reports whether the job failed for a pragma, which this node may know though a
// leader of an older release does not.
func (a Answer) refusesPragma() bool {
	return a.Err != nil && a.Err.State == StateDenied && strings.HasPrefix(a.Err.Message, "PRAGMA ")
}

// Bounds of a [Database.Hold].
const (
	// A transaction that lost against others has single statements wait for it when it is begun again: for
	// half as long again as it took, but at least HoldTime, and at most MaxHold.
	HoldTime = 250 * time.Millisecond
	MaxHold  = 2 * time.Second
	// holdPatience is how long such a transaction waits for them at most, before
	// it goes on without.
	holdPatience = 5 * time.Second
)

// Here runs jobs on this node, whoever leads, and returns what became of each.
func (d *Database) Here(ctx context.Context, jobs []Job) []Answer {
	queued, memory := make([]*job, len(jobs)), &Reservation{}
	defer memory.Release()
	for i, in := range jobs {
		queued[i] = &job{Job: in, ctx: ctx, here: true, done: make(chan struct{}), memory: memory}
		if in.Background {
			queued[i].ctx = d.engine.Background(ctx)
		}
		if err := d.enqueue(queued[i]); err != nil {
			queued[i].finish(err)
		}
	}
	answers := make([]Answer, len(jobs))
	for i, j := range queued {
		<-j.done
		if answers[i].Result = j.result; j.err != nil {
			answers[i].Err = asError(ctx, j.err)
		}
	}
	return answers
}

// elsewhere has the node that leads run what can be, and returns the jobs that
// are to be run here.
func (d *Database) elsewhere(batch []*job) (here []*job) {
	var away []*job
	for _, j := range batch {
		if j.here || j.ctx.Err() != nil {
			here = append(here, j)
		} else {
			away = append(away, j)
		}
	}
	if len(away) == 0 {
		return batch
	}
	jobs := make([]Job, len(away))
	for i, j := range away {
		jobs[i] = j.Job
		jobs[i].Background = turnOf(j.ctx) != nil
	}
	answers, asked, err := d.host.RunElsewhere(context.WithoutCancel(away[0].ctx), jobs)
	if !asked {
		return batch
	}
	if err == nil && len(answers) != len(away) {
		err = fail(StateUnknown, "", "the node that leads gave %d answers to %d questions", len(answers), len(away))
	}
	for i, j := range away {
		switch {
		case err != nil:
			j.finish(err)
		case answers[i].refusesPragma():
			here = append(here, j)
		case answers[i].Err != nil:
			j.finish(answers[i].Err)
		default:
			j.result = answers[i].Result
			for k := range j.result.Outcomes {
				j.result.Outcomes[k].Text = j.Statements[k].SQL
			}
			if err := j.keepRows(); err != nil {
				j.finish(fail(StateUnknown, "return less of each row", "it was done, but its rows are lost: %v", err))
				continue
			}
			j.finish(nil)
		}
	}
	return here
}

// Hold keeps single statements from running on this node until release is
// called, for most at the most. An error says that it could not be had soon.
func (d *Database) Hold(ctx context.Context, most time.Duration) (release func(), err error) {
	patience := time.NewTimer(holdPatience)
	defer patience.Stop()
	select {
	case d.gate <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-patience.C:
		return nil, fail(StateConflict, "", "others are at it all the time")
	}
	open := sync.OnceFunc(func() { <-d.gate })
	timer := time.AfterFunc(min(most, MaxHold), open)
	return func() { timer.Stop(); open() }, nil
}

// hold is Hold on the node that leads, for a transaction that took so long when it lost.
func (d *Database) hold(ctx context.Context, took time.Duration) (release func(), had bool) {
	most := min(max(took+took/2, HoldTime), MaxHold)
	release, asked := d.host.HoldElsewhere(ctx, most)
	if !asked {
		var err error
		if release, err = d.Hold(ctx, most); err != nil {
			release = nil
		}
	}
	if release == nil {
		return func() {}, false // it tries its luck
	}
	return release, true
}

func asError(ctx context.Context, err error) *Error {
	if e, ok := clientError(ctx, err).(*Error); ok {
		return e
	}
	return &Error{State: StateOf(err), Message: err.Error(), Err: err}
}
