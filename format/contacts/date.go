package contacts

import (
	"errors"
	"strconv"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/xlsx"
)

var (
	errAmbiguousDate = errors.New("can be day/month or month/day")
	errNoDate        = errors.New("is not a complete date")
)

var slashedDate = lazyregexp.New(`^(\d\d?)[/-](\d\d?)[/-](\d{4})$`)

// serialDate matches a spreadsheet's number for a day from 1927 to 2036. Four digits would be a year.
var serialDate = lazyregexp.New(`^[1-4]\d{4}$`)

// dateOrder records whether the dates of a file put the day or the month first.
type dateOrder struct{ dayFirst, monthFirst bool }

func (o *dateOrder) learn(cell string) {
	if match := slashedDate.FindStringSubmatch(cell); match != nil {
		first, _ := strconv.Atoi(match[1]) // both are digits
		second, _ := strconv.Atoi(match[2])
		o.dayFirst, o.monthFirst = o.dayFirst || first > 12, o.monthFirst || second > 12
	}
}

// parse parses a date. A date without a year gets the year 0.
func (o dateOrder) parse(cell string) (time.Time, error) {
	for _, layout := range []string{"2006-1-2", "--1-2", "--0102", "20060102", "2006/1/2",
		"2.1.2006", "2.1.", "2 January 2006", "2 Jan 2006", "January 2, 2006", "Jan 2, 2006", time.DateTime} {
		if t, err := time.Parse(layout, cell); err == nil {
			return t, nil
		}
	}
	if serialDate.MatchString(cell) {
		days, _ := strconv.ParseFloat(cell, 64) // the pattern has checked it
		t, _ := xlsx.TimeOf(days)
		return t, nil
	}

	dayFirst, dayErr := time.Parse("2006-1-2", reorder(cell, "$2-$1"))
	monthFirst, monthErr := time.Parse("2006-1-2", reorder(cell, "$1-$2"))
	switch {
	case dayErr != nil && monthErr != nil:
		return time.Time{}, errNoDate
	case dayErr != nil:
		return monthFirst, nil
	case monthErr != nil, dayFirst.Equal(monthFirst), o.dayFirst && !o.monthFirst:
		return dayFirst, nil
	case o.monthFirst && !o.dayFirst:
		return monthFirst, nil
	}
	return time.Time{}, errAmbiguousDate
}

// reorder writes a date like 2/3/1980 with its year first.
func reorder(cell, monthAndDay string) string {
	return slashedDate.ReplaceAllString(cell, "$3-"+monthAndDay)
}
