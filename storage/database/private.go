package database

import (
	"cmp"
	"context"
	"time"

	lib "modernc.org/sqlite/lib"
)

// abandon rolls back the workspace's transaction and releases the workspace.
func (w *workspace) abandon() {
	if w.inTransaction() && w.execInternal("ROLLBACK") != nil {
		w.tainted = true
	}
	w.done()
}

// runPrivate executes a statement of a transaction that has a workspace on its own node, and locks no rows.
func (s *Session) runPrivate(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	t := s.tx
	if t.w == nil {
		if out, done, err := s.runAppending(ctx, in, sink); done {
			return out, "", err
		}
		t.shared.close()
		t.shared = nil
	}

	if in.Lock && t.unlock == nil && t.privilege >= PrivilegeWrite {
		if err = s.lockForUpdate(ctx, in.Patience); err == errLocked {
			return out, "", err
		}
	}
	if in.Lock && t.unlock != nil && t.lockEnds.IsZero() { // the priority of a retry serves as the lock
		t.lockEnds = t.begun.Add(holdTime(s.conflictedDuration))
	}
	if err == nil && t.w == nil {
		if err = s.enter(ctx, in); err == nil {
			err = s.appendAgain(ctx)
		}
	}

	if err == nil {
		if out, rest, err = s.statement(ctx, in, sink); err != nil || s.tx != t {
			return out, rest, err
		}
		err = t.check()
	}
	if err != nil {
		s.abort(err)
	}
	return out, rest, err
}

// enter acquires a workspace for the transaction's first statement.
func (s *Session) enter(ctx context.Context, in Statement) error {
	s.db.wal.awaitDrain(ctx, true)
	if in.ending() == "" { // an empty transaction can end without a majority
		if err := s.catchUp(ctx, in.Arrival); err != nil {
			return err
		}
	}

	select {
	case s.db.engine.transactions <- struct{}{}:
	default:
		return fail("53300", "try again later", "too many transactions are open on this node")
	}

	if s.conflictedDuration > 0 && s.tx.unlock == nil {
		s.tx.unlock, _ = s.db.hold(ctx, s.conflictedDuration)
	}

	s.tx.begun = time.Now()
	w, err := s.db.workspace()
	if err != nil {
		<-s.db.engine.transactions
		return err
	}

	s.tx.w = w
	if err := w.rebase(); err != nil {
		return clientError(ctx, err)
	}
	if err := w.execInternal("BEGIN"); err != nil {
		return clientError(ctx, err)
	}

	s.tx.changes = w.changes()
	if len(s.tx.rerun.statements) == 0 {
		s.tx.lastID = s.lastID
	}

	w.setLastID(s.lastID)
	return nil
}

func (t *transaction) check() error {
	if most := t.w.d.engine.Limits.RowsChanged; t.w.changes()-t.changes > most {
		return tooManyRows(most)
	}
	return nil
}

// statement executes one statement on the transaction's overlay.
func (s *Session) statement(ctx context.Context, in Statement, sink Sink) (out Outcome, rest string, err error) {
	w := s.tx.w
	undo, err := w.ready(in, s.tx.privilege)
	if err != nil {
		return out, "", clientError(ctx, w.explain(err))
	}
	defer undo()

	st, rest, kept, err := w.clientStatement(in.SQL)
	if err != nil {
		return out, "", clientError(ctx, w.explain(err))
	}
	if st == nil {
		return out, rest, nil
	}
	if in.Alone && verbOf(rest) != "" {
		st.free(kept)
		return out, "", errSeveral
	}

	out.Kind = st.info
	out.Text = in.SQL[:len(in.SQL)-len(rest)]
	if st.info.Transaction != "" {
		st.free(kept)
		err := s.finish(ctx, st.info.Transaction)
		return out, rest, err
	}
	defer st.free(kept)

	if err := st.permitted(s.tx.privilege); err != nil {
		return out, "", err
	}
	if err := st.fill(in, s.tx.privilege); err != nil {
		return out, "", clientError(ctx, err)
	}

	ctx, cancel := s.db.withTimeout(w.withStatementTime(ctx), time.Until(s.tx.until))
	defer cancel()

	text, seen, began := out.Text, newResultDigest(sink), time.Now()
	out, err = w.executeTallied(ctx, in, st, seen, s.db.engine.Limits.ResultBytes)
	out.Text = text

	if err == nil && !st.info.ReadOnly {
		s.lastID = lib.Xsqlite3_last_insert_rowid(w.tls, w.db)
	}

	switch st.info.Savepoint {
	case "":
		s.tx.rerun.add(in, out, seen, time.Since(began))
	case "ROLLBACK":
		s.tx.rerun.giveUp()
	default:
		s.tx.rerun.mark(text)
	}

	return out, rest, clientError(ctx, w.explain(causeOf(err)))
}

var errSerialization = fail(StateConflict, "begin the transaction again", "could not serialize access: another transaction changed the database first")

// runAppending executes a statement of a serializable transaction on the writer, if the
// transaction has so far only appended rows. Otherwise done is false.
func (s *Session) runAppending(ctx context.Context, in Statement, sink Sink) (
	out Outcome, done bool, err error,
) {
	t := s.tx
	if how := in.ending(); how != "" && t.shared != nil {
		return Outcome{Kind: StatementKind{Transaction: how}, Text: in.SQL}, true, s.finish(ctx, how)
	}
	if !in.Appends || s.conflictedDuration > 0 || t.unlock != nil || len(t.rerun.statements) >= rerunStatements/2 ||
		t.rerun.size+sizeOf(in.Args)+int64(len(in.SQL)) > rerunBytes/2 {
		return out, false, nil
	}

	if t.shared == nil {
		t.shared = s.db.newStepClient(t.privilege, s.lastID, t.until)
		t.shared.appending = true
		t.begun = time.Now()
		t.lastID = s.lastID
	}

	in.Confirm = s.Confirm
	r, err := t.shared.run(ctx, stepRun, in, sink)
	if state := StateOf(err); state == stateContended || state == StateConflict {
		return out, false, nil
	}

	if r.Inserted != nil {
		t.rerun.add(*r.Inserted, Outcome{Text: r.Inserted.SQL, Changed: 1}, newResultDigest(nil), 0)
		s.lastID = t.shared.lastID
	}
	return r.Outcome, true, err
}

// commitShared commits a transaction that is on the writer. It returns [ErrVersion] if an
// appending one is no longer there.
func (t *transaction) commitShared(ctx context.Context) error {
	_, err := t.shared.commit(ctx)
	if state := StateOf(err); t.shared.appending && (state == stateContended || state == StateConflict) {
		return ErrVersion
	}
	return err
}

// appendAgain inserts the rows that the transaction has appended on its private workspace.
func (s *Session) appendAgain(ctx context.Context) error {
	t := s.tx
	lastID := s.lastID
	if t.rerun.abandoned {
		return errSerialization
	}

	for _, in := range t.rerun.statements {
		if _, err := t.w.statement(ctx, in, t.privilege, rowFunc(nil)); err != nil {
			return cmp.Or(ctx.Err(), error(errSerialization))
		}
	}

	t.w.setLastID(lastID)
	return nil
}
