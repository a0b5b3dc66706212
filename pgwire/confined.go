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
func (s *session) confine() {
	s.confined = true
	s.identity.Admin = false

	c := s.executor.catalog
	for name, f := range c.Functions {
		if routine.BuiltinsWithEffects.Has(name) {
			f.Body = func(builtin.Args) any {
				pgsql.Abort(effectError(name))
				return nil
			}
			c.Functions[name] = f
		}
	}
}

func effectError(function string) error {
	return pgsql.Errorf("25006", "cannot execute %s() in a read-only session", function)
}

var queryVerbs = syntax.NewKeywords("SELECT WITH VALUES TABLE (")

// checkConfined refuses a confined session all statements but queries. It also refuses set_config,
// for which storage requires no privilege; [session.applySettings] finds the calls inside functions.
func (s *session) checkConfined(stmt *statement) error {
	into := func(t syntax.Token) bool { return t.Is("INTO") }
	setsConfig := func(t syntax.Token) bool { return t.Is("SET_CONFIG") }

	switch {
	case !s.confined:
	case !queryVerbs.Has(stmt.Verb), slices.ContainsFunc(stmt.Tokens(), into):
		return pgsql.Errorf("25006", "a read-only session runs only queries")
	case slices.ContainsFunc(stmt.Tokens(), setsConfig):
		return effectError("set_config")
	}
	return nil
}
