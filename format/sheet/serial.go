package sheet

import (
	"math"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/xlsx"
)

// Spreadsheets store a date as a serial number of days, and export that number if the cell has lost
// its format.

var (
	serialNumber = lazyregexp.New(`^[1-9]\d*([.,]\d+)?$`)
	dateName     = lazyregexp.New(`(?i)date|datum|fecha|تاريخ|time|birth|geburt|naissance|deadline|` +
		`expir|fällig|échéance|ed$|(^|[ _])(day|tag|jour|día|due|dob|born|start|end|since|until|when|month|at|on|am)$`)
	// surelyDates matches the names under which such numbers stop an import.
	surelyDates = lazyregexp.New(`(?i)(^|[ _])date($|[ _])|datum$|^fecha|birthday|^(day|due|dob|born|deadline|fällig|échéance)$`)
	numberName  = lazyregexp.New(`(?i)(^|[ _])(id|no|nr)\.?$|number|nummer|code|zip|plz|salary|gehalt`)
)

// parseSerial returns the days that a cell stands for, or 0 if it is no plain number.
func parseSerial(cell string) float64 {
	cell = strings.TrimSpace(cell)
	if !serialNumber.MatchString(cell) {
		return 0
	}
	days, _ := strconv.ParseFloat(strings.Replace(cell, ",", ".", 1), 64) // infinite if it is too long
	return days
}

func readSerial(cell string) (value, bool) {
	days := parseSerial(cell)
	t, ok := xlsx.TimeOf(days)
	if !ok {
		return value{}, false
	}

	t = t.Round(time.Second)
	if days == math.Trunc(days) {
		return value{text: t.Format(time.DateOnly)}, true
	}
	return value{text: t.Format(time.DateTime), fine: true}, true
}

// serialRange bounds the numbers that suggest dates in a column. The zero value has none.
type serialRange struct{ low, high float64 }

// serialRangeOf returns the range for a column, by its name and its type in the table, if any.
func serialRangeOf(name, declared string) serialRange {
	switch {
	case dateName.MatchString(declared), declared == "" && dateName.MatchString(name) && !amountName.MatchString(name):
		return serialRange{3654, 73051} // 1910 to 2099
	case declared != "", amountName.MatchString(name), numberName.MatchString(name):
		return serialRange{}
	}
	return serialRange{42005, 49675} // 2015 to 2035
}

func (r serialRange) contains(cell string) bool {
	days := parseSerial(cell)
	return r.low <= days && days < r.high
}
