// Package textdate refuses arithmetic on dates in SQLite's dialect.
//
// SQLite has a date as text, and calculates with its leading digits. So current_date - 30 is a year, such as 1996.
// Every text sorts after that number, so "received > current_date - 30" holds for all rows.
package textdate

import (
	"fmt"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// State is the SQLSTATE of the refusals. SQLite itself never has it for a statement that it cannot prepare.
const State = "42804"

var isoDate = lazyregexp.New(`^\d{4}-\d\d-\d\d([ T]\d.*)?$`)

// IsDate reports whether a value is a date or a time in the text that SQLite's functions use.
func IsDate(value any) bool {
	text, _ := value.(string)
	return isoDate.MatchString(text)
}

// Operators are those of arithmetic.
var Operators = syntax.NewKeywords("+ - * / %")

// Tighter are the operators that bind more tightly than those of arithmetic.
var Tighter = syntax.NewKeywords("|| -> ->>")

// ErrArithmetic returns the refusal of arithmetic on a date.
func ErrArithmetic(date string) error {
	return &pgsql.Error{State: State,
		Message: fmt.Sprintf("SQLite's dialect cannot calculate with %.60s: it would take only the first number of that text", date),
		Hint:    "write date('now', '-30 days') or datetime(x, '+1 hour') for another time, and julianday(a) - julianday(b) for the days between"}
}

// ErrCast returns the refusal of a cast that would keep only the year of a date.
func ErrCast(date string) error {
	return &pgsql.Error{State: State, Hint: "write date(x) or datetime(x)",
		Message: fmt.Sprintf("in SQLite's dialect, this CAST would keep only the year of %.60s", date)}
}

// Types are the names that do not make SQLite's CAST return a date.
var Types = syntax.NewKeywords("date datetime timestamp timestamptz")

var (
	clockWords = syntax.NewKeywords("current_date current_time current_timestamp")
	makers     = syntax.NewKeywords("date datetime time")
	// Choosers return one of their arguments.
	Choosers = syntax.NewKeywords("min max coalesce ifnull")
)

// MayOccur reports whether SQL in lower case can have a date that [Check] knows. It spares most statements their tokens.
func MayOccur(sql string) bool {
	for _, word := range []string{"date", "time"} {
		for rest, found := sql, true; found; {
			var before string
			before, rest, found = strings.Cut(rest, word)
			if found && (strings.HasSuffix(before, "current_") || strings.HasPrefix(strings.TrimSpace(rest), "(")) {
				return true
			}
		}
	}
	return hasOperandLiteral(sql)
}

// hasOperandLiteral reports whether a string that begins like a date has an operator or AS beside it.
func hasOperandLiteral(sql string) bool {
	const operators = "+-*/%"
	for {
		before, rest, _ := strings.Cut(sql, "'")
		text, after, closed := strings.Cut(rest, "'")
		if sql = after; !closed {
			return false
		}

		before, after = strings.TrimSpace(before), strings.TrimLeft(after, " \t\r\n")
		isOperand := strings.TrimRight(before, operators) != before || strings.TrimLeft(after, operators) != after
		if (isOperand || strings.HasPrefix(after, "as ")) && IsDate(text) {
			return true
		}
	}
}

// Check refuses arithmetic on what is certain to be a date, whatever the tables hold. It reads tokens, and so also
// the bodies of triggers.
func Check(tokens []syntax.Token) error {
	s := newStatement(tokens)
	for from := range tokens {
		to := s.endOfDate(from, 0)
		before, after := s.at(from-1), s.at(to)
		if to == 0 || Tighter.Has(before.Text) || Tighter.Has(after.Text) {
			continue
		}

		switch {
		case isOperator(after), isOperator(before):
			return ErrArithmetic(s.name(from, to))
		case s.at(from-2).Is("CAST") && after.Is("AS") && Types.Has(s.at(to+1).Text):
			return ErrCast(s.name(from, to))
		}
	}
	return nil
}

func isOperator(t syntax.Token) bool { return t.Kind == syntax.Symbol && Operators.Has(t.Text) }

// statement has tokens, and for each opening parenthesis the index after its closing one.
type statement struct {
	tokens []syntax.Token
	ends   map[int]int
}

func newStatement(tokens []syntax.Token) statement {
	s := statement{tokens, map[int]int{}}
	var open []int
	for i, t := range tokens {
		if t.Is("(") {
			open = append(open, i)
		} else if last := len(open) - 1; t.Is(")") && last >= 0 {
			s.ends[open[last]] = i + 1
			open = open[:last]
		}
	}
	return s
}

// at returns a token, or an empty one beyond either end.
func (s statement) at(i int) syntax.Token {
	if i < 0 || i >= len(s.tokens) {
		return syntax.Token{}
	}
	return s.tokens[i]
}

// maxDepth is the number of parentheses within which a date is still found.
const maxDepth = 8

// endOfDate returns the index after the date that begins at a token, or 0 if none does.
func (s statement) endOfDate(from, depth int) int {
	t := s.at(from)
	isCall := t.Kind == syntax.Word && s.at(from+1).Is("(")
	switch {
	case depth > maxDepth, s.at(from - 1).Is("."):
	case t.Kind == syntax.Word && clockWords.Has(t.Text), t.Kind == syntax.String && IsDate(t.Value()):
		return from + 1
	case isCall && makers.Has(t.Text), isCall && t.Is("strftime") && formatsDate(s.at(from+2)):
		return s.ends[from+1]
	case isCall && Choosers.Has(t.Text):
		if end := s.endOfDate(from+2, depth+1); end > 0 && (s.at(end).Is(")") || s.at(end).Is(",")) {
			return s.ends[from+1]
		}
	case t.Is("(") && !s.isFunction(from-1):
		if end := s.endOfDate(from+1, depth+1); end > 0 && s.at(end).Is(")") {
			return end + 1
		}
	}
	return 0
}

func formatsDate(format syntax.Token) bool {
	return strings.HasPrefix(format.Text, "'%Y-%m") || strings.HasPrefix(format.Text, "'%F")
}

// isFunction reports whether a token before a parenthesis may be the name of a function.
func (s statement) isFunction(i int) bool {
	t := s.at(i)
	return t.Kind == syntax.Quoted || t.Kind == syntax.Word && !syntax.Reserved(t.Text)
}

// name returns how an error names the date between two tokens.
func (s statement) name(from, to int) string {
	var text strings.Builder
	for _, t := range s.tokens[from:to] {
		text.WriteString(t.Text)
	}
	return text.String()
}
