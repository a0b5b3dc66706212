package pgfunc

import (
	"fmt"
	"math"
	"strings"
	"time"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

const today = "substr(pg_to_zone($z, pg_now()), 1, 10)"

var times = []entry{
	inline("now transaction_timestamp current_timestamp() timestamptz", "pg_now()"),
	inline("statement_timestamp() timestamptz", "pg_statement_timestamp()"),
	inline("clock_timestamp() timestamptz", "pg_clock_timestamp()"),
	inline("timeofday() text",
		"pg_to_char_timestamptz_text_zone(pg_clock_timestamp(), 'Dy Mon DD HH24:MI:SS.US YYYY TZ', $z)"),
	inline("localtimestamp() timestamp", "pg_to_zone($z, pg_now())"),
	inline("localtime() time", "substr(pg_to_zone($z, pg_now()), 12)"),
	inline("current_date() date", today),
	inline(forEach("date timestamp timestamptz", "isfinite(?) bool"), "($1 NOT GLOB '*infinity')"),
	inline("isfinite(interval) bool", "($1 GLOB '*')"),

	define("+(date, int4) date", func(a Args) any { return moved(a, types.Span{Days: a.int64(1)}) }),
	inline("+(int4, date) date", "pg_plus_date_int4($2, $1)"),
	inline("-(date, int4) date", "pg_plus_date_int4($1, - $2)"),
	define("-(date, date) int4", func(a Args) any {
		return (a.time(0).Unix() - a.time(1).Unix()) / 86400
	}),
	define("+(timestamp, interval) timestamp", func(a Args) any { return moved(a, a.span(1)) }),
	define("-(timestamp, interval) timestamp", func(a Args) any {
		return moved(a, a.span(1).Negated())
	}),
	inline("+(date, interval) timestamp; +(date, time) timestamp", "pg_plus_timestamp_interval($*)"),
	inline("-(date, interval) timestamp", "pg_minus_timestamp_interval($*)"),
	inline("+(interval, timestamp) timestamp; +(interval, date) timestamp; +(time, date) timestamp",
		"pg_plus_timestamp_interval($2, $1)"),
	define("+(timestamptz, interval, zone) timestamptz", func(a Args) any {
		return moved(a, a.span(1))
	}),
	define("-(timestamptz, interval, zone) timestamptz", func(a Args) any {
		return moved(a, a.span(1).Negated())
	}),
	inline("+(interval, timestamptz) timestamptz", "pg_plus_timestamptz_interval_zone($2, $1, $z)"),
	define("+(time, interval) time", func(a Args) any { return clockPlus(a, a.span(1).Micros) }),
	define("-(time, interval) time", func(a Args) any { return clockPlus(a, -a.span(1).Micros) }),
	inline("+(interval, time) time", "pg_plus_time_interval($2, $1)"),
	inline(forEach("timestamp timestamptz time", "-(?, ?) interval"), "pg_timestamp_diff($*)"),
	inline("+(interval, interval) interval", "pg_interval_add($*)"),
	inline("-(interval, interval) interval", "pg_interval_add($1, pg_minus_interval($2))"),
	define("-(interval) interval", func(a Args) any { return a.span(0).Negated() }),
	inline("*(interval, float8) interval", "pg_interval_mul($*)"),
	inline("*(float8, interval) interval", "pg_interval_mul($2, $1)"),
	define("/(interval, float8) interval", func(a Args) any { return divided(a.span(0), a.float(1)) }),
	inline("age(timestamp, timestamp) interval", "pg_age($*)"),
	inline("age(timestamptz, timestamptz) interval", "pg_age(pg_to_zone($z, $1), pg_to_zone($z, $2))"),
	inline("age(timestamp) interval", "pg_age("+today+", $1)"),
	inline("age(timestamptz) interval", "pg_age("+today+", pg_to_zone($z, $1))"),
	define("justify_hours(interval) interval", func(a Args) any { return justifyHours(a.span(0)) }),
	define("justify_days(interval) interval", func(a Args) any { return justifyDays(a.span(0)) }),
	define("justify_interval(interval) interval", func(a Args) any {
		return justifyDays(justifyHours(types.Span{Micros: a.span(0).Length()}))
	}),
	inline(forEach("timestamp timestamptz time", "overlaps(?, ?, ?, ?) bool"),
		overlaps),
	inline("overlaps(timestamp, interval, timestamp, interval) bool", overlapping("timestamp")),
	inline("overlaps(timestamptz, interval, timestamptz, interval) bool", overlapping("timestamptz")),

	define("extract(text, timestamp) numeric; extract(text, timestamptz, zone) numeric", extract),
	define("extract(text, date) numeric", func(a Args) any {
		if unit := a.unit(); clockField(unit, 0) != nil {
			return unsupportedUnit(unit, "date")
		} else if unit == "epoch" && !a.endless(1) {
			return decimal.FromInt(a.time(1).Unix())
		}
		return extract(a)
	}),
	define("extract(text, time) numeric", func(a Args) any {
		if unit := a.unit(); unit != "epoch" && clockField(unit, 0) == nil {
			return unsupportedUnit(unit, "time")
		}
		return extractFromSpan(a)
	}),
	define("extract(text, interval) numeric", extractFromSpan),
	inline("date_part(text, timestamp) float8; date_part(text, date) float8",
		asFloat("pg_extract_text_timestamp($*)")),
	inline("date_part(text, timestamptz) float8", asFloat("pg_extract_text_timestamptz_zone($*, $z)")),
	inline("date_part(text, time) float8", asFloat("pg_extract_text_time($*)")),
	inline("date_part(text, interval) float8", asFloat("pg_extract_text_interval($*)")),
	define("date_trunc(text, timestamp) timestamp; date_trunc(text, timestamptz, zone) timestamptz",
		truncate),
	inline("date_trunc(text, timestamptz, text) timestamptz",
		"pg_date_trunc_text_timestamptz_zone($*)"),
	define("date_trunc(text, interval) interval", truncateSpan),
	define(forEach("timestamp timestamptz", "date_bin(interval, ?, ?) ?"), bin),

	define("timezone(text, timestamptz) timestamp", func(a Args) any {
		return toZone(a, pgsql.Must(types.AbbreviatedZone(a.text(0))))
	}),
	define("timezone(text, timestamp) timestamptz", func(a Args) any {
		return fromZone(a, pgsql.Must(types.AbbreviatedZone(a.text(0))))
	}),
	define("timezone(interval, timestamptz) timestamp", func(a Args) any {
		return toZone(a, time.FixedZone("", int(a.span(0).Micros/1e6)))
	}),
	define("timezone(interval, timestamp) timestamptz", func(a Args) any {
		return fromZone(a, time.FixedZone("", int(a.span(0).Micros/1e6)))
	}),
	define(":local_bound(timestamptz, text, int4) timestamp", localBound),

	inline("to_timestamp(float8) timestamptz", "pg_to_timestamp($1)"),
	define("make_date(int4, int4, int4) date", func(a Args) any { return makeDate(a) }),
	define("make_time(int4, int4, float8) time", func(a Args) any {
		return time.Time{}.Add(makeClock(a))
	}),
	define("make_timestamp(int4, int4, int4, int4, int4, float8) timestamp", func(a Args) any {
		return makeDate(a).Add(makeClock(a[3:]))
	}),
	inline("make_timestamptz(int4, int4, int4, int4, int4, float8) timestamptz",
		"pg_from_zone($z, pg_make_timestamp_int4_int4_int4_int4_int4_float8($*))"),
	define("make_timestamptz(int4, int4, int4, int4, int4, float8, text) timestamptz",
		func(a Args) any {
			name := a.text(6)
			if i := strings.IndexAny(name, "+-"); i == 0 { // here + is east of Greenwich
				name = map[byte]string{'+': "-", '-': "+"}[name[0]] + name[1:]
			}
			return types.InZone(makeDate(a).Add(makeClock(a[3:])), pgsql.Must(types.AbbreviatedZone(name)))
		}),
	define("make_interval(int4=0, int4=0, int4=0, int4=0, int4=0, int4=0, float8=0) interval",
		func(a Args) any {
			seconds := a.float(4)*3600 + a.float(5)*60 + a.float(6)
			span := types.Span{Months: int64(12*a.int(0) + a.int(1)), Days: int64(7*a.int(2) + a.int(3))}
			return pgsql.Must(span.Times(1)).Plus(pgsql.Must(types.Span{Micros: 1e6}.Times(seconds)))
		}),
	inline("generate_series(timestamp, timestamp, interval) timestamp", "pg_time_series($*)").as(Set),
	inline("generate_series(timestamptz, timestamptz, interval) timestamptz",
		"pg_time_series($*, $z)").as(Set),
}

const overlaps = "(min($1, $2) = min($3, $4) OR " +
	"min($1, $2) < max($3, $4) AND min($3, $4) < max($1, $2))"

// overlapping returns the SQL of OVERLAPS for periods that are given by their lengths.
func overlapping(kind string) string {
	plus := map[string]string{"timestamp": "pg_plus_timestamp_interval(%s)",
		"timestamptz": "pg_plus_timestamptz_interval_zone(%s, $z)"}[kind] + " COLLATE BINARY"
	return strings.NewReplacer("$2", fmt.Sprintf(plus, "$1, $2"), "$4", fmt.Sprintf(plus, "$3, $4")).
		Replace(overlaps)
}

func asFloat(sql string) string {
	return "pg_cast_any_text_text_text(" + sql + ", 'numeric', 'float8', " + UTC + ")"
}

// local returns time argument i in the zone that follows the arguments, if there is one.
func (a Args) local(i int) time.Time {
	if len(a) > 2 {
		return a.time(i).In(a.zone(2))
	}
	return a.time(i)
}

func moved(a Args, by types.Span) any {
	if a.endless(0) {
		return a[0]
	}
	return by.After(a.local(0))
}

func clockPlus(a Args, micros int64) any {
	return a.time(0).Add(time.Duration(micros%types.Day) * time.Microsecond)
}

func divided(s types.Span, by float64) types.Span {
	if by == 0 {
		pgsql.Abort(decimal.ErrDivision)
	}
	calendar := pgsql.Must(types.Span{Months: s.Months, Days: s.Days}.Times(1 / by))
	return calendar.Plus(pgsql.Must(types.Span{Micros: 1}.Times(float64(s.Micros) / by)))
}

func justifyHours(s types.Span) types.Span {
	micros := s.Days*types.Day + s.Micros
	return types.Span{Months: s.Months, Days: micros / types.Day, Micros: micros % types.Day}
}

func justifyDays(s types.Span) types.Span {
	days := s.Months*30 + s.Days
	return types.Span{Months: days / 30, Days: days % 30, Micros: s.Micros}
}

func toZone(a Args, zone *time.Location) any {
	if a.endless(1) {
		return a[1]
	}
	return types.Wall(a.time(1).In(zone))
}

func fromZone(a Args, zone *time.Location) any {
	if a.endless(1) {
		return a[1]
	}
	return types.InZone(a.time(1), zone)
}

// localBound returns a local time beyond which, in the direction of argument 2, all local times are
// beyond the instant too. Around a clock change that is not just the instant's local time.
func localBound(a Args) any {
	if a.endless(0) {
		return a[0]
	}
	at := a.time(0).In(a.zone(1))
	_, before := at.AddDate(0, 0, -2).Zone()
	_, after := at.AddDate(0, 0, 2).Zone()
	if a.int(2) < 0 {
		return at.Add(time.Duration(min(before, after)) * time.Second)
	}
	return at.Add(time.Duration(max(before, after)) * time.Second)
}

func makeDate(a Args) time.Time {
	at := time.Date(a.int(0), time.Month(a.int(1)), a.int(2), 0, 0, 0, 0, time.UTC)
	if int(at.Month()) != a.int(1) || at.Day() != a.int(2) {
		fail("22008", "date field value out of range: %d-%02d-%02d", a.int(0), a.int(1), a.int(2))
	}
	return at
}

func makeClock(a Args) time.Duration {
	hour, minute, second := a.int(0), a.int(1), a.float(2)
	if hour < 0 || hour > 23 || minute < 0 || minute > 59 || !(second >= 0 && second <= 60) {
		fail("22008", "time field value out of range: %d:%02d:%02g", hour, minute, second)
	}
	return time.Duration(hour*60+minute)*time.Minute + time.Duration(math.Round(second*1e6))*1e3
}

var unitNames = func() map[string]string {
	all := map[string]string{}
	for line := range strings.SplitSeq("millennium millennia mil mils,century centuries c cent,"+
		"decade decades dec decs,year years y yr yrs,quarter qtr,month months mon mons,"+
		"week weeks w,day days d,hour hours h hr hrs,minute minutes m min mins,"+
		"second seconds s sec secs,millisecond milliseconds ms msec msecs,"+
		"microsecond microseconds us usec usecs,epoch,dow,isodow,doy,isoyear,julian,timezone,"+
		"timezone_hour,timezone_minute", ",") {
		for _, name := range strings.Fields(line) {
			all[name] = strings.Fields(line)[0]
		}
	}
	return all
}()

func (a Args) unit() string {
	unit := unitNames[strings.ToLower(a.text(0))]
	if unit == "" {
		fail("22023", "unit %.40q not recognized", a.text(0))
	}
	return unit
}

func unsupportedUnit(unit, typeName string) any {
	return fail("0A000", "unit %q not supported for type %s", unit, typeName)
}

// fraction returns n / 10^places.
func fraction(n int64, places int) decimal.Number {
	return pgsql.Must(decimal.Parse(fmt.Sprintf("%de-%d", n, places)))
}

// clockField returns a field of a duration, or nil if the unit is longer than an hour.
func clockField(unit string, micros int64) any {
	switch unit {
	case "hour":
		return fraction(micros/3600e6, 0)
	case "minute":
		return fraction(micros/60e6%60, 0)
	case "second":
		return fraction(micros%60e6, 6)
	case "millisecond":
		return fraction(micros%60e6, 3)
	case "microsecond":
		return fraction(micros%60e6, 0)
	}
	return nil
}

const julianEpoch = 2440588 // 1 January 1970

// CalendarFields extracts the fields of a date, by their units.
var CalendarFields = map[string]func(time.Time) int{
	"year": time.Time.Year, "day": time.Time.Day, "doy": time.Time.YearDay,
	"millennium": func(t time.Time) int { return (t.Year() + 999) / 1000 },
	"century":    func(t time.Time) int { return (t.Year() + 99) / 100 },
	"decade":     func(t time.Time) int { return t.Year() / 10 },
	"quarter":    func(t time.Time) int { return int(t.Month()+2) / 3 },
	"month":      func(t time.Time) int { return int(t.Month()) },
	"dow":        func(t time.Time) int { return int(t.Weekday()) },
	"isodow":     func(t time.Time) int { return int(t.Weekday()+6)%7 + 1 },
	"isoyear":    func(t time.Time) int { year, _ := t.ISOWeek(); return year },
	"week":       func(t time.Time) int { _, week := t.ISOWeek(); return week },
}

// SinceMidnight returns the time on the local clock in microseconds.
func SinceMidnight(at time.Time) int64 {
	wall := types.Wall(at)
	return wall.Sub(wall.Truncate(24 * time.Hour)).Microseconds()
}

func julianDay(at time.Time) int {
	return int(types.Wall(at).Truncate(24*time.Hour).Unix()/86400) + julianEpoch
}

func extract(a Args) any {
	unit := a.unit()
	if a.endless(1) {
		if strings.Contains("epoch year isoyear decade century millennium julian", unit) {
			return strings.Replace(a.text(1), "i", "I", 1)
		}
		return nil
	}
	at := a.local(1)
	_, offset := at.Zone()
	switch field := CalendarFields[unit]; {
	case field != nil:
		return fraction(int64(field(at)), 0)
	case unit == "epoch":
		return fraction(at.UnixMicro(), 6)
	case unit == "julian" && len(a.text(1)) == len(time.DateOnly):
		return fraction(int64(julianDay(at)), 0)
	case unit == "julian":
		part := fraction(SinceMidnight(at), 0).Quo(fraction(types.Day, 0))
		return part.Add(fraction(int64(julianDay(at)), 0))
	case !strings.HasPrefix(unit, "timezone"):
		return clockField(unit, SinceMidnight(at))
	case len(a) < 3:
		return unsupportedUnit(unit, "timestamp")
	}
	return fraction(int64(map[string]int{"timezone": offset, "timezone_hour": offset / 3600,
		"timezone_minute": offset / 60 % 60}[unit]), 0)
}

// The lengths of units.
var (
	monthsIn = map[string]int64{"millennium": 12000, "century": 1200, "decade": 120, "year": 12,
		"quarter": 3, "month": 1}
	microsIn = map[string]int64{"week": 7 * types.Day, "day": types.Day, "hour": 3600e6,
		"minute": 60e6, "second": 1e6, "millisecond": 1e3, "microsecond": 1}
)

func extractFromSpan(a Args) any {
	unit, s := a.unit(), a.span(1)
	switch {
	case unit == "epoch": // a year has 365.25 days
		return fraction(s.Length()+s.Months/12*(5.25*types.Day), 6)
	case unit == "day":
		return fraction(s.Days, 0)
	case unit == "month":
		return fraction(s.Months%12, 0)
	case unit == "quarter":
		return fraction(s.Months%12/3+1, 0)
	case monthsIn[unit] > 0:
		return fraction(s.Months/monthsIn[unit], 0)
	case clockField(unit, 0) == nil:
		return unsupportedUnit(unit, "interval")
	default:
		return clockField(unit, s.Micros)
	}
}

func truncate(a Args) any {
	unit := a.unit()
	if monthsIn[unit]+microsIn[unit] == 0 {
		fail("22023", "unit %q not recognized", unit)
	} else if a.endless(1) {
		return a[1]
	}
	return Truncate(a.local(1), unit)
}

// Truncate returns the start of the unit, such as "month", that contains a time.
func Truncate(at time.Time, unit string) time.Time {
	wall := types.Wall(at)
	start := wall.Truncate(time.Duration(microsIn[unit]) * time.Microsecond) // Go counts from a Monday
	if size := int(monthsIn[unit]); size > 0 {
		origin := 12 * count(size > 120) // centuries begin with the year 1
		months := (at.Year()*12+int(at.Month())-1-origin)/size*size + origin
		start = time.Date(0, time.Month(months+1), 1, 0, 0, 0, 0, time.UTC)
	} else if microsIn[unit] < types.Day { // keep the two occurrences of a repeated hour apart
		return at.Add(start.Sub(wall))
	}
	return types.InZone(start, at.Location())
}

func truncateSpan(a Args) any {
	unit, s := a.unit(), a.span(1)
	switch {
	case monthsIn[unit] > 0:
		return types.Span{Months: s.Months - s.Months%monthsIn[unit]}
	case unit == "day":
		return types.Span{Months: s.Months, Days: s.Days}
	case unit == "week", microsIn[unit] == 0:
		return unsupportedUnit(unit, "interval")
	default:
		s.Micros -= s.Micros % microsIn[unit]
		return s
	}
}

func bin(a Args) any {
	stride := a.span(0)
	if stride.Months != 0 {
		fail("0A000", "timestamps cannot be binned into intervals containing months or years")
	} else if stride.Length() <= 0 {
		fail("22008", "stride must be greater than zero")
	}
	at := a.time(1).UnixMicro()
	rest := (at - a.time(2).UnixMicro()) % stride.Length()
	return time.UnixMicro(at - (rest+stride.Length())%stride.Length())
}
