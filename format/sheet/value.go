package sheet

import (
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"trivet/internal/base/lazyregexp"
)

// Reading is the format in which a column's cells are parsed.
type Reading string

// The readings.
const (
	Text         Reading = "text"
	DecimalPoint Reading = "decimal-point" // 1,234.5
	DecimalComma Reading = "decimal-comma" // 1.234,5
	DayFirst     Reading = "date-dmy"
	MonthFirst   Reading = "date-mdy"
	YearFirst    Reading = "date-ymd"
	serialDate   Reading = "date-serial" // 46095; never guessed
	boolean      Reading = "boolean"
	timeOfDay    Reading = "time"
	duration     Reading = "duration"
	hours        Reading = "hours" // 8:30 as 8.5; never guessed
)

// Readings returns all readings.
func Readings() []Reading {
	return []Reading{DecimalPoint, DecimalComma, DayFirst, MonthFirst, YearFirst, serialDate, timeOfDay, duration, hours, boolean, Text}
}

// isOrder reports whether the reading is an order of day, month and year.
func (r Reading) isOrder() bool { return r == DayFirst || r == MonthFirst || r == YearFirst }

// value is a parsed cell.
type value struct {
	text   string // the value in SQL notation
	unit   string // % or a currency, which is not in text
	fine   bool   // the value has a fraction or a time of day
	code   bool   // converting to a number would lose data: 007, +49, twenty digits
	unsure bool   // the text may not be this type: 555 123 456, 10.100.200.250, a two-digit year
	zoned  bool   // the time has an offset from UTC
	// extended marks a spelling that is too uncommon, or too close to a word, to tell data from a header.
	extended bool
	rare     bool // likewise, and no number to [isNumber]
}

// readTyped is like read for a cell whose type the file may give. Its spelling then leaves no doubt.
func (r Reading) readTyped(cell string, k kind) (value, bool) {
	switch {
	case k == numberKind && (r == DecimalPoint || r == DecimalComma):
		_, err := strconv.ParseInt(cell, 10, 64)
		return value{text: cell, fine: err != nil}, true
	case k == durationKind && r == timeOfDay:
		return value{}, false
	case k == timeKind && r.isOrder():
		return YearFirst.read(cell)
	}
	return r.read(cell)
}

func (r Reading) read(cell string) (value, bool) {
	switch r {
	case Text:
		return value{text: cell}, true
	case serialDate:
		return readSerial(cell)
	case timeOfDay, duration, hours:
		return r.readClock(cell)
	case boolean:
		return readBoolean(cell)
	case DecimalPoint:
		return readNumber(strings.TrimSpace(cell), ".")
	case DecimalComma:
		return readNumber(strings.TrimSpace(cell), ",")
	}

	if r == YearFirst && isISODate(cell) {
		return value{text: cell}, true
	}
	if r == YearFirst && len(cell) > len(time.DateOnly) && cell[len(time.DateOnly)] == 'T' {
		return readISOTime(strings.TrimSpace(cell))
	}
	if v, ok := readDate(cell, dateLayouts[r]); ok {
		return v, true
	}
	if v, ok := r.readRareDate(cell); ok {
		return v, true
	}
	if r == YearFirst {
		return readISOTime(strings.TrimSpace(cell))
	}

	words := strings.Join(strings.Fields(cell), " ") // without no-break spaces
	v, ok := readDate(ordinal.ReplaceAllString(words, "$1"), writtenDates[r])
	v.extended = true
	return v, ok
}

// falseAndTrue holds pairs of words. Those from clearBooleans on have other meanings too.
var falseAndTrue = strings.Fields("false true  no yes  falsch wahr  faux vrai  falso verdadero  nein ja  non oui  f t  n y  0 1")

const clearBooleans = 14

func readBoolean(cell string) (value, bool) {
	i := slices.Index(falseAndTrue, strings.ToLower(strings.TrimSpace(cell)))
	return value{text: strconv.Itoa(i % 2), code: i >= clearBooleans, extended: true}, i >= 0
}

