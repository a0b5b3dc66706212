package pgwire

import (
	"cmp"
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/schema"
	"trivet/storage"
	"trivet/storage/database"
)

// mapOffset returns err with its offset mapped by to. An error without an offset is unchanged.
func mapOffset(err error, to func(offset int) int) error {
	e, ok := errors.AsType[*storage.SQLError](database.Translated(err))
	if !ok || e.Offset == 0 {
		return err
	}

	there := *e
	there.Offset = to(e.Offset)
	return &there
}

// withClientOffset maps the offset of SQLite's error back to the client's text. If both parsers rejected the
// statement, it returns the error of the one that got further.
func (t *translation) withClientOffset(err error) error {
	e, ok := errors.AsType[*storage.SQLError](err)
	switch {
	case ok && t.parseErr != nil && e.State == "42601" && e.Offset > 0 && e.Offset < t.parseErr.Offset:
		return t.parseErr
	case ok && t.Origin != nil:
		return mapOffset(err, func(offset int) int { return t.Origin(offset-1) + 1 })
	}
	return err
}

// toCharOffset converts an error's offset from bytes to characters.
func toCharOffset(err error, text string) error {
	return mapOffset(err, func(offset int) int {
		return utf8.RuneCountInString(text[:min(offset-1, len(text))]) + 1
	})
}

// constraintError is a constraint error with the fields that clients inspect.
type constraintError struct {
	error
	namespace, table, column, constraint, detail string
	message                                      string // PostgreSQL's, if it replaces that of the error
}

func (v *constraintError) Unwrap() error { return v.error }

// violation adds the table, column or constraint name to a constraint error.
func (e *executor) violation(err error, stmt *statement, args []storage.SQLValue) error {
	failure, ok := errors.AsType[*storage.SQLError](err)
	if !ok || !strings.HasPrefix(string(failure.State), "23") || isDescribed(err, failure) {
		return err
	}

	kind, what, ofSQLite := strings.Cut(failure.Message, " constraint failed: ")
	switch {
	case failure.Message == foreignKeyFailed && e.session.databaseIsPostgreSQL():
		err = e.brokenReference(err, stmt, args)
	case !ofSQLite && e.session.databaseIsPostgreSQL():
		err = withNames(err, failure.Message)
	default:
		err = e.describeViolation(err, kind, what, stmt, args)
	}

	if v, ok := err.(*constraintError); ok {
		if ofSQLite && e.session.databaseIsPostgreSQL() {
			v.reword(kind, stmt)
		}
		v.namespace = cmp.Or(v.namespace, e.namespace)
	}
	return err
}

// describeViolation interprets SQLite's message "KIND constraint failed: what".
func (e *executor) describeViolation(err error, kind, what string, stmt *statement, args []storage.SQLValue) error {
	table, _, ofColumns := strings.Cut(what, ".")
	columns := strings.ReplaceAll(what, table+".", "")
	switch enum, isEnum := strings.CutPrefix(what, schema.EnumMark); {
	case kind == "CHECK" && isEnum:
		return &storage.SQLError{State: "22P02", Message: "invalid input value for enum " + enum}
	case kind == "CHECK":
		return &constraintError{error: err, constraint: what}
	case !ofColumns:
		index := strings.Trim(strings.TrimPrefix(what, "index "), "'")
		detail, _ := e.computedDuplicate(index, stmt, args) // on failure, still report the original error
		return &constraintError{error: err, constraint: index, detail: detail}
	case kind == "NOT NULL":
		return &constraintError{error: err, table: table, column: columns}
	}

	return e.duplicate(err, table, strings.Split(columns, ", "), stmt, args)
}

// isDescribed reports whether RAISE, or a statement within a procedure, has supplied the fields of a
// constraint error.
func isDescribed(err error, e *storage.SQLError) bool {
	_, nested := errors.AsType[*constraintError](err)
	return nested || e.Detail+e.Table+e.Column+e.Constraint != ""
}

// withoutPrefixes replaces the stored names in a message by those that the client knows.
func withoutPrefixes(message string) string {
	return namespace.Labels(temporaryName.ReplaceAllString(message, ""))
}

// errorResponse converts any error to a message for the client, with the names that the client knows and
// the fields of a violated constraint.
func errorResponse(severity string, err error) *pgproto3.ErrorResponse {
	e, ok := errors.AsType[*storage.SQLError](storage.SQLErrorOf(database.Translated(err)))
	if !ok {
		e = &storage.SQLError{State: "XX000", Message: err.Error()}
	}

	r := &pgproto3.ErrorResponse{Severity: severity, SeverityUnlocalized: severity,
		Code: string(e.State), Message: withoutPrefixes(e.Message), Hint: withoutPrefixes(e.Hint), Detail: e.Detail,
		TableName: e.Table, ColumnName: e.Column, ConstraintName: e.Constraint, Position: int32(e.Offset)}
	if e == errResultTypeChanged { // JDBC, asyncpg, postgres.js and Rails detect it by the routine's name
		r.Routine = "RevalidateCachedQuery"
	}

	if v, ok := errors.AsType[*constraintError](err); ok {
		r.SchemaName = v.namespace
		r.TableName = v.table
		r.ColumnName = v.column
		r.ConstraintName = v.constraint
		r.Detail = v.detail
		r.Message = cmp.Or(v.message, r.Message)
	}
	return r
}
