package pgwire

import (
	"slices"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// writeVerbs begin the statements that always run on the leader.
var writeVerbs = syntax.NewKeywords("INSERT UPDATE DELETE")

// readOptimistically is like read, but loads the tables of a write without catching up with the leader. The
// leader refuses a write that was translated for an outdated schema, and it is then translated again.
//
// It is not for prepared statements: their parameters and columns keep the types that were first described.
func (e *executor) readOptimistically(stmt *statement) (*translation, error) {
	e.optimistic = writeVerbs.Has(stmt.Verb) && e.schema.IsPostgreSQL()
	defer func() { e.optimistic = false }()

	return e.read(stmt)
}

// schemaArrival returns the arrival for which a query about the schema must have caught up.
func (e *executor) schemaArrival() uint64 {
	arrival := e.session.arrival.Load()
	if e.optimistic {
		return min(arrival, 1) // the session has caught up since its first input
	}
	return arrival
}

// prepareAs prepares a statement that the client will know by name.
//
// A follower's schema may lack a change that the client knows of, and then gives parameters their former
// types. A named statement lasts, so it is checked against the leader's schema once. An unnamed one would pay
// that round trip each time, and is refused by [statement.fit] instead if a value may have suffered.
func (e *executor) prepareAs(name string, stmt *statement) error {
	if err := e.prepare(stmt); err != nil {
		return err
	}

	mayLag := e.session.server.follows() && e.session.databaseIsPostgreSQL() && stmt.infersParams()
	if mayLag && name != "" && e.refreshSchema() {
		if err := e.prepare(stmt); err != nil {
			return err
		}
	}

	stmt.mayLag = mayLag && name == ""
	stmt.narrow(name != "")
	return nil
}

// infersParams reports whether the client has left the type of a parameter to the server.
func (stmt *statement) infersParams() bool {
	open := func(t types.Type) bool { return !t.Known() }
	return len(stmt.params) > len(stmt.declaredParams) || slices.ContainsFunc(stmt.declaredParams, open)
}

// mayLoseText reports whether text that was read as one type may mean something else than if it had been read
// as another: 007 as an integer is 7, and a timestamp drops its offset.
func mayLoseText(readAs, wanted types.Type) bool {
	keepsText := readAs.Is(types.Text, types.Varchar, types.Any)
	widensInteger := readAs.IsInteger() && wanted.IsNumber()
	return readAs.OID != wanted.OID && !keepsText && !widensInteger
}

var errParameterRetyped = &storage.SQLError{State: database.StateConflict, Hint: "send the statement again",
	Message: "the type of a parameter's column has just been changed"}
