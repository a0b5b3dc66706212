package sheet

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

// past is the century in which a date is not after today.
const past = "past"

var centuries = []string{past, "1900", "2000"}

// paddedDate matches a date that is not written like the version 1.3.11.
var paddedDate = lazyregexp.New(`^(\d\d\.\d\d\.|[^.]*$)`)

// threeShortNumbers matches 24-12-23, which may begin with its day, month or year, or be a bank's sort code.
var threeShortNumbers = lazyregexp.New(`^\d\d?-\d\d?-\d\d?\b`)

// hasOpenYear reports whether the place of the year is not clear from the spelling of the dates.
func (h *hypothesis) hasOpenYear() bool { return threeShortNumbers.MatchString(h.unsure.Text) }

// ordersOf returns the readings that fit such a date, and nil for other cells.
func ordersOf(cell string) []Reading {
	if !threeShortNumbers.MatchString(cell) {
		return nil
	}

	return slices.DeleteFunc([]Reading{DayFirst, MonthFirst, YearFirst}, func(r Reading) bool {
		_, fits := r.read(cell)
		return !fits
	})
}

// centuryOf returns the century that was chosen for a column, or "".
func (o Options) centuryOf(name string) string { return cmp.Or(o.Centuries[name], o.Centuries[""]) }

// inCentury moves a date whose year has two digits into a century. Without one, the years are 1969 to 2068.
func (r Reading) inCentury(v value, century string) value {
	if century == "" || !v.unsure || !r.isOrder() {
		return v
	}

	rest := v.text[len("20"):]
	v.text = strings.TrimSuffix(century, "00") + rest
	if century != past {
		return v
	}

	v.text = "20" + rest
	if v.text[:len(time.DateOnly)] > time.Now().Format(time.DateOnly) {
		v.text = "19" + rest
	}
	return v
}

// trustsShortYears reports whether a column is one of dates, although their years have two digits.
func (g *guess) trustsShortYears(h *hypothesis) bool {
	isPlausible := !h.version && !h.hasOpenYear() && paddedDate.MatchString(h.unsure.Text)
	if g.target == timeTarget {
		isPlausible = len(ordersOf(h.unsure.Text)) < 2
	}
	return h.isDate() && isPlausible
}

// needsCentury reports whether a date would lie years ahead, unless the user chooses its century.
func (g *guess) needsCentury(h *hypothesis) bool {
	latest, _ := strconv.Atoi(h.century.Stored) // 0 if all years have four digits
	return g.century == "" && latest > time.Now().Year()+1
}
