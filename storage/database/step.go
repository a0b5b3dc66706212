package database

import (
	"cmp"
	"context"
	"time"

	"trivet/internal/pgsql/sqlfunc"
)

// step makes a [Job] a request to a [sharedTx]. The job then has at most one statement.
type step struct {
	Transaction uint64        `cbor:"1,keyasint"` // random
	Kind        stepKind      `cbor:"2,keyasint"`
	First       bool          `cbor:"3,keyasint,omitempty"`
	Appending   bool          `cbor:"4,keyasint,omitempty"`
	Patience    time.Duration `cbor:"5,keyasint,omitempty"`  // for a lock; 0: no limit
	Timeout     time.Duration `cbor:"6,keyasint,omitempty"`  // of the statement
	Longest     time.Duration `cbor:"7,keyasint,omitempty"`  // in place of Timeout: the default limit may grow to this
	Beside      uint64        `cbor:"8,keyasint,omitempty"`  // for stepLocks: the open transaction of the session
	CommitWaits bool          `cbor:"9,keyasint,omitempty"`  // the session accepts Blocked for stepCommit
	Priority    time.Duration `cbor:"10,keyasint,omitempty"` // how long the transaction keeps the turn from its snapshot on
	Following   []Statement   `cbor:"11,keyasint,omitempty"` // for stepRun
	Inspections []Statement   `cbor:"12,keyasint,omitempty"` // see [inspections]
	remote      bool          // it comes from another node
}

type stepKind uint8

const (
	stepRun      stepKind = iota
	stepInspect           // like stepRun, but only reads, and a failure does not end the transaction
	stepDescribe          // see [Session.Describe]
	stepCommit
	stepRollBack
	stepRenew   // renews the lease
	stepCatchUp // does nothing; a node of release 0.7.0 sends it before it reads
	stepExclude // see [sharedTx.exclude]
	stepLocks   // answers [Statement.Locks]
	stepCancel  // cancels the job whose [Job.ID] is in place of the transaction
	stepFetch   // returns further rows after [stepResult.More]
)

// stepResult is the part of an [Answer] that only steps have.
type stepResult struct {
	Open        bool         `cbor:"1,keyasint,omitempty"` // the transaction continues
	Blocked     bool         `cbor:"2,keyasint,omitempty"` // it still waits for a lock: ask again
	Redefined   bool         `cbor:"3,keyasint,omitempty"` // the statement has changed the schema
	Inserted    *Statement   `cbor:"4,keyasint,omitempty"` // inserts the appended row again
	Description *Description `cbor:"5,keyasint,omitempty"`
	Outcome     Outcome      `cbor:"6,keyasint"`
	NoSavepoint bool         `cbor:"7,keyasint,omitempty"`  // the transaction cannot survive an error
	More        bool         `cbor:"8,keyasint,omitempty"`  // the statement has further rows
	Following   []Answer     `cbor:"9,keyasint,omitempty"`  // to the first of [step.Following]
	Inspected   []*Rows      `cbor:"10,keyasint,omitempty"` // for each of [step.Inspections]; nil if it is not answered
}

// Limits of steps.
const (
	// pollTime is how long a step waits for a lock before its session must ask again.
	pollTime = 500 * time.Millisecond
	// A read that returns more than quickReadBytes detaches its transaction.
	quickReadBytes = 1 << 20
	// remoteReadBytes limits the result of a read whose session is on another node.
	remoteReadBytes = 40 << 20
)

var errLockTimeout = fail(StateLocked, "try again", "could not obtain lock: another transaction holds it")

// step executes a job's step, and sends the rows of its statement to sink.
func (wr *writer) step(ctx context.Context, j *Job, sink Sink) (r stepResult, err error) {
	if j.Step.Kind == stepCatchUp {
		return r, nil
	}

	if j.Step.Kind == stepCancel {
		if cancel, ok := wr.d.forwarded.Load(j.Step.Transaction); ok {
			cancel.(context.CancelFunc)()
		}
		return r, nil
	}

	if q := j.Statements[0].Locks; j.Step.Kind == stepLocks && q != nil {
		return r, wr.answerLocks(ctx, *q, j.Step.Beside, sink)
	}

	if j.Step.First && j.Step.Kind == stepRun {
		wr.d.wal.awaitDrain(ctx, j.Statements[0].Snapshot)
	}

	t, err := wr.find(j.Step)
	if err != nil {
		return r, err
	}
	if j.isForOtherTerm(wr.d.engine.leaderTerm()) {
		t.close()
		return r, errWriterLost
	}
	if err := t.confirmStep(ctx, j.Statements[0]); err != nil {
		t.close()
		return r, err
	}

	switch j.Step.Kind {
	case stepRenew:
		return stepResult{Open: true}, nil
	case stepCommit:
		defer wr.d.engine.commits.begin()()
		return t.commit(context.WithoutCancel(ctx), j.Step)
	case stepRollBack:
		return r, t.rollBack(ctx)
	case stepFetch:
		r.More, err = t.fetch(sink)
	case stepExclude:
		err = t.exclude(ctx)
	default:
		err = t.run(ctx, j, sink, &r)
		if err == nil && (r.Redefined || j.Step.Kind == stepInspect) {
			r.Inspected = t.inspectAll(ctx, j.Step.Inspections)
		}
	}

	if r.Open = t.failure() == nil; !r.Open {
		t.close()
	}
	return r, err
}

