package database

import (
	"context"
	"errors"
	"slices"
	"time"
)

// Job is a list of statements to execute atomically.
type Job struct {
	Statements []Statement `cbor:"1,keyasint"`
	Privilege  Privilege   `cbor:"2,keyasint"`           // the client's
	LastID     int64       `cbor:"3,keyasint,omitempty"` // initial value of last_insert_rowid()
	// Answers, if set, are the digests of the statements' earlier results. The job fails if a
	// result differs, and returns no rows.
	Answers []uint64 `cbor:"4,keyasint,omitempty"`
	// Background marks a job from [Engine.Background] for the leader.
	Background bool `cbor:"5,keyasint,omitempty"`
	// Step is set if the job is a part of a transaction on the leader.
	Step *step `cbor:"6,keyasint,omitempty"`
	// ID is set when the job is forwarded, so that it can be cancelled.
	ID uint64 `cbor:"7,keyasint,omitempty"`
	// Reports extends Answers by the digests of notices and changed settings.
	Reports []uint64 `cbor:"8,keyasint,omitempty"`
	// Term is set when the job is forwarded: only the leader of that term may execute it.
	Term uint64 `cbor:"9,keyasint,omitempty"`
}

// JobResult holds the outcome and the rows of each statement of a [Job].
type JobResult struct {
	Outcomes []Outcome `cbor:"1,keyasint"`
	Rows     []Rows    `cbor:"2,keyasint"`
}

// job is a queued Job. The goroutine that executes it owns it until done is closed; only then may the caller
// read result and err.
type job struct {
	Job
	ctx     context.Context
	result  JobResult
	err     error
	done    chan struct{}
	failed  bool   // in the current attempt
	attempt uint64 // its last [conn.attempt], or 0
	here    bool   // run on this node even if it is not the leader

	memory        *Reservation // the caller's reservation for the returned rows
	reservedBytes int64        // bytes taken from memory
}

const (
	// maxBatchJobs limits the jobs that share one log entry.
	maxBatchJobs = 512
	// targetBatchJobs is the batch size that justifies an fsync. Waiting for more would leave the CPU
	// idle, where other clients could run during the commit.
	targetBatchJobs = 24
	// maxClientJobs limits the queued jobs of one client.
	maxClientJobs = 256
	// savepointFreeStreak is how many jobs in a row must succeed before batches are tried without
	// savepoints.
	savepointFreeStreak = 1024
	// maxBatchAttempts limits the retries of a batch after a conflict with another node.
	maxBatchAttempts = 20
	// maxValidations limits the attempts of a serializable statement that has had to wait for a lock.
	maxValidations = 5
	// gatherTime limits how long a batch waits for more jobs.
	gatherTime = 5 * time.Millisecond
	// committerIdleTime is how long an idle committer keeps running.
	committerIdleTime = time.Minute
)

// Do executes a job atomically and returns once it is replicated. Concurrent jobs share one log
// entry.
func (d *Database) Do(ctx context.Context, in Job) (JobResult, error) {
	j := &job{Job: in, ctx: ctx, done: make(chan struct{}), memory: &Reservation{}}
	defer j.memory.Release()

	alone := d.callers.enter(1)
	defer d.callers.leave()
	if err := d.submit(j, alone); err != nil {
		return JobResult{}, err
	}
	<-j.done // ignore ctx: the caller must learn whether the job was committed
	return d.resultOf(j)
}

// resultOf returns the result of a finished job. One that needs a lock is executed again.
func (d *Database) resultOf(j *job) (JobResult, error) {
	if j.err == nil || StateOf(j.err) != stateContended {
		return j.result, j.err
	}

	// A serializable statement may then fail its validation, and its client expects no 40001.
	var priority time.Duration
	for attempt := 1; ; attempt++ {
		result, err := d.runAsTransaction(j.ctx, j.Job, priority)
		if err == nil || StateOf(err) != StateConflict || !j.isSerializable() || attempt == maxValidations {
			return result, err
		}
		priority = MaxHold
	}
}

func (j *Job) isSerializable() bool {
	return slices.ContainsFunc(j.Statements, func(in Statement) bool { return in.Serializable })
}

// Each executes jobs in order, each as its own transaction. It queues them without waiting for
// results, so that they share log entries.
func (d *Database) Each(ctx context.Context, jobs []Job) ([]JobResult, []error) {
	results := make([]JobResult, len(jobs))
	errs := make([]error, len(jobs))
	queued := make([]*job, 0, min(len(jobs), maxClientJobs))
	first := 0
	memory := &Reservation{}
	defer memory.Release()

	d.callers.enter(len(jobs))
	defer d.callers.leave()

	finish := func() {
		for i, j := range queued {
			if j.done != nil {
				<-j.done
			}
			results[first+i], errs[first+i] = d.resultOf(j)
		}
		first += len(queued)
		queued = queued[:0]
	}
	for _, in := range jobs {
		j := &job{Job: in, ctx: ctx, done: make(chan struct{}), memory: memory}
		if err := d.enqueue(j); err != nil {
			j.err = err
			j.done = nil
		}
		if queued = append(queued, j); len(queued) == maxClientJobs {
			finish()
		}
	}
	finish()
	return results, errs
}