// missingTexts stand for NULL among numbers, dates and booleans.
var missingTexts = strings.Fields(`NA N/A n/a #N/A n.a. NaN nan NULL null None \N - – ? .`)

// formulaError matches what a spreadsheet shows for a formula that has failed.
var formulaError = lazyregexp.New(`^#(DIV/0!|VALUE!|REF!|NAME\?|NUM!|NULL!|SPILL!|CALC!|WERT!|BEZUG!|ZAHL!|NV)$`)

// isMissing reports whether a cell is one of missingTexts, or a formula's error. An existing column may store NaN.
func (t target) isMissing(cell string) bool {
	const longest = len("#DIV/0!") + len("  ")
	if leadingDigits(cell) > 0 || len(cell) > longest && len(strings.TrimSpace(cell)) > longest {
		return false
	}
	return slices.Contains(missingTexts, strings.TrimSpace(cell)) && (cell != "NaN" || t != numberTarget) ||
		strings.HasPrefix(cell, "#") && formulaError.MatchString(cell)
}

func isNumber(cell string) bool {
	a, point := DecimalPoint.read(cell)
	b, comma := DecimalComma.read(cell)
	return point && !a.rare || comma && !b.rare
}

func isDigit(r rune) bool { return '0' <= r && r <= '9' }

func allDigits(s string) bool { return leadingDigits(s) == len(s) }

func leadingDigits(s string) (n int) {
	for n < len(s) && s[n]-'0' <= 9 {
		n++
	}
	return n
}

var (
	grouped = lazyregexp.New(
		`^[1-9]\d{0,2}(?:(?:,\d\d)+,\d{3}|(?:,\d{3})+|(?:\.\d{3})+|(?:['’\p{Zs}]\d{3})+)$`)
	exponent = lazyregexp.New(`^[eE][+-]\d\d?$`) // 1e5 is a name
	// rareExponent may follow a fraction, as Java and large numbers have it.
	rareExponent = lazyregexp.New(`^[eE][+-]?[12]?\d\d?$`)
	units        = lazyregexp.New(
		`^(?:%|[A-Z]{0,2}\p{Sc}|EUR|USD|GBP|CHF|JPY|CAD|AUD|[SND][EOK]K|PLN|CZK|kr\.?|Fr\.|zł|Kč)$`)
)

// The number of digits that SQLite's integers and reals hold exactly.
const integerDigits, realDigits = 18, 15

func readNumber(cell, mark string) (value, bool) {
	if v, ok := readPlainNumber(cell, mark); ok {
		return v, true
	}
	return readAnyNumber(cell, mark)
}

// readPlainNumber is a quick [readAnyNumber] for a few digits with at most a minus and a decimal mark.
func readPlainNumber(cell, mark string) (v value, ok bool) {
	digits := strings.TrimPrefix(cell, "-")
	whole := leadingDigits(digits)
	v.fine = whole < len(digits)
	if whole == 0 || len(digits) > realDigits || v.fine && (digits[whole] != mark[0] || whole+1 == len(digits) || !allDigits(digits[whole+1:])) {
		return v, false
	}

	v.text, v.code = cell, whole > 1 && digits[0] == '0' || cell == "-0"
	if v.fine && mark != "." {
		v.text = strings.Replace(cell, mark, ".", 1)
	}
	return v, true
}

// endsInGroup reports whether a text ends in exactly three digits that follow something else.
func endsInGroup(s string) bool {
	return len(s) > 4 && allDigits(s[len(s)-3:]) && !isDigit(rune(s[len(s)-4]))
}

func isCurrencyOrPercent(unit string) bool {
	return unit == "€" || unit == "$" || units.MatchString(unit)
}