// rollBack ends the transaction. An appending one may be continued on a private workspace, so the
// file must then have all that it has seen.
func (t *sharedTx) rollBack(ctx context.Context) error {
	if !t.appending {
		t.close()
		return nil
	}

	t.forget()
	if t.wr.turn.Acquire(ctx, t) != nil {
		t.close()
		return canceled(ctx)
	}

	t.wr.sweep()
	seen := t.wr.pending()
	t.wr.releaseTurn()
	_, err := seen.Wait()
	return err
}

// pending returns a ticket for the commits so far. The caller holds the turn.
func (wr *writer) pending() ticket {
	if wr.pipe == nil {
		return ticket{}
	}
	return wr.pipe.Last()
}

// run executes a statement, waiting for the locks that it needs.
func (t *sharedTx) run(ctx context.Context, j *Job, sink Sink, r *stepResult) error {
	for began := time.Now(); ; {
		expired, blocked := t.await(ctx, began, j.Step.Patience)
		if blocked {
			r.Blocked = true
			return nil
		}

		rows := Rows{maxBytes: t.wr.d.engine.Limits.ReturnBytes, surplus: t.wr.d.newSurplus(j)}
		err := t.attempt(ctx, j, expired, func(w *workspace) error {
			err := t.execute(ctx, w, j, &rows, sink, r)
			r.NoSavepoint = !t.set.HasSavepoint()
			return err
		})
		if err != nil {
			rows.surplus.close()
		}

		if needsLease(err) {
			t.set.Dequeue()
			time.Sleep(leasePause)
			r.Blocked = true
			return nil
		}

		t.endPoll()
		if err == errRepeat || needsLock(err) {
			continue
		}

		t.set.Dequeue()
		t.stale = false
		t.needsWriter = false
		t.mustKeepTurn = false

		if err == nil {
			defer rows.surplus.close()
			return rows.send(sink)
		}

		_, _ = t.priorCommits.Wait() // the client may act on the error, for example by reading the new schema
		return clientError(ctx, err)
	}
}

// attempt calls execute in the transaction's turn. If last is set, a lock of another is an error.
func (t *sharedTx) attempt(ctx context.Context, j *Job, last bool, execute func(*workspace) error) error {
	in := j.Statements[0]
	if in.Context != nil {
		t.set.SetSession(in.Context.Session)
	}

	return t.inTurn(ctx, in, func(w *workspace) error {
		w.locker = locker{noWait: last || in.Locking&sqlfunc.NoWait != 0}
		w.interrupts = t.yielder(w)
		w.tx = t
		err := execute(w)
		w.interrupts = nil
		w.tx = nil

		if last && needsLock(err) {
			err = errLockTimeout
		}
		err = t.waitIfLocked(err)
		if mustRepeat(err) || err == errNeedsBlock { // the next attempt draws the same values
			t.wr.counters.rewind(w.attempt)
		}

		t.reads.keepLast(err)
		t.afterError(j, err)
		return err
	})
}

// await waits for the lock that the statement has met, if any. It reports whether the client's
// patience has ended, or else whether the session must ask again.
func (t *sharedTx) await(ctx context.Context, began time.Time, patience time.Duration) (expired, blocked bool) {
	for {
		waited := time.Since(began)
		expired = patience > 0 && waited >= patience
		changed := t.set.Blocked()
		if changed == nil || expired || ctx.Err() != nil || t.failure() != nil {
			return expired, false
		}
		if waited >= pollTime {
			return false, true
		}

		select {
		case <-changed:
		case <-t.done:
		case <-ctx.Done():
		case <-time.After(min(pollTime, cmp.Or(patience, pollTime)) - waited):
		}
	}
}

