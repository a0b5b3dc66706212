package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"trivet/internal/pgsql/mailquery"
	"trivet/internal/pgsql/textdate"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage/database"
)

// checkedSession applies the packages textdate and mailquery to statements in SQLite's SQL. It is below any
// translator, so it sees only what that has left to SQLite.
type checkedSession struct {
	SQLSession
	inMail bool
	dates  *atomic.Pointer[dateColumns] // of the database; nil in mail
	// redefines is set if a translator creates stored views and triggers anew when it rewrites their table.
	redefines bool
	// rowsUnknown is set, for one call, if what the tables hold now says nothing about a statement.
	rowsUnknown bool
}

var (
	definitionVerbs = syntax.NewKeywords("CREATE ALTER")
	// convertingVerbs can turn a column's dates into numbers, before later statements of a list run.
	convertingVerbs = syntax.NewKeywords("UPDATE ALTER DROP")
)

// concerns reports whether the first statement of in may need a check. Most need none, and are not parsed.
func (s checkedSession) concerns(in SQLStatement) bool {
	const longScript = 4 << 10 // it comes again for each of its statements
	sql := in.SQL
	if len(sql) > longScript {
		first, _ := syntax.Next(pgsql.SQLite, sql)
		sql = first.Text
	}

	lower := strings.ToLower(sql)
	return s.inMail || mailquery.NamesSchema(lower) || textdate.MayOccur(lower) || mayMisread(in, sql)
}

// checked returns the SQL to run in place of that of in. It reads only the first statement, and after an error returns
// the rest.
func (s checkedSession) checked(ctx context.Context, in SQLStatement) (_, rest string, _ error) {
	sql := in.SQL
	if !s.concerns(in) {
		return sql, "", nil
	}

	first, rest := syntax.Next(pgsql.SQLite, sql)
	if s.redefines && definitionVerbs.Has(first.Verb) {
		s.rowsUnknown = true
	} else if err := textdate.Check(first.Tokens()); err != nil {
		return "", rest, database.Translated(err)
	}

	views := mailquery.Views{Columns: mailColumns, Bare: s.inMail, Argument: argumentsOf(in)}
	if !s.inMail {
		readsMail := mailquery.NamesSchema(strings.ToLower(first.Text))
		if !readsMail && (s.rowsUnknown || !mayMisread(in, first.Text)) {
			return sql, rest, nil
		}

		d := s.dateColumns(ctx)
		s.rowsUnknown = s.rowsUnknown || !d.areUsedIn(first.Text)
		if !readsMail && s.rowsUnknown {
			return sql, rest, nil
		}
		views.Tables = s.tablesOf(ctx, d)
	}

	tree, err := parseSQLite(first)
	if err != nil { // SQLite reports the error
		return sql, rest, nil
	}

	rewritten, err := views.Rewrite(tree)
	if err != nil || rewritten == tree.Source {
		return sql, rest, database.Translated(err)
	}
	return rewritten + rest, rest, nil
}

// parseSQLite parses a statement that may have parameters such as :name. The parser knows only numbered ones, so it
// gets ?0001 in their place.
func parseSQLite(s syntax.Statement) (*syntax.Tree, error) {
	numbered := []byte(s.Text)
	for _, t := range s.Tokens() {
		if t.Kind == syntax.Parameter && len(t.Text) > 1 {
			copy(numbered[t.Pos:], fmt.Sprintf("?%0*d", len(t.Text)-1, 1))
		}
	}

	masked := syntax.Read(pgsql.SQLite, string(numbered))
	tree, err := masked.Parse("public")
	if err != nil {
		return nil, err
	}

	tree.Source = s.Text
	for i, t := range tree.Tokens {
		tree.Tokens[i].Text = s.Text[t.Pos:t.End()]
	}
	return tree, nil
}

// Describe implements [SQLSession].
func (s checkedSession) Describe(ctx context.Context, sql string) (SQLDescription, error) {
	sql, rest, err := s.checked(ctx, SQLStatement{SQL: sql})
	if err != nil {
		return SQLDescription{Rest: rest}, err
	}
	return s.SQLSession.Describe(ctx, sql)
}

// Run implements [SQLSession].
func (s checkedSession) Run(ctx context.Context, in SQLStatement, sink SQLSink) (_ SQLOutcome, rest string, err error) {
	if in.SQL, rest, err = s.checked(ctx, in); err != nil {
		s.Fail()
		return SQLOutcome{}, rest, err
	}
	return s.SQLSession.Run(ctx, in, sink)
}

// Transaction implements [SQLSession].
func (s checkedSession) Transaction(ctx context.Context, statements []SQLStatement) (_ SQLResult, err error) {
	if !slices.ContainsFunc(statements, s.concerns) {
		return s.SQLSession.Transaction(ctx, statements)
	}

	statements = slices.Clone(statements)
	for i := range statements {
		if statements[i].SQL, _, err = s.checked(ctx, statements[i]); err != nil {
			return SQLResult{}, err
		}
		s.rowsUnknown = s.rowsUnknown || convertingVerbs.Has(syntax.Verb(statements[i].SQL))
	}
	return s.SQLSession.Transaction(ctx, statements)
}

// Each implements [SQLSession].
func (s checkedSession) Each(ctx context.Context, statements []SQLStatement) ([]SQLResult, []error) {
	if !slices.ContainsFunc(statements, s.concerns) {
		return s.SQLSession.Each(ctx, statements)
	}

	results := make([]SQLResult, len(statements))
	errs := make([]error, len(statements))

	var accepted []SQLStatement
	var places []int
	for i, in := range statements {
		if in.SQL, _, errs[i] = s.checked(ctx, in); errs[i] == nil {
			accepted = append(accepted, in)
			places = append(places, i)
			s.rowsUnknown = s.rowsUnknown || convertingVerbs.Has(syntax.Verb(in.SQL))
		}
	}

	if accepted != nil {
		done, failures := s.SQLSession.Each(ctx, accepted)
		for i, place := range places {
			results[place], errs[place] = done[i], failures[i]
		}
	}
	return results, errs
}
