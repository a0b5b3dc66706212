package types

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"trivet/pgsql"
)

// abbreviations gives the offsets of common zone abbreviations, in minutes east of Greenwich. In
// PostgreSQL they never have summer time.
var abbreviations = map[string]int{
	"GMT": 0, "UT": 0, "UTC": 0, "Z": 0, "ZULU": 0, "WET": 0, "WEST": 60, "BST": 60, "CET": 60,
	"MET": 60, "CEST": 120, "MEST": 120, "EET": 120, "SAST": 120, "IST": 120, "EEST": 180,
	"HKT": 480, "SGT": 480, "AWST": 480, "JST": 540, "KST": 540, "ACST": 570,
	"AEST": 600, "AEDT": 660, "NZST": 720, "NZDT": 780, "NST": -210, "BRT": -180, "ADT": -180,
	"AST": -240, "EDT": -240, "EST": -300, "CDT": -300, "CST": -360, "MDT": -360, "MST": -420,
	"PDT": -420, "PST": -480, "AKDT": -480, "AKST": -540, "HST": -600,
}

// AbbreviatedZone is like [NamedZone], but prefers an abbreviation such as CET to the zone of that
// name, and ignores case, as PostgreSQL does in values and in AT TIME ZONE.
func AbbreviatedZone(name string) (*time.Location, error) {
	if minutes, ok := abbreviations[strings.ToUpper(name)]; ok {
		return time.FixedZone(name, 60*minutes), nil
	}
	if strings.EqualFold(name, "MSK") { // its offset has changed over the years
		name = "Europe/Moscow"
	}
	zone, err := NamedZone(name)
	if err != nil {
		for _, known := range ZoneNames() {
			if strings.EqualFold(known, name) {
				return Zone(known)
			}
		}
	}
	return zone, err
}

// Parts of a date and time as people write them, in lower case.
var (
	writtenClock = regexp.MustCompile(`(?:^|[ t])(\d\d?):(\d\d?)(?::(\d\d?)(\.\d+)?)?` +
		` *([ap]m\b)? *([-+]\d\d?(?::?\d\d){0,2}\b)?`)
	compactClock = regexp.MustCompile(`^((?:\d{8}[ t])?)(\d\d)(\d\d)(\d\d)\b`)
	writtenZone  = regexp.MustCompile(` ([a-z]+(?:/[\w+-]+)+|[a-z]{1,4}(?:[-+][\d:]+)?|[-+][\d:]+) *$`)
	weekday      = regexp.MustCompile(`^(?:sun|mon|tue|wed|thu|fri|sat)[a-z]*,? `)
	dateField    = regexp.MustCompile(`\d+|[a-z]+|[^-/., ]`)
)

// maxTimeText bounds the text of a date or time.
const maxTimeText = 128

// parseAnyTime is like parseTime, but accepts the other notations that PostgreSQL does.
func (t Type) parseAnyTime(text string) (any, error) {
	switch rest := strings.ToLower(strings.TrimSpace(text)); rest {
	case "infinity", "-infinity", "epoch":
		return t.parseTime(rest)
	case "now", "today", "tomorrow", "yesterday":
		return nil, pgsql.Unsupported("the value '"+rest+"' in this place", "use now()")
	default:
		if len(text) > maxTimeText || strings.HasSuffix(rest, " bc") {
			return nil, pgsql.Errorf("22008", "%s out of range: years go from 1 to 9999", t)
		} else if last := len(rest) - 1; last >= 0 && rest[last] <= '9' || t.Is(Time) {
			if v, err := t.parseTime(text); err == nil &&
				!(t.Is(Time) && strings.HasPrefix(rest, "23:59")) {
				return v, nil
			}
		}
		return t.parseWritten(text, strings.TrimSuffix(rest, " ad"))
	}
}

