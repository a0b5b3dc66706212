package database

import (
	"context"
	"errors"
	"time"

	"trivet/storage/internal/writeset"
)

// step makes a [Job] a request to a [sharedTx]. The job then has at most one statement.
type step struct {
	Transaction uint64        `cbor:"1,keyasint"` // random
	Kind        stepKind      `cbor:"2,keyasint"`
	First       bool          `cbor:"3,keyasint,omitempty"`
	Appending   bool          `cbor:"4,keyasint,omitempty"`
	Patience    time.Duration `cbor:"5,keyasint,omitempty"` // for a lock; 0: no limit
	Timeout     time.Duration `cbor:"6,keyasint,omitempty"` // of the statement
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
	stepCatchUp // does nothing; see [Database.CatchUp]
	stepExclude // see [sharedTx.exclude]
)

// stepResult is the part of an [Answer] that only steps have.
type stepResult struct {
	Open        bool         `cbor:"1,keyasint,omitempty"` // the transaction continues
	Blocked     bool         `cbor:"2,keyasint,omitempty"` // it still waits for a lock: ask again
	Redefined   bool         `cbor:"3,keyasint,omitempty"` // the statement has changed the schema
	Inserted    *Statement   `cbor:"4,keyasint,omitempty"` // inserts the appended row again
	Description *Description `cbor:"5,keyasint,omitempty"`
	Outcome     Outcome      `cbor:"6,keyasint"`
}

// Limits of steps.
const (
	// pollTime is how long a step waits for a lock before its session must ask again. A lock that
	// ROLLBACK TO has released is noticed only then.
	pollTime = 500 * time.Millisecond
	// A read that takes longer or returns more moves to a workspace of its own, so that writers can
	// continue.
	quickReadTime  = 10 * time.Millisecond
	quickReadBytes = 1 << 20
	// remoteReadBytes limits the result of a read whose session is on another node.
	remoteReadBytes = 40 << 20
)

var (
	errLockTimeout = fail(StateLocked, "try again",
		"could not obtain lock: another transaction holds it")
	errSlowRead = errors.New("the statement needs a workspace of its own")
)

