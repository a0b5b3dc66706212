package database

import (
	"context"
	"errors"
	"fmt"
	"strings"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/sqlfunc"
)

// State is an SQLSTATE of five characters, as PostgreSQL uses them
// (https://www.postgresql.org/docs/current/errcodes-appendix.html).
type State string

// The states that this package returns.
const (
	StateSyntax        State = "42601"
	StateDenied        State = "42501"
	StateUndefined     State = "42P01" // no such table
	StateColumn        State = "42703" // no such column
	StateFunction      State = "42883" // no such function
	StateExists        State = "42P07" // the table already exists
	StateDependent     State = "2BP01" // other objects or their rows depend on the object
	StateParameter     State = "22023"
	StateTooLong       State = "54000" // a limit is exceeded
	StateUnique        State = "23505"
	StateForeignKey    State = "23503"
	StateNotNull       State = "23502"
	StateCheck         State = "23514"
	StateConstraint    State = "23000"
	StateDatatype      State = "42804"
	StateConflict      State = "40001" // another transaction changed the database first
	StateStale         State = "40T01" // Trivet's own: the schema version is not [Statement.Schema]
	StateUnknown       State = "40003" // the outcome is unknown, or see [RowsLost]
	StateAborted       State = "25P02" // an earlier statement of the transaction failed
	StateNoTransaction State = "25P01"
	StateInTransaction State = "25001"
	StateIdle          State = "25P03" // the transaction was left open for too long
	StateReadOnly      State = "25006"
	StateLocked        State = "55P03" // another transaction holds the write lock
	StateCanceled      State = "57014"
	StateUnavailable   State = "57P03"
	StateNoQuorum      State = "57P01"
	StateFull          State = "53100" // quota or disk
	StateMemory        State = "53200"
	StateUnsupported   State = "0A000"
	StateNoDatabase    State = "3D000"
	StateInternal      State = "XX000"
	// stateContended never reaches a client: the statement must run again in another way.
	stateContended State = "40T02"
	StateDamaged   State = "XX001"
)

// Error is the type of the errors that this package returns for clients.
type Error struct {
	State   State  `cbor:"1,keyasint"`
	Message string `cbor:"2,keyasint"`
	Hint    string `cbor:"3,keyasint,omitempty"` // what to do next; may be empty
	Offset  int    `cbor:"4,keyasint,omitempty"` // byte position of the error in the statement, from 1; 0 if unknown
	Err     error  `cbor:"-"`                    // the cause; may be nil

	Detail string `cbor:"5,keyasint,omitempty"`
	// Table, Column and Constraint are set only by the RAISE of a function.
	Table      string `cbor:"6,keyasint,omitempty"`
	Column     string `cbor:"7,keyasint,omitempty"`
	Constraint string `cbor:"8,keyasint,omitempty"`
	// Report has the notices that functions raised before the error. It may be nil.
	Report *sqlfunc.Report `cbor:"9,keyasint,omitempty"`
}

func (e *Error) Error() string {
	if e.Hint != "" {
		return e.Message + "; " + e.Hint
	}
	return e.Message
}

// SQLState returns the state as a string.
func (e *Error) SQLState() string { return string(e.State) }

func (e *Error) Unwrap() error { return e.Err }

// StateOf returns the state of err: that of the outermost [Error] in its chain.
func StateOf(err error) State {
	var e *Error
	if errors.As(err, &e) {
		return e.State
	}
	return StateInternal
}

func fail(state State, hint, format string, args ...any) *Error {
	return &Error{State: state, Message: fmt.Sprintf(format, args...), Hint: hint}
}

// RowsLost returns the error of a committed write whose rows cannot be returned, or nil without a cause. It drops the
// cause's state and hint, which would make a client repeat the write.
func RowsLost(cause error) error {
	if cause == nil {
		return nil
	}

	message := cause.Error()
	if e, ok := errors.AsType[*Error](Translated(cause)); ok {
		message = e.Message
	}
	return &Error{State: StateUnknown, Message: "it was done, but its rows are lost: " + message,
		Hint: "do not repeat it; next time, return less of each row", Err: cause}
}

