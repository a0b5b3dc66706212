package builtin

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

var timestamp = types.Of(types.Timestamp)

// moment returns a date, time or timestamp argument. Only a SQLite-style column can hold anything
// else, and the function then returns NULL, as SQLite's date functions do.
func (a Args) moment(i int) time.Time {
	at, ok := timestamp.Moment(a[i])
	if !ok {
		if at, ok = types.Of(types.Time).Moment(a[i]); !ok {
			if strings.HasSuffix(a.Text(i), "infinity") {
				pgsql.Abort(pgsql.Unsupported("computing with infinity", "leave out these rows"))
			}
			pgsql.Abort(errNull)
		}
	}
	return at
}

// zone returns a time zone argument, or UTC if it is omitted.
func (a Args) zone(i int) *time.Location {
	if i >= len(a) {
		return time.UTC
	}
	return pgsql.Must(types.NamedZone(a.Text(i)))
}

func stored(at time.Time) any { return pgsql.Must(timestamp.Stored(at.UTC())) }

var times = map[string]Function{
	"timestamp_add": {"timestamp interval text? -> timestamp", func(a Args) any {
		return stored(a.span(1).After(a.moment(0).In(a.zone(2))))
	}},
	"time_add": {"time interval -> time", func(a Args) any {
		return pgsql.Must(types.Of(types.Time).Stored(a.span(1).After(a.moment(0))))
	}},
	"timestamp_diff": {"timestamp timestamp -> interval", func(a Args) any {
		micros := a.moment(0).UnixMicro() - a.moment(1).UnixMicro()
		return types.Span{Days: micros / types.Day, Micros: micros % types.Day}.String()
	}},
	"interval_add": {"interval interval -> interval", func(a Args) any {
		return a.span(0).Plus(a.span(1)).String()
	}},
	"interval_mul": {"interval float8 -> interval", func(a Args) any {
		return pgsql.Must(a.span(0).Times(a.float(1))).String()
	}},
	"interval_length": {"interval -> int8", func(a Args) any { return a.span(0).Length() }},
	"interval_fold":   {"text interval[] -> interval", foldIntervals},
	"interval_part":   {"text interval -> numeric", intervalPart},
	"date_part":       {"text timestamp text? -> numeric", datePart},
	"date_trunc":      {"text timestamp text? -> timestamp", dateTrunc},
	"to_zone": {"text timestamptz -> timestamp", func(a Args) any {
		return stored(types.Wall(a.moment(1).In(a.zone(0))))
	}},
	"from_zone": {"text timestamp -> timestamptz", func(a Args) any {
		return stored(types.InZone(a.moment(1), a.zone(0)))
	}},
	"to_timestamp": {"float8 -> timestamptz", func(a Args) any {
		return stored(time.UnixMicro(int64(math.Round(a.float(0) * 1e6))))
	}},
	"make_date": {"int4 int4 int4 -> date", func(a Args) any {
		text := fmt.Sprintf("%04d-%d-%d", a.Int(0), a.Int(1), a.Int(2))
		return pgsql.Must(types.Of(types.Date).Parse(text))
	}},
	"make_time": {"int4 int4 float8 -> time", func(a Args) any {
		text := fmt.Sprintf("%d:%02d:%09.6f", a.Int(0), a.Int(1), a.float(2))
		return pgsql.Must(types.Of(types.Time).Parse(text))
	}},
	"age": {"timestamp timestamp -> interval", func(a Args) any {
		return age(a.moment(0), a.moment(1)).String()
	}},
	"to_char": {"timestamptz text text? -> text", toChar},
}

// foldIntervals implements sum, avg, min and max of intervals.
func foldIntervals(a Args) any {
	var result types.Span
	how, list, count := a.Text(0), Args(a.list(1)), 0.0
	for i, v := range list {
		if v == nil {
			continue
		}
		if next := list.span(i); how == "sum" || how == "avg" {
			result = result.Plus(next)
		} else if count == 0 || (how == "max") == (next.Length() > result.Length()) {
			result = next
		}
		count++
	}
	if count == 0 {
		return nil
	} else if how == "avg" {
		result = pgsql.Must(result.Times(1 / count))
	}
	return result.String()
}

