package types

import (
	"fmt"
	"math"
	"regexp"
	"strings"
	"time"

	"trivet/pgsql"
)

// Day is 24 hours in microseconds.
const Day = 86400_000_000

// Span is a value of the type interval. It is stored as it is printed.
type Span struct{ Months, Days, Micros int64 }

var spanUnits = func() map[string]Span {
	units := map[string]Span{}
	for names, unit := range map[string]Span{
		"century centuries": {Months: 1200}, "decade decades": {Months: 120},
		"y yr yrs year years": {Months: 12}, "mon mons month months": {Months: 1},
		"w week weeks": {Days: 7}, "d day days": {Days: 1},
		"h hr hrs hour hours": {Micros: 3600e6}, "m min mins minute minutes": {Micros: 60e6},
		" s sec secs second seconds":  {Micros: 1e6}, // and a number without a unit
		"ms millisecond milliseconds": {Micros: 1e3}, "us microsecond microseconds": {Micros: 1},
	} {
		for name := range strings.SplitSeq(names, " ") {
			units[name] = unit
		}
	}
	return units
}()

var spanPart = regexp.MustCompile(
	`^[ ,@]*([-+]?) *(?:(\d+):(\d+)(?::(\d+\.?\d*))?|(\d+\.?\d*|\.\d+) *([a-z]*))`)

// Short forms: 1-6 and 1:30.5.
var (
	yearsAndMonths    = regexp.MustCompile(`^([-+]?)(\d+)-(\d+)( |$)`)
	minutesAndSeconds = regexp.MustCompile(`(^|[-+ ])(\d+:\d+\.)`)
)

// maxSpanText bounds the text of an interval, and so the sum of its parts.
const maxSpanText = 256

// ParseSpan parses an interval in PostgreSQL's or ISO 8601's notation.
func ParseSpan(text string) (sum Span, err error) {
	rest, ago := strings.CutSuffix(strings.ToLower(strings.TrimSpace(text)), " ago")
	if iso, ok := strings.CutPrefix(rest, "p"); ok {
		days, clock, _ := strings.Cut(iso, "t")
		rest = strings.ReplaceAll(days, "m", "mon") + clock
	}
	if len(text) > maxSpanText {
		return Span{}, Of(Interval).invalid(text)
	}
	if strings.ContainsAny(rest, "-.") {
		rest = yearsAndMonths.ReplaceAllString(rest, "${1}${2}y ${1}${3}mon$4")
		rest = minutesAndSeconds.ReplaceAllString(rest, "${1}0:$2")
	}
	for more := true; more; more = rest != "" {
		found := spanPart.FindStringSubmatch(rest)
		if found == nil || spanUnits[found[6]] == (Span{}) {
			return Span{}, Of(Interval).invalid(text)
		}
		rest = rest[len(found[0]):]
		unit := spanUnits[found[6]]
		if found[5] != "" && found[6] == "" && rest != "" { // '1 02:00'
			unit = Span{Days: 1}
		}
		count := Float(found[2])*3600 + Float(found[3])*60 + Float(found[4]) + Float(found[5])
		if (found[1] == "-") != ago {
			count = -count
		}
		if unit.Months >= 12 { // a fraction of a year is whole months
			unit, count = Span{Months: 1}, math.RoundToEven(count*float64(unit.Months))
		}
		if unit, err = unit.Times(count); err != nil {
			return Span{}, err
		}
		sum = sum.Plus(unit)
	}
	return sum, nil
}

// Plus adds two intervals.
func (s Span) Plus(o Span) Span {
	return Span{s.Months + o.Months, s.Days + o.Days, s.Micros + o.Micros}
}

// Negated returns the interval in the other direction.
func (s Span) Negated() Span { return Span{-s.Months, -s.Days, -s.Micros} }

// Times multiplies an interval. Fractions of months become days, and fractions of days become
// hours.
func (s Span) Times(factor float64) (Span, error) {
	months, rest := math.Modf(float64(s.Months) * factor)
	spilled, spilledRest := math.Modf(math.Round(rest*30e6) / 1e6)
	days, rest := math.Modf(float64(s.Days) * factor)
	carried, rest := math.Modf(rest + spilledRest)
	days += spilled + carried
	micros := math.RoundToEven(float64(s.Micros)*factor + rest*Day)
	if size := (math.Abs(months)*30+math.Abs(days))*Day + math.Abs(micros); !(size < 4e17) {
		return Span{}, pgsql.Errorf("22008", "interval out of range")
	}
	return Span{int64(months), int64(days), int64(micros)}, nil
}

// Length returns the interval in microseconds, counting a month as 30 days. Intervals are compared
// by it.
func (s Span) Length() int64 { return (s.Months*30+s.Days)*Day + s.Micros }

// After returns at moved by the interval. A month after 31 January is the end of February. Months
// and days are counted in at's time zone, so a day may have 23 hours.
func (s Span) After(at time.Time) time.Time {
	zone := at.Location()
	if s.Months != 0 {
		moved := Wall(at).AddDate(0, int(s.Months), 0)
		if moved.Day() != at.Day() {
			moved = moved.AddDate(0, 0, -moved.Day())
		}
		at = InZone(moved, zone)
	}
	if s.Days != 0 {
		at = InZone(Wall(at).AddDate(0, 0, int(s.Days)), zone)
	}
	return time.UnixMicro(at.UnixMicro() + s.Micros).In(zone)
}

// String writes the interval in the style "postgres".
func (s Span) String() string {
	var parts []string
	plus := "" // a positive part after a negative one gets a sign
	for i, n := range []int64{s.Months / 12, s.Months % 12, s.Days} {
		part := fmt.Sprint(n, " ", []string{"year", "mon", "day"}[i])
		if n != 1 {
			part += "s"
		}
		if n < 0 {
			parts, plus = append(parts, part), "+"
		} else if n > 0 {
			parts, plus = append(parts, plus+part), ""
		}
	}
	if s.Micros < 0 {
		plus, s.Micros = "-", -s.Micros
	}
	if s.Micros != 0 || parts == nil {
		rest := time.UnixMicro(s.Micros).UTC().Format("04:05.999999")
		parts = append(parts, fmt.Sprintf("%s%02d:%s", plus, s.Micros/3600e6, rest))
	}
	return strings.Join(parts, " ")
}
