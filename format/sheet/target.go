package sheet

import (
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// target is the class of type of the column into which a file's column goes.
type target uint8

const (
	newColumn target = iota
	anyTarget        // a column of SQLite that converts nothing
	textTarget
	numberTarget
	timeTarget
	booleanTarget
	otherTarget
)

var (
	textType   = lazyregexp.New(`(?i)text|char|clob`)
	numberType = lazyregexp.New(`(?i)^((big|small|tiny|medium)?(int(eger)?|serial)\d?|real|float\d?|double|numeric|decimal|money)\b`)
	wholeType  = lazyregexp.New(`(?i)^(big|small|tiny|medium)?(int(eger)?|serial)\d?$`)
	timeType   = lazyregexp.New(`(?i)^(date|datetime|timestamp(tz)?)\b`)
)

// targetOf classifies a column by [Options].Types.
func (o Options) targetOf(name string) target {
	declared, exists := o.Types[strings.ToLower(name)]

	switch declared = strings.ToLower(declared); {
	case !exists:
		return newColumn
	case declared == "", declared == "any", declared == "blob":
		return anyTarget
	case textType.MatchString(declared):
		return textTarget
	case strings.Contains(declared, "["):
		return otherTarget
	case numberType.MatchString(declared):
		return numberTarget
	case timeType.MatchString(declared):
		return timeTarget
	case declared == "boolean", declared == "bool":
		return booleanTarget
	}
	return otherTarget
}

// typed reports whether the column's type limits its readings.
func (t target) typed() bool { return t == numberTarget || t == timeTarget || t == booleanTarget }

var (
	notFinite     = lazyregexp.New(`(?i)^([+-]?inf(inity)?|nan)$`)
	threeDecimals = lazyregexp.New(`^\s*-?[1-9]\d{0,2}\.\d{3}\s*$`)
)

// leavesToTable reports whether a cell has one meaning for its column, whichever reading the user has chosen.
func (g *guess) leavesToTable(cell string) bool {
	if notFinite.MatchString(cell) {
		return g.target == timeTarget || g.target == numberTarget
	}

	v, isDate := YearFirst.read(cell)
	return g.target == timeTarget && isDate && v.text == cell
}

// wouldGuess reports whether the table would give a cell one of two possible readings.
func (t target) wouldGuess(cell string) bool {
	return t == timeTarget && hasOpenOrder(cell) || t == numberTarget && endsInGroup(strings.TrimSpace(cell)) && threeDecimals.MatchString(cell)
}

// readings returns the readings that may be guessed for the column. The last is Text.
func (t target) readings() []Reading {
	switch t {
	case numberTarget:
		return []Reading{DecimalPoint, DecimalComma, Text}
	case timeTarget:
		return []Reading{DayFirst, MonthFirst, YearFirst, Text}
	case booleanTarget:
		return []Reading{boolean, Text}
	}
	return slices.DeleteFunc(Readings(), func(r Reading) bool { return r == serialDate || r == hours })
}