func (a Args) unit() string { return strings.TrimSuffix(strings.ToLower(a.Text(0)), "s") }

// clockPart extracts a field, from hour to microsecond, from a duration in microseconds.
func clockPart(unit string, micros int64) any {
	switch unit {
	case "hour":
		return micros / 3600e6
	case "minute":
		return micros / 60e6 % 60
	case "second":
		return float64(micros%60e6) / 1e6
	case "millisecond":
		return float64(micros%60e6) / 1e3
	case "microsecond":
		return micros % 60e6
	}
	return invalid("unit %.40q not recognized", unit)
}

func intervalPart(a Args) any {
	s := a.span(1)
	switch a.unit() {
	case "epoch": // a year has 365.25 days
		return float64(s.Length()+s.Months/12*(5.25*types.Day)) / 1e6
	case "year":
		return s.Months / 12
	case "month":
		return s.Months % 12
	case "day":
		return s.Days
	}
	return clockPart(a.unit(), s.Micros)
}

func sinceMidnight(at time.Time) int64 { return at.Sub(at.Truncate(24 * time.Hour)).Microseconds() }

var calendarParts = map[string]func(time.Time) int{
	"year": time.Time.Year, "day": time.Time.Day, "doy": time.Time.YearDay,
	"century": func(t time.Time) int { return (t.Year() + 99) / 100 },
	"decade":  func(t time.Time) int { return t.Year() / 10 },
	"quarter": func(t time.Time) int { return int(t.Month()+2) / 3 },
	"month":   func(t time.Time) int { return int(t.Month()) },
	"dow":     func(t time.Time) int { return int(t.Weekday()) },
	"isodow":  func(t time.Time) int { return int(t.Weekday()+6)%7 + 1 },
	"isoyear": func(t time.Time) int { year, _ := t.ISOWeek(); return year },
	"week":    func(t time.Time) int { _, week := t.ISOWeek(); return week },
}

func datePart(a Args) any {
	switch at, unit := a.moment(1).In(a.zone(2)), a.unit(); {
	case calendarParts[unit] != nil:
		return calendarParts[unit](at)
	case unit == "epoch" && at.Year() == 0:
		return float64(sinceMidnight(at)) / 1e6
	case unit == "epoch":
		return float64(at.UnixMicro()) / 1e6
	default:
		return clockPart(unit, sinceMidnight(types.Wall(at)))
	}
}

var (
	// Go's times count from a Monday, as weeks do.
	fixedUnits = map[string]time.Duration{
		"week": 7 * 24 * time.Hour, "day": 24 * time.Hour, "hour": time.Hour, "minute": time.Minute,
		"second": time.Second, "millisecond": time.Millisecond, "microsecond": time.Microsecond,
	}
	monthUnits = map[string]int{"decade": 120, "year": 12, "quarter": 3, "month": 1}
)

func dateTrunc(a Args) any {
	at, unit := a.moment(1).In(a.zone(2)), a.unit()
	wall := types.Wall(at)
	start := wall.Truncate(fixedUnits[unit])
	switch size := monthUnits[unit]; {
	case size > 0:
		months := (at.Year()*12 + int(at.Month()) - 1) / size * size
		start = time.Date(0, time.Month(months+1), 1, 0, 0, 0, 0, time.UTC)
	case fixedUnits[unit] == 0:
		return invalid("unit %.40q not recognized", unit)
	case fixedUnits[unit] <= time.Hour: // keep the two occurrences of a repeated hour apart
		return stored(at.Add(start.Sub(wall)))
	}
	return stored(types.InZone(start, at.Location()))
}

// age subtracts field by field, and borrows the days of the earlier month.
func age(late, early time.Time) types.Span {
	if late.Before(early) {
		return age(early, late).Negated()
	}
	s := types.Span{
		Months: int64((late.Year()-early.Year())*12 + int(late.Month()-early.Month())),
		Days:   int64(late.Day() - early.Day()),
		Micros: sinceMidnight(late) - sinceMidnight(early),
	}
	if s.Micros < 0 {
		s = s.Plus(types.Span{Days: -1, Micros: types.Day})
	}
	if s.Days < 0 {
		s = s.Plus(types.Span{Months: -1, Days: int64(early.AddDate(0, 1, -early.Day()).Day())})
	}
	return s
}

