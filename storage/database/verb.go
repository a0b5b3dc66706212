package database

import (
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file classifies statements by their first words, without preparing them.

// verb returns the first word of the statement in upper case.
func (in Statement) verb() string {
	if in.knownVerb != "" {
		return in.knownVerb
	}
	return verbOf(in.SQL)
}

// verbOf returns the first word of a statement in upper case, skipping comments.
func verbOf(sql string) string { return syntax.VerbIn(pgsql.SQLite, sql) }

// following returns the text after the first statement.
func (in Statement) following() string {
	_, rest := syntax.Next(pgsql.SQLite, in.SQL)
	return rest
}

// has reports whether the first statement has one of the keywords.
func (in Statement) has(keywords ...string) bool {
	first, _ := syntax.Next(pgsql.SQLite, in.SQL)
	return slices.ContainsFunc(first.Tokens(), func(t syntax.Token) bool { return slices.ContainsFunc(keywords, t.Is) })
}

// ending returns COMMIT or ROLLBACK if the first statement ends a transaction that way, and
// otherwise "".
func (in Statement) ending() string {
	switch in.verb() {
	case "COMMIT", "END":
		return "COMMIT"
	case "ROLLBACK":
		if !in.has("TO") {
			return "ROLLBACK"
		}
	}
	return ""
}
