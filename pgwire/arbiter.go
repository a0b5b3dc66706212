package pgwire

import (
	"errors"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage/database"
)

// readWithArbiters is like read, but first makes the deferrable keys that ON CONFLICT needs ordinary
// ones. PostgreSQL refuses such a statement. Earlier releases deferred no key, and accepted it.
func (e *executor) readWithArbiters(s *statement) (t *translation, err error) {
	for range attempts {
		t, err = e.read(s)
		key, ok := errors.AsType[*pgsql.Error](err)
		if !ok || key.State != "55000" || key.Constraint == "" || s.verb == "EXPLAIN" {
			break
		}
		alter := newStatement("ALTER TABLE " + namespace.SQL(e.schema.Path.Full(key.Table)) +
			" ALTER CONSTRAINT " + syntax.QuoteName(key.Constraint) + " NOT DEFERRABLE")
		if _, failed := e.retry(alter, nil, nil); database.StateOf(failed) == "42501" {
			break // the binder's error says what the owner can do
		} else if failed != nil {
			return nil, failed
		}
	}
	return t, err
}
