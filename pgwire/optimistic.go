package pgwire

import "trivet/pgsql/syntax"

// writeVerbs begin the statements that always run on the leader.
var writeVerbs = syntax.NewKeywords("INSERT UPDATE DELETE")

// readOptimistically is like read, but loads the tables of a write without catching up with the leader. The
// leader refuses a write that was translated for an outdated schema, and it is then translated again.
//
// It is not for prepared statements: their parameters and columns keep the types that were first described.
func (e *executor) readOptimistically(s *statement) (*translation, error) {
	arrival := e.n.arrival
	if writeVerbs.Has(s.Verb) && e.schema.IsPostgreSQL() {
		e.n.arrival = min(arrival, 1) // the session has caught up since its first input
		defer func() { e.n.arrival = arrival }()
	}

	return e.read(s)
}
