package sqlfile

import (
	"context"
	"errors"
	"strings"

	"trivet/pgsql/syntax"
)

// CheckScript runs a file as [RunScript] does, but goes on after each statement that is refused, so
// the database must be a temporary one. It calls report for every statement, with the refusal or
// nil. A violation of a deferred constraint is reported as that of a COMMIT after the last one.
func CheckScript(ctx context.Context, to Peer, file File, report func(line int, statement string, refusal error)) error {
	s, err := beginScript(ctx, to, file)
	if err != nil {
		return err
	}
	for s.skipSpace() {
		line, text := s.line, s.text
		refusal, err := s.try()
		if err != nil {
			return &ScriptError{line, err}
		}
		report(line, text[:len(text)-len(s.text)], refusal)
	}
	err = s.exec("COMMIT")
	if strings.HasPrefix(SQLState(err), "23") {
		report(s.line, "COMMIT", err)
		return nil
	}
	return err
}

// try runs the next statement, and undoes it if it is refused.
func (s *script) try() (refusal, err error) {
	if verb := syntax.Verb(s.text); verb == "SAVEPOINT" || verb == "RELEASE" {
		return nil, s.next() // a savepoint around these would end the file's own
	}
	if err := s.exec("SAVEPOINT checked_statement"); err != nil {
		return nil, err
	}
	refusal = s.next()
	if refusal != nil {
		if err := s.exec("ROLLBACK TO checked_statement"); err != nil || SQLState(refusal) == "" {
			return nil, errors.Join(refusal, err)
		}
	}
	return refusal, s.exec("RELEASE checked_statement")
}
