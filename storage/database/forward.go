package database

import (
	"cmp"
	"context"
	"sync"
	"time"
)

// Autocommit statements are forwarded to the leader, because two nodes that execute on the same
// version would conflict constantly. A private transaction runs on the client's node. After it
// has lost a conflict, its retry briefly holds the leader's write lock.

// Answer is the result of a [Job] that another node executed.
type Answer struct {
	Result JobResult   `cbor:"1,keyasint"`
	Err    *Error      `cbor:"2,keyasint,omitempty"`
	Step   *stepResult `cbor:"3,keyasint,omitempty"`
}

// Limits of [Database.Hold].
const (
	// A transaction that is retried after a conflict holds the write lock for 1.5 times its
	// previous duration, but at least HoldTime and at most MaxHold.
	HoldTime = 250 * time.Millisecond
	MaxHold  = 2 * time.Second
	// holdTimeout is how long a transaction waits for the lock before it proceeds without.
	holdTimeout = 5 * time.Second
)

// Here executes jobs on this node, even if it is not the leader, and returns their results.
func (d *Database) Here(ctx context.Context, jobs []Job) []Answer {
	if len(jobs) == 1 && jobs[0].Step != nil {
		return []Answer{d.serveSteps(ctx, jobs[0])}
	}

	queued := make([]*job, len(jobs))
	memory := &Reservation{}
	defer memory.Release()

	alone := d.callers.enter(len(jobs))
	defer d.callers.leave()

	for i, in := range jobs {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()

		d.forwarded.Store(in.ID, cancel)
		defer d.forwarded.Delete(in.ID)

		queued[i] = &job{Job: in, ctx: ctx, here: true, done: make(chan struct{}), memory: memory}
		if in.Background {
			queued[i].ctx = d.engine.Background(ctx)
		}
		if err := d.submit(queued[i], alone); err != nil {
			queued[i].finish(err)
		}
	}

	answers := make([]Answer, len(jobs))
	for i, j := range queued {
		<-j.done
		answers[i].Result = j.result
		if j.err != nil {
			answers[i].Err = asError(ctx, j.err)
		}
	}
	return answers
}

// forward sends jobs to the leader, and returns those that must be executed locally.
func (d *Database) forward(batch []*job) (here []*job) {
	if !d.host.Forwards() {
		return batch
	}

	var remoteJobs []*job
	for _, j := range batch {
		if j.here || j.ctx.Err() != nil {
			here = append(here, j)
		} else {
			remoteJobs = append(remoteJobs, j)
		}
	}
	if len(remoteJobs) == 0 {
		return batch
	}

	jobs := make([]Job, len(remoteJobs))
	answered := make(chan struct{})
	defer close(answered)
	for i, j := range remoteJobs {
		jobs[i] = j.Job
		jobs[i].Background = turnOf(j.ctx) != nil
		remote := d.newStepClient(j.Privilege, 0, time.Time{})
		jobs[i].ID = remote.id
		defer context.AfterFunc(j.ctx, func() { remote.cancelUntil(answered) })()
	}

	answers, asked, err := d.host.RunElsewhere(context.WithoutCancel(remoteJobs[0].ctx), jobs)
	if !asked {
		return batch
	}
	if err == nil && len(answers) != len(remoteJobs) {
		err = fail(StateUnknown, "", "the leader returned %d results for %d jobs", len(answers), len(remoteJobs))
	}

	var misdirected []*job
	for i, j := range remoteJobs {
		switch {
		case err != nil:
			j.finish(err)
		case answers[i].Err != nil && answers[i].Err.State == stateDeposed:
			misdirected = append(misdirected, j)
		case answers[i].Err != nil:
			j.finish(answers[i].Err)
		default:
			j.result = answers[i].Result
			for k := range j.result.Outcomes {
				j.result.Outcomes[k].Text = j.Statements[k].SQL
			}

			j.finish(RowsLost(j.reserveRows()))
		}
	}

	if len(misdirected) > 0 {
		time.Sleep(successorPause)
		here = append(here, d.forward(misdirected)...)
	}
	return here
}

// Hold takes the write lock of the database on this node, which blocks autocommit statements. The
// lock ends when release is called, or after the given duration. Hold fails if it cannot get the
// lock within five seconds.
func (d *Database) Hold(ctx context.Context, most time.Duration) (release func(), err error) {
	waiting, cancel := context.WithTimeout(ctx, holdTimeout)
	defer cancel()

	if d.writer.turn.Acquire(waiting, nil) != nil {
		return nil, cmp.Or(ctx.Err(),
			error(fail(StateConflict, "", "timed out waiting for the write lock of the database")))
	}

	d.writer.pause()
	open := sync.OnceFunc(d.writer.releaseTurn)
	timer := time.AfterFunc(min(most, MaxHold), open)
	return func() { timer.Stop(); open() }, nil
}

// holdTime returns how long the retry of a transaction that ran for took may keep other writers waiting.
func holdTime(took time.Duration) time.Duration { return min(max(took+took/2, HoldTime), MaxHold) }

// hold takes the write lock on the leader, for a transaction whose last attempt ran for took.
// FOR UPDATE and BEGIN IMMEDIATE pass [MaxHold] instead. The lock expires after [holdTime].
// If hold does not get the lock, had is false and release does nothing.
func (d *Database) hold(ctx context.Context, took time.Duration) (release func(), had bool) {
	most := holdTime(took)
	release, asked := d.host.HoldElsewhere(ctx, most)
	if !asked {
		var err error
		if release, err = d.Hold(ctx, most); err != nil {
			release = nil
		}
	}

	if release == nil {
		return func() {}, false // proceed without the lock
	}
	return release, true
}

func asError(ctx context.Context, err error) *Error {
	if e, ok := clientError(ctx, err).(*Error); ok {
		return e
	}
	return &Error{State: StateOf(err), Message: err.Error(), Err: err}
}
