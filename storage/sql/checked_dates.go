package sql

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"trivet/internal/pgsql/mailquery"
	"trivet/internal/pgsql/textdate"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/storage/database"
)

// This file tells [checkedSession] which columns of a user's tables hold dates as text. The rows decide, because the
// declared type does not: TEXT may hold dates, and TIMESTAMP seconds.

// dateColumns has the columns of a database's tables. All names are in lower case. It is never changed.
type dateColumns struct {
	version SQLValue // of the schema
	tables  map[string][]mailquery.Column
	names   map[string]bool // of the columns whose type admits dates
}

const tableColumnsQuery = `SELECT lower(t.name), lower(c.name), upper(c.type)
	FROM sqlite_schema t CROSS JOIN pragma_table_xinfo(t.name) c WHERE t.type = 'table' AND t.rootpage > 0`

// dateColumns returns the columns as this node has them, or none after an error, which the statement will meet itself.
func (s checkedSession) dateColumns(ctx context.Context) *dateColumns {
	ctx = database.Locally(ctx)
	version, err := s.Inspect(ctx, SQLStatement{SQL: "PRAGMA schema_version"})
	if err != nil || len(version) == 0 {
		return &dateColumns{}
	}
	if known := s.dates.Load(); known != nil && known.version == version[0][0] {
		return known
	}

	rows, err := s.Inspect(ctx, SQLStatement{SQL: tableColumnsQuery})
	if err != nil {
		return &dateColumns{}
	}

	d := &dateColumns{version[0][0], map[string][]mailquery.Column{}, map[string]bool{}}
	for _, row := range rows {
		table, c := fmt.Sprint(row[0]), declaredColumn(fmt.Sprint(row[1]), fmt.Sprint(row[2]))
		d.tables[table] = append(d.tables[table], c)
		d.names[c.Name] = d.names[c.Name] || c.IsTime
	}

	s.dates.Store(d)
	return d
}

// declaredColumn describes a column by its type in upper case.
func declaredColumn(name, declared string) mailquery.Column {
	has := func(part string) bool { return strings.Contains(declared, part) }
	isText := declared == "" || has("CHAR") || has("CLOB") || has("TEXT")
	return mailquery.Column{Name: name, IsTime: isText || has("DATE") || has("TIME"), IsText: isText}
}

// mayMisread reports whether the first statement of in can misread a column of dates, whatever the schema is.
func mayMisread(in SQLStatement, first string) bool {
	misreadArg := false
	for _, arg := range in.Args {
		misreadArg = misreadArg || textdate.IsMisread(arg)
	}
	for _, arg := range in.Named {
		misreadArg = misreadArg || textdate.IsMisread(arg)
	}
	return textdate.MayMisread(syntax.ScanIn(pgsql.SQLite, first), misreadArg)
}

// tablesOf returns the [mailquery.Views.Tables] for one statement.
func (s checkedSession) tablesOf(ctx context.Context, d *dateColumns) func(string) []mailquery.Column {
	return func(table string) (columns []mailquery.Column) {
		for _, c := range d.tables[table] {
			if c.IsTime = c.IsTime && !s.rowsUnknown; c.IsTime {
				c.HoldsDates = sync.OnceValue(func() bool { return s.holdsDates(ctx, table, c.Name) })
			}
			columns = append(columns, c)
		}
		return columns
	}
}

// areUsedIn reports whether a statement names a column that may hold dates. One with typeof tells them from numbers itself.
func (d *dateColumns) areUsedIn(sql string) (found bool) {
	for t := range syntax.ScanIn(pgsql.SQLite, sql) {
		if t.Is("typeof") {
			return false
		}
		found = found || (t.Kind == syntax.Word || t.Kind == syntax.Quoted) && d.names[strings.ToLower(t.Value())]
	}
	return found
}

// holdsDates reports whether a column has dates in SQLite's text, and no numbers or other dates, which a statement may
// mean. Its first rows spare most columns of numbers the full scan.
func (s checkedSession) holdsDates(ctx context.Context, table, column string) bool {
	const hasDigit, isDate = "v GLOB '[-0-9]*'", "v GLOB '[0-9][0-9][0-9][0-9]-[0-9][0-9]-[0-9][0-9]*'"
	holds := func(ctx context.Context, sql string) bool {
		rows, err := s.Inspect(ctx, SQLStatement{SQL: sql})
		return err == nil && len(rows) > 0 && rows[0][0] == int64(1)
	}

	values := "SELECT t." + syntax.QuoteName(column) + " AS v FROM " + syntax.QuoteName(table) + " t"
	return holds(database.Locally(ctx), "SELECT "+isDate+" FROM ("+values+" LIMIT 1000) WHERE "+hasDigit+" LIMIT 1") &&
		holds(ctx, "SELECT NOT EXISTS (SELECT 1 FROM ("+values+") WHERE "+hasDigit+" AND NOT "+isDate+")")
}

// argumentsOf returns the [mailquery.Views.Argument] for a statement.
func argumentsOf(in SQLStatement) func(string, int) any {
	return func(text string, number int) any {
		if written, err := strconv.Atoi(text[1:]); err == nil {
			number = written
		} else if text != "?" {
			return in.Named[text[1:]]
		}

		if number < 1 || number > len(in.Args) {
			return nil
		}
		return in.Args[number-1]
	}
}
