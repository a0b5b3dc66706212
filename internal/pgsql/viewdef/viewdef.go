// Package viewdef recovers what the source of a view meant when it was defined.
//
// Releases up to 0.5.0 stored a source as it was written, so a later column or function can change its
// meaning. The SQL that was stored beside it has each column with its table, each function with its
// parameters, and each time in UTC.
package viewdef

import (
	"strings"
	"sync"
	"time"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Resolution is a view's source in a form that no later column, function or time zone can change.
type Resolution struct {
	Source string
	SQL    string // the translation of the source as it was written
	// Repaired is the source as it was written, with its slips repaired. It is empty if there are none.
	Repaired string
	// Differs is set if the source as it was written may now mean something else.
	Differs bool
	// Doubt, if set, names a part whose meaning cannot be recovered, and the remedy. Source has that part
	// as it was written.
	Doubt string
}

// Stored answers questions about the stored SQL of a view. It reads the SQL only when it is asked.
type Stored struct {
	sql     string
	columns func() map[column]bool
	times   func() []time.Time
}

// Read returns the stored SQL of a view, or nil for a materialized view, which has none.
func Read(t *schema.Table) *Stored {
	if t.Kind != "view" {
		return nil
	}

	return &Stored{sql: t.SQL,
		columns: sync.OnceValue(func() map[column]bool { return columnsIn(t) }),
		times:   sync.OnceValue(func() []time.Time { return timesIn(t.SQL) })}
}

// Calls reports whether the SQL calls the user's routine with this key.
func (s *Stored) Calls(key string) bool { return strings.Contains(s.sql, syntax.QuoteText(key)) }

// HasText reports whether the SQL has a string constant. The comment with the source does not count.
func (s *Stored) HasText(text string) bool {
	for t := range syntax.Scan(s.sql) {
		if t.Kind == syntax.String && t.Value() == text {
			return true
		}
	}
	return false
}
