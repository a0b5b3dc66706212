package sieve

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"trivet/storage/message"
)

var dateLayouts = map[string]string{
	"year": "2006", "month": "01", "day": "02", "date": time.DateOnly, "hour": "15", "minute": "04",
	"second": "05", "time": time.TimeOnly, "iso8601": time.RFC3339, "std11": time.RFC1123Z,
	"zone": "-0700",
}

// datePart returns the function that formats a part of a date (RFC 5260 section 4.2).
func datePart(name string) (func(time.Time) string, error) {
	switch name = lowerASCII(name); {
	case name == "weekday":
		return func(t time.Time) string { return strconv.Itoa(int(t.Weekday())) }, nil
	case name == "julian":
		return modifiedJulianDay, nil
	case dateLayouts[name] == "":
		return nil, fmt.Errorf(`unknown part of a date %.60q; use one such as "date" or "hour"`, name)
	}
	return func(t time.Time) string { return t.Format(dateLayouts[name]) }, nil
}

func modifiedJulianDay(t time.Time) string {
	const unixEpoch, seconds = 40587, int64(day / time.Second)
	_, offset := t.Zone()
	return strconv.FormatInt((t.Unix()+int64(offset)+unixEpoch*seconds)/seconds, 10)
}

// parseZone parses an offset such as "+0100". It returns nil for "".
func parseZone(s string) (*time.Location, error) {
	if s == "" {
		return nil, nil
	}
	t, err := time.Parse("-0700", s)
	if err != nil {
		return nil, fmt.Errorf(`invalid time zone %.60q; use an offset such as "+0100"`, s)
	}
	_, offset := t.Zone()
	return time.FixedZone("", offset), nil
}

// dateMatcher consumes the zone, the part and the keys, and returns a test of at most one time.
func (c *call) dateMatcher(originalZone bool) func(*run, ...time.Time) bool {
	zone := func(*run) *time.Location { return nil }
	if !originalZone {
		zone = parsed(c, c.option(":zone"), parseZone)
	}
	part, m := parsed(c, c.text("a part of the date"), datePart), c.matcher()
	return func(r *run, times ...time.Time) bool {
		var v values
		for _, t := range times {
			r.spend(5)
			if !originalZone {
				t = t.In(cmp.Or(zone(r), r.Now.Location()))
			}
			v.list = append(v.list, part(r)(t))
		}
		return m.match(r, &v)
	}
}

func currentdateTest(c *call) test {
	matches := c.dateMatcher(false)
	return func(r *run) bool { return matches(r, r.Now) }
}

func dateTest(c *call) test {
	s, matches := c.selector(c.text("the name of a header field")), c.dateMatcher(c.has(":originalzone"))
	return func(r *run) bool {
		for _, value := range pick(s.rawValues(r), 1) {
			r.spend(len(value) / 4)
			// In Received, the date follows a semicolon.
			if t, ok := message.ParseDate(value[strings.LastIndexByte(value, ';')+1:]); ok {
				return matches(r, t)
			}
		}
		return matches(r)
	}
}
