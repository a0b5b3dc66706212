package pgfunc

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

var formats = []entry{
	define("to_char(timestamp, text) text; to_char(timestamptz, text, zone) text", func(a Args) any {
		if a.endless(0) || a.text(1) == "" {
			return nil
		}
		at := a.local(0)
		return formatTime(a.text(1), func(key string) string { return TimeField(at, key, len(a) > 2) })
	}),
	define("to_char(interval, text) text", func(a Args) any {
		s := a.span(0)
		return formatTime(a.text(1), func(key string) string { return spanField(s, key) })
	}),
	define("to_timestamp(text, text, zone) timestamptz", func(a Args) any {
		r := readTime(a.text(0), a.text(1))
		return types.InZone(r.date().Add(r.clock()), cmp.Or(r.zone(), a.zone(2)))
	}),
	define("to_date(text, text) date", func(a Args) any { return readTime(a.text(0), a.text(1)).date() }),
	define(forEach("int4 int8 numeric", "to_char(?, text) text"), func(a Args) any {
		return formatNumber(a.number(0), a.text(1))
	}),
	inline("to_char(float4, text) text; to_char(float8, text) text",
		"pg_to_char_numeric_text(pg_cast_any_text_text_text($1, 'float8', 'numeric', 'UTC'), $2)"),
	define("to_number(text, text) numeric", func(a Args) any {
		return readNumber(a.text(0), a.text(1))
	}),
}

// timeKeys lists the keys of a format for times, each before those that it begins with. A key
// counts in upper or lower case.
const timeKeys = `Y,YYY|YYYY|YYY|YY|Y|IYYY|IYY|IY|IDDD|IW|ID|I|MONTH|MON|MM|MI|MS|DAY|DY|DDD|DD|D|` +
	`HH24|HH12|HH|SSSSS|SSSS|SS|US|FF[1-6]|[AP]M|[AP]\.M\.|AD|BC|A\.D\.|B\.C\.|TZH|TZM|TZ|OF|WW|W|` +
	`CC|RM|FX|Q|J`

// timePart matches quoted text, or a key with its prefix and suffix, or any other character.
var timePart = lazyregexp.New(`(?s)"(?:\\.|[^"])*"?|\\"|(FM|fm|TM|tm)?(Month|Mon|Day|Dy|` +
	timeKeys + "|" + strings.ToLower(timeKeys) + `)(TH|th)?|.`)

func timeParts(format string) [][]string {
	bound(len(format), maxFormat)
	return timePart.FindAllStringSubmatch(format, -1)
}

// ReadsYear reports whether a format has a year, or a field of another calendar than the usual one.
func ReadsYear(format string) bool {
	return slices.ContainsFunc(timeParts(format), func(part []string) bool { return strings.IndexAny(part[2], "YyIiJjCc") == 0 })
}

var quoting = lazyregexp.New(`(?s)\\(.)|"`)

// literalOf returns the text of a part of a format that has no key.
func literalOf(part string) string {
	if len(part) == 1 && part != `"` {
		return part
	}
	return quoting.ReplaceAllString(part, "$1")
}

func formatTime(format string, field func(key string) string) string {
	var b strings.Builder
	for _, part := range timeParts(format) {
		prefix, key, suffix := strings.ToUpper(part[1]), part[2], part[3]
		if key == "" {
			b.WriteString(literalOf(part[0]))
			continue
		}
		upper := strings.ToUpper(key)
		text := field(upper)
		n, err := strconv.Atoi(text)
		fixed := strings.Contains("MS US FF TZ OF", upper[:min(2, len(upper))]) && len(upper) > 1
		if prefix == "FM" && err == nil && !fixed {
			text = strconv.Itoa(n)
		} else if prefix != "" {
			text = strings.TrimSpace(text)
		}
		b.WriteString(InCaseOf(key, text))
		if suffix != "" && err == nil {
			b.WriteString(InCaseOf(suffix, OrdinalSuffix(n)))
		}
	}
	return b.String()
}

