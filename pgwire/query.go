package pgwire

import (
	"context"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// triggerVerbs are the keywords that may follow a semicolon inside CREATE TRIGGER.
var triggerVerbs = syntax.NewKeywords("SELECT VALUES WITH INSERT REPLACE UPDATE DELETE END")

// simpleQuery answers a Query message by running its statements in order.
func (s *session) simpleQuery(ctx context.Context, sql string) error {
	first := s.partialTrigger == ""
	stray := !first && syntax.Verb(sql) != "" && !triggerVerbs.Has(syntax.Verb(sql))
	sql = s.partialTrigger + sql
	s.partialTrigger = ""
	stmt, rest := s.nextStatement(sql)

	switch open := stmt.Open && !s.databaseIsPostgreSQL(); {
	case open && stray:
		return &storage.SQLError{State: "42601", Hint: "end its body with END;",
			Message: "an earlier CREATE TRIGGER is not complete, so nothing since then has run"}
	case open && len(sql) < maxPending: // psql cuts a trigger at its semicolons
		if first && s.settings["application_name"] != "psql" {
			s.notice("01000", "CREATE TRIGGER is not complete: nothing runs until its END; arrives")
		}
		s.partialTrigger = sql + "\n"
		fallthrough
	case stmt.Verb == "":
		s.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case stmt.setsConsistency() && s.hasStatement(rest) && !s.setsConsistencyNext(rest):
		return s.runAfterConsistency(ctx, stmt, rest)
	case s.databaseIsPostgreSQL() || !s.hasStatement(rest) || s.sql.Status() != database.TxIdle || !oneTransaction(sql):
		return s.runScript(ctx, sql, stmt)
	}

	if err := s.executorFor(ctx).do("BEGIN"); err != nil {
		return err
	}

	err := s.runScript(ctx, sql, stmt)
	return s.executorFor(ctx).end(err)
}

// oneTransaction reports whether a batch can run as one transaction, that is, whether it has no
// transaction control, VACUUM or COPY.
func oneTransaction(sql string) bool {
	for s, rest := syntax.Next(pgsql.Mixed, sql); s.Verb != ""; s, rest = syntax.Next(pgsql.Mixed, rest) {
		if transactionVerbs.Has(s.Verb) || s.Verb == "VACUUM" || s.Verb == "COPY" {
			return false
		}
	}
	return true
}

// runScript runs the statements of a Query, given the first.
func (s *session) runScript(ctx context.Context, sql string, stmt *statement) error {
	for at := 0; ; {
		rest := sql[at+len(stmt.Source):]
		more := s.hasStatement(rest)

		s.cleanUpTransaction()
		if more && s.mayBegin(stmt) {
			if err := s.beginImplicit(ctx); err != nil {
				return err
			}
		}
		if more {
			s.executorFor(ctx).lookAtScript(stmt, rest)
		}

		tag, err := s.run(ctx, stmt, nil, &stream{session: s})
		if err != nil {
			return mapOffset(err, func(offset int) int {
				return offset + utf8.RuneCountInString(sql[:at])
			})
		}

		s.complete(tag)
		if !more {
			return nil
		}

		at += len(stmt.Source)
		stmt = s.nextInScript(rest)
	}
}

// run runs a statement and returns its command tag.
func (s *session) run(ctx context.Context, stmt *statement, args []storage.SQLValue, out *stream) (
	tag string, err error) {
	ctx, cancel := s.withStatementTimeout(ctx)
	defer cancel()

	s.recordQuery(stmt.Source)
	if stmt, err = s.expand(stmt); err != nil {
		return "", err
	}

	if err := stmt.checkRunOn(); err != nil {
		return "", err
	}

	if begins := stmt.Verb == "BEGIN" || stmt.Verb == "START"; begins && s.databaseIsPostgreSQL() && !s.block.implicit &&
		s.sql.Status() == database.TxOpen {
		s.notice("25001", "there is already a transaction in progress")
		_, err := s.controlBlock(stmt)
		return "BEGIN", err
	} else if s.block.implicit && transactionVerbs.Has(stmt.Verb) {
		if done, err := s.controlBlock(stmt); done {
			return "BEGIN", err
		}
	}

	if stmt.isCommand() {
		return s.runCommand(ctx, stmt, args, out)
	}
	if stmt.asksForRole() {
		ctx = database.Locally(ctx)
	}
	return s.executorFor(ctx).run(stmt, args, out)
}

func (s *session) complete(tag string) { s.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)}) }
