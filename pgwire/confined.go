package pgwire

import (
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
)

// Storage keeps a session with [storage.SQLUser.Confined] from writing. This file closes what the
// server does without storage's session: commands, leases and signals.

// confine limits a new session to queries of its own database.
func (n *session) confine() {
	n.confined = true
	n.identity.Admin = false

	c := n.executor.catalog
	for name, f := range c.Functions {
		if routine.BuiltinsWithEffects.Has(name) {
			f.Body = func(builtin.Args) any {
				pgsql.Abort(pgsql.Errorf("25006", "cannot execute %s() in a read-only session", name))
				return nil
			}
			c.Functions[name] = f
		}
	}
}

var queryVerbs = syntax.NewKeywords("SELECT WITH VALUES TABLE (")

// checkConfined refuses a confined session all statements but queries.
func (n *session) checkConfined(s *statement) error {
	into := func(t syntax.Token) bool { return t.Is("INTO") }
	if n.confined && (!queryVerbs.Has(s.Verb) || slices.ContainsFunc(s.Tokens(), into)) {
		return pgsql.Errorf("25006", "a read-only session runs only queries")
	}
	return nil
}
