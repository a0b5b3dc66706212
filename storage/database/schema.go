package database

import (
	"context"
	"slices"
	"strings"

	lib "modernc.org/sqlite/lib"

	"trivet/pgsql/builtin"
)

// This file serves clients that write their statements by what they have read of the schema.

var errStale = fail(StateStale, "try again", "the schema has changed")

// Inspect runs a query about the schema, as the session sees it. Its rows are no answer of the
// transaction, and its failure does not spoil that.
func (s *Session) Inspect(ctx context.Context, in Statement) ([][]Value, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.tx != nil && s.tx.idle.Stop() {
		defer s.rest()
	}
	if s.tx == nil || s.tx.w == nil {
		if _, err := s.admit(ctx); err != nil {
			return nil, err
		}
	}
	ctx, cancel := s.db.clock(ctx, s.db.engine.Limits.ReadTime)
	defer cancel()
	rows := Rows{most: s.db.engine.Limits.EffectBytes}
	err := s.borrow(ctx, func(c *conn) error {
		if err := c.refreshSchema(); err != nil {
			return err
		}
		return c.read(ctx, in, &rows)
	})
	return rows.Data, clientError(ctx, err)
}

// schemaVersion is that which the connection read last. It costs no look at the file.
func (c *conn) schemaVersion() int64 {
	main := at[lib.TDb](at[lib.Tsqlite3](c.db).FaDb)
	return int64(at[lib.TSchema](main.FpSchema).Fschema_cookie)
}

// knows reports whether that is a version, if one is asked for.
func (c *conn) knows(version *int64) bool { return version == nil || *version == c.schemaVersion() }

// checkSchema fails unless the file's has a version, if one is asked for.
func (c *conn) checkSchema(version *int64) error {
	if version == nil {
		return nil
	}
	if err := c.refreshSchema(); err != nil || c.knows(version) {
		return err
	}
	return errStale
}

// ready readies the workspace for a statement, and returns what undoes that.
func (w *workspace) ready(in Statement, may Privilege) (undo func(), err error) {
	if err := w.checkSchema(in.Schema); err != nil || !in.Rebuild {
		w.suspendKeys(w.keys.suspendsFor(in.SQL))
		return func() {}, err
	}
	if may < PrivilegeOwn {
		return nil, fail(StateDenied, "ask the owner of the database for a grant",
			"permission denied: the statement needs the privilege %q, you have %q", PrivilegeOwn,
			may)
	}
	// rows that are moved are not new: the feed says that it does not know
	w.endCapture()
	w.suspendKeys(true)
	w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 1)
	return func() { w.configure(lib.SQLITE_DBCONFIG_LEGACY_ALTER_TABLE, 0) }, nil
}

// Translated reports whether the job may need what nodes have from feature level 5 on.
func (j Job) Translated() bool {
	return slices.ContainsFunc(j.Statements, func(in Statement) bool {
		return in.Rebuild || strings.Contains(in.SQL, builtin.Prefix)
	})
}