func (t Type) parseWritten(text, rest string) (any, error) {
	if t.Is(Time) || len(rest) > len("20260101") {
		rest = compactClock.ReplaceAllString(rest, "$1$2:$3:$4")
	}
	rest, zone := weekday.ReplaceAllString(rest, ""), t.location()
	clock := writtenClock.FindStringSubmatch(rest)
	if clock == nil {
		clock = make([]string, 7)
	} else {
		rest = strings.Replace(rest, clock[0], " ", 1)
		if clock[6] != "" {
			zone = offsetZone(clock[6])
		}
	}
	if found := writtenZone.FindStringSubmatch(rest); found != nil && monthNamed(found[1]) == 0 {
		var err error
		rest = strings.TrimSuffix(rest, found[0])
		if found[1][0] < 'a' {
			zone = offsetZone(found[1])
		} else if zone, err = AbbreviatedZone(found[1]); strings.Contains(found[1], "/") && err != nil {
			return nil, err
		}
	}
	year, month, day, ok := readDate(dateField.FindAllString(rest, -1))
	if t.Is(Time) && strings.TrimSpace(rest) == "" {
		year, month, day, ok = 2000, 1, 1, true
	}
	if !ok || zone == nil || t.Is(Time) && clock[0] == "" {
		return nil, t.invalid(text)
	}
	since, valid := sinceMidnight(clock)
	at := time.Date(year, time.Month(month), day, 0, 0, 0, 0, time.UTC)
	switch {
	case !valid || int(at.Month()) != month || at.Day() != day:
		return nil, pgsql.Errorf("22008", "date/time field value out of range: %.60q", text)
	case t.Is(Time) && since.Round(time.Microsecond) == 24*time.Hour:
		return nil, pgsql.Unsupported("the time 24:00", "use 23:59:59.999999")
	case t.Is(Date):
		return t.Stored(at)
	case t.Is(Timestamptz):
		return t.Stored(InZone(at.Add(since), zone).UTC())
	}
	return t.Stored(at.Add(since))
}

// offsetZone returns the zone for +2, +0200 or +02:00, or nil.
func offsetZone(offset string) *time.Location {
	if hours, _, _ := strings.Cut(offset, ":"); len(hours)%2 == 0 {
		offset = offset[:1] + "0" + offset[1:]
	}
	zone, _ := Zone(offset)
	return zone
}

func sinceMidnight(clock []string) (since time.Duration, valid bool) {
	hour, minute, second := Int(clock[1]), Int(clock[2]), Int(clock[3])
	valid = minute < 60 && second <= 60 && (clock[5] == "" || hour <= 12)
	if clock[5] == "am" {
		hour %= 12
	} else if clock[5] == "pm" {
		hour = hour%12 + 12
	}
	since, _ = time.ParseDuration(fmt.Sprintf("%dh%dm%d%ss", hour, minute, second, clock[4]))
	return since, valid && since <= 24*time.Hour
}

// monthNamed returns the number of a month by its English name or abbreviation, or 0.
func monthNamed(word string) int {
	for month := time.January; month <= time.December; month++ {
		if name := strings.ToLower(month.String()); word == name || word == name[:3] ||
			word == "sept" && month == time.September {
			return int(month)
		}
	}
	return 0
}

// readDate orders the fields of a date. Where they leave a doubt, the month comes first.
func readDate(fields []string) (year, month, day int, ok bool) {
	if len(fields) == 1 && (len(fields[0]) == 8 || len(fields[0]) == 6) {
		n := len(fields[0])
		fields = []string{fields[0][n-4 : n-2], fields[0][n-2:], fields[0][:n-4]}
	}
	var numbers []string
	for _, field := range fields {
		if field[0] >= '0' && field[0] <= '9' {
			numbers = append(numbers, field)
		} else if month = monthNamed(field); month == 0 {
			return 0, 0, 0, false
		}
	}
	if len(fields) != 3 || len(numbers) < 2 {
		return 0, 0, 0, false
	} else if len(numbers[0]) > 2 {
		numbers = append(numbers[1:], numbers[0])
	}
	if month == 0 {
		month, numbers = int(Int(numbers[0])), numbers[1:]
	}
	year = int(Int(numbers[1]))
	if len(numbers[1]) <= 2 {
		year = 1970 + (year+30)%100
	}
	return year, month, int(Int(numbers[0])), true
}

var (
	isoSpan = regexp.MustCompile(`^p([-+]?[\d.]+[ymwd])*(t([-+]?[\d.]+[hms])*)?$`)
	// spanSynonyms spells units as [ParseSpan] knows them.
	spanSynonyms = strings.NewReplacer("msecs", "ms", "msec", "ms", "usecs", "us", "usec", "us")
	spanUnit     = regexp.MustCompile(`\d+:[\d:.]*|[\d.]+ *([a-z]*)`)
)

// parseAnySpan is like [ParseSpan], but refuses texts that it would read differently from PostgreSQL.
func parseAnySpan(text string) (any, error) {
	lower := spanSynonyms.Replace(strings.ToLower(strings.TrimSpace(text)))
	span, err := ParseSpan(lower)
	if err != nil {
		return nil, err
	} else if lower[0] == 'p' && !isoSpan.MatchString(lower) {
		return nil, Of(Interval).invalid(text)
	}
	seen := map[Span]bool{}
	for _, found := range spanUnit.FindAllStringSubmatch(lower, -1) {
		unit := spanUnits[found[1]]
		if found[1] != "" && lower[0] != 'p' {
			if seen[unit] {
				return nil, Of(Interval).invalid(text)
			}
			seen[unit] = true
		}
	}
	return span.String(), nil
}
