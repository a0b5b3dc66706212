package dialect

import (
	"fmt"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
)

// The dialects of a database, as commands and JSON name them.
const (
	PostgreSQL = string(pgsql.PostgreSQL)
	SQLite     = string(pgsql.SQLite)
	Auto       = "auto"
)

// Mail is the default dialect of the database mail: PostgreSQL's, with a LIKE that ignores case. No other database has it.
const Mail = "mail"

// Level is the feature level from which a database can have another dialect than [Auto].
const Level = 8

// View is the name of the view that records a dialect other than [Auto].
const View = schema.DialectView

// Query returns the definition of the [View], if there is one, in SQLite's SQL.
const Query = "SELECT sql FROM sqlite_schema WHERE name = '" + View + "'"

// Check returns an error unless name is a dialect or empty.
func Check(name string) error {
	if !slices.Contains([]string{PostgreSQL, SQLite, Auto, ""}, name) {
		return fmt.Errorf("the dialect is postgresql, sqlite or auto, not %.40q", name)
	}
	return nil
}

// Declaration returns the statement that creates the [View].
func Declaration(name string) string { return schema.DeclareDialect(pgsql.Dialect(name)) }

// Declared returns the dialect that a statement declares, or [Auto] if it is no [Declaration].
func Declared(sql string) string {
	for _, name := range []string{PostgreSQL, SQLite} {
		if sql == Declaration(name) {
			return name
		}
	}
	return Auto
}

// Translating is a session of a database with the dialect postgresql. Its method Inspect still
// takes SQLite's SQL.
type Translating interface{ TranslatesPostgreSQL() }

// Translates reports whether a session is [Translating].
func Translates(session any) bool {
	_, ok := session.(Translating)
	return ok
}

// TypeName returns the type of a column from its declaration in SQLite. A postgresql database
// declares numeric and other types with a prefix that makes SQLite keep their text.
func TypeName(declared string) string { return strings.TrimPrefix(declared, "text_") }

// SnapshotID is the application_id of a postgresql database whose REPEATABLE READ is snapshot
// isolation. With any other, that level is serializable. As a part of the file's header, the choice
// is in every copy of the database.
const SnapshotID = 0x54725349

// DeclareSnapshots returns the statement that sets or clears [SnapshotID].
func DeclareSnapshots(on bool) string {
	if on {
		return fmt.Sprint("PRAGMA application_id = ", SnapshotID)
	}
	return "PRAGMA application_id = 0"
}
