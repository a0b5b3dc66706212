package sheet

import (
	"math"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
)

// Spreadsheets store a date as a serial number of days, and export that number if the cell has lost
// its format.

// serialEpoch is day 0. Programs disagree about the days before firstSerial, because Excel counts a
// 29 February 1900.
var serialEpoch = time.Date(1899, 12, 30, 0, 0, 0, 0, time.UTC)

const (
	firstSerial = 61        // 1900-03-01
	endSerial   = 2_958_466 // 10000-01-01
	daySeconds  = 24 * 60 * 60
)

var (
	serialNumber = lazyregexp.New(`^[1-9]\d*([.,]\d+)?$`)
	dateName     = lazyregexp.New(`(?i)date|datum|fecha|تاريخ|time|birth|geburt|naissance|deadline|` +
		`expir|fällig|échéance|ed$|(^|[ _])(day|tag|jour|día|due|dob|born|start|end|since|until|when|month|at|on|am)$`)
	numberName = lazyregexp.New(`(?i)(^|[ _])(id|no|nr)\.?$|number|nummer|code|zip|plz|salary|gehalt`)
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
	if days < firstSerial || days >= endSerial {
		return value{}, false
	}
	t := time.Unix(serialEpoch.Unix()+int64(math.Round(days*daySeconds)), 0).UTC()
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
