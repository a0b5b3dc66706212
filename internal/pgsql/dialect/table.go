package dialect

import (
	"fmt"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// TableQuery returns a query in SQLite's SQL, whose rows [StoredTable] needs for a label.
func TableQuery(label string) string {
	return "SELECT name, sql FROM sqlite_schema WHERE type IN ('table', 'view') AND name COLLATE NOCASE IN (" +
		syntax.QuoteText(label) + ", '" + schema.NamespaceView + "')"
}

// StoredTable returns the stored name of a table that a flag or a form gives as NAME or SCHEMA.NAME. The
// table need not exist. rows are those of [TableQuery].
func StoredTable[T any](label string, rows [][]T) string {
	space, name, dotted := strings.Cut(label, ".")
	if !dotted || len(rows) != 1 || fmt.Sprint(rows[0][0]) != schema.NamespaceView {
		return label // there is only one schema, or a table has the dot in its name
	}
	path := namespace.Declared(fmt.Sprint(rows[0][1]))
	if !path.Exists(space) {
		return label
	}
	return path.Stored(namespace.Join(space, name))
}
