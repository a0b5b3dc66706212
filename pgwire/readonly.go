package pgwire

import (
	"cmp"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// READ ONLY protects a client from its own mistakes. Access control is up to its grant.

// setAccess applies the isolation level and READ ONLY or READ WRITE from modes to the current
// transaction if this is true, and otherwise to the session's default.
func (s *session) setAccess(modes []syntax.Token, this bool) error {
	if err := s.setIsolation(modes, this); err != nil {
		return err
	}

	name := "default_transaction_read_only"
	if this {
		name = "transaction_read_only"
	}

	for _, mode := range modes {
		if mode.Is("ONLY") {
			return s.configure(name, "on", this)
		}
		if mode.Is("WRITE") {
			return s.configure(name, "off", this)
		}
	}
	return nil
}

var (
	trueWords   = syntax.NewKeywords("on true t yes 1")
	errReadOnly = pgsql.Errorf("25006", "cannot write in a read-only transaction")
)

func (s *session) checkWritable() error {
	if trueWords.Has(cmp.Or(s.settings["transaction_read_only"],
		s.settings["default_transaction_read_only"])) {
		return errReadOnly
	}
	return nil
}

// checkAccess refuses a write if the client has set READ ONLY.
func (e *executor) checkAccess(stmt *statement) error {
	refusal := e.session.checkWritable()
	if refusal == nil || transactionVerbs.Has(stmt.Verb) || stmt.System || stmt.readOnly ||
		stmt.Verb == "SELECT" && !stmt.schema.IsPostgreSQL() { // only there do functions write
		return nil
	}
	if stmt.definition() != nil {
		return refusal
	}

	d, err := e.session.sql.Describe(e.ctx, stmt.SQL)
	switch {
	case err != nil && e.refreshSchema():
		return errStale
	case err != nil, d.Empty, d.Kind.ReadOnly, d.Kind.Explain:
		stmt.readOnly = err == nil && stmt.schema != nil
		return stmt.withClientOffset(err)
	}
	return refusal
}

// isStandby reports whether clients that look for a writable server should choose another node.
func (srv *Server) isStandby() bool { return srv.cfg.Node != nil && srv.cfg.Node.Serving() != nil }

// shownSettings returns the session's settings as its client reads them. A standby's are read-only,
// for target_session_attrs. A write is still attempted, since an election may be about to end.
func (s *session) shownSettings() map[string]string {
	if !s.server.isStandby() {
		return s.settings
	}
	shown := with(s.settings, "transaction_read_only", "on")
	shown["in_hot_standby"] = "on"
	return shown
}