// afterError releases the locks of a transaction that a failed statement has aborted for good.
func (t *sharedTx) afterError(j *Job, err error) {
	if err != nil && err != errRepeat && !needsLock(err) && j.Step.Kind == stepRun && !t.appending &&
		StateOf(err) != StateStale && !t.set.HasSavepoint() {
		t.end(err)
	}
}

// execute executes a statement once.
func (t *sharedTx) execute(
	ctx context.Context, w *workspace, j *Job, rows *Rows, sink Sink, r *stepResult,
) (err error) {
	if ctx.Err() != nil {
		return canceled(ctx)
	}

	ctx = withPolledTimeout(ctx, cmp.Or(j.Step.Longest, j.Step.Timeout))
	in := j.Statements[0]
	if j.Step.Kind == stepDescribe {
		r.Description = &Description{}
		return w.describe(ctx, in.SQL, r.Description)
	}

	switch kind := w.classify(in); {
	case j.Step.Kind == stepInspect, kind.ReadOnly && kind.Transaction+kind.Savepoint == "":
		if j.Step.Longest != 0 {
			ctx = w.withStatementTime(ctx)
		}
		r.Outcome, err = t.read(ctx, w, j, rows, sink)
		return err
	case kind.Transaction != "":
		return fail(StateInTransaction, "", "there is already a transaction in progress")
	case kind.Savepoint != "":
		r.Outcome = Outcome{Kind: kind, LastInsertID: j.LastID}
		if t.reads != nil {
			t.reads.last = newObservation(j)
			t.reads.last.savepoint = true
		}
		return t.savepoint(w, kind)
	}

	if j.Step.Longest != 0 {
		ctx = t.withDefaultTime(ctx, w)
	}

	r.Outcome, err = t.write(ctx, w, j, rows, r)
	return err
}

// classify returns the kind of a statement. One that cannot be prepared counts as a write, and
// fails as such.
func (w *workspace) classify(in Statement) StatementKind {
	if in.redefines() || in.Locking&sqlfunc.ChecksDeferred != 0 {
		return StatementKind{}
	}

	st, _, kept, err := w.clientStatement(in.SQL)
	if err != nil || st == nil {
		return StatementKind{}
	}
	defer st.free(kept)
	return st.info
}

// read executes a statement that only reads. On the writer it collects the result in rows. A detached
// transaction sends it to sink instead, and a large result detaches the transaction.
func (t *sharedTx) read(ctx context.Context, w *workspace, j *Job, rows *Rows, sink Sink) (Outcome, error) {
	if t.own == nil {
		if !t.mergeable() {
			return t.readStep(ctx, w, j, rows)
		}

		rows.maxBytes = quickReadBytes
		if out, err := t.readStep(ctx, w, j, rows); err == nil || rows.size <= rows.maxBytes {
			return out, err
		}

		rows.surplus.close()
		*rows = Rows{}
	}

	if t.own == nil {
		t.detach()
	}

	if err := t.failure(); err != nil {
		return Outcome{}, err
	}

	if !t.aside {
		t.stepAside()
	}
	return t.readStep(ctx, w, j, sink)
}

// withDefaultTime returns a context with the default time limit of a write.
func (t *sharedTx) withDefaultTime(ctx context.Context, w *workspace) context.Context {
	initial := w.overlay.Pages()
	return withExtendedTimeout(ctx, w.d.engine.Limits.ReadTime, func() time.Duration {
		extra := w.extraTime(initial)
		if !t.appending && (t.aside || t.wr.turn.Waiting() == 0 || t.yields(w)) {
			extra += yieldingTime
		}
		return extra
	})
}

// readStep executes the statement of a step, which only reads.
func (t *sharedTx) readStep(ctx context.Context, w *workspace, j *Job, sink Sink) (Outcome, error) {
	if j.Step.Kind == stepInspect {
		w.setLastID(j.LastID)
		return Outcome{}, clientError(ctx, w.inspect(ctx, j.Statements[0], sink))
	}
	return t.statement(ctx, w, j, sink)
}

// serveStep executes the step of a session on another node.
func (d *Database) serveStep(ctx context.Context, j Job) Answer {
	if len(j.Statements) != 1 {
		return Answer{Err: fail(StateInternal, "", "a step must have one statement")}
	}
	j.Step.remote = true
	rows := Rows{maxBytes: remoteReadBytes, surplus: d.newSurplus(&j)}
	r, err := d.writer.step(ctx, &j, &rows)
	if err != nil {
		rows.surplus.close()
		return Answer{Err: asError(ctx, err), Step: &r}
	}

	r.More = d.writer.keepSurplus(j.Step.Transaction, rows.surplus) || r.More
	rows.surplus = nil
	return Answer{Result: JobResult{Rows: []Rows{rows}}, Step: &r}
}
