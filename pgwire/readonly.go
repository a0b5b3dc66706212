package pgwire

import (
	"cmp"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// READ ONLY protects a client from its own mistakes. Access control is up to its grant.

// setAccess applies the isolation level and READ ONLY or READ WRITE from modes to the current
// transaction if this is true, and otherwise to the session's default.
func (n *session) setAccess(modes []syntax.Token, this bool) error {
	if err := n.setIsolation(modes, this); err != nil {
		return err
	}

	name := "default_transaction_read_only"
	if this {
		name = "transaction_read_only"
	}

	for _, mode := range modes {
		if mode.Is("ONLY") {
			return n.configure(name, "on", this)
		} else if mode.Is("WRITE") {
			return n.configure(name, "off", this)
		}
	}
	return nil
}

var (
	truths      = syntax.NewKeywords("on true t yes 1")
	errReadOnly = pgsql.Errorf("25006", "cannot write in a read-only transaction")
)

func (n *session) checkWritable() error {
	if truths.Has(cmp.Or(n.settings["transaction_read_only"],
		n.settings["default_transaction_read_only"])) {
		return errReadOnly
	}
	return nil
}

// checkAccess refuses a write if the client has set READ ONLY.
func (e *executor) checkAccess(s *statement) error {
	refusal := e.n.checkWritable()
	if refusal == nil || transactionVerbs.Has(s.Verb) || s.System || s.readOnly ||
		s.Verb == "SELECT" && !s.schema.IsPostgreSQL() { // only there do functions write
		return nil
	} else if s.definition() != nil {
		return refusal
	}

	d, err := e.n.sql.Describe(e.ctx, s.SQL)
	switch {
	case err != nil && e.outdated():
		return errStale
	case err != nil, d.Empty, d.Kind.ReadOnly, d.Kind.Explain:
		s.readOnly = err == nil && s.schema != nil
		return s.traced(err)
	}
	return refusal
}

// isStandby reports whether clients that look for a writable server should choose another node.
func (s *Server) isStandby() bool { return s.cfg.Node != nil && s.cfg.Node.Serving() != nil }

// shownSettings returns the session's settings as its client reads them. A standby's are read-only,
// for target_session_attrs. A write is still attempted, since an election may be about to end.
func (n *session) shownSettings() map[string]string {
	if !n.server.isStandby() {
		return n.settings
	}
	shown := with(n.settings, "transaction_read_only", "on")
	shown["in_hot_standby"] = "on"
	return shown
}
