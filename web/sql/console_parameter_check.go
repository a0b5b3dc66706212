package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
)

var (
	textOperators = strings.Fields("LIKE ILIKE GLOB MATCH REGEXP ~ ||")
	textFunctions = strings.Fields("to_date to_timestamp to_number replace substr")
)

// checkParameters refuses a parameter that its column would misread. It only warns if the column is not certain.
func (e *execution) checkParameters(ctx context.Context) (warning string, err error) {
	known := e.schema
	all := tokens(slices.Collect(syntax.Scan(e.SQL)))
	for i, t := range all {
		name := all.at(i + 1).Text
		text := e.Params[name]
		if !t.Is(":") || !e.mayMisread(text) || all.takesText(i) {
			continue
		}
		if known == nil {
			if known, err = readSchema(ctx, e.session); err != nil {
				return "", err
			}
		}

		column := all.columnBeside(i)
		tables := all.tablesWith(column, known)
		var refusals []error
		for _, from := range tables {
			if err := e.checkForColumn(ctx, from, from.column(column).Name, text); err != nil {
				refusals = append(refusals, err)
			}
		}

		switch {
		case refusals != nil && len(refusals) == len(tables):
			return "", refusals[0]
		case refusals != nil, tables == nil:
			warning = fmt.Sprintf("%.40q in :%s may be misread; write a number like 1234.5, and a date like 2026-01-31", text, name)
		}
	}
	return warning, nil
}

// takesText reports whether the parameter at i follows an operator or a function for texts.
func (ts tokens) takesText(i int) bool {
	return isAny(ts.at(i-1), textOperators) || isAny(ts.at(i-2), textFunctions)
}

// columnBeside returns the column that the parameter at i is compared with or assigned to, or "".
func (ts tokens) columnBeside(i int) string {
	operand := ts.comparedWith(i, i+1)
	if ts.at(i-1).Is("=") && (ts.at(i-3).Is("SET") || ts.at(i-3).Is(",")) && endsOperand(ts.at(i+2)) {
		operand = ts[i-2 : i-1]
	}

	name := operand.at(len(operand) - 1).Value()
	if !operand.isName() || ts.computes(name) {
		return ""
	}
	return name
}

// tablesWith returns the tables that the statement mentions and that have a column.
func (ts tokens) tablesWith(column string, s *schema) (found []*table) {
	for _, t := range s.Tables {
		mentions := func(word syntax.Token) bool { return strings.EqualFold(word.Value(), namespace.Bare(t.Name)) }
		if t.column(column) != nil && slices.ContainsFunc(ts, mentions) {
			found = append(found, t)
		}
	}
	return found
}
