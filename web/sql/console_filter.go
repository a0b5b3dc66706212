package sql

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// filter restricts a column to a value picked in a facet, or by a typed test: "> 10", "<= x", "!=
// x" or "<> x", "= x", or a substring.
type filter struct{ Column, Value string }

// tests lists the operators that a test may begin with, longer ones first.
var tests = [...]string{"<=", ">=", "!=", "<>", "<", ">", "="}

// split returns the operator of a test, if it has one, and its operand.
func (f filter) split() (operator, operand string) {
	for _, operator := range tests {
		if operand, is := strings.CutPrefix(f.Value, operator); is {
			return strings.Replace(operator, "<>", "!=", 1), strings.TrimSpace(operand)
		}
	}
	return "", f.Value
}

// parameters holds the named values of a statement.
type parameters map[string]storage.SQLValue

// bind adds a value and returns its placeholder.
func (p parameters) bind(value storage.SQLValue) string {
	name := fmt.Sprint("_", len(p))
	p[name] = value
	return ":" + name
}

// labels returns the names by which URLs refer to columns. A repeated name gets its position: sum:2.
func labels(columns []storage.SQLColumn) (all []string) {
	taken := map[string]bool{}
	for i, c := range columns {
		label := c.Name
		for taken[strings.ToLower(label)] {
			label += fmt.Sprint(":", i+1)
		}
		taken[strings.ToLower(label)] = true
		all = append(all, label)
	}
	return all
}

// statement returns the SQL to run: the statement itself, or a SELECT around it that filters, sorts
// and pages.
func (e *execution) statement(limit, offset int) storage.SQLStatement {
	sql, values := e.bound(e.firstSQL)
	keepsNames := sql == e.firstSQL || !e.selects() || len(e.description.Columns) == 0 // SQLite names a column after its text
	if len(e.Is)+len(e.Has)+len(e.NotNull) == 0 && e.Sort == "" && offset == 0 && keepsNames {
		return storage.SQLStatement{SQL: sql, Named: values}
	}

	var list []string
	for i, c := range e.description.Columns {
		list = append(list, resultColumn(i)+" AS "+syntax.QuoteName(c.Name))
	}

	st := e.selectFiltered(strings.Join(list, ", "))
	if e.Sort != "" {
		column, _ := e.operand(e.Sort)
		st.SQL += " ORDER BY " + column
		if e.Down {
			st.SQL += " DESC"
		}
	}

	if limit > 0 {
		st.SQL += fmt.Sprintf(" LIMIT %d OFFSET %d", limit, offset)
	}
	return st
}

// resultColumn returns the name that [execution.selectFiltered] gives to column i.
func resultColumn(i int) string { return fmt.Sprint("_c", i+1) }

// selectFiltered selects a list of expressions from the rows that pass the filters. It renames the
// statement's columns, whose own names need not be unique.
func (e *execution) selectFiltered(list string) storage.SQLStatement {
	var names, conditions []string
	for i := range e.description.Columns {
		names = append(names, resultColumn(i))
	}

	inner, values := e.bound(e.firstSQL)
	for _, name := range e.NotNull {
		column, _ := e.operand(name)
		conditions = append(conditions, column+" IS NOT NULL")
	}

	for _, f := range e.Is {
		column, _ := e.operand(f.Column)
		conditions = append(conditions, equals(column, decodeValue(f.Value), values))
	}

	for _, f := range e.Has {
		conditions = append(conditions, e.condition(f, values))
	}

	sql := "WITH _result (" + strings.Join(names, ", ") + ") AS (\n" + inner + "\n) SELECT " + list + " FROM _result"
	if conditions != nil {
		sql += " WHERE " + strings.Join(conditions, " AND ")
	}
	return storage.SQLStatement{SQL: sql, Named: values}
}

// operand returns the expression by which a labelled column is compared, and its type in lower case.
func (e *execution) operand(label string) (sql, declared string) {
	i := slices.Index(labels(e.description.Columns), label)
	declared = strings.ToLower(e.description.Columns[i].Declared)
	return withEquality(resultColumn(i), declared), declared
}

