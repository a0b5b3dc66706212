package database

import (
	"cmp"
	"context"
)

// lockingClient returns the handle of a READ COMMITTED transaction that has written, or nil.
func (s *Session) lockingClient() *stepClient {
	if s.tx == nil || !s.tx.readCommitted {
		return nil
	}
	return s.tx.shared
}

// checkOpen aborts the transaction if a step that failed with err has ended it on the writer.
func (s *Session) checkOpen(err error) {
	if c := s.lockingClient(); c != nil && !c.open {
		s.abort(cmp.Or(err, error(errWriterLost)))
	}
}

// runCommitted executes a statement of a READ COMMITTED transaction. Until its first write, each
// statement reads the newest version of the local file.
func (s *Session) runCommitted(ctx context.Context, in Statement, sink Sink) (
	out Outcome, rest string, err error,
) {
	t := s.tx
	if how := in.ending(); how != "" {
		return Outcome{Kind: StatementKind{Transaction: how}, Text: in.SQL}, "", s.finish(ctx, how)
	}
	if t.shared == nil && in.Snapshot && s.Before != nil {
		if err := s.Before(ctx); err != nil {
			return out, "", err
		}
	}
	if t.shared == nil && !in.Snapshot && !in.migrates(t.may) && !in.skipsReader(t.may) {
		if s.Before != nil && in.readsLocally() {
			if err := s.Before(ctx); err != nil {
				return out, "", err
			}
		}
		out, rest, writes, err := s.runReading(ctx, in, t.may, sink)
		if err != nil || !writes {
			return out, rest, err
		}
	}
	if t.shared == nil {
		t.shared = s.db.newStepClient(t.may, s.lastID, t.until)
	}
	r, err := t.shared.run(ctx, stepRun, in, sink)
	s.lastID = t.shared.lastID
	return r.Outcome, "", err
}

// migrates reports whether the statement is an owner's write that was translated for one version of
// the schema. No reader then needs to load that version to find out that it writes.
func (in Statement) migrates(may Privilege) bool {
	word := in.verb()
	return in.Schema != nil && !in.Alone && may >= PrivilegeOwn && (word == "CREATE" || word == "INSERT")
}

// skipsReader reports whether the statement is a permitted write under READ COMMITTED. Only the writer
// then prepares it.
func (in Statement) skipsReader(may Privilege) bool {
	switch in.verb() {
	case "INSERT", "UPDATE", "DELETE":
		return in.ReadCommitted && in.Alone && may >= PrivilegeWrite && len(in.SQL) <= MaxStatement
	}
	return false
}

// readsLocally reports whether the statement's result may depend on this node's copy.
func (in Statement) readsLocally() bool {
	switch in.verb() {
	case "BEGIN", "INSERT", "UPDATE", "DELETE":
		return !in.ReadCommitted
	}
	return true
}
