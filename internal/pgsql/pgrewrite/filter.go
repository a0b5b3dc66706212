package pgrewrite

import (
	"slices"
	"strings"

	"trivet/pgsql/syntax"
)

// RowID is the name of a row's key in SQLite that a table is least likely to use for a column.
const RowID = "_rowid_"

// Filter selects the rows that an UPDATE or DELETE changes.
type Filter struct {
	Table   string   // the one that is changed; empty for a view, whose rows have no ids
	Alias   string   // its name in the statement
	Access  string   // follows the alias; may be empty
	Tables  string   // of FROM or USING
	Where   string   // the condition
	Carried []string // the columns of Tables, if RETURNING or a [Stream] needs them
}

func (f *Filter) rowID() string { return syntax.QuoteName(f.Alias) + "." + RowID }

// Matching returns a query for the ids of the selected rows, and further columns.
func (f *Filter) Matching(more ...string) string {
	tables := "main." + syntax.QuoteName(f.Table) + " AS " + syntax.QuoteName(f.Alias) + f.Access
	if f.Tables != "" {
		tables += ", " + f.Tables
	}
	return "SELECT " + strings.Join(append([]string{f.rowID() + " AS pg_row"}, more...), ", ") +
		" FROM " + tables + " WHERE " + f.Where
}

// OldKeys returns a query for the values of columns that a change removes, or "" if it keeps them.
func (f *Filter) OldKeys(n *syntax.Change, keys []string) string {
	if n.Verb == "UPDATE" && !slices.ContainsFunc(keys, func(key string) bool { return Assigns(n, key) }) {
		return ""
	}
	return "SELECT " + syntax.Identifiers(keys) + " FROM " + syntax.QuoteName(f.Table) +
		" WHERE " + RowID + " IN (" + f.Matching() + ")"
}

// Apply appends the filter to the beginning of a statement. Carried columns become the CTE pg_joined.
func (f *Filter) Apply(verb, head string) string {
	if f.Carried == nil {
		return head + f.clauses(verb)
	}
	return syntax.PrependWith("pg_joined AS MATERIALIZED ("+f.Matching(f.Carried...)+" GROUP BY 1)", head+f.amongJoined(verb))
}

// amongJoined returns the clauses that select the rows of pg_joined.
func (f *Filter) amongJoined(verb string) string {
	if verb == "UPDATE" {
		return " FROM pg_joined WHERE " + f.rowID() + " = pg_joined.pg_row"
	}
	return " WHERE " + f.rowID() + " IN (SELECT pg_row FROM pg_joined)"
}

func (f *Filter) clauses(verb string) string {
	id := f.rowID()
	switch {
	case f.Tables == "":
		return " WHERE " + f.Where
	case verb == "UPDATE":
		return " FROM " + f.Tables + " WHERE " + f.Where
	case f.Table != "":
		return " WHERE " + id + " IN (" + f.Matching() + ")"
	}
	return " WHERE EXISTS (SELECT 1 FROM " + f.Tables + " WHERE " + f.Where + ")"
}

// Assigns reports whether the SET list of a change has a column.
func Assigns(n *syntax.Change, column string) bool {
	return slices.ContainsFunc(n.Set, func(a syntax.Assignment) bool {
		return slices.ContainsFunc(a.Columns, func(c *syntax.Name) bool { return c.Name == column })
	})
}
