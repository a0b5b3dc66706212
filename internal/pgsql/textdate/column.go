package textdate

import (
	"fmt"
	"iter"
	"strconv"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file serves the checks of columns that hold dates, which need the statement's tables.

// otherDate matches a date that does not sort like those of SQLite's functions.
var otherDate = lazyregexp.New(`^(\d\d?[./-]\d\d?[./-]\d{2,4}|\d{4}([./]\d\d?[./]\d\d?|-\d-\d\d?|-\d\d-\d))( .*)?$`)

// firstYear is the lowest number that may be meant as a year or a time.
const firstYear = 1900

// IsMisread reports whether a value may be meant as a date, and does not compare as one with a column of dates.
// Even '2026' becomes a number, which sorts before every text.
func IsMisread(value any) bool {
	switch v := value.(type) {
	case int64:
		return v >= firstYear
	case float64:
		return v >= firstYear
	case string:
		if v == "" || v[0] < '0' || v[0] > '9' { // such as 'infinity'
			return false
		}
		number, _ := strconv.ParseFloat(v, 64) // 0 for what is none
		return IsMisread(number) || otherDate.MatchString(v)
	}
	return false
}

// ErrComparison returns the refusal to compare a date with a value for which [IsMisread] holds.
func ErrComparison(value any) error {
	return &pgsql.Error{State: State, Hint: "write a date as '2026-01-31'",
		Message: fmt.Sprintf("SQLite's dialect does not read %.30s as a date", fmt.Sprint(value))}
}

// Orderings are the operators that compare by order.
var Orderings = syntax.NewKeywords("< <= > >= BETWEEN")

var (
	readers = syntax.NewKeywords("SELECT UPDATE DELETE")
	// afterStar are the tokens before which * is no operator.
	afterStar = syntax.NewKeywords("FROM , )")
)

// MayMisread reports whether a statement can misread a column of dates. It spares most statements a look at the schema.
// misreadArg says whether [IsMisread] holds for one of its arguments.
func MayMisread(tokens iter.Seq[syntax.Token], misreadArg bool) bool {
	var reads, suspect, orders bool
	hasYear := misreadArg
	var before syntax.Token
	for t := range tokens {
		switch {
		case isOperator(before) && (!before.Is("*") || !afterStar.Has(t.Text)), t.Is("CAST"):
			suspect = true
		case t.Kind == syntax.String:
			suspect = suspect || reads && IsMisread(t.Value())
		}

		reads = reads || t.Kind == syntax.Word && readers.Has(t.Text)
		orders = orders || reads && Orderings.Has(t.Text)
		hasYear = hasYear || reads && t.Kind == syntax.Number && IsMisread(t.Text)
		before = t
	}
	return reads && (suspect || orders && hasYear)
}
