package builtin

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/pgfunc"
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
		next := list.span(i)
		if how == "sum" || how == "avg" {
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

// The units and patterns that these functions accept, which are fewer than in package pgfunc.
var (
	calendarUnits  = strings.Fields("century decade year isoyear quarter month week day doy dow isodow")
	truncatedUnits = strings.Fields("decade year quarter month week day hour minute second millisecond microsecond")
	charKeys       = strings.Fields(`YYYY YY Q MONTH MON MM WW IW DAY DY DDD DD D ID HH24 HH12 HH MI SS MS US
		FF1 FF2 FF3 FF4 FF5 FF6 AM PM A.M. P.M. TZ TZH TZM OF`)
)

func datePart(a Args) any {
	switch at, unit := a.moment(1).In(a.zone(2)), a.unit(); {
	case slices.Contains(calendarUnits, unit):
		return pgfunc.CalendarFields[unit](at)
	case unit == "epoch" && at.Year() == 0:
		return float64(pgfunc.SinceMidnight(at.UTC())) / 1e6
	case unit == "epoch":
		return float64(at.UnixMicro()) / 1e6
	default:
		return clockPart(unit, pgfunc.SinceMidnight(at))
	}
}

func dateTrunc(a Args) any {
	at := a.moment(1).In(a.zone(2))
	if !slices.Contains(truncatedUnits, a.unit()) {
		return invalid("unit %.40q not recognized", a.unit())
	}
	return stored(pgfunc.Truncate(at, a.unit()))
}

// age subtracts field by field, and borrows the days of the earlier month.
func age(late, early time.Time) types.Span {
	if late.Before(early) {
		return age(early, late).Negated()
	}
	s := types.Span{
		Months: int64((late.Year()-early.Year())*12 + int(late.Month()-early.Month())),
		Days:   int64(late.Day() - early.Day()),
		Micros: pgfunc.SinceMidnight(late) - pgfunc.SinceMidnight(early),
	}
	if s.Micros < 0 {
		s = s.Plus(types.Span{Days: -1, Micros: types.Day})
	}
	if s.Days < 0 {
		s = s.Plus(types.Span{Months: -1, Days: int64(early.AddDate(0, 1, -early.Day()).Day())})
	}
	return s
}

// charPattern matches all of PostgreSQL's to_char patterns, so that none is taken for literal
// text.
var charPattern = regexp.MustCompile(`(?i)"[^"]*"|(FM|TM)?(YYYY|IYYY|YY|MONTH|MON|MM|DAY|DY|DDD|` +
	`DD|HH24|HH12|HH|MI|SSSSS?|SS|MS|US|FF[1-6]|[AP]M|[AP]\.M\.|TZ[HM]?|OF|IW|ID|WW|CC|RM|` +
	`BC|AD|FX|[QDWYIJ])(TH)?`)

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
			return text + pgfunc.InCaseOf(suffix, pgfunc.OrdinalSuffix(n))
		}
		return pgfunc.InCaseOf(field, text)
	})
}

func charField(at time.Time, key string) string {
	if key == "IYYY" { // without leading zeros
		return strconv.Itoa(pgfunc.CalendarFields["isoyear"](at))
	}
	if !slices.Contains(charKeys, key) {
		pgsql.Abort(pgsql.Unsupported("the pattern "+key+" of to_char", "use EXTRACT"))
	}
	return pgfunc.TimeField(at, key, true)
}
