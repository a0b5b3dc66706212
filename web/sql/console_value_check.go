package sql

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"trivet/internal/pgsql/textdate"
	"trivet/storage"
)

// People write amounts and dates as their country does. SQLite takes 1,000 for text, and PostgreSQL's dialect
// takes 01.07.2026 for 7 January. Pages refuse such values; programs get their answer with a warning.

var (
	localDate   = regexp.MustCompile(`^\s*\d\d?[-/. ]+\d\d?[-/. ]+\d{2,4}\b`)
	monthFirst  = regexp.MustCompile(`^\s*\d\d?[-/. ]+(1[3-9]|[23]\d)[-/. ]`)
	localDigits = regexp.MustCompile(`^([A-Z]{3} )?[-+(,\p{Sc}\pZ]*\d[\d.,/'’\pZ]*[-)%\p{Sc}\pZ]*([A-Z]{3})?$`)
	textType    = regexp.MustCompile(`char|text|clob`)
	decimalType = regexp.MustCompile(`^(numeric|decimal)\b[^\[]*$`)
)

// mayMisread reports whether a text looks like an amount or a date that the dialect would silently misread.
func (e *execution) mayMisread(text string) bool {
	return e.isLocalDate(text) || !e.postgreSQL && localDigits.MatchString(text) && numberOf(text) == nil
}

// isLocalDate reports whether a date begins with its day or month. PostgreSQL's dialect cannot misread 12/31/2026.
func (e *execution) isLocalDate(text string) bool {
	return localDate.MatchString(text) && !(e.postgreSQL && monthFirst.MatchString(text))
}

// checkValues checks the parameters and the filters of a described query.
func (e *execution) checkValues(ctx context.Context, p *page) (err error) {
	if p.Warning, err = e.checkParameters(ctx); err != nil {
		return err
	}
	if p.Warning = cmp.Or(p.Warning, e.dateWarning()); p.Writes || !e.selects() {
		return nil
	}

	for _, f := range e.Has {
		operator, operand := f.split()
		isWord := (operator == "=" || operator == "!=") && !strings.ContainsAny(operand, "0123456789") // such as n/a
		if operator == "" || isWord {
			continue
		}
		if err := e.checkValue(ctx, f.Column, operand); err != nil {
			return err
		}
	}
	return nil
}

// valueWarning returns the result of [execution.checkValues] for a program, which a refusal would break.
func (e *execution) valueWarning(ctx context.Context) string {
	var p page
	if err := e.checkValues(ctx, &p); err != nil {
		return err.Error()
	}
	return p.Warning
}

// checkValue refuses a text of another kind than a column of the result. SQLite's columns can mix kinds,
// so the first value decides there, and a value that the column contains is accepted.
func (e *execution) checkValue(ctx context.Context, label, text string) error {
	if e.isTyped(label) && e.isTime(label) && e.isLocalDate(text) {
		return noDate(label, text)
	}
	if e.postgreSQL { // it refuses the rest itself
		return nil
	}

	var err error
	start, _ := period(text)
	switch hasNumbers, hasDates := e.contents(ctx, label); {
	case hasNumbers && numberOf(text) == nil:
		err = &storage.SQLError{State: "22P02", Hint: "write it like 1234.5",
			Message: fmt.Sprintf("%s has numbers, and %.40q is no number", label, text)}
	case hasDates && start == "" && !textdate.IsDate(text):
		err = noDate(label, text)
	}

	if err != nil && e.firstValue(ctx, label, filter{label, "=" + text}) != nil {
		return nil
	}
	return err
}

func noDate(label, text string) error {
	return &storage.SQLError{State: "22007", Hint: "write it like 2026-01-31",
		Message: fmt.Sprintf("%s has dates, and %.40q is no date", label, text)}
}

// checkForColumn is [execution.checkValue] for a column of a table. In one of text it checks only dates,
// which imports store there.
func (e *execution) checkForColumn(ctx context.Context, t *table, name, text string) (err error) {
	of := execution{query: query{postgreSQL: e.postgreSQL}, session: e.session}
	of.firstSQL = "SELECT " + quoteName(name) + " FROM " + tableSQL(t.Name)
	if of.description, err = e.session.Describe(ctx, of.firstSQL); err != nil {
		return err
	}

	label := of.description.Columns[0].Name
	if _, declared := of.operand(label); textType.MatchString(declared) && !of.isLocalDate(text) {
		return nil
	}
	return of.checkValue(ctx, label, text)
}

// contents judges a column by its first value, or by its type if it is empty.
func (e *execution) contents(ctx context.Context, label string) (hasNumbers, hasDates bool) {
	value := e.firstValue(ctx, label)
	if value == nil {
		return e.isNumeric(label), e.isTime(label)
	}
	return numbers([][]storage.SQLValue{{value}}, 0) && !e.isTime(label), textdate.IsDate(value)
}

// firstValue returns the first value of a column, or nil. The tests in has replace the typed ones.
func (e *execution) firstValue(ctx context.Context, label string, has ...filter) storage.SQLValue {
	all := *e
	all.Has = has
	all.NotNull = []string{label}
	column, _ := e.operand(label)
	st := all.selectFiltered(column)
	st.SQL += " LIMIT 1"

	var value storage.SQLValue
	keep := rowFunc(func(row []storage.SQLValue) { value = row[0] })
	_, _, _ = e.session.Run(ctx, st, &exactSink{to: keep}) // the query itself reports an error
	return value
}

// isTime reports whether a column is declared as a date or a time.
func (e *execution) isTime(label string) bool {
	_, declared := e.operand(label)
	return strings.HasPrefix(declared, "timestamp") || strings.HasPrefix(declared, "date")
}

// isNumeric reports whether a column is declared as a number.
func (e *execution) isNumeric(label string) bool {
	_, declared := e.operand(label)
	return numericType.MatchString(declared) || decimalType.MatchString(declared)
}
