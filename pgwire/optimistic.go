package pgwire

import "trivet/pgsql/syntax"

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
