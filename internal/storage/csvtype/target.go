// Package csvtype fits the reading of an imported file to its table and its dialect.
package csvtype

import (
	"strings"

	"trivet/format/sheet"
	"trivet/internal/pgsql/dialect"
	"trivet/pgsql/schema"
)

// SetDialect sets the options that depend on the target's dialect.
func SetDialect(o *sheet.Options, postgreSQL bool) {
	o.ShortNames = postgreSQL
	o.TextJSON = !postgreSQL
	o.TextTimes = !postgreSQL
}

// ColumnsQuery returns the query that lists a table's columns for [AddColumn]. table is a literal or a parameter.
func ColumnsQuery(table string) string {
	return "SELECT name, type, CAST(hidden AS TEXT) FROM pragma_table_xinfo(" + table + ")"
}

// AddColumn adds the next column of the target table. A generated column is hidden, and takes no value of the file.
func AddColumn(o *sheet.Options, name, declared, hidden string) {
	o.Types[strings.ToLower(name)] = dialect.TypeName(declared)
	if hidden == "0" && !strings.HasPrefix(name, schema.DroppedPrefix) {
		o.TableColumns = append(o.TableColumns, name)
	}
}