// statesOfSQLite maps SQLite's extended and primary result codes to states.
var statesOfSQLite = map[int32]State{
	lib.SQLITE_CONSTRAINT_UNIQUE:     StateUnique,
	lib.SQLITE_CONSTRAINT_PRIMARYKEY: StateUnique,
	lib.SQLITE_CONSTRAINT_ROWID:      StateUnique,
	lib.SQLITE_CONSTRAINT_FOREIGNKEY: StateForeignKey,
	lib.SQLITE_CONSTRAINT_NOTNULL:    StateNotNull,
	lib.SQLITE_CONSTRAINT_CHECK:      StateCheck,
	lib.SQLITE_CONSTRAINT_DATATYPE:   StateDatatype,
	lib.SQLITE_CONSTRAINT:            StateConstraint,
	lib.SQLITE_MISMATCH:              StateDatatype,
	lib.SQLITE_RANGE:                 StateParameter,
	lib.SQLITE_TOOBIG:                StateTooLong,
	lib.SQLITE_FULL:                  StateFull,
	lib.SQLITE_NOMEM:                 StateMemory,
	lib.SQLITE_AUTH:                  StateDenied,
	lib.SQLITE_READONLY:              StateReadOnly,
	lib.SQLITE_CORRUPT:               StateDamaged,
	lib.SQLITE_NOTADB:                StateDamaged,
	lib.SQLITE_BUSY:                  StateUnavailable,
	lib.SQLITE_INTERRUPT:             StateCanceled,
}

// statesByMessage maps the prefixes of SQLite's messages to states, for errors without a specific code.
var statesByMessage = [...]struct {
	begin string
	state State
}{
	{"no such table", StateUndefined}, {"no such view", StateUndefined}, {"no such index", StateUndefined},
	{"no such column", StateColumn}, {"no such function", StateFunction}, {"wrong number of arguments", StateFunction},
	{"unsafe use of", StateDenied}, {"string or blob too big", StateTooLong},
	{"integer overflow", "22003"}, {"malformed JSON", "22P02"}, {"ambiguous column name", "42702"},
	{"duplicate column name", "42701"}, {"no such collation", "42704"},
	{"ON CONFLICT clause does not match", "42P10"},
}

// clientError converts the error of a statement to an [Error].
func clientError(ctx context.Context, err error) error {
	if err == nil {
		return nil
	}

	var typed *Error
	if errors.As(err, &typed) {
		return err
	}

	var s *sqliteError
	if !errors.As(err, &s) {
		return &Error{State: StateInternal, Message: err.Error(), Err: err}
	}

	e := &Error{State: stateOf(s), Message: s.message, Err: err}
	if s.offset >= 0 {
		e.Offset = s.offset + 1
	}

	if e.State == StateCanceled {
		if cause := context.Cause(ctx); cause != nil && errors.As(cause, &typed) {
			return typed
		}

		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			e.Message = "the statement exceeded its time limit"
			e.Hint = "simplify the statement, or raise the limit"
		} else {
			e.Message = "the statement was cancelled"
		}
	}
	return e
}

// stateOf returns the SQLSTATE for an error of SQLite: by its code, or by its message if the code is the
// generic one.
func stateOf(s *sqliteError) State {
	if state, ok := statesOfSQLite[s.code]; ok {
		return state
	}
	if s.message == "FOREIGN KEY constraint failed" { // RESTRICT has the code of a trigger's error
		return StateForeignKey
	}
	if state, ok := statesOfSQLite[s.primary()]; ok {
		return state
	}
	if s.primary() != lib.SQLITE_ERROR {
		return StateInternal
	}

	for _, m := range statesByMessage {
		if strings.HasPrefix(s.message, m.begin) {
			return m.state
		}
	}

	if strings.HasSuffix(s.message, "may not be modified") {
		return StateDenied
	}
	if strings.Contains(s.message, " has no column named ") {
		return StateColumn
	}
	if strings.Contains(s.message, "already exists") {
		return StateExists
	}
	return StateSyntax
}