// InCaseOf converts text to upper or lower case if key is entirely in that case.
func InCaseOf(key, text string) string {
	switch key {
	case strings.ToUpper(key):
		return strings.ToUpper(text)
	case strings.ToLower(key):
		return strings.ToLower(text)
	}
	return text
}

// OrdinalSuffix returns the English suffix of an ordinal number.
func OrdinalSuffix(n int) string {
	if last := n % 10; last >= 1 && last <= 3 && n/10%10 != 1 {
		return []string{"st", "nd", "rd"}[last-1]
	}
	return "th"
}

// digits gives the widths of the keys that are numbers.
var digits = map[string]int{"YYYY": 4, "YYY": 3, "YY": 2, "Y": 1, "IYYY": 4, "IYY": 3, "IY": 2,
	"I": 1, "IDDD": 3, "IW": 2, "ID": 1, "MM": 2, "DDD": 3, "DD": 2, "D": 1, "WW": 2, "W": 1,
	"CC": 2, "Q": 1, "J": 7, "HH24": 2, "HH12": 2, "HH": 2, "MI": 2, "SS": 2, "SSSS": 5,
	"SSSSS": 5, "MS": 3, "US": 6, "FF1": 1, "FF2": 2, "FF3": 3, "FF4": 4, "FF5": 5, "FF6": 6,
	"TZH": 2, "TZM": 2}

func zeroPadded(n int64, key string) string {
	return fmt.Sprintf("%0*d", digits[key]+count(n < 0 && key != "DD"), n)
}

// TimeField returns what to_char prints for a key in upper case.
func TimeField(at time.Time, key string, zoned bool) string {
	of := func(unit string) int { return CalendarFields[unit](at) }
	if n, ok := map[string]int{"IDDD": of("week")*7 + of("isodow") - 7, "IW": of("week"),
		"ID": of("isodow"), "MM": of("month"), "DDD": at.YearDay(), "DD": at.Day(),
		"D": of("dow") + 1, "WW": (at.YearDay() + 6) / 7, "W": (at.Day() + 6) / 7,
		"CC": of("century"), "Q": of("quarter"), "J": julianDay(at)}[key]; ok {
		return zeroPadded(int64(n), key)
	}
	switch key {
	case "YYYY", "YYY", "YY", "Y":
		return at.Format("2006")[4-len(key):]
	case "IYYY", "IYY", "IY", "I":
		return zeroPadded(int64(of("isoyear")), "IYYY")[4-len(key):]
	case "Y,YYY":
		return fmt.Sprintf("%d,%03d", at.Year()/1000, at.Year()%1000)
	case "MONTH":
		return fmt.Sprintf("%-9s", at.Month())
	case "DAY":
		return fmt.Sprintf("%-9s", at.Weekday())
	case "MON":
		return at.Format("Jan")
	case "DY":
		return at.Format("Mon")
	case "RM":
		return fmt.Sprintf("%-4s", roman(of("month")))
	case "AD", "BC":
		return "AD"
	case "A.D.", "B.C.":
		return "A.D."
	case "TZ":
		return strings.Repeat(at.Format("MST"), count(zoned))
	case "TZH":
		return at.Format("-07")
	case "TZM":
		return at.Format("-0700")[3:]
	case "OF":
		return types.Offset(at)
	}
	return spanField(types.Span{Micros: SinceMidnight(at)}, key)
}

