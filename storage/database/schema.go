package database

import (
	"cmp"
	"context"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/storage/sqliteos"
)

// This file supports clients that translate statements according to the schema.

var errStale = fail(StateStale, "try again", "the schema has changed")

// maxInspected limits the result of [Session.Inspect], in bytes.
const maxInspected = 64 << 20

// Inspect runs a query about the schema as the session sees it. Its rows do not count as a result
// of the transaction, and its failure does not abort the transaction.
func (s *Session) Inspect(ctx context.Context, in Statement) ([][]Value, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.tx != nil && s.tx.idle.Stop() {
		defer s.startIdleTimer()
	}

	if err := s.unreported(); err != nil {
		return nil, err
	}
	if in.Locks != nil {
		return s.queryLocks(ctx, in)
	}
	if err := s.admitInspection(ctx, in); err != nil {
		return nil, err
	}

	rows := Rows{maxBytes: maxInspected}
	if c := s.lockingClient(); c != nil {
		_, err := c.run(ctx, stepInspect, in, &rows)
		s.checkOpen(err)
		return rows.Data, err
	}

	ctx, cancel := s.db.withTimeout(ctx, s.db.engine.Limits.ReadTime)
	defer cancel()

	err := s.borrow(ctx, func(c *conn) error { return c.inspect(ctx, in, &rows) })
	return rows.Data, clientError(ctx, err)
}

// admitInspection checks the session's privilege, and catches up if the query will read this node's file.
func (s *Session) admitInspection(ctx context.Context, in Statement) (err error) {
	switch {
	case s.lockingClient() != nil:
		_, err = s.access(ctx)
	case s.tx == nil || s.tx.w == nil:
		_, err = s.admit(ctx, in.Arrival)
	}
	return err
}

// inspect runs a query about the current schema. A cached one that reads only definitions is spared
// loading that schema.
func (c *conn) inspect(ctx context.Context, in Statement, sink Sink) error {
	if st := c.cache[in.SQL]; st != nil && st.info.ReadOnly && sqliteos.ReadsOnlyDefinitions(st.p) {
		sqliteos.IgnoreSchema(st.p)
	} else if err := c.refreshSchema(); err != nil {
		return err
	}
	return c.read(ctx, in, sink)
}

// schemaVersion returns the schema version that the connection last read, without reading the file.
func (c *conn) schemaVersion() int64 {
	return sqliteos.SchemaVersion(c.db)
}

// setSchemaVersion changes the schema version within the open transaction.
func (w *workspace) setSchemaVersion(version int64) error {
	w.authorizer.internal = true
	w.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 0)
	err := w.script("PRAGMA schema_version = " + itoa(version))
	w.configure(lib.SQLITE_DBCONFIG_DEFENSIVE, 1)
	w.authorizer.internal = false
	return cmp.Or(err, w.refreshSchema())
}

// hasSchemaVersion reports whether version is nil or the connection's schema version.
func (c *conn) hasSchemaVersion(version *int64) bool {
	return version == nil || *version == c.schemaVersion()
}

// checkSchema returns errStale unless version is nil or the file's current schema version.
func (c *conn) checkSchema(version *int64) error {
	if version == nil {
		return nil
	}
	if err := c.refreshSchema(); err != nil || c.hasSchemaVersion(version) {
		return err
	}
	return errStale
}

// ready configures the workspace for a statement, and returns a function that undoes that.
func (w *workspace) ready(in Statement, privilege Privilege) (undo func(), err error) {
	undoMode, err := w.setMode(in, privilege)
	if err != nil || in.MaxChange <= 0 {
		return undoMode, err
	}

	undoLimit := w.overlay.Restrict(int(in.MaxChange / pageSize))
	return func() {
		undoLimit()
		undoMode()
	}, nil
}

// setMode checks a statement's version of the schema, and sets how foreign keys and views treat it.
func (w *workspace) setMode(in Statement, privilege Privilege) (undo func(), err error) {
	if err := w.checkSchema(in.Schema); err != nil || !in.Rebuild {
		w.suspendKeys(w.keys.suspendsFor(in))
		return func() {}, err
	}
	if privilege < PrivilegeOwn {
		return nil, fail(StateDenied, "ask the owner of the database for a grant",
			"permission denied: the statement needs the privilege %q, you have %q", PrivilegeOwn,
			privilege)
	}

	// Copied rows are not new, so the feed reports an unknown change.
	w.endCapture()
	w.suspendKeys(true)
	w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 1)
	return func() { w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 0) }, nil
}
