package pgsql

import "fmt"

// Dialect selects the semantics to use where SQLite and PostgreSQL interpret the same SQL
// differently.
type Dialect string

// The dialects, by their names in the setting trivet.dialect.
const (
	Mixed      Dialect = "mixed"      // SQLite's, unless a keyword or type is specific to PostgreSQL
	PostgreSQL Dialect = "postgresql" // PostgreSQL's
	SQLite     Dialect = "sqlite"     // nothing is translated
)

// Error is an error with an SQLSTATE.
type Error struct {
	State   string
	Message string
	Hint    string // what to do next; may be empty
	Detail  string // may be empty
	// Table, Column and Constraint name what the error is about. They may be empty.
	Table, Column, Constraint string
	Offset                    int // in the statement, in bytes from 1; 0: not known
}

func (e *Error) Error() string { return e.Message }

// Errorf returns an error with an SQLSTATE.
func Errorf(state, format string, args ...any) *Error {
	return &Error{State: state, Message: fmt.Sprintf(format, args...)}
}

// ErrCanceled is returned for a statement that was cancelled or timed out.
var ErrCanceled = Errorf("57014", "the statement was cancelled, or ran into its time limit")

// Unsupported returns the error for a named feature that is not supported.
func Unsupported(feature, hint string) *Error {
	return &Error{State: "0A000", Message: feature + " is not supported", Hint: hint}
}

// CollationHint says how to sort names without a collation.
const CollationHint = `text sorts by code points, as in "C"; to sort as a dictionary does, write ORDER BY lower(unaccent(name))`

// UnknownCollation returns the error for a collation in a query.
func UnknownCollation(name string) *Error {
	return &Error{State: "42704", Message: fmt.Sprintf("collation %q does not exist", name), Hint: CollationHint}
}

// abort is the panic value of [Abort].
type abort struct{ err error }

// Abort unwinds a recursive descent to the [Recover] at its package's entry, unless err is nil.
func Abort(err error) {
	if err != nil {
		panic(abort{err})
	}
}

// Must returns v, or aborts with err.
func Must[T any](v T, err error) T {
	Abort(err)
	return v
}

// Recover stores the error of an [Abort] in err. It must be deferred.
func Recover(err *error) {
	switch p := recover().(type) {
	case nil:
	case abort:
		*err = p.err
	default:
		panic(p)
	}
}
