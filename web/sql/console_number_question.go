package sql

import (
	"context"
	"maps"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
)

// A URL spells numbers as SQL does, whoever opens it. But somebody who writes a decimal comma may mean 1200 by 1.200.
// So a page asks such a visitor before it runs a filter or a parameter with that text.

// numberQuestion asks what a text means.
type numberQuestion struct {
	Text     string
	Readings []field // captions, with the URLs that run the query
}

// askAboutNumbers returns the question about the first ambiguous filter or parameter of a described query, or nil.
func (e *execution) askAboutNumbers(ctx context.Context, p *page, decimalMark string) *numberQuestion {
	if decimalMark == "." || e.firstSQL == "" {
		return nil
	}

	for _, f := range p.Fields {
		if e.isAmbiguous(f.Value) && !e.isText(f.Name) {
			whole := e.query
			whole.Params = maps.Clone(e.Params)
			whole.Params[f.Name] = strings.Replace(f.Value, ".", "", 1)
			return e.question(f.Value, whole, decimalMark)
		}
	}

	for i, f := range e.Has {
		operator, operand := f.split()
		if operator == "" || !e.isAmbiguous(operand) || p.Writes || !e.selects() {
			continue
		}

		if hasNumbers, _ := e.contents(ctx, f.Column); hasNumbers {
			whole := e.query
			whole.Has = slices.Clone(e.Has)
			whole.Has[i].Value = strings.Replace(f.Value, ".", "", 1)
			return e.question(operand, whole, decimalMark)
		}
	}
	return nil
}

func (q query) isAmbiguous(text string) bool {
	return threeDecimals.MatchString(text) && !slices.Contains(q.AsTyped, strings.TrimSpace(text))
}

// question offers q with a text as it was typed, and whole, which has it without its point.
func (q query) question(text string, whole query, decimalMark string) *numberQuestion {
	text = strings.TrimSpace(text)
	q.AsTyped = append(slices.Clone(q.AsTyped), text)
	return &numberQuestion{text, []field{
		{numberCaption(text, decimalMark), q.url()},
		{strings.Replace(text, ".", "", 1), whole.url()},
	}}
}

// isText reports whether the statement is certain to use a parameter only as a text.
func (e *execution) isText(name string) (used bool) {
	all := tokens(slices.Collect(syntax.Scan(e.SQL)))
	for i, t := range all {
		if !t.Is(":") || all.at(i+1).Text != name {
			continue
		}

		column := all.columnBeside(i)
		tables := all.tablesWith(column, e.schema)
		isNoText := func(t *table) bool { return !textType.MatchString(strings.ToLower(t.column(column).Type)) }
		if !all.takesText(i) && (tables == nil || slices.ContainsFunc(tables, isNoText)) {
			return false
		}
		used = true
	}
	return used
}
