package sheet

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/textutil"
)

// risk is a reason why an existing table may store a cell as another value. Only a trial tells whether it does.
type risk uint8

const (
	noRisk risk = iota
	lostPrefix
	lostDigits
	lostTime
	lostColumn // the table lacks it
)

// riskyRows is the number of rows that are remembered for each column and risk.
const riskyRows = 10

var (
	scaledType = lazyregexp.New(`\(\s*\d+\s*(?:,\s*(\d+)\s*)?\)`)
	midnight   = lazyregexp.New(`[ T]0?0:00(:00(\.0+)?)?\s*$`)
)

// riskFinder remembers the first lines in which a table's column may change a cell. It looks at each cell of a
// script's import, so it parses none.
type riskFinder struct {
	target           target
	isUnknown        bool // the table exists, but lacks the column
	digits, decimals int  // that the column keeps
	isDate, isZoned  bool
	lines            [lostColumn + 1][]int
	code             Cell // the first cell of digits whose zeros or plus sign a column of numbers would drop
}

func newRiskFinder(name string, o Options) riskFinder {
	declared := strings.ToLower(o.Types[strings.ToLower(name)])
	f := riskFinder{target: o.targetOf(name), digits: realDigits, decimals: realDigits}
	f.isUnknown = f.target == newColumn && len(o.Types) > 0
	f.isDate = declared == "date"
	f.isZoned = instantType.MatchString(declared)

	switch scale := scaledType.FindStringSubmatch(declared); {
	case declared == "float4":
		f.digits = 6
	case scale != nil:
		f.decimals, _ = strconv.Atoi(scale[1]) // 0 if there is none
	case wholeType.MatchString(declared):
		f.digits = integerDigits
	}
	return f
}

func (f *riskFinder) add(cell string, line int) {
	r := f.riskOf(cell)
	if r != noRisk && len(f.lines[r]) < riskyRows {
		f.lines[r] = append(f.lines[r], line)
	}
	if r == lostPrefix && f.target == numberTarget && f.code.Line == 0 && allDigits(strings.TrimSpace(cell)[1:]) {
		f.code = Cell{Line: line, Text: textutil.Abbreviate(strings.Clone(cell), 40)}
	}
}

func (f *riskFinder) riskOf(cell string) risk {
	switch {
	case f.isUnknown:
		return lostColumn
	case f.target == timeTarget:
		return f.riskOfTime(cell)
	case f.target == numberTarget, f.target == otherTarget: // SQLite takes a type that it does not know as numeric
		return f.riskOfNumber(strings.TrimSpace(cell))
	}
	return noRisk
}

func (f *riskFinder) riskOfTime(cell string) risk {
	_, clock, hasClock := strings.Cut(cell, ":")
	switch {
	case !hasClock:
		return noRisk
	case f.isDate && !midnight.MatchString(cell), !f.isZoned && strings.ContainsAny(clock, "+-"):
		return lostTime
	case f.decimals == 0 && strings.Contains(clock, "."):
		return lostDigits
	}
	return noRisk
}

func (f *riskFinder) riskOfNumber(cell string) risk {
	if len(cell) > 1 && (cell[0] == '+' && len(cell) > 8 || cell[0] == '0' && isDigit(rune(cell[1]))) {
		return lostPrefix
	}

	significant := cell[:strings.LastIndexAny(cell, "123456789")+1]
	mark := strings.LastIndexAny(cell, ".,")
	if len(significant) > f.digits || mark >= 0 && len(significant)-mark-1 > f.decimals {
		return lostDigits
	}
	return noRisk
}

// LostCodes returns an error if the table would store a code such as 01040 as a number, and the user has not chosen
// to read its column so.
func (l *Layout) LostCodes() error {
	var errs []error
	for _, c := range l.Columns {
		if c.code.Line != 0 && c.Reason != Chosen {
			errs = append(errs, fmt.Errorf("column %s: %q in line %d would lose its beginning in the table's column of numbers; "+
				"keep it with --widen %q, or give --column %q if numbers are meant",
				c.Name, c.code.Text, c.code.Line, c.Name+"=text", c.Name+"="+string(DecimalPoint)))
		}
	}
	return errors.Join(errs...)
}

// Risky returns a copy of the layout that yields only a few rows: the first whose values the existing table may
// change, in each column. Most files have none.
func (l *Layout) Risky() *Layout {
	lines := slices.Compact(slices.Sorted(slices.Values(l.risky)))
	few := l.Head(len(lines))
	few.only = lines
	return few
}

// yields reports whether the row in a line is imported.
func (l *Layout) yields(line int) bool {
	_, isListed := slices.BinarySearch(l.only, line)
	return !l.skips(line) && (l.only == nil || isListed)
}
