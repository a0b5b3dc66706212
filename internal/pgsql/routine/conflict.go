package routine

import (
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// The index of a deferrable key is not unique, so SQLite finds no conflict on it. An upsert
// therefore looks the key up itself, and gives the new row the rowid of the row that it finds.
// SQLite then handles a conflict on the rowid.

// Proposed returns the SQL for a column of the row that such an upsert is about to insert. It stands
// for SQLite's "excluded", which has the rowid of the conflicting row.
func Proposed(t *schema.Table, c *schema.Column) string {
	generated := t.Clause(c, syntax.Generated)
	if generated == nil {
		return newValue(t, c)
	}
	var row []string
	for _, stored := range t.Stored() {
		row = append(row, newValue(t, stored)+" AS "+syntax.QuoteName(stored.Name))
	}
	return "(SELECT " + generated.Expr + " FROM (SELECT " + strings.Join(row, ", ") + "))"
}

// conflictOnRowID makes the rowid the target of ON CONFLICT. It returns the stored columns and their
// values with that of the rowid.
func (w rewriter) conflictOnRowID(columns, values []string) (_, _ []string) {
	at := slices.Index(w.table.Stored(), w.table.RowID())
	if at < 0 {
		at = len(columns)
		columns, values = append(columns, "_rowid_"), append(values, "NULL")
	} else if w.Keys != nil {
		values[at] = w.unusedKey(values[at])
	}
	if w.Keys != nil {
		w.Replace(w.conflictTarget(), "(_rowid_)")
	}
	for _, key := range w.arbiters {
		values[at] = "coalesce(" + w.conflicting(key) + ", " + values[at] + ")"
	}
	return columns, values
}

// conflictTarget returns the keys after ON CONFLICT, with their condition.
func (w rewriter) conflictTarget() syntax.Span {
	target := syntax.Span{From: w.Keys[0].From - 1, To: w.Keys[len(w.Keys)-1].To + 1}
	if w.Conditions != nil && w.Conditions[0].Extent().From == target.To+1 {
		target.To = w.Conditions[0].Extent().To
	}
	return target
}

// conflicting returns the SQL for the rowid of the row that has the key of the new one, or NULL.
// While the key is deferred there may be several, and no reason to prefer one.
func (w rewriter) conflicting(key schema.Index) string {
	var equal []string
	for _, name := range key.Keys {
		equal = append(equal, syntax.QuoteName(name)+" = (SELECT "+Proposed(w.table, w.table.Column(name))+")")
	}
	ambiguous := schema.Failure("21000", "ON CONFLICT finds several rows with the same deferred key "+
		syntax.QuoteName(schema.Visible(key.Name))+"; remove the duplicates first")
	return fmt.Sprintf("(SELECT iif(count(*) > 1, %s, min(_rowid_)) FROM main.%s WHERE %s)",
		ambiguous, syntax.QuoteName(w.table.Name), strings.Join(equal, " AND "))
}

// unusedKey makes the value of an integer primary key fail if a row has it, because SQLite would take
// that row for the conflicting one.
func (w rewriter) unusedKey(value string) string {
	duplicate := schema.Failure("23505",
		"duplicate key value violates unique constraint "+syntax.QuoteName(w.table.PrimaryKey().Name))
	return fmt.Sprintf("iif(EXISTS (SELECT 1 FROM main.%s WHERE _rowid_ = (SELECT %s)), %s, %[2]s)",
		syntax.QuoteName(w.table.Name), value, duplicate)
}
