// Package misread finds the places where SQLite would silently misread a date.
//
// SQLite stores a date as text. In arithmetic it takes the leading digits, which are the year, and it sorts
// every number before every text.
package misread

import (
	"fmt"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql/syntax"
)

// Kind says whether an operand is a date, and how SQLite compares it.
type Kind int

// The kinds.
const (
	NoDate  Kind = iota
	Untyped      // a date without affinity, such as the result of date()
	Text         // a column of dates that converts a number to text
	Numeric      // a column of dates that converts '2026' to a number
)

var (
	isoDate   = lazyregexp.New(`^\d{4}-\d\d-\d\d([ T]\d.*)?$`)
	otherDate = lazyregexp.New(`^(\d\d?[./-]\d\d?[./-]\d{2,4}|\d{4}([./]\d\d?[./]\d\d?|-\d-\d\d?|-\d\d-\d))( .*)?$`)
)

// IsDate reports whether a value is a date or a time in the text that SQLite's functions use.
func IsDate(value any) bool {
	text, _ := value.(string)
	return isoDate.MatchString(text)
}

// Statement is a statement in SQLite's dialect.
type Statement struct {
	Tokens []syntax.Token
	// Column returns the kind of a column. It is called only for a name in a suspicious place.
	Column func(name string) Kind
	// Parameter returns the value of a parameter by its name or number, or nil.
	Parameter func(name string) any
}

// operand is the simple expression beside an operator. At most one of its first three fields is set.
type operand struct {
	date   string // how a warning names an expression that is a date
	column string
	value  any

	computed bool // it has the value of column, but not its affinity
	end      int  // the index of the token after it
}

var (
	dateWords     = syntax.NewKeywords("CURRENT_DATE CURRENT_TIMESTAMP")
	dateFunctions = syntax.NewKeywords("DATE DATETIME")
	dateTypes     = syntax.NewKeywords("DATE DATETIME TIMESTAMP TIMESTAMPTZ")
	comparisons   = syntax.NewKeywords("= == <> != < <= > >= BETWEEN")
)

// Warning describes the first misread date and how to correct it. It returns "" if it finds none.
func (s Statement) Warning() (warning string) {
	for i := 0; i < len(s.Tokens) && warning == ""; i++ {
		switch t := s.Tokens[i]; {
		case t.Is("+"), t.Is("-"):
			warning = s.arithmetic(s.before(i), s.after(i))
		case comparisons.Has(t.Text):
			warning = s.comparison(s.before(i), s.after(i))
			if warning == "" {
				warning = s.comparison(s.after(i), s.before(i))
			}
		case t.Is("AS") && dateTypes.Has(s.at(i+1).Text) && s.at(i+2).Is(")") && s.at(s.partner(i+2, -1)-1).Is("CAST"):
			warning = "SQLite's CAST to " + s.at(i+1).Text + " keeps only the year; write date(…) or datetime(…)"
		}
	}
	return warning
}

func (s Statement) arithmetic(left, right operand) string {
	if left.value == nil && left.column == "" && left.date == "" { // it may be a sign
		return ""
	}

	for _, o := range []operand{left, right} {
		if name, kind := s.dateIn(o); kind != NoDate {
			return fmt.Sprintf("SQLite calculates with only the year of %s; write date(%[1]s, '-30 days') for another day, "+
				"or julianday(%[1]s) for a difference", name)
		}
	}
	return ""
}

// firstYear is the lowest number that may be meant as a year or a time.
const firstYear = 1900

func (s Statement) comparison(date, other operand) string {
	text, isText := other.value.(string)
	if other.value == nil || s.at(other.end).Is("||") {
		return ""
	}
	number, _ := strconv.ParseFloat(fmt.Sprint(other.value), 64) // 0 for what is none
	misspelt := otherDate.MatchString(text)
	if number < firstYear && !misspelt {
		return ""
	}

	name, kind := s.dateIn(date)
	isYear := number < 10_000 && !s.at(other.end).Is("-")
	if kind == NoDate || !misspelt && isYear && (kind == Text || kind == Untyped && isText) {
		return ""
	}
	return fmt.Sprintf("SQLite does not read %.30s as a date when it compares it with %s; write a date as '2026-01-31'",
		fmt.Sprint(other.value), name)
}

// dateIn returns the kind of an operand, and how a warning names it.
func (s Statement) dateIn(o operand) (name string, _ Kind) {
	switch {
	case o.date != "":
		return o.date, Untyped
	case IsDate(o.value):
		return fmt.Sprintf("'%.30s'", o.value), Untyped
	case o.computed:
		return o.column, min(s.Column(o.column), Untyped)
	case o.column != "":
		return o.column, s.Column(o.column)
	}
	return "", NoDate
}

// at returns a token, or an empty one beyond either end.
func (s Statement) at(i int) syntax.Token {
	if i < 0 || i >= len(s.Tokens) {
		return syntax.Token{}
	}
	return s.Tokens[i]
}

// partner returns the index of the parenthesis that matches the one at i, searching in a direction.
func (s Statement) partner(i, direction int) int {
	for depth := 0; s.at(i).Kind != syntax.End; i += direction {
		switch s.Tokens[i].Text {
		case "(":
			depth++
		case ")":
			depth--
		}
		if depth == 0 {
			break
		}
	}
	return i
}

// before returns the operand that ends before an operator.
func (s Statement) before(operator int) operand {
	start := operator - 1
	if s.at(start).Is(")") {
		start = s.partner(start, -1) - 1
	} else if s.at(start - 1).Is(":") {
		start--
	}

	if o := s.after(start - 1); o.end == operator {
		return o
	}
	return operand{}
}

// after returns the operand that begins after an operator.
func (s Statement) after(operator int) operand {
	i := operator + 1
	for s.at(i + 1).Is(".") {
		i += 2
	}

	switch t := s.at(i); {
	case t.Kind == syntax.Word && s.at(i+1).Is("("):
		return s.call(i)
	case dateWords.Has(t.Text):
		return operand{date: t.Text, end: i + 1}
	case t.Kind == syntax.Word && !syntax.Reserved(t.Text) && !t.Is("BY"), t.Kind == syntax.Quoted:
		return operand{column: t.Value(), end: i + 1}
	case t.Kind == syntax.String:
		return operand{value: t.Value(), end: i + 1}
	case t.Kind == syntax.Number:
		return operand{value: numeral(t.Text), end: i + 1}
	case t.Kind == syntax.Parameter:
		return operand{value: s.Parameter(strings.TrimLeft(t.Text, "$?")), end: i + 1}
	case t.Is(":"):
		return operand{value: s.Parameter(s.at(i + 1).Text), end: i + 2}
	}
	return operand{}
}

// numeral is a number as it is written.
type numeral string

// call returns the operand for the call of the function at i.
func (s Statement) call(i int) operand {
	o := operand{end: s.partner(i+1, 1) + 1}
	switch name := s.at(i); {
	case dateFunctions.Has(name.Text):
		o.date = name.Text + "(…)"
	case (name.Is("MIN") || name.Is("MAX")) && (o.end == i+4 || o.end == i+6 && s.at(i+3).Is(".")):
		o.column = s.at(o.end - 2).Value()
		o.computed = true
	}
	return o
}