// enqueue queues a job without blocking, and starts the committer if it is not running.
func (d *Database) enqueue(j *job) error {
	d.mu.Lock()
	defer d.mu.Unlock()

	if d.closed {
		return fail(StateUnavailable, "", "the database is closed")
	}

	select {
	case d.jobs <- j:
	default:
		return fail(StateUnavailable, "try again later", "too many changes of this database are waiting")
	}

	if !d.committerRunning {
		d.committerRunning = true
		d.committer.Go(d.runCommitter)
	}
	if d.gatherTarget > 0 && len(d.jobs) >= d.gatherTarget {
		d.gatherTarget = 0
		close(d.gathered)
	}
	return nil
}

// runCommitter is the goroutine that executes a database's jobs. It exits when it is idle.
func (d *Database) runCommitter() {
	idleTimer := time.NewTimer(committerIdleTime)
	defer idleTimer.Stop()

	var last batchHistory
	for {
		select {
		case j, open := <-d.jobs:
			if !open {
				return
			}

			// A single client does not wait.
			d.gather(min(last.jobs, last.before, targetBatchJobs)-1, min(last.took, gatherTime))
			began := time.Now()
			batch := d.collect(j)
			size := len(batch)
			d.dispatch(batch)
			last = last.next(size+len(d.jobs), time.Since(began))
			idleTimer.Reset(committerIdleTime)
		case <-idleTimer.C:
			d.mu.Lock()
			if len(d.jobs) == 0 {
				d.committerRunning = false
				d.mu.Unlock()
				return
			}
			d.mu.Unlock()
		}
	}
}

// dispatch completes jobs, on the leader or else here.
func (d *Database) dispatch(batch []*job) {
	if here := d.forward(batch); len(here) > 0 {
		d.runBatch(here)
	}
}

// batchHistory predicts the size of the next batch from the last two: clients that were answered together
// send their next statements at about the same time.
type batchHistory struct {
	jobs   int // in the last batch, plus those that arrived during it
	before int // the same for the batch before
	took   time.Duration
}

func (p batchHistory) next(jobs int, took time.Duration) batchHistory {
	return batchHistory{jobs, p.jobs, took}
}

// gather waits up to timeout for the wanted number of jobs, because a batch costs one fsync
// whatever its size.
func (d *Database) gather(wanted int, timeout time.Duration) {
	d.mu.Lock()
	if d.closed || len(d.jobs) >= wanted {
		d.mu.Unlock()
		return
	}

	gathered := make(chan struct{})
	d.gatherTarget = wanted
	d.gathered = gathered
	d.mu.Unlock()

	timer := time.NewTimer(timeout)
	defer timer.Stop()

	select {
	case <-gathered:
	case <-timer.C:
		d.mu.Lock()
		d.gatherTarget = 0
		d.mu.Unlock()
	}
}

// collect returns a batch of first and the queued jobs.
func (d *Database) collect(first *job) []*job {
	batch := []*job{first}
	for len(batch) < maxBatchJobs && !batch[len(batch)-1].isVacuum() {
		select {
		case j, open := <-d.jobs:
			if !open {
				return batch
			}
			batch = append(batch, j)
		default:
			return batch
		}
	}
	return batch
}

// isVacuum reports whether the job is a VACUUM, which cannot share a transaction.
func (j *job) isVacuum() bool {
	return len(j.Statements) == 1 && j.Statements[0].verb() == "VACUUM"
}

// finish passes the result to the waiting caller.
func (j *job) finish(err error) {
	j.err = err
	if err != nil {
		j.result = JobResult{}
	}
	close(j.done)
}

// runBatch executes jobs in order and completes them.
func (d *Database) runBatch(batch []*job) {
	if last := batch[len(batch)-1]; last.isVacuum() && len(batch) > 1 {
		d.runBatch(batch[:len(batch)-1])
		batch = batch[len(batch)-1:]
	}

	var err error
	for attempt := range maxBatchAttempts {
		if batch, err = d.writer.attempt(batch); len(batch) == 0 || !errors.Is(err, ErrVersion) {
			break
		}
		time.Sleep(time.Duration(attempt) * 2 * time.Millisecond)

		batch = d.forward(batch) // another node may lead by now
		if len(batch) == 0 {
			return
		}
	}

	if errors.Is(err, ErrVersion) {
		err = fail(StateConflict, "try again", "too many conflicts with concurrent changes of the database")
	}

	for _, j := range batch {
		if state := StateOf(err); (state == StateFull || state == StateTooLong) && len(batch) > 1 {
			d.runBatch([]*job{j}) // so that a small job, or one that frees space, is not refused with the others
		} else {
			j.finish(err)
		}
	}
}

func (d *Database) replacedSince(generation int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return generation != d.generation
}
