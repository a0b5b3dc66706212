package pgwire

import (
	"context"
	"strings"
	"unicode/utf8"

	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// consistencySetting names the setting whose value is a [storage.Consistency].
const consistencySetting = "trivet.consistency"

// setConsistency closes s.sql, and opens another with a consistency.
func (s *session) setConsistency(value string) error {
	if s.sql.Status() != database.TxIdle {
		return &storage.SQLError{State: "25001", Message: "the consistency cannot be changed in a transaction"}
	}

	sql, err := s.openSQL(storage.Consistency(value))
	if err != nil {
		return err
	}

	sql.SetAbortOnError()
	s.sql.Close()
	s.sql = sql
	s.consistency = value
	s.executor.drawn = sequenceValue{}
	return nil
}

// followConsistency gives s.sql the consistency of the settings, after RESET has changed them. Otherwise a pool would
// hand the next client a connection that still reads locally. An open transaction keeps its own.
func (s *session) followConsistency() error {
	value := s.settings[consistencySetting]
	if value == s.consistency || s.sql.Status() != database.TxIdle {
		return nil
	}
	return s.setConsistency(value)
}

var roleFunctions = syntax.NewKeywords("pg_is_in_recovery current_setting")

// asksForRole reports whether a query reads only the node's role or a setting. Drivers choose a host so, and a node
// without a majority must be able to tell them.
func (stmt *statement) asksForRole() (asks bool) {
	if stmt.Verb != "SELECT" {
		return false
	}

	for t := range syntax.Scan(stmt.Text) {
		switch {
		case roleFunctions.Has(t.Text):
			asks = true
		case t.Kind == syntax.Quoted, t.Kind == syntax.Word && !t.Is("SELECT") && !t.Is("pg_catalog"):
			return false
		}
	}
	return asks
}

// setsConsistency reports whether the statement is a SET of [consistencySetting].
func (stmt *statement) setsConsistency() bool {
	if stmt.Verb != "SET" {
		return false
	}

	words := strings.TrimPrefix(settingName(stmt.Tokens()[1:]), "session")
	return strings.HasPrefix(words, consistencySetting)
}

// setsConsistencyNext reports whether a script begins with such a SET. Refusing a second in a row bounds the recursion.
func (s *session) setsConsistencyNext(script string) bool {
	next, _ := s.nextStatement(script)
	return next.setsConsistency()
}

// runAfterConsistency runs a script such as "SET trivet.consistency = session; SELECT 1". Its transaction begins
// after the SET, which is not allowed within one.
func (s *session) runAfterConsistency(ctx context.Context, set *statement, rest string) error {
	if err := s.runScript(ctx, set.Source, set); err != nil {
		return err
	}

	err := s.simpleQuery(ctx, rest)
	return mapOffset(err, func(offset int) int { return offset + utf8.RuneCountInString(set.Source) })
}
