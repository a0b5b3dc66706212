package sql

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/misread"
	"trivet/pgsql/syntax"
)

// warningSession warns of dates that SQLite misreads, and with [mailview.Warning]. It is below any translator, so it
// sees only what that has left to SQLite.
type warningSession struct {
	SQLSession
	inMail bool
}

// maxCheckedSQL is the length of the longest statement that is checked, in bytes.
const maxCheckedSQL = 16 << 10

var checkedVerbs = syntax.NewKeywords("SELECT WITH VALUES INSERT UPDATE DELETE")

// Run implements [SQLSession].
func (s warningSession) Run(ctx context.Context, in SQLStatement, sink SQLSink) (SQLOutcome, string, error) {
	warning := s.check(ctx, in) // first, because the statement may delete the dates
	out, rest, err := s.SQLSession.Run(ctx, in, sink)
	if out.Warning == "" {
		out.Warning = warning
	}
	return out, rest, err
}

func (s warningSession) check(ctx context.Context, in SQLStatement) string {
	if len(in.SQL) > maxCheckedSQL || !checkedVerbs.Has(syntax.Verb(in.SQL)) {
		return ""
	}

	tokens := syntax.Tokens(in.SQL)
	if warning := mailview.Warning(tokens); warning != "" && (s.inMail || slices.Contains(namesIn(tokens), MailDatabase)) {
		return warning
	}

	kinds := map[string]misread.Kind{}
	column := func(name string) misread.Kind {
		if _, known := kinds[name]; !known {
			kinds[name] = s.kindOf(ctx, strings.ToLower(name), namesIn(tokens))
		}
		return kinds[name]
	}

	parameter := func(name string) any {
		if n, err := strconv.Atoi(name); err == nil && n > 0 && n <= len(in.Args) {
			return in.Args[n-1]
		}
		return in.Named[name]
	}
	return misread.Statement{Tokens: tokens, Column: column, Parameter: parameter}.Warning()
}

// namesIn returns the distinct words and names of a statement, in lower case.
func namesIn(tokens []syntax.Token) (names []string) {
	for _, t := range tokens {
		if t.Kind == syntax.Word || t.Kind == syntax.Quoted {
			names = append(names, strings.ToLower(t.Value()))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// columnsNamed finds the columns ?2 of the tables and views in the list ?1, unless they are declared as numbers.
const columnsNamed = `SELECT t.name, t.type = 'view', c.type LIKE '%DATE%' OR c.type LIKE '%TIME%'
	FROM sqlite_schema t CROSS JOIN pragma_table_xinfo(t.name) c
	WHERE lower(t.name) IN (SELECT value FROM json_each(?1)) AND lower(c.name) = ?2 AND c.type NOT LIKE '%INT%'`

// kindOf finds out whether a column of one of some tables has dates. A table's first rows decide, because
// the declared type does not: TEXT may hold dates, and DATETIME seconds. After an error there is only no warning.
func (s warningSession) kindOf(ctx context.Context, column string, tables []string) misread.Kind {
	if (s.inMail || slices.Contains(tables, MailDatabase)) && isTimeOfView(column, tables) {
		return misread.Numeric
	}
	if s.inMail {
		return misread.NoDate
	}

	list, _ := json.Marshal(tables) // strings cannot fail
	found, _ := s.Inspect(ctx, SQLStatement{SQL: columnsNamed, Args: []SQLValue{string(list), column}})
	for _, row := range found {
		isView, isDeclared := row[1] == int64(1), row[2] == int64(1)
		switch {
		case isView && !isDeclared, !isView && !s.beginsWithDate(ctx, fmt.Sprint(row[0]), column):
		case isDeclared:
			return misread.Numeric
		default:
			return misread.Text
		}
	}
	return misread.NoDate
}

func (s warningSession) beginsWithDate(ctx context.Context, table, column string) bool {
	rows, _ := s.Inspect(ctx, SQLStatement{SQL: "SELECT substr(v, 1, 40) FROM (SELECT " + syntax.QuoteName(column) +
		" AS v FROM " + syntax.QuoteName(table) + " LIMIT 1000) WHERE v <> '' LIMIT 1"})
	return len(rows) > 0 && misread.IsDate(rows[0][0])
}

func isTimeOfView(column string, views []string) bool {
	isTime := func(c MailViewColumn) bool { return c.Name == column && strings.EqualFold(c.Type, kindTime) }
	return slices.ContainsFunc(MailViews(), func(v MailView) bool {
		return slices.Contains(views, v.Name) && slices.ContainsFunc(v.Columns, isTime)
	})
}