func spanField(s types.Span, key string) string {
	hour := s.Micros / 3600e6
	if n, ok := map[string]int64{"YYYY": s.Months / 12, "YY": s.Months / 12 % 100,
		"Y": s.Months / 12 % 10, "MM": s.Months % 12, "DD": s.Days, "DDD": s.Months*30 + s.Days,
		"HH24": hour, "HH12": cmp.Or(hour%12, 12), "HH": cmp.Or(hour%12, 12),
		"MI": s.Micros / 60e6 % 60, "SS": s.Micros / 1e6 % 60}[key]; ok {
		return zeroPadded(n, key)
	}
	half := "AP"[count(hour%24 >= 12):][:1]
	switch key {
	case "SSSS", "SSSSS":
		return fmt.Sprint(s.Micros / 1e6)
	case "MS", "US", "FF1", "FF2", "FF3", "FF4", "FF5", "FF6":
		return zeroPadded(s.Micros%1e6, "US")[:digits[key]]
	case "AM", "PM":
		return half + "M"
	case "A.M.", "P.M.":
		return half + ".M."
	case "FX":
	default:
		fail("22007", "invalid format specification for an interval value: %s", key)
	}
	return ""
}

// timeReading holds the fields that were read from a text, by their keys.
type timeReading struct {
	fields map[string]int
	text   string
	rest   string
}

// sameField maps keys to the one under which their value is kept.
var sameField = map[string]string{"HH12": "HH", "SSSSS": "SSSS", "PM": "AM", "A.M.": "AM",
	"P.M.": "AM", "MONTH": "MM", "MON": "MM", "RM": "MM", "YYY": "YYYY", "YY": "YYYY", "Y": "YYYY",
	"IYY": "IYYY", "IY": "IYYY", "I": "IYYY", "MS": "US", "FF1": "US", "FF2": "US", "FF3": "US",
	"FF4": "US", "FF5": "US", "FF6": "US"}

func isSeparator(c byte) bool { return c < 0x7f && !isDigit(c) && (c|0x20 < 'a' || c|0x20 > 'z') }

func readTime(text, format string) timeReading {
	r, parts := timeReading{map[string]int{}, text, text}, timeParts(format)
	for i, part := range parts {
		key := strings.ToUpper(part[2])
		literal := literalOf(part[0])
		switch {
		case r.rest == "", key == "FX":
		case key != "":
			adjacent := i+1 < len(parts) && digits[strings.ToUpper(parts[i+1][2])] > 0
			r.rest = strings.TrimLeft(r.rest, " ")
			r.set(cmp.Or(sameField[key], key), r.field(key, adjacent && part[1]+part[3] == ""))
			r.rest = r.rest[min(len(part[3]), len(r.rest)):]
		case len(part[0]) > 1 || !isSeparator(part[0][0]):
			r.rest = r.rest[offsetOf(r.rest, len([]rune(literal))):]
		case isSeparator(r.rest[0]) && !(i+1 < len(parts) && parts[i+1][2] == "TZH"):
			r.rest = r.rest[1:]
		}
	}
	return r
}

func (r *timeReading) set(key string, value int) {
	if old := r.fields[key]; old != 0 && old != value {
		fail("22007", "conflicting values for %q field in formatting string", key)
	}
	r.fields[key] = value
	if f := r.fields; f["IYYY"]+f["IW"]+f["ID"]+f["IDDD"] > 0 && f["YYYY"]+f["MM"]+f["DD"]+f["DDD"] > 0 {
		fail("22007", "invalid combination of date conventions")
	}
}

// field reads the value of a key. A number has its full width only if another follows at once.
func (r *timeReading) field(key string, fixed bool) int {
	if digits[key] == 0 {
		return r.word(key)
	}
	sign, rest := 1, r.rest
	if key == "TZH" && strings.IndexAny(rest, "+-") == 0 {
		sign, rest = 1-2*count(rest[0] == '-'), rest[1:]
		r.fields["sign"] = sign
	}
	length := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
	if fixed && length >= digits[key] {
		length = digits[key]
	} else if fixed || length == 0 {
		fail("22007", "invalid value %.20q for %q", r.rest, key)
	}
	n, err := strconv.Atoi(rest[:length])
	r.rest = rest[length:]
	if err != nil || n > 1<<31-1 {
		r.outOfRange()
	}
	switch field := sameField[key]; {
	case field == "US":
		n, _ = strconv.Atoi((rest[:length] + "00000")[:6]) // they are digits
		unit := int(math.Pow10(6 - digits[key]))
		if strings.HasPrefix(key, "FF") {
			n = (n + unit/2) / unit * unit
		}
	case field != "YYYY" && field != "IYYY", length >= 4:
	case n < 100: // a short year is the one closest to 2020
		n = 1970 + (n+30)%100
	default:
		n = 1520 + (n+480)%1000
	}
	return n
}

