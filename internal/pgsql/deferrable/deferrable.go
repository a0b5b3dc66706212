// Package deferrable implements DEFERRABLE unique constraints, which SQLite lacks.
//
// The index of such a constraint is not unique. Triggers keep one row in [Table] for each surplus
// row with the same key. Those rows violate a deferred foreign key, so SQLite counts them, and never
// commits while one remains. The engine looks at them after each statement and before COMMIT.
package deferrable

import (
	"encoding/json"
	"fmt"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

const (
	// Table has the duplicates of the open transaction. Its name also begins those of the triggers.
	Table = "trivet_duplicate"
	// Mark is in the definition of the index. Writers lock its keys like those of a unique index.
	Mark = "/* DEFERRABLE */"
	// Setting holds the modes that SET CONSTRAINTS has chosen: a JSON object that says for each
	// constraint whether it is deferred. The empty name stands for all others.
	Setting = "trivet.constraints"
	// First selects the table and the constraint of a duplicate that meets a condition.
	First = "SELECT relation, name FROM " + Table + " WHERE %s LIMIT 1"
)

// Create lists the statements that create [Table].
var Create = []string{
	"CREATE TABLE " + Table + " (relation TEXT, name TEXT, key TEXT, waits INTEGER, absent INTEGER UNIQUE, " +
		"missing INTEGER DEFAULT 0 REFERENCES " + Table + " (absent) DEFERRABLE INITIALLY DEFERRED)",
	"CREATE INDEX " + Table + "_key ON " + Table + " (key)",
	"CREATE INDEX " + Table + "_waits ON " + Table + " (waits)",
	"CREATE INDEX " + Table + "_missing ON " + Table + " (missing)",
}

// Violation returns the error for a row of [First].
func Violation(table, constraint string) *pgsql.Error {
	return &pgsql.Error{State: "23505", Table: table, Constraint: constraint,
		Message: `duplicate key value violates unique constraint "` + constraint + `"`}
}

// Choose returns the [Setting] after SET CONSTRAINTS. No names mean ALL.
func Choose(setting string, names []string, deferred bool) string {
	modes := map[string]bool{}
	if names == nil {
		names = []string{""}
	} else if json.Unmarshal([]byte(setting), &modes) != nil || modes == nil {
		modes = map[string]bool{}
	}
	for _, name := range names {
		modes[name] = deferred
	}
	return string(pgsql.Must(json.Marshal(modes)))
}

// Key is a deferrable unique constraint.
type Key struct {
	Table, Index   string // the names in SQLite
	Relation, Name string // the names for the client
	Columns        []string
	Deferred       bool // INITIALLY DEFERRED
}

// Events lists the changes for which a key needs a trigger.
var Events = []string{"INSERT", "UPDATE", "DELETE"}

// Trigger returns the name and the definition of the trigger for an event.
func (k Key) Trigger(event string) (name, sql string) {
	name = TriggerName(event, k.Index)
	var body string
	if event != "INSERT" {
		body = fmt.Sprintf("DELETE FROM %s WHERE %s AND _rowid_ = (SELECT _rowid_ FROM %[1]s WHERE key = %[3]s); ",
			Table, k.Shared("OLD"), syntax.QuoteText(k.Index))
	}
	if event != "DELETE" {
		body += fmt.Sprintf("INSERT INTO %s (relation, name, key, waits) SELECT %s, %s, %s, %s WHERE %s; ", Table,
			syntax.QuoteText(k.Relation), syntax.QuoteText(k.Name), syntax.QuoteText(k.Index), k.waits(), k.Shared("NEW"))
	}
	when := ""
	if event == "UPDATE" {
		when = " WHEN NOT (" + k.compare("OLD", "IS", "NEW") + ")"
	}
	return name, fmt.Sprintf("CREATE TRIGGER %s AFTER %s ON %s%s BEGIN %sEND", syntax.QuoteName(name), event,
		syntax.QuoteName(k.Table), when, body)
}

// TriggerName returns the name of the trigger for an event on an index.
func TriggerName(event, index string) string { return Table + ":" + event + ":" + index }

// Queries derives two queries from the stored definition of a key's INSERT trigger. deferred selects whether
// the key is deferred now. duplicates takes a range of rowids, and selects the rowid of another row with the
// key of one of those, followed by the arguments of [Violation].
func Queries(table, trigger string) (deferred, duplicates string) {
	_, rest, _ := strings.Cut(trigger, " (relation, name, key, waits) SELECT ")
	names, rest, _ := strings.Cut(rest, ", coalesce(")
	waits, rest, _ := strings.Cut(rest, " WHERE EXISTS (SELECT 1 FROM ")
	others := strings.TrimSuffix(rest, "); END")

	return "SELECT coalesce(" + waits, fmt.Sprintf("SELECT pg_other._rowid_, %s FROM %s AS NEW CROSS JOIN %s "+
		"AND NEW._rowid_ BETWEEN ? AND ? LIMIT 1", names, syntax.QuoteName(table), others)
}

// Shared returns the condition that another row has the key of the row with the given alias.
func (k Key) Shared(row string) string {
	return fmt.Sprintf("EXISTS (SELECT 1 FROM %s AS pg_other WHERE %s AND pg_other._rowid_ <> %s._rowid_)",
		syntax.QuoteName(k.Table), k.compare("pg_other", "=", row), row)
}

func (k Key) compare(a, operator, b string) string {
	var tests []string
	for _, name := range k.Columns {
		column := syntax.QuoteName(name)
		tests = append(tests, a+"."+column+" "+operator+" "+b+"."+column)
	}
	return strings.Join(tests, " AND ")
}

// waits returns the SQL for whether the constraint is deferred now.
func (k Key) waits() string {
	return fmt.Sprintf("coalesce((SELECT value FROM json_each(nullif(pg_current_setting('%s', 1), '')) "+
		"WHERE key IN (%s, '') ORDER BY key DESC), %t)", Setting, syntax.QuoteText(k.Name), k.Deferred)
}
