package sheet

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

const (
	citedCells   = 10
	maxSpellings = 100 // of a column; further ones count as words
	longestValue = 50  // bytes of a number or a date
)

// spelledReadings are the readings of numbers and dates that a [spelling] tells apart.
var spelledReadings = [...]Reading{DecimalPoint, DecimalComma, DayFirst, MonthFirst, YearFirst}

// spelling says how a cell is written. 12 fits both readings of numbers, 12.50 one, and a word none.
type spelling struct {
	fits [len(spelledReadings)]bool
	unit string
	fine bool // it is a date, or has a fraction or a unit
	code bool // as a number, it would lose a part: 007, +4930123456
}

var (
	// likeCode matches the version 1.3.11, and the bank's sort code 20-11-05.
	likeCode = lazyregexp.New(`^(\d\.\d\d?\.\d\d|\d\d\.\d\.\d\d|\d\d-\d\d-\d\d)$`)
	// dialled matches a number with a country code, or in groups of three digits.
	dialled = lazyregexp.New(`^\s*(\+[\d ]{8,}|\d{3} \d{3} \d{3})\s*$`)
)

// mayBeValue is a quick test that all numbers and dates pass. It spares most text the dozens of layouts.
func mayBeValue(cell string) bool {
	const mostLetters = len("TUTC") // as in 2026-03-01T09:30UTC
	if len(strings.TrimSpace(cell)) > longestValue || !strings.ContainsFunc(cell, isDigit) {
		return false
	}

	letters := 0
	for i := range len(cell) {
		if isLetter(cell[i]) {
			letters++
		}
	}
	return letters <= mostLetters || namesMonth(cell)
}

func isLetter(b byte) bool { return 'a' <= b|0x20 && b|0x20 <= 'z' }

const months = "jan feb mar apr may jun jul aug sep oct nov dec"

// namesMonth reports whether a word of a cell begins like a month.
func namesMonth(cell string) bool {
	for i := 0; i+3 <= len(cell); i++ {
		beginsWord := isLetter(cell[i]) && (i == 0 || !isLetter(cell[i-1]))
		if beginsWord && isLetter(cell[i+1]) && isLetter(cell[i+2]) &&
			strings.Contains(months, string([]byte{cell[i] | 0x20, cell[i+1] | 0x20, cell[i+2] | 0x20})) {
			return true
		}
	}
	return false
}

func mayBeDate(cell string) bool {
	hasThreeParts := strings.Count(cell, "-") > 1 || strings.Count(cell, "/") > 1 || strings.Count(cell, ".") > 1
	return hasThreeParts && !likeCode.MatchString(cell) || namesMonth(cell)
}

func spellingOf(cell string, k kind) (s spelling) {
	if !mayBeValue(cell) || likeAddress.MatchString(cell) {
		return s
	}

	tryDates := mayBeDate(cell)
	for i, r := range spelledReadings {
		isDate := r.isOrder()
		if isDate && !tryDates {
			break
		}

		if v, ok := r.readTyped(cell, k); ok {
			s.fits[i] = true
			s.unit = v.unit
			s.fine = s.fine || isDate || v.fine || v.unit != ""
			s.code = s.code || v.code || dialled.MatchString(cell)
		}
	}
	return s
}

func (s spelling) isValue() bool { return slices.Contains(s.fits[:], true) }

// agrees reports whether a cell can stand in a column of the ith reading, with a unit.
func (s spelling) agrees(i int, unit string) bool {
	return s.fits[i] && !s.code && (s.unit == unit || s.unit == "" && unit != "%")
}

// group holds the cells of a column that have one spelling.
type group struct {
	spelling
	count int
	first []Cell
}

// census sorts the cells of a column by their spelling.
type census struct {
	column *Column
	guess  *guess
	groups []group // by their first line

	asText        int  // cells that would be stored as text
	hasUnsortable bool // a number or a date is stored otherwise than as an ISO date
}

func (c *census) count(cell string, s spelling, line int) {
	i := c.groupOf(s)
	if i < 0 && len(c.groups) >= maxSpellings {
		s = spelling{}
		i = c.groupOf(s)
	}
	if i < 0 {
		i = len(c.groups)
		c.groups = append(c.groups, group{spelling: s})
	}

	g := &c.groups[i]
	g.count++
	if len(g.first) < citedCells {
		g.first = append(g.first, cellAt(line, cell))
	}
}

func (c *census) has(is func(spelling) bool) bool {
	return slices.ContainsFunc(c.groups, func(g group) bool { return is(g.spelling) })
}

func (c *census) groupOf(s spelling) int {
	return slices.IndexFunc(c.groups, func(g group) bool { return g.spelling == s })
}

// isMostlyWords reports whether the cells so far show that the column is one of text.
func (c *census) isMostlyWords() bool {
	i := c.groupOf(spelling{})
	return i >= 0 && c.guess.isMostlyWords(c.groups[i].count)
}

// usualSpelling is the commonest reading and unit of a column.
type usualSpelling struct {
	index int // in spelledReadings
	unit  string
	first Cell // that has it, or else the column's first
}

func (u usualSpelling) reading() Reading { return spelledReadings[u.index] }

func (u usualSpelling) admits(cell string, k kind) bool {
	return spellingOf(cell, k).agrees(u.index, u.unit)
}

// oddGroups returns the groups that disagree with the usual spelling, which fits the type of the table's column.
func (c *census) oddGroups() (fewest []group, usual usualSpelling) {
	fewest = c.groups
	for _, candidate := range c.groups {
		for i, r := range spelledReadings {
			odd := slices.DeleteFunc(slices.Clone(c.groups), func(g group) bool { return g.agrees(i, candidate.unit) })
			if candidate.fits[i] && sizeOf(odd) < sizeOf(fewest) && slices.Contains(c.column.target.readings(), r) {
				fewest, usual = odd, usualSpelling{i, candidate.unit, candidate.first[0]}
			}
		}
	}

	if usual.first.Line == 0 {
		usual.first = c.groups[0].first[0]
		usual.index = max(slices.Index(spelledReadings[:], c.column.target.readings()[0]), 0)
	}
	return fewest, usual
}

func sizeOf(groups []group) (cells int) {
	for _, g := range groups {
		cells += g.count
	}
	return cells
}

func (c *census) describe() asText {
	odd, usual := c.oddGroups()
	t := asText{Count: c.asText, Odd: sizeOf(odd), usual: usual}
	for _, g := range odd {
		t.First = append(t.First, g.first...)
	}

	slices.SortFunc(t.First, func(a, b Cell) int { return cmp.Compare(a.Line, b.Line) })
	t.First = t.First[:min(len(t.First), citedCells)]
	return t
}