// word reads a name, and returns its number.
func (r *timeReading) word(key string) int {
	if key == "TZ" || key == "OF" || key == "Y,YYY" {
		pgsql.Abort(pgsql.Unsupported("the field "+key+" outside of to_char", "cast the text"))
	}
	value, length := 0, 0
	for n := range 12 { // these times have every month, weekday and half of a day
		month, day := time.Month(n+1), n+1
		name := TimeField(time.Date(2000, month, 1, 0, 0, 0, 0, time.UTC), key, false)
		if sameField[key] != "MM" {
			name = TimeField(time.Date(2000, 1, day, 2*n, 0, 0, 0, time.UTC), key, false)
		}
		name = strings.TrimSpace(name)
		if len(name) > length && strings.EqualFold(name, r.rest[:min(len(name), len(r.rest))]) {
			value, length = n+1, len(name)
		}
	}
	if length == 0 {
		fail("22007", "invalid value %.20q for %q", r.rest, key)
	}
	r.rest = r.rest[length:]
	return value
}

func (r timeReading) outOfRange() {
	fail("22008", "date/time field value out of range: %.60q", r.text)
}

func (r timeReading) date() time.Time {
	f := r.fields
	year, month, day := f["YYYY"]+f["IYYY"], cmp.Or(f["MM"], 1), cmp.Or(f["DD"], 1)
	january := time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)
	monday := january.AddDate(0, 0, 3).Truncate(7 * 24 * time.Hour)
	switch {
	case f["J"] > 0:
		return time.Unix(int64(f["J"]-julianEpoch)*86400, 0).UTC()
	case f["IW"] > 0:
		return monday.AddDate(0, 0, 7*f["IW"]+cmp.Or(f["ID"], 1)-8)
	case f["IDDD"] > 0:
		return monday.AddDate(0, 0, f["IDDD"]-1)
	case f["WW"] > 0:
		return january.AddDate(0, 0, 7*f["WW"]-7)
	case f["DDD"] > 0 && january.AddDate(0, 0, f["DDD"]-1).Year() == year:
		return january.AddDate(0, 0, f["DDD"]-1)
	case f["DDD"] > 0:
		r.outOfRange()
	case f["W"] > 0 && f["DD"] == 0:
		day = 7*f["W"] - 6
	}
	return makeDate(Args{int64(year), int64(month), int64(day)})
}

func (r timeReading) clock() time.Duration {
	f := r.fields
	hour, twelve := f["HH"]
	if twelve || f["AM"] > 0 {
		if hour += f["HH24"]; hour < 1 || hour > 12 {
			fail("22007", "hour %d is invalid for the 12-hour clock", hour)
		}
		hour = hour%12 + 12*count(f["AM"] > 1)
	} else {
		hour = f["HH24"]
	}
	if f["SS"] > 59 || f["SSSS"] >= 86400 {
		r.outOfRange()
	}
	return makeClock(Args{int64(hour), int64(f["MI"]), float64(f["SS"]) + float64(f["US"])/1e6}) +
		time.Duration(f["SSSS"])*time.Second
}

// zone returns the offset that was read, or nil.
func (r timeReading) zone() *time.Location {
	hours, ok := r.fields["TZH"]
	if !ok && r.fields["TZM"] == 0 {
		return nil
	}
	return time.FixedZone("", cmp.Or(r.fields["sign"], 1)*(hours*60+r.fields["TZM"])*60)
}
