package plpgsql

import (
	"errors"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Check parses a routine with the SQL in its body. The offset of an error is that in the body.
func Check(r *routine.Routine) (err error) {
	defer pgsql.Recover(&err)
	requireClosed(r.Body)
	for _, q := range parse(r).queries {
		if dataVerbs.Has(syntax.Verb(q.text)) {
			_, err := syntax.ParsePostgreSQL(q.text)
			pgsql.Abort(q.inBody(err))
		}
	}
	return nil
}

// inBody returns an error in the text of a query with its offset in the body.
func (q *query) inBody(err error) error {
	e, ok := errors.AsType[*pgsql.Error](err)
	if !ok {
		return err
	}

	placed := *e
	placed.Offset = q.offset + 1 + max(e.Offset-1-q.added, 0)
	return &placed
}

// requireClosed aborts if a new body ends within a comment, which [routine.NewCursor] tolerates.
func requireClosed(body string) {
	s := syntax.Read(pgsql.PostgreSQL, body)
	pgsql.Abort(s.Err())
}
