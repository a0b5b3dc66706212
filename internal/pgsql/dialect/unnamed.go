package dialect

import (
	"fmt"

	"trivet/internal/pgsql/sqlfunc"
)

// A database whose dialect nobody has named has the default, postgresql. While it is empty, its dialect is open:
// the import of a SQLite file, or a conversion, may give it another.

// unnamedVersion is the user_version of such a database. Clients of PostgreSQL's dialect cannot reach that number.
const unnamedVersion = 0x54724446

// DeclareUnnamed is the statement that marks a dialect as unnamed.
var DeclareUnnamed = fmt.Sprint("PRAGMA user_version = ", unnamedVersion)

// OpenQuery returns a row if the dialect is open.
var OpenQuery = fmt.Sprintf(`SELECT 1 FROM pragma_user_version WHERE user_version = %d
	AND NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE tbl_name NOT IN ('%s', '%s'))`, unnamedVersion, View, sqlfunc.NotificationTable)

// Default returns the statements that give an empty database the default dialect.
func Default() []string {
	return []string{DeclareUnnamed, "DROP VIEW IF EXISTS " + View, Declaration(PostgreSQL), DeclareSnapshots(true)}
}

// Settle returns the statements that replace an open dialect with sqlite or auto.
func Settle(name string) []string {
	steps := []string{"DROP VIEW " + View, "DROP TABLE IF EXISTS " + sqlfunc.NotificationTable}
	if name != Auto {
		steps = append(steps, Declaration(name))
	}
	return append(steps, DeclareSnapshots(false), "PRAGMA user_version = 0")
}