func readAnyNumber(cell, mark string) (v value, ok bool) {
	start, end := strings.IndexFunc(cell, isDigit), strings.LastIndexFunc(cell, isDigit)+1
	if start < 0 {
		return readAccountingZero(cell)
	}
	start = len(strings.TrimSuffix(cell[:start], mark))
	digits, power := cell[start:end], ""
	if at := strings.IndexAny(digits, "eE"); at >= 0 {
		v.rare = !exponent.MatchString(digits[at:])
		if !v.rare || strings.Index(digits, mark) == 1 && rareExponent.MatchString(digits[at:]) {
			digits, power = digits[:at], digits[at:]
		}
	}
	whole, fraction, _ := strings.Cut(digits, mark)
	if endsInGroup(whole) && grouped.MatchString(whole) {
		v.unsure = strings.Contains(whole, " ") || strings.Count(whole, ".") == 3
		whole = strings.Join(strings.FieldsFunc(whole, func(r rune) bool {
			return !isDigit(r)
		}), "")
	}
	sign, unit := signAndUnit(cell[:start] + cell[end:])
	if !allDigits(whole) || !allDigits(fraction) || unit != "" && !isCurrencyOrPercent(unit) {
		return v, false
	}
	v.text, v.unit, v.fine = whole+power, unit, fraction+power != ""
	if fraction != "" {
		v.text = whole + "." + fraction + power
	}
	v.extended = v.fine && len(whole)+len(fraction) > realDigits
	v.code = len(whole) > 1 && whole[0] == '0' || len(whole) > integerDigits && !v.fine || cell == "-0"
	v.unsure = v.unsure || sign == "+" || sign != "" && end < len(cell)
	switch sign {
	case "-", "−", "–", "()":
		v.text = "-" + v.text
		return v, true
	}
	return v, sign == "" || sign == "+"
}

// readAccountingZero reads a currency with a dash, as Excel's Accounting format writes 0.
func readAccountingZero(cell string) (value, bool) {
	if !strings.ContainsAny(cell, "-–") {
		return value{}, false
	}

	sign, unit := signAndUnit(cell)
	return value{text: "0", unit: unit}, (sign == "-" || sign == "–") && unit != "%" && units.MatchString(unit)
}

// signAndUnit splits the text around a number's digits into sign and unit.
func signAndUnit(around string) (sign, unit string) {
	const longest = 20
	for _, r := range around[:min(len(around), longest)] {
		switch {
		case r == '+', r == '-', r == '−', r == '–', r == '(', r == ')':
			sign += string(r)
		case !unicode.IsSpace(r):
			unit += string(r)
		}
	}
	if len(around) > longest {
		return "", around
	}
	return sign, unit
}

var (
	dateLayouts = map[Reading][]string{
		DayFirst: {"2.1.2006", "2/1/2006", "2-1-2006", "2-Jan-2006", "2 Jan 2006", "2 January 2006",
			"2.1.06", "2/1/06", "2-Jan-06"},
		MonthFirst: {"1/2/2006", "1-2-2006", "Jan 2, 2006", "January 2, 2006", "1/2/06"},
		YearFirst:  {"2006-1-2", "2006/1/2", "2006.01.02"},
	}
	clockLayouts = []string{"15:04:05", "15:04", "3:04:05 PM", "3:04 PM"}

	writtenDates = map[Reading][]string{
		DayFirst: {"2 Jan 2006", "2 January 2006", "2. Jan 2006", "2. January 2006", "2 Jan, 2006", "2 January, 2006",
			"2Jan2006", "2/Jan/2006", "Mon, 2 Jan 2006", "Mon 2 Jan 2006", "Monday, 2 January 2006"},
		MonthFirst: {"Jan 2 2006", "January 2 2006", "Jan 2, 2006", "January 2, 2006", "Jan. 2, 2006", "Jan-2-2006",
			"Mon Jan 2 2006", "Mon, Jan 2, 2006", "Monday, January 2, 2006"},
	}
	ordinal = lazyregexp.New(`(\d)(st|nd|rd|th)\b`)
	isoTime = lazyregexp.New(`^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d(?::\d\d(?:\.\d+)?)?) ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$`)
)

