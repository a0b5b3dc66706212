package types

import (
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"

	"trivet/pgsql"
)

func (t Type) layout() string {
	switch t.OID {
	case Date:
		return time.DateOnly
	case Time:
		return "15:04:05.999999"
	}
	return "2006-01-02 15:04:05.999999"
}

// Stored returns the stored form of at's wall clock reading.
func (t Type) Stored(at time.Time) (any, error) {
	if !t.Is(Time) && (at.Year() < 1 || at.Year() > 9999) {
		return nil, pgsql.Errorf("22008", "%s out of range: years go from 1 to 9999", t)
	}
	return at.Round(time.Microsecond).Format(t.layout()), nil
}

var timeSyntax = regexp.MustCompile(`^(?:(\d{4})[-/](\d\d?)[-/](\d\d?))?[ T]*` +
	`(?:(\d\d?):(\d\d)(?::(\d\d)(\.\d+)?)?)? *([-+][\d:]+|[A-Za-z][\w/+-]*)?$`)

// readTime parses a date, a time of day or both, in the zone that text names or else in local.
// Without a date, the year is 0.
func readTime(text string, local *time.Location) (time.Time, bool) {
	if len(text) >= len(time.DateOnly) && local == time.UTC { // the stored forms, quickly
		at, err := time.Parse(time.DateTime[:min(len(text), len(time.DateTime))], text)
		if err == nil {
			return at, true
		}
	}
	found := timeSyntax.FindStringSubmatch(strings.TrimSpace(text))
	if found == nil || found[1] == "" && found[4] == "" {
		return time.Time{}, false
	}
	n := [6]int{0, 1, 1}
	for i := range n {
		if part, err := strconv.Atoi(found[i+1]); err == nil {
			n[i] = part
		}
	}
	zone, err := Zone(found[8])
	if err != nil {
		return time.Time{}, false
	} else if found[8] == "" {
		zone = local
	}
	nanos := int(math.Round(Float(found[7]) * 1e9))
	at := time.Date(n[0], time.Month(n[1]), n[2], n[3], n[4], n[5], nanos, time.UTC)
	return InZone(at, zone), int(at.Month()) == n[1] && n[3] < 24 && n[4] < 60 && n[5] <= 60
}

func hasClock(text string) bool {
	at, _ := readTime(text, time.UTC)
	return at.Hour()+at.Minute()+at.Second() > 0
}

func (t Type) parseTime(text string) (any, error) {
	if t.IsMoment() && (text == "infinity" || text == "-infinity") {
		return text, nil // they sort after and before all digits
	}
	at, ok := readTime(text, t.location())
	if text == "epoch" {
		at, ok = time.Unix(0, 0).UTC(), true
	}
	switch {
	case !ok && !at.IsZero():
		return nil, pgsql.Errorf("22008", "date/time field value out of range: %.60q", text)
	case !ok, at.Year() == 0 && !t.Is(Time):
		return nil, t.invalid(text)
	case t.Is(Timestamptz): // the other types ignore a zone
		at = at.UTC()
	}
	return t.Stored(at)
}

// lastJulianDay is the last number that SQLite's modifier 'auto' takes for a Julian day; others are
// seconds since 1970.
const lastJulianDay = 5373484.5

// Moment interprets a time column's value as SQLite's date functions do, in UTC.
func (t Type) Moment(v any) (time.Time, bool) {
	switch v := v.(type) {
	case string:
		at, ok := readTime(v, time.UTC)
		return at.UTC(), ok && (at.Year() > 0 || t.Is(Time))
	case int64, float64:
		seconds := Float(v)
		if seconds >= 0 && seconds <= lastJulianDay {
			seconds = (seconds - 2440587.5) * 86400
		}
		at := time.UnixMilli(int64(math.Round(seconds * 1e3)))
		return at.UTC(), !t.Is(Time) && math.Abs(seconds) <= 1e12
	}
	return time.Time{}, false
}
