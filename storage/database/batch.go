package database

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/writeset"
)

// attempt executes the jobs and replicates their changes. It completes the jobs that are finished,
// and returns the others with the error.
func (wr *writer) attempt(batch []*job) ([]*job, error) {
	defer wr.d.engine.commits.begin()()

	var newest proof
	ctx := context.WithoutCancel(batch[0].ctx)
	if slices.ContainsFunc(batch, wr.needsProof) {
		var err error
		if newest, err = wr.beginProof(ctx); err != nil {
			return batch, err
		}
	}

	batch, committed, err := wr.runJobs(batch)
	if err != nil {
		return batch, err
	}

	version, err := committed.Wait()
	if err == nil {
		err = wr.finishProof(ctx, newest)
	}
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
			}
			if i > 0 && StateOf(j.err) == StateTooLong {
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
// It leaves the outcome in j, without completing it. The caller must undo the changes of a job that has
// failed.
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

	j.err = err
	j.failed = err != nil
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
	}
	if j.isVacuum() { // VACUUM may change rowids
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

	var out Outcome
	if w.compacts(in) {
		out, err = w.compact(ctx, sink)
	} else {
		out, err = w.executeTallied(ctx, in, st, sink, most)
	}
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