// step executes a job's step, and sends the rows of its statement to sink.
func (wr *writer) step(ctx context.Context, j *Job, sink Sink) (r stepResult, err error) {
	if j.Step.Kind == stepCatchUp {
		return r, nil
	}
	t, err := wr.find(j.Step)
	if err != nil {
		return r, err
	}
	switch j.Step.Kind {
	case stepRenew:
		return stepResult{Open: true}, nil
	case stepCommit:
		return r, t.commit(ctx)
	case stepRollBack:
		return r, t.rollBack(ctx)
	case stepExclude:
		err = t.exclude(ctx)
	default:
		err = t.run(ctx, j, sink, &r)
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
	if t.forget(); t.wr.turn.Acquire(ctx, t) != nil {
		t.close()
		return canceled(ctx)
	}
	t.wr.sweep()
	seen := t.wr.pending()
	t.wr.leave()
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
func (t *sharedTx) run(ctx context.Context, j *Job, sink Sink, r *stepResult) (err error) {
	for began := time.Now(); ; {
		rows, seen := Rows{most: t.wr.d.engine.Limits.ReturnBytes}, ticket{}
		expired := j.Step.Patience > 0 && time.Since(began) >= j.Step.Patience
		err = t.inTurn(ctx, func(w *workspace) error {
			err := t.execute(ctx, w, j, &rows, r)
			if _, waits := errors.AsType[lockConflict](err); waits && expired {
				t.waitsFor, err = nil, errLockTimeout
			}
			seen = t.wr.pending()
			t.afterError(j, err)
			return err
		})
		conflict, waits := errors.AsType[lockConflict](err)
		switch {
		case err == nil:
			return rows.send(sink)
		case err == errSlowRead:
			return t.readApart(ctx, j, sink, seen, r)
		case !waits: // the client may act on the error, for example by reading the new schema
			_, _ = seen.Wait()
			return clientError(ctx, err)
		}
		wait := pollTime - time.Since(began)
		if r.Blocked = wait <= 0; r.Blocked {
			return nil
		} else if j.Step.Patience > 0 {
			wait = min(wait, j.Step.Patience-time.Since(began))
		}
		timer := time.NewTimer(wait)
		select {
		case <-conflict.holder.done:
		case <-timer.C:
		case <-ctx.Done():
		}
		timer.Stop()
	}
}

// afterError releases the locks of a transaction that a failed statement has aborted for good.
func (t *sharedTx) afterError(j *Job, err error) {
	_, waits := errors.AsType[lockConflict](err)
	if err != nil && err != errSlowRead && !waits && j.Step.Kind == stepRun && !t.appending &&
		StateOf(err) != StateStale && !t.set.HasSavepoint() {
		t.end(err)
	}
}

// execute executes a statement once.
func (t *sharedTx) execute(
	ctx context.Context, w *workspace, j *Job, rows *Rows, r *stepResult,
) (err error) {
	if ctx.Err() != nil {
		return canceled(ctx)
	}
	in := j.Statements[0]
	if j.Step.Kind == stepDescribe {
		r.Description = &Description{}
		return w.describe(ctx, in.SQL, r.Description)
	}
	switch kind := w.classify(in); {
	case j.Step.Kind == stepInspect, kind.ReadOnly && kind.Transaction+kind.Savepoint == "":
		return t.readQuickly(ctx, w, j, rows, r)
	case kind.Transaction != "":
		return fail(StateInTransaction, "", "there is already a transaction in progress")
	case kind.Savepoint != "":
		r.Outcome = Outcome{Kind: kind, LastInsertID: j.LastID}
		return t.savepoint(w, kind)
	}
	ctx, cancel := w.d.withTimeout(ctx, j.Step.Timeout)
	defer cancel()
	r.Outcome, err = t.write(ctx, w, j, rows, r)
	return err
}

// classify returns the kind of a statement. One that cannot be prepared counts as a write, and
// fails as such.
func (w *workspace) classify(in Statement) StatementKind {
	if in.redefines() {
		return StatementKind{}
	}
	st, _, kept, err := w.clientStatement(in.SQL)
	if err != nil || st == nil {
		return StatementKind{}
	}
	defer st.free(kept)
	return st.info
}

// readQuickly executes a read on the writer. If that takes long, it parks the transaction and
// returns errSlowRead.
func (t *sharedTx) readQuickly(
	ctx context.Context, w *workspace, j *Job, rows *Rows, r *stepResult,
) (err error) {
	grace, _ := t.precedence()
	limit := quickReadTime + 2*grace
	if t.pinned || limit >= j.Step.Timeout {
		limit = j.Step.Timeout
	} else {
		rows.most = quickReadBytes
	}
	quick, cancel := w.d.withTimeout(ctx, limit)
	defer cancel()
	r.Outcome, err = w.readStep(quick, j, rows)
	if err == nil || limit == j.Step.Timeout || ctx.Err() != nil ||
		quick.Err() == nil && rows.size <= rows.most {
		return err
	}
	t.wr.evict()
	return errSlowRead
}

// readStep executes the statement of a step, which only reads.
func (w *workspace) readStep(ctx context.Context, j *Job, sink Sink) (Outcome, error) {
	w.setLastID(j.LastID)
	if j.Step.Kind == stepInspect {
		return Outcome{}, clientError(ctx, w.inspect(ctx, j.Statements[0], sink))
	}
	return w.statement(ctx, j.Statements[0], j.Privilege, sink)
}

// readApart executes a read on a private workspace with a copy of the parked transaction's changes.
// seen stands for the commits that the transaction has seen.
func (t *sharedTx) readApart(ctx context.Context, j *Job, sink Sink, seen ticket, r *stepResult) error {
	if _, err := seen.Wait(); err != nil {
		t.end(errWriterLost)
	}
	if err := t.failure(); err != nil {
		return err
	}
	w, err := t.wr.d.workspace()
	if err != nil {
		return err
	}
	defer w.abandon()
	if err = w.rebase(); err == nil {
		w.endCapture()
		err = t.set.Copy(writeset.NewConn(w))
	}
	if err != nil {
		return w.notRestored(err)
	}
	ctx, cancel := w.d.withTimeout(ctx, j.Step.Timeout)
	defer cancel()
	r.Outcome, err = w.readStep(ctx, j, sink)
	return err
}

// serveStep executes the step of a session on another node.
func (d *Database) serveStep(ctx context.Context, j Job) Answer {
	if len(j.Statements) != 1 {
		return Answer{Err: fail(StateInternal, "", "a step must have one statement")}
	}
	j.Step.remote = true
	rows := Rows{most: remoteReadBytes}
	r, err := d.writer.step(ctx, &j, &rows)
	if err != nil {
		return Answer{Err: asError(ctx, err), Step: &r}
	}
	return Answer{Result: JobResult{Rows: []Rows{rows}}, Step: &r}
}
