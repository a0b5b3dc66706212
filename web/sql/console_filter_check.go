package sql

import (
	"context"
	"fmt"
	"strings"

	"trivet/internal/pgsql/misread"
	"trivet/storage"
)

// checkFilters refuses a test that compares numbers or dates with something else. PostgreSQL's dialect does that
// itself, but SQLite would compare anything. A value that the column holds is always accepted.
func (e *execution) checkFilters(ctx context.Context) error {
	for _, f := range e.Has {
		operator, operand := f.split()
		isWord := (operator == "=" || operator == "!=") && !strings.ContainsAny(operand, "0123456789") // such as n/a
		if e.postgreSQL || operator == "" || isWord {
			continue
		}

		err := e.checkOperand(ctx, f.Column, operand)
		if err != nil && e.firstValue(ctx, f.Column, filter{f.Column, "=" + operand}) == nil {
			return err
		}
	}
	return nil
}

// checkOperand refuses an operand of another kind than the first value of a column.
func (e *execution) checkOperand(ctx context.Context, label, operand string) error {
	value := e.firstValue(ctx, label)
	start, _ := period(operand)
	switch {
	case numbers([][]storage.SQLValue{{value}}, 0) && numberOf(operand) == nil && !e.isTime(label):
		return &storage.SQLError{State: "22P02", Hint: "write it like 1234.5",
			Message: fmt.Sprintf("%s has numbers, and %.40q is no number", label, operand)}
	case misread.IsDate(value) && start == "" && !misread.IsDate(operand):
		return &storage.SQLError{State: "22007", Hint: "write it like 2026-01-31, 2026-01 or 2026",
			Message: fmt.Sprintf("%s has dates, and %.40q is no date", label, operand)}
	}
	return nil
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
