package database

import (
	"context"
	"time"

	"trivet/internal/pgsql/sqlfunc"
)

// lockingClient returns the handle of a transaction that locks rows and is on the writer, or nil.
func (s *Session) lockingClient() *stepClient {
	if s.tx == nil || !s.tx.readCommitted {
		return nil
	}
	return s.tx.shared
}

// checkOpen aborts the transaction if a step that failed with err has ended it on the writer.
func (s *Session) checkOpen(err error) {
	if c := s.lockingClient(); c == nil || c.open {
		return
	}

	if err == nil || StateOf(err) == StateStale {
		err = errWriterLost
	}
	s.abort(err)
	if StateOf(err) == StateConflict {
		s.tx.conflict = err
	}
}

// unreported returns the conflict that has ended the transaction, until [Session.Fail] shows that the
// client knows of it. A caller may have ignored the error of a query about the schema.
func (s *Session) unreported() error {
	if s.tx == nil || s.tx.failed {
		return nil
	}
	return s.tx.conflict
}

// share moves the transaction to the writer. The retry of a serializable one gets priority there.
func (s *Session) share(in Statement) {
	t := s.tx
	t.shared = s.db.newStepClient(t.privilege, s.lastID, t.until)
	t.serializable = in.Serializable
	t.begun = time.Now()

	if t.serializable && s.conflictedDuration > 0 {
		t.shared.priority = holdTime(s.conflictedDuration)
	}
	s.conflictedDuration = 0
}

// runCommitted executes a statement of a transaction that locks rows. Until its first write or snapshot, each
// statement reads the newest version of the local file.
func (s *Session) runCommitted(ctx context.Context, in Statement, sink Sink) (
	out Outcome, rest string, err error,
) {
	t := s.tx
	if how := in.ending(); how != "" {
		if t.shared != nil {
			t.shared.patience = in.Patience
		}
		return Outcome{Kind: StatementKind{Transaction: how}, Text: in.SQL}, "", s.finish(ctx, how)
	}

	if in.Locking&sqlfunc.Weak != 0 && t.privilege < PrivilegeWrite { // a reader may ask for it, but holds nobody up
		return Outcome{Kind: StatementKind{ReadOnly: true}, Text: in.SQL}, "", nil
	}

	if s.BeforeWrites || t.shared == nil && in.Snapshot {
		if err := s.catchUp(ctx, in.Arrival); err != nil {
			return out, "", err
		}
	}

	if t.shared == nil && !in.Snapshot && !in.migrates(t.privilege) && !in.skipsReader(t.privilege) {
		if !s.BeforeWrites && in.readsLocally() {
			if err := s.catchUp(ctx, in.Arrival); err != nil {
				return out, "", err
			}
		}

		out, rest, writes, err := s.tryReading(ctx, in, t.privilege, sink)
		if err != nil || !writes {
			return out, rest, err
		}
	}

	if t.shared == nil {
		s.share(in)
	}

	in.Confirm = s.Confirm && !s.hasCaughtUp(in.Arrival)
	in.Following = s.sendable(ctx, in.Following)
	r, err := t.shared.run(ctx, stepRun, in, sink)
	s.lastID = t.shared.lastID
	t.noSavepoint = r.NoSavepoint

	if err != nil && t.serializable && StateOf(err) == StateConflict {
		s.conflictedDuration = time.Since(t.begun)
	}
	return r.Outcome, "", err
}

// migrates reports whether the statement is an owner's write that was translated for one version of
// the schema. No reader then needs to load that version to find out that it writes.
func (in Statement) migrates(privilege Privilege) bool {
	if in.Schema == nil || in.Alone || privilege < PrivilegeOwn {
		return false
	}

	word := in.verb()
	return word == "CREATE" || word == "INSERT" || word == "DROP" && !in.has("EXISTS")
}

// skipsReader reports whether the statement is a permitted write under READ COMMITTED. Only the writer
// then prepares it.
func (in Statement) skipsReader(privilege Privilege) bool {
	switch in.verb() {
	case "INSERT", "UPDATE", "DELETE":
		return in.ReadCommitted && in.Alone && privilege >= PrivilegeWrite && len(in.SQL) <= MaxStatement
	}
	return false
}

// readsLocally reports whether the statement's result may depend on this node's copy.
func (in Statement) readsLocally() bool {
	switch in.verb() {
	case "BEGIN", "INSERT", "REPLACE", "UPDATE", "DELETE":
		return false
	}
	return true
}
