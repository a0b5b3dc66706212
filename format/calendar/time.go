package calendar

import (
	"strconv"
	"strings"
	"time"

	"trivet/format/contentline"
	"trivet/format/recur"
	"trivet/internal/base/lazyregexp"
)

const day = 24 * time.Hour

// Earliest and Latest bound all calendar times.
var (
	Earliest = time.Date(1, 1, 2, 0, 0, 0, 0, time.UTC)
	Latest   = time.Date(9999, 12, 31, 0, 0, 0, 0, time.UTC)
)

// Time is a DATE or DATE-TIME value. A Time with only Wall set is floating.
type Time struct {
	Wall time.Time // local wall time, represented as UTC
	Date bool
	TZID string
	zone zone // nil if the time zone is unknown
}

var utc = place{time.UTC}

// At returns t in its location if that is an IANA zone, and otherwise in UTC.
func At(t time.Time) Time {
	name := t.Location().String()
	if z := findPlace(name); z != nil && name != "UTC" {
		return Time{Wall: wallIn(z, t), TZID: name, zone: z}
	}
	return Time{Wall: wallIn(utc, t), zone: utc}
}

// On returns the date of t.
func On(t time.Time) Time {
	return Time{Wall: time.Date(t.Year(), t.Month(), t.Day(), 0, 0, 0, 0, time.UTC), Date: true}
}

// IsZero reports whether the time is absent or invalid.
func (t Time) IsZero() bool { return t.Wall.IsZero() }

// Floating reports whether t has no zone and so follows the reader's clock. Dates are floating.
func (t Time) Floating() bool { return t.zone == nil }

func (t Time) zoneFor(reader *time.Location) zone {
	if t.Floating() {
		return place{reader}
	}
	return t.zone
}

// In returns t as an instant in the reader's location.
func (t Time) In(reader *time.Location) time.Time {
	return momentIn(t.zoneFor(reader), t.Wall).In(reader)
}

// MovedTo returns moment in the form and zone of t.
func (t Time) MovedTo(moment time.Time) Time {
	if t.Date {
		return On(moment)
	}
	return t.withWall(wallIn(t.zoneFor(moment.Location()), moment))
}

func (t Time) withWall(wall time.Time) Time {
	t.Wall = wall
	return t
}

// Key returns a string that is the same for equal times in any zone. Keys of the same form sort
// chronologically.
func (t Time) Key() string {
	if t.IsZero() {
		return ""
	}
	return t.inUTC().text()
}

func (t Time) inUTC() Time {
	if t.Floating() {
		return t
	}
	return Time{Wall: t.In(time.UTC), zone: utc}
}

func (t Time) text() string {
	switch {
	case t.Date:
		return t.Wall.Format(recur.LayoutDate)
	case t.TZID == "" && !t.Floating():
		return t.Wall.Format(recur.LayoutUTC)
	}
	return t.Wall.Format(recur.LayoutLocal)
}

// Write stores t as the value of a property.
func (t Time) Write(p *contentline.Property) {
	p.SetParam("TZID", t.TZID).SetParam("VALUE").Value = t.text()
	if t.Date {
		p.SetParam("VALUE", "DATE")
	}
}

// like converts t to the form and zone of its series' start. Clients may identify an all-day
// instance by its midnight, and a timed instance by its date.
func (t Time) like(start Time) Time {
	switch {
	case t.IsZero() || start.IsZero():
		return t
	case start.Date:
		return On(t.Wall)
	case t.Date:
		return start.withWall(t.Wall.Add(start.Wall.Sub(On(start.Wall).Wall)))
	case t.Floating() || start.Floating():
		return start.withWall(t.Wall)
	}
	return start.MovedTo(t.In(time.UTC))
}

var punctuation = strings.NewReplacer("-", "", ":", "", "Z", "", " ", "")

// parseTime reads a value that has no TZID.
func parseTime(text string) (t Time) {
	digits := punctuation.Replace(text)
	for _, layout := range []string{recur.LayoutLocal, "20060102T1504", recur.LayoutDate} {
		if len(layout) == len(digits) {
			t.Wall, _ = time.Parse(layout, digits) // zero if it is invalid
			t.Date = layout == recur.LayoutDate
		}
	}
	if !t.Date && strings.Contains(text, "Z") {
		t.zone = utc
	}
	return t
}

// TimeOf parses a date or date-time property of the calendar. p may be nil.
func (c *Calendar) TimeOf(p *contentline.Property) Time {
	return c.timeIn(p.Text(), p.Param("TZID"))
}

func (c *Calendar) timeIn(text, tzid string) Time {
	t := parseTime(text)
	if !t.Date && t.Floating() && tzid != "" {
		t.TZID, t.zone = tzid, c.zone(tzid)
	}
	return t
}

// duration consists of nominal days and exact seconds (RFC 5545, 3.3.6).
type duration struct{ days, seconds int64 }

var durationSyntax = lazyregexp.New(
	`^([+-]?)P(?:(\d{1,4})W)?(?:(\d{1,5})D)?T?(?:(\d{1,6})H)?(?:(\d{1,8})M)?(?:(\d{1,9})S)?$`)

func parseDuration(text string) (duration, bool) {
	match := durationSyntax.FindStringSubmatch(text)
	if match == nil {
		return duration{}, false
	}
	var n [5]int64
	for i := range n {
		n[i], _ = strconv.ParseInt(match[1]+match[i+2], 10, 64) // a missing part is 0
	}
	return duration{7*n[0] + n[1], 3600*n[2] + 60*n[3] + n[4]}, true
}

// roughly returns the length in seconds, ignoring daylight saving changes.
func (d duration) roughly() int64 { return d.days*86400 + d.seconds }

// between returns the duration from start to end, or zero if end is earlier.
func between(start, end Time) duration {
	if start.Floating() || end.Floating() {
		seconds := max(0, end.Wall.Unix()-start.Wall.Unix())
		return duration{seconds / 86400, seconds % 86400}
	}
	return duration{seconds: max(0, end.In(time.UTC).Unix()-start.In(time.UTC).Unix())}
}

// plus adds seconds to t. The count may exceed the range of time.Duration.
func plus(t time.Time, seconds int64) time.Time {
	return time.Unix(t.Unix()+seconds, 0).In(t.Location())
}

func (t Time) add(d duration) Time {
	if t.Floating() {
		return t.withWall(plus(t.Wall, d.roughly()))
	}
	moment := plus(momentIn(t.zone, t.Wall.AddDate(0, 0, int(d.days))), d.seconds)
	if t = t.MovedTo(moment); !t.In(time.UTC).Equal(moment) {
		return At(moment) // only UTC can express the second pass of a repeated hour
	}
	return t
}
