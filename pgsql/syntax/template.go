package syntax

import (
	"strconv"
	"strings"
)

// endsConditions lists the tokens after which a literal may name a column, or be part of an
// expression that must match another, and so must not become a parameter.
var endsConditions = NewKeywords("( CASE GROUP ORDER LIMIT WINDOW UNION EXCEPT INTERSECT FOR ;")

// Template replaces the integers and strings in a query's outermost WHERE a = 1 AND b = 'x' by
// parameters, and returns their values. If there are no values, the query has no template.
func (s *Statement) Template() (template string, values []any) {
	var (
		out                         []byte
		beforeLast, last            Token
		depth, copiedTo             int
		afterWhere, conditionsEnded bool
	)
	replaceLiteral := func() {
		if v := last.plainValue(); v != nil && beforeLast.Is("=") && afterWhere && !conditionsEnded {
			values = append(values, v)
			out = append(out, s.Text[copiedTo:last.Pos]...)
			out = append(out, '?')
			out = strconv.AppendInt(out, int64(len(values)), 10)
			copiedTo = last.End()
		}
	}

	for t := range ScanIn(s.Dialect, s.Text) {
		switch {
		case t.Kind == Parameter:
			return "", nil
		case afterWhere && (t.Is("AND") || endsConditions.Has(t.Text)):
			replaceLiteral()
			conditionsEnded = conditionsEnded || !t.Is("AND")
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case t.Is("WHERE") && depth == 0:
			afterWhere = true
		}

		beforeLast, last = last, t
	}

	replaceLiteral()
	return string(out) + s.Text[copiedTo:], values
}

// plainValue returns the value of a decimal integer or a string without escapes, or else nil.
func (t Token) plainValue() any {
	if t.Kind == String && strings.HasPrefix(t.Text, "'") {
		return t.Value()
	}
	if t.Kind != Number {
		return nil
	}

	if n, err := strconv.ParseInt(t.Text, 10, 64); err == nil {
		return n
	}
	return nil
}
