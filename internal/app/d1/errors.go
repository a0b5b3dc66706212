package d1

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"trivet/storage"
	"trivet/storage/database"
)

// message is an error in D1's words, which applications compare.
type message string

func (m message) Error() string { return string(m) }

// The errors that D1 gives before it runs a statement.
var (
	ErrEmpty    error = message("No SQL statements detected.")
	ErrTooLong  error = message("statement too long: SQLITE_TOOBIG")
	errBindings error = message("Wrong number of parameter bindings for SQL query.")
)

func constraint(kind string) string {
	return "SQLITE_CONSTRAINT (extended: SQLITE_CONSTRAINT_" + kind + ")"
}

// codes has SQLite's result codes other than SQLITE_ERROR.
var codes = map[database.State]string{
	database.StateUnique:     constraint("UNIQUE"),
	database.StateForeignKey: constraint("FOREIGNKEY"),
	database.StateNotNull:    constraint("NOTNULL"),
	database.StateCheck:      constraint("CHECK"),
	database.StateConstraint: constraint("TRIGGER"),
	database.StateDatatype:   constraint("DATATYPE"),
	database.StateTooLong:    "SQLITE_TOOBIG",
	database.StateDenied:     "SQLITE_AUTH",
	database.StateFull:       "SQLITE_FULL",
	database.StateMemory:     "SQLITE_NOMEM",
}

// Reword adds the offset and SQLite's result code to an error of the database, as D1 does.
func Reword(ctx context.Context, session storage.SQLSession, err error) error {
	failure, is := errors.AsType[*database.Error](err)
	if !is {
		return err
	}
	code := cmp.Or(codes[failure.State], "SQLITE_ERROR")
	switch {
	case failure.Message == "datatype mismatch":
		code = "SQLITE_MISMATCH"
	case failure.State == database.StateUnique && namesPrimaryKey(ctx, session, failure.Message):
		code = constraint("PRIMARYKEY")
	case failure.Offset > 0:
		err = fmt.Errorf("%w at offset %d", err, failure.Offset-1)
	}
	return fmt.Errorf("%w: %s", err, code)
}

// namesPrimaryKey reports whether a violation of uniqueness lists the columns of a primary key.
func namesPrimaryKey(ctx context.Context, session storage.SQLSession, violation string) bool {
	const key = `SELECT group_concat(?1 || '.' || name, ', ' ORDER BY pk) FROM pragma_table_info(?1) WHERE pk`
	_, columns, _ := strings.Cut(violation, ": ")
	table, _, _ := strings.Cut(columns, ".")
	rows, err := session.Inspect(ctx, storage.SQLStatement{SQL: key, Args: []any{table}})
	return err == nil && len(rows) == 1 && rows[0][0] == columns
}