// isTyped reports whether a column has one of PostgreSQL's types, as some in an auto database do.
func (e *execution) isTyped(label string) bool {
	i := slices.Index(labels(e.description.Columns), label)
	return e.postgreSQL || i >= 0 && e.description.Columns[i].PostgreSQL
}

// withEquality casts an expression to text if PostgreSQL cannot compare values of its type.
func withEquality(sql, declared string) string {
	if strings.TrimSuffix(declared, "[]") == "json" {
		return "CAST(" + sql + " AS text)"
	}
	return sql
}

// equals returns the condition that a column has a value, or is NULL for nil. It adds its parameter to
// values.
func equals(column string, value storage.SQLValue, values parameters) string {
	if value == nil {
		return column + " IS NULL"
	}
	return column + " = " + values.bind(value)
}

var escapeLike = strings.NewReplacer(`\`, `\\`, "%", `\%`, "_", `\_`).Replace

// condition returns a test as SQL. It adds its parameters to values. In a column of times, an operand
// such as 2026-05 stands for that whole period.
func (e *execution) condition(f filter, values parameters) string {
	column, _ := e.operand(f.Column)
	operator, operand := f.split()
	if operator == "" {
		return e.shows(f.Column, operand, values)
	}

	start, end := period(operand)
	switch {
	case start == "", !e.isTime(f.Column):
		return column + " " + operator + " " + e.comparand(f.Column, operand, values)
	case len(start) > len(time.DateOnly) && !e.isTyped(f.Column):
		column = "replace(" + column + ", 'T', ' ')" // text may have either separator
	}

	switch operator {
	case "<", ">=":
		return column + " " + operator + " " + values.bind(start)
	case "<=":
		return column + " < " + values.bind(end)
	case ">":
		return column + " >= " + values.bind(end)
	}

	within := "(" + column + " >= " + values.bind(start) + " AND " + column + " < " + values.bind(end) + ")"
	if operator == "!=" {
		return "NOT " + within
	}
	return within
}

// comparand binds typed text for a comparison with a column, in that column's type.
func (e *execution) comparand(label, text string, values parameters) string {
	column, declared := e.operand(label)
	switch number := numberOf(text); {
	case number == nil, declared == "text":
		return values.bind(text)
	case e.isTyped(label) && strings.Contains(declared, "int") && numericType.MatchString(declared):
		if _, whole := number.(int64); whole {
			return "CAST(" + values.bind(text) + " AS bigint)"
		}
		return "CAST(" + values.bind(text) + " AS numeric)"
	case e.postgreSQL:
		return values.bind(text)
	case numericType.MatchString(declared):
		return values.bind(number)
	}
	return values.bindLike(column, text)
}

// contains returns the condition that the displayed text of a column has a substring.
func (e *execution) contains(label, part string, values parameters) string {
	column, declared := e.operand(label)
	typed := e.isTyped(label)
	if typed && strings.HasPrefix(declared, "timestamp") && !strings.HasSuffix(declared, "]") {
		column = "to_json(" + column + ")"
		part = strings.Replace(part, " ", "T", 1)
	}
	return hasSubstring(column, part, typed, values)
}

const minuteLayout = "2006-01-02 15:04"

// periods lists the ways to write a period, each with the layout of its bounds and its length.
var periods = []struct {
	typed, bound string
	months       int
	length       time.Duration
}{
	{"2006", time.DateOnly, 12, 0},
	{"2006-01", time.DateOnly, 1, 0},
	{time.DateOnly, time.DateOnly, 0, 24 * time.Hour},
	{"2006-01-02 15", minuteLayout, 0, time.Hour},
	{minuteLayout, minuteLayout, 0, time.Minute},
	{time.DateTime, time.DateTime, 0, time.Second},
}

// period returns the start and the exclusive end of a year, month, day, hour, minute or second. Both
// are empty if text is none of these.
func period(text string) (start, end string) {
	for _, p := range periods {
		t, err := time.Parse(p.typed, strings.Replace(text, "T", " ", 1))
		next := t.AddDate(0, p.months, 0).Add(p.length)
		if err == nil && len(text) == len(p.typed) && next.Year() <= 9999 { // a fifth digit would sort first
			return t.Format(p.bound), next.Format(p.bound)
		}
	}
	return "", ""
}