var (
	rareDates = map[Reading][]string{
		DayFirst:   {"2 Jan 06", "2Jan06", "2/Jan/06", "2-1-06", "2 January 06", "2-January-06", "2-January-2006"},
		MonthFirst: {"Jan 2, 06", "Jan-2-06", "1-2-06", "Jan 2 06", "January 2, 06"},
		YearFirst:  {"06-1-2"},
	}
	slashedTime = lazyregexp.New(`^\d{4}/\d\d/\d\d .*[+-]\d\d(:?\d\d)?$`)
)

// readRareDate reads the dates of some banks, and the times that maps export.
func (r Reading) readRareDate(cell string) (v value, ok bool) {
	if r == YearFirst && slashedTime.MatchString(cell) {
		v, ok = readISOTime(strings.Replace(cell, "/", "-", 2))
	} else {
		v, ok = readDate(cell, rareDates[r])
	}

	v.rare = true
	v.extended = true
	return v, ok
}

// hasOpenOrder reports whether a date begins with two different numbers that could each be its month.
func hasOpenOrder(cell string) bool {
	first, rest, isMonth := cutMonth(strings.TrimSpace(cell))
	second, _, isMonthToo := cutMonth(rest)
	return isMonth && isMonthToo && first != second
}

// cutMonth returns the number up to 12 with which a text begins, and what follows its separators.
func cutMonth(text string) (month int, rest string, ok bool) {
	digits := leadingDigits(text)
	if digits == 0 || digits > 2 {
		return 0, "", false
	}

	month, _ = strconv.Atoi(text[:digits]) // they are digits
	rest = strings.TrimLeft(text[digits:], "-/. ")
	return month, rest, month <= 12 && len(rest) < len(text)-digits
}

// isISODate is a quick [readDate] for YYYY-MM-DD.
func isISODate(cell string) bool {
	if len(cell) != len(time.DateOnly) || cell[4] != '-' || cell[7] != '-' || !allDigits(cell[:4]) || !allDigits(cell[5:7]) || !allDigits(cell[8:]) {
		return false
	}

	month, day := cell[5:7], cell[8:]
	if day > "28" {
		_, err := time.Parse(time.DateOnly, cell)
		return err == nil
	}
	return month >= "01" && month <= "12" && day >= "01"
}

// readISOTime reads a time of ISO 8601, which SQL takes as it is.
func readISOTime(cell string) (value, bool) {
	parts := isoTime.FindStringSubmatch(cell)
	if parts == nil {
		return value{}, false
	}

	_, ok := readDate(parts[1]+" "+parts[2], dateLayouts[YearFirst])
	return value{text: cell, fine: true, zoned: parts[3] != "", extended: true}, ok
}

func readDate(cell string, layouts []string) (value, bool) {
	date, clock := strings.TrimSpace(cell), ""
	if colon := strings.IndexByte(date, ':'); colon >= 0 {
		at := strings.LastIndexByte(date[:colon], ' ') + 1
		t, layout := parseTime(strings.ReplaceAll(date[at:], "\u202f", " "), clockLayouts)
		if layout == "" {
			return value{}, false
		}
		date, clock = strings.TrimRight(date[:at], ", "), t.Format(" 15:04:05.999999999")
	}
	t, layout := parseTime(date, layouts)
	if layout == "" {
		return value{}, false
	}

	v := value{text: cell, fine: clock != ""} // if it is in a form that SQL reads
	v.unsure = !strings.Contains(layout, "2006")
	if day := t.AppendFormat(make([]byte, 0, 32), time.DateOnly); len(cell) < len(day) || cell[:len(day)] != string(day) {
		v.text = string(day) + clock
	}
	return v, true
}

// parseTime parses text with the first matching layout and returns that layout, or "".
func parseTime(text string, layouts []string) (time.Time, string) {
	for _, layout := range layouts {
		if at := strings.IndexAny(layout, "-./"); at >= 0 && strings.IndexByte(text, layout[at]) < 0 {
			continue // a failure of Parse is costly
		}
		if t, err := time.Parse(layout, text); err == nil {
			return t, layout
		}
	}
	return time.Time{}, ""
}
