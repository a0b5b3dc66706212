package sql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

var (
	beginVerbs = syntax.NewKeywords("BEGIN START")
	readVerbs  = syntax.NewKeywords("SELECT VALUES TABLE WITH EXPLAIN SHOW")
	writeWords = []string{"INSERT", "UPDATE", "DELETE", "MERGE", "INTO"}
)

// isTransaction reports whether the server makes one transaction of the request's statements. It may
// blank some of them, as [database.PrepareRebuild] does.
func (in request) isTransaction(statements []storage.SQLStatement) bool {
	switch {
	case database.PrepareRebuild(statements):
		return true
	case in.Transaction != nil:
		return *in.Transaction
	}

	begins := func(st storage.SQLStatement) bool { return beginVerbs.Has(syntax.Verb(st.SQL)) }
	return len(statements) > 1 && !slices.ContainsFunc(statements, begins)
}

// runAll runs statements as one transaction.
func runAll(
	ctx context.Context, session storage.SQLSession, statements []storage.SQLStatement, memory *answerMemory,
) ([]result, error) {
	if !slices.ContainsFunc(statements, mayWrite) {
		return runQueries(ctx, session, statements, memory)
	}

	done, err := session.Transaction(ctx, statements)
	if err != nil {
		return nil, err
	}
	if err := memory.keepCommitted(done.Rows); err != nil {
		return nil, err
	}

	results := make([]result, len(done.Outcomes))
	for i, out := range done.Outcomes {
		results[i] = resultOf(out, &done.Rows[i])
	}
	return results, nil
}

// hasQuery reports whether a statement reads this node's copy. Writes alone need not catch up first.
func hasQuery(statements []storage.SQLStatement) bool {
	return slices.ContainsFunc(statements, func(st storage.SQLStatement) bool { return readVerbs.Has(syntax.Verb(st.SQL)) })
}

// mayWrite guesses from a statement's words whether it writes. A wrong guess costs only time.
func mayWrite(st storage.SQLStatement) bool {
	first, _ := syntax.Next(pgsql.SQLite, st.SQL)
	return !readVerbs.Has(syntax.Verb(st.SQL)) ||
		slices.ContainsFunc(first.Tokens(), func(t syntax.Token) bool { return slices.ContainsFunc(writeWords, t.Is) })
}

// runQueries runs queries as one transaction on this node. [storage.SQLSession.Transaction] would send them
// to the leader, where a long report makes all writers wait. After an error, the caller must close the session.
func runQueries(
	ctx context.Context, session storage.SQLSession, queries []storage.SQLStatement, memory *answerMemory,
) ([]result, error) {
	all := slices.Concat([]storage.SQLStatement{{SQL: "BEGIN"}}, queries, []storage.SQLStatement{{SQL: "COMMIT"}})
	results := make([]result, len(all))
	for i, st := range all {
		var err error
		if results[i], err = run(ctx, session, st, memory); err != nil {
			return nil, err
		}
	}
	return results[1 : len(all)-1], nil
}

// withWayOut adds a hint to the error of a statement that cannot run in a transaction, such as VACUUM.
func withWayOut(err error) error {
	e, ok := errors.AsType[*storage.SQLError](err)
	if !ok || e.State != database.StateInTransaction && !strings.HasSuffix(e.Message, "within a transaction") {
		return err
	}

	hinted := *e
	hinted.Hint = `the statements of a request are one transaction; to run them one by one, send "transaction": false`
	return &hinted
}
