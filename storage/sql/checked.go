package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/mailquery"
	"trivet/internal/pgsql/mailview"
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
	// redefines is set if a translator creates stored views and triggers anew when it rewrites their table.
	redefines bool
}

var definitionVerbs = syntax.NewKeywords("CREATE ALTER")

// concerns reports whether the first statement of sql may need a check. Most need none, and are not even scanned.
func (s checkedSession) concerns(sql string) bool {
	const longScript = 4 << 10 // it comes again for each of its statements
	if len(sql) > longScript {
		first, _ := syntax.Next(pgsql.SQLite, sql)
		sql = first.Text
	}

	lower := strings.ToLower(sql)
	return s.inMail || namesMailSchema(lower) || textdate.MayOccur(lower)
}

// namesMailSchema reports whether SQL in lower case has the schema of the mail views before a dot.
func namesMailSchema(sql string) bool {
	for found := true; found; {
		if _, sql, found = strings.Cut(sql, mailview.Schema); strings.HasPrefix(strings.TrimLeft(sql, "\"`] \t\r\n"), ".") {
			return true
		}
	}
	return false
}

// checked returns the SQL to run in place of sql. It reads only the first statement, and after an error returns the rest.
func (s checkedSession) checked(sql string) (_, rest string, _ error) {
	if !s.concerns(sql) {
		return sql, "", nil
	}

	first, rest := syntax.Next(pgsql.SQLite, sql)
	if !s.redefines || !definitionVerbs.Has(first.Verb) {
		if err := textdate.Check(first.Tokens()); err != nil {
			return "", rest, database.Translated(err)
		}
	}

	if !s.inMail && !namesMailSchema(strings.ToLower(first.Text)) {
		return sql, rest, nil
	}

	tree, err := parseSQLite(first)
	if err != nil { // SQLite reports the error
		return sql, rest, nil
	}

	rewritten, err := mailquery.Views{Columns: mailColumns, Bare: s.inMail}.Rewrite(tree)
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

func (s checkedSession) concernsAny(statements []SQLStatement) bool {
	return slices.ContainsFunc(statements, func(in SQLStatement) bool { return s.concerns(in.SQL) })
}

// Describe implements [SQLSession].
func (s checkedSession) Describe(ctx context.Context, sql string) (SQLDescription, error) {
	sql, rest, err := s.checked(sql)
	if err != nil {
		return SQLDescription{Rest: rest}, err
	}
	return s.SQLSession.Describe(ctx, sql)
}

// Run implements [SQLSession].
func (s checkedSession) Run(ctx context.Context, in SQLStatement, sink SQLSink) (_ SQLOutcome, rest string, err error) {
	if in.SQL, rest, err = s.checked(in.SQL); err != nil {
		s.Fail()
		return SQLOutcome{}, rest, err
	}
	return s.SQLSession.Run(ctx, in, sink)
}

// Transaction implements [SQLSession].
func (s checkedSession) Transaction(ctx context.Context, statements []SQLStatement) (_ SQLResult, err error) {
	if !s.concernsAny(statements) {
		return s.SQLSession.Transaction(ctx, statements)
	}

	statements = slices.Clone(statements)
	for i := range statements {
		if statements[i].SQL, _, err = s.checked(statements[i].SQL); err != nil {
			return SQLResult{}, err
		}
	}
	return s.SQLSession.Transaction(ctx, statements)
}

// Each implements [SQLSession].
func (s checkedSession) Each(ctx context.Context, statements []SQLStatement) ([]SQLResult, []error) {
	if !s.concernsAny(statements) {
		return s.SQLSession.Each(ctx, statements)
	}

	results := make([]SQLResult, len(statements))
	errs := make([]error, len(statements))

	var accepted []SQLStatement
	var places []int
	for i, in := range statements {
		if in.SQL, _, errs[i] = s.checked(in.SQL); errs[i] == nil {
			accepted = append(accepted, in)
			places = append(places, i)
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