var (
	// charPattern matches all of PostgreSQL's to_char patterns, so that none is taken for literal
	// text.
	charPattern = regexp.MustCompile(`(?i)"[^"]*"|(FM|TM)?(YYYY|IYYY|YY|MONTH|MON|MM|DAY|DY|DDD|` +
		`DD|HH24|HH12|HH|MI|SSSSS?|SS|MS|US|FF[1-6]|[AP]M|[AP]\.M\.|TZ[HM]?|OF|IW|ID|WW|CC|RM|` +
		`BC|AD|FX|[QDWYIJ])(TH)?`)
	charLayouts = map[string]string{
		"YYYY": "2006", "YY": "06", "MONTH": "January", "MON": "Jan", "MM": "01", "DAY": "Monday",
		"DY": "Mon", "DDD": "002", "DD": "02", "HH24": "15", "HH12": "03", "HH": "03", "MI": "04",
		"SS": "05", "MS": ".000", "US": ".000000", "AM": "PM", "PM": "PM", "TZ": "MST",
	}
	charParts = map[string]string{"IYYY": "isoyear", "IW": "week", "ID": "isodow", "Q": "quarter"}
)

func toChar(a Args) any {
	bound(len(a.Text(1)), maxPattern)
	at := a.moment(0).In(a.zone(2))
	return charPattern.ReplaceAllStringFunc(a.Text(1), func(pattern string) string {
		if pattern[0] == '"' {
			return strings.Trim(pattern, `"`)
		}
		parts := charPattern.FindStringSubmatch(pattern)
		prefix, field, suffix := parts[1], parts[2], parts[3]
		text := charField(at, strings.ToUpper(field))
		if strings.EqualFold(prefix, "FM") {
			text = strings.TrimSpace(strings.TrimLeft(text[:len(text)-1], "0") + text[len(text)-1:])
		} else if prefix != "" {
			text = strings.TrimSpace(text)
		}
		if n, err := strconv.Atoi(text); err == nil && suffix != "" {
			return text + inCaseOf(suffix, ordinalSuffix(n))
		}
		return inCaseOf(field, text)
	})
}

// inCaseOf converts text to upper or lower case if pattern is entirely in that case.
func inCaseOf(pattern, text string) string {
	switch pattern {
	case strings.ToUpper(pattern):
		return strings.ToUpper(text)
	case strings.ToLower(pattern):
		return strings.ToLower(text)
	}
	return text
}

func ordinalSuffix(n int) string {
	if last := n % 10; last >= 1 && last <= 3 && n/10%10 != 1 {
		return []string{"st", "nd", "rd"}[last-1]
	}
	return "th"
}

func charField(at time.Time, key string) string {
	switch part := calendarParts[charParts[key]]; {
	case key == "OF":
		return types.Offset(at)
	case key == "TZH":
		return at.Format("-07")
	case key == "TZM":
		return at.Format("-0700")[3:]
	case key == "A.M.", key == "P.M.":
		return at.Format("PM")[:1] + ".M."
	case strings.HasPrefix(key, "FF"):
		return at.Format(".000000")[1:][:key[2]-'0']
	case key == "D":
		return fmt.Sprint(int(at.Weekday()) + 1)
	case key == "WW":
		return fmt.Sprintf("%02d", (at.YearDay()+6)/7)
	case key == "IW":
		return fmt.Sprintf("%02d", part(at))
	case part != nil:
		return fmt.Sprint(part(at))
	case key == "MONTH", key == "DAY":
		return fmt.Sprintf("%-9s", at.Format(charLayouts[key]))
	case charLayouts[key] == "":
		pgsql.Abort(pgsql.Unsupported("the pattern "+key+" of to_char", "use EXTRACT"))
	}
	return strings.TrimPrefix(at.Format(charLayouts[key]), ".")
}
