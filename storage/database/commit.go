package database

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/pages"
	"trivet/internal/storage/writeset"
)

// Job is a list of statements to execute atomically.
type Job struct {
	Statements []Statement `cbor:"1,keyasint"`
	Privilege  Privilege   `cbor:"2,keyasint"`           // the client's
	LastID     int64       `cbor:"3,keyasint,omitempty"` // initial value of last_insert_rowid()
	// Answers, if set, are the digests of the statements' earlier results. The job fails if a
	// result differs, and returns no rows.
	Answers []uint64 `cbor:"4,keyasint,omitempty"`
	// Background marks a job from [Engine.Background] for the leader. Older releases ignore it.
	Background bool `cbor:"5,keyasint,omitempty"`
	// Step is set if the job is a part of a transaction on the leader.
	Step *step `cbor:"6,keyasint,omitempty"`
	// ID is set when the job is forwarded, so that it can be cancelled. Older releases ignore it.
	ID uint64 `cbor:"7,keyasint,omitempty"`
	// Reports extends Answers by the digests of notices and changed settings. Older releases neither send
	// nor check it.
	Reports []uint64 `cbor:"8,keyasint,omitempty"`
	// Term is set when the job is forwarded: only the leader of that term may execute it. Older releases
	// ignore it.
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

// resetForReuse releases the resources of the last transaction, and reports whether the workspace can be
// reused.
func (w *workspace) resetForReuse() bool {
	w.overlay.Rebase(pages.Empty{}, 0, false)
	return !w.tainted && !w.inTransaction() && w.snap.end() == nil && !w.heap.isBorrowing()
}

func (w *workspace) stale() bool { return w.d.replacedSince(w.generation) }

func (d *Database) replacedSince(generation int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return generation != d.generation
}

// attempt executes the jobs and replicates their changes. It completes the jobs that are finished,
// and returns the others with the error.
func (wr *writer) attempt(batch []*job) ([]*job, error) {
	defer wr.d.engine.commits.begin()()

	batch, committed, err := wr.runJobs(batch)
	if err != nil {
		return batch, err
	}
	version, err := committed.Wait()
	if err != nil {
		return batch, err
	}
	for _, j := range batch {
		for i := range j.result.Outcomes {
			j.result.Outcomes[i].Version = version
		}
		if j.failed {
			j.result = JobResult{}
		}
		close(j.done)
	}
	return nil, nil
}

// runJobs takes the turn and executes the jobs. It returns those that are not yet completed.
func (wr *writer) runJobs(batch []*job) (_ []*job, committed ticket, err error) {
	ctx := context.WithoutCancel(batch[0].ctx)
	_ = wr.turn.Acquire(ctx, nil) // fails only when the context ends
	defer wr.releaseTurn()

	if err := wr.vacate(nil); err != nil {
		return batch, committed, err
	}

	if in := batch[0].Statements; len(in) > 0 && in[0].ReadCommitted {
		wr.startLocking()
	}

	if batch, err = wr.w.runJobs(batch); err != nil {
		return batch, committed, clientError(ctx, wr.w.explain(err))
	}

	committed, err = wr.seal(ctx)
	return batch, committed, err
}

// runJobs executes the jobs in one transaction on the overlay. If a job's error ends that
// transaction, the job is completed and the others are executed again.
func (w *workspace) runJobs(batch []*job) ([]*job, error) {
	if batch[0].isVacuum() {
		batch[0].run(w)
		return batch, nil
	}

	if len(batch) == 1 || w.successStreak >= savepointFreeStreak {
		if done, err := w.runWithoutSavepoints(batch); done || err != nil {
			return batch, err
		}
	}

again:
	w.rewindCounters(batch)

	if err := w.execInternal("BEGIN"); err != nil {
		return batch, err
	}

	for i, j := range batch {
		if err := w.runInSavepoint(j); err != nil {
			return batch, err
		}

		if !w.inTransaction() {
			if j.err == nil {
				j.err = fail(StateInternal, "", "the transaction ended unexpectedly")
			}

			if len(batch) == 1 {
				return batch, nil
			} else if i > 0 && StateOf(j.err) == StateTooLong {
				return batch, j.err // the others may have used up the limit
			}

			close(j.done)
			batch = append(append([]*job{}, batch[:i]...), batch[i+1:]...)
			goto again
		}
	}
	return batch, w.commitJobs()
}

// rewindCounters takes back the values that jobs have drawn in a transaction that was rolled back.
func (w *workspace) rewindCounters(batch []*job) {
	for _, j := range slices.Backward(batch) {
		if j.attempt != 0 {
			w.writer.counters.rewind(j.attempt)
		}
	}
}

// runWithoutSavepoints executes jobs without savepoints, which would copy every changed page. If one of
// several jobs fails, it rolls back and returns false.
func (w *workspace) runWithoutSavepoints(batch []*job) (done bool, err error) {
	if err := w.execInternal("BEGIN"); err != nil {
		return false, err
	}

	for _, j := range batch {
		j.run(w)
		if !w.inTransaction() {
			return j.failed && len(batch) == 1, nil
		}
		if j.failed {
			return len(batch) == 1, w.execInternal("ROLLBACK")
		}
	}
	return true, w.commitJobs()
}

// commitJobs commits the transaction of a batch.
func (w *workspace) commitJobs() error {
	return w.writer.commitWithCounters(func() error { return w.execInternal("COMMIT") })
}

// runInSavepoint executes a job within a savepoint.
func (w *workspace) runInSavepoint(j *job) error {
	if err := w.execInternal("SAVEPOINT job"); err != nil {
		return err
	}

	j.run(w)
	if !w.inTransaction() {
		return nil
	}

	if j.failed {
		if err := w.execInternal("ROLLBACK TO job"); err != nil {
			return err
		}
	}
	return w.execInternal("RELEASE job")
}

// run executes the statements of the job.
func (j *job) run(w *workspace) {
	j.result = JobResult{Outcomes: make([]Outcome, 0, len(j.Statements)), Rows: make([]Rows, 0, len(j.Statements))}
	j.err = nil
	j.failed = false

	ctx := w.withWriteTime(j.ctx)
	err := clientError(ctx, w.resetKeys())
	if ctx.Err() != nil {
		err = fail(StateCanceled, "", "the statement was cancelled")
	}
	if j.isForOtherTerm(w.writer.term) {
		err = errDeposed
	}

	w.set = w.writer.locks.NewSet(w.d.engine.space)
	defer w.set.Close()

	w.attempt = w.writer.counters.attempts.Add(1)
	j.attempt = w.attempt
	changes := w.changes()
	w.setLastID(j.LastID)

	left := w.d.engine.Limits.ReturnBytes
	for i := 0; err == nil && i < len(j.Statements); i++ {
		rows := Rows{maxBytes: max(left, 1)}
		var out Outcome
		err = w.runUnlessLocked(j, i, func() (err error) {
			if j.Answers != nil {
				out, err = w.rerunStatement(ctx, &j.Job, j.result.Outcomes)
			} else {
				out, err = w.runUnlessSlow(ctx, j, i, &rows)
			}
			return err
		})
		if err == nil && out.Kind.ForeignKeys == "OFF" && i == len(j.Statements)-1 && j.Answers == nil {
			err = errPragmaAlone
		}
		if err == nil {
			left -= rows.size
			j.result.Outcomes = append(j.result.Outcomes, out)
			j.result.Rows = append(j.result.Rows, rows)
		}
	}

	if err == nil {
		err = w.check(ctx, changes)
	}
	if violatesKey(err) && w.set.MayBeObstructed() {
		err = errContended
	}
	if err == errContended || err == errNeedsBlock { // it is executed again
		w.writer.counters.rewind(w.attempt)
	}
	if err == nil {
		err = j.reserveRows()
	}
	if err != nil {
		j.result = JobResult{}
	} else {
		w.set.Commit()
	}

	j.err, j.failed = err, err != nil
	w.successStreak++
	if j.failed {
		w.successStreak = 0
	}
}

var errContended = fail(stateContended, "", "the statement must wait for a lock")

// runUnlessSlow executes statement i of a job. It returns errContended if that waits for a
// lock, or is slow and could run as a transaction, beside other writers.
func (w *workspace) runUnlessSlow(ctx context.Context, j *job, i int, sink Sink) (Outcome, error) {
	in := j.Statements[i]
	quick := ctx
	if in.ReadCommitted && !j.isVacuum() {
		quick = withPolledTimeout(ctx, jobTime)
	}

	w.blocked = nil
	out, err := w.statement(quick, in, j.Privilege, sink)
	switch {
	case w.blocked == errNeedsBlock:
		err = errNeedsBlock
	case w.blocked != nil, err != nil && quick.Err() != nil && ctx.Err() == nil:
		err = errContended
	}
	return out, err
}

// runUnlessLocked calls run, which executes statement i of a job, and returns errContended if that
// needs a lock of an open transaction.
func (w *workspace) runUnlessLocked(j *job, i int, run func() error) error {
	w.rows.Forget()
	if w.writer.locks.Empty() {
		defer w.rows.Forget()
		return run()
	} else if j.isVacuum() { // VACUUM may change rowids
		return errContended
	}
	describe, err := w.trackChange(j.Statements[i], j.Privilege)
	if err != nil {
		return clientError(j.ctx, err)
	}

	w.locker = locker{takesLocks: w.recording, noWait: j.Statements[i].Locking&sqlfunc.NoWait != 0}
	err = run()
	w.takesLocks = false

	st := describe()
	if err == nil {
		err = w.set.Add(w.rows, st)
	} else {
		err = cmp.Or(w.blocked, w.unlessPremature(err))
	}
	if needsLock(err) || err == writeset.ErrMemory {
		return errContended
	}
	return clientError(j.ctx, err)
}

// reserveRows reserves memory for the job's result, replacing the reservation of an earlier attempt.
func (j *job) reserveRows() error {
	var size int64
	for _, rows := range j.result.Rows {
		for _, row := range rows.Data {
			size += 2 * sizeOf(row) // numbers and string headers are allocated too
		}
	}

	err := j.memory.Take(size - j.reservedBytes)
	if err == nil {
		j.reservedBytes = size
	}
	return err
}

// statement executes one client statement.
func (w *workspace) statement(ctx context.Context, in Statement, privilege Privilege, sink Sink) (Outcome, error) {
	undo, err := w.ready(in, privilege)
	if err != nil {
		return Outcome{}, clientError(ctx, w.explain(err))
	}
	defer undo()

	st, rest, kept, err := w.clientStatement(in.SQL)
	if err != nil {
		return Outcome{}, clientError(ctx, w.explain(err))
	}
	if st == nil {
		return Outcome{}, nil
	}
	defer st.free(kept)

	if verbOf(rest) != "" {
		return Outcome{}, errSeveral
	}
	if err := st.permitted(privilege); err != nil {
		return Outcome{}, err
	}
	if st.info.Transaction != "" || st.info.Savepoint != "" {
		return Outcome{}, fail(StateInTransaction, "", "transaction control statements are not allowed here")
	}
	if err := st.fill(in, privilege); err != nil {
		return Outcome{}, clientError(ctx, err)
	}

	w.authorizer.vacuum = in.verb() == "VACUUM"
	var most int64 // the sink limits the rows of a write
	if w.tx != nil && st.info.ReadOnly {
		most = w.d.engine.Limits.ResultBytes
	}

	out, err := w.executeTallied(ctx, in, st, sink, most)
	w.authorizer.vacuum = false
	out.Text = in.SQL

	if err == nil {
		return out, nil
	}
	return out, clientError(ctx, w.explain(causeOf(err)))
}

// causeOf unwraps a StateFull error to SQLite's own, so that explain can give the specific reason.
func causeOf(err error) error {
	var s *sqliteError
	var e *Error
	if errors.As(err, &e) && e.State == StateFull && errors.As(err, &s) {
		return s
	}
	return err
}

// permitted returns an error if the statement needs more than the given privilege.
func (s *stmt) permitted(privilege Privilege) error {
	if s.privilege() > privilege {
		return fail(StateDenied, "ask the owner of the database for a grant", "permission denied: the statement needs the privilege %q, you have %q", s.info.Needs, privilege)
	}
	return nil
}

// check enforces the row limit and the foreign keys at the end of a job.
func (w *workspace) check(ctx context.Context, changesBefore int64) error {
	if most := w.d.engine.Limits.RowsChanged; w.changes()-changesBefore > most {
		return tooManyRows(most)
	}
	if err := w.checkUnique(beforeCommit); err != nil {
		return err
	}
	if w.hasDeferredViolations() {
		return fail(StateForeignKey, "", "FOREIGN KEY constraint failed")
	}
	return w.checkKeys(ctx)
}

func tooManyRows(most int64) error {
	return fail(StateTooLong, "change fewer rows in one transaction", "more than %d rows were changed", most)
}
