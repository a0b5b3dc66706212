package sql

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// dayOrMonthFirst matches a date that may have a time, but not the address 10.1.10.5.
var dayOrMonthFirst = lazyregexp.New(`^\s*(\d\d?)[-/. ]+(\d\d?)[-/. ]+(\d{4}|\d\d)(\s*$|[ ,]+\d\d?:)`)

// dateWarning returns a warning if the query has a literal such as '01.11.2026', which PostgreSQL's dialect takes
// for 11 January. One that is certain to be text gets none.
func (e *execution) dateWarning() string {
	if !e.postgreSQL {
		return ""
	}

	all := tokens(slices.Collect(syntax.ScanIn(pgsql.PostgreSQL, e.SQL)))
	for i, t := range all {
		parts := dayOrMonthFirst.FindStringSubmatch(t.Value())
		if t.Kind != syntax.String || parts == nil || isAny(all.at(i-1), textOperators) || isAny(all.at(i-2), textFunctions) {
			continue
		}

		date, err := time.Parse("1 2", parts[1]+" "+parts[2])
		if err == nil && date.Day() <= 12 && date.Day() != int(date.Month()) && !e.comparesWithText(all, i) {
			return fmt.Sprintf("as a date, %.40s means %s, since the month comes first; write a date like '2026-01-31'",
				t.Text, date.Format("2 January"))
		}
	}
	return ""
}

// comparesWithText reports whether the literal at i is compared with a column that has text in all the query's tables.
func (e *execution) comparesWithText(all tokens, i int) bool {
	operand := all.comparedWith(i, i)
	if e.schema == nil || !operand.isName() {
		return false
	}

	column := operand.at(len(operand) - 1).Value()
	tables := all.tablesWith(column, e.schema)
	return tables != nil && !slices.ContainsFunc(tables, func(t *table) bool {
		return !textType.MatchString(strings.ToLower(t.column(column).Type))
	})
}
