package pgwire

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// timeZone caches the location of the setting TimeZone.
type timeZone struct {
	name     string
	location *time.Location
	reported string // the name last sent to the client
}

var universalZones = syntax.NewKeywords("UTC GMT Etc/UTC Etc/GMT <+00>-00")

func (s *session) zoneName() string { return cmp.Or(s.settings["timezone"], "UTC") }

// zone returns the session's time zone, or nil for UTC.
func (s *session) zone() *time.Location {
	z := &s.timeZone
	if name := s.zoneName(); name != z.name {
		z.name = name
		z.location = nil
		if !universalZones.Has(name) {
			z.location, _ = types.NamedZone(name) // it was checked when it was set
		}
	}
	return z.location
}

// Zone implements [ddl.Database].
func (e *executor) Zone() *time.Location { return e.session.zone() }

// reportZone tells the client of a change (ParameterStatus).
func (s *session) reportZone() {
	if name := s.zoneName(); name != s.timeZone.reported {
		s.timeZone.reported = name
		s.send(&pgproto3.ParameterStatus{Name: "TimeZone", Value: name})
	}
}

// zoneSetting returns the zone name for a value of the setting TimeZone. Positive hours and
// intervals are east of UTC.
func (s *session) zoneSetting(value string) (string, error) {
	lower := strings.ToLower(value)
	hours, err := strconv.ParseFloat(strings.ReplaceAll(value, " ", ""), 64)
	if text, ok := strings.CutPrefix(lower, "interval "); ok {
		var span types.Span
		span, err = types.ParseSpan(strings.TrimSuffix(text, " hour to minute"))
		hours = float64(span.Length()) / 3600e6
	}

	switch {
	case lower == "default", lower == "local", lower == "":
		return cmp.Or(s.initialSettings["timezone"], "UTC"), nil
	case lower == "utc", lower == "gmt":
		return strings.ToUpper(value), nil
	case err == nil && math.Abs(hours) < 24:
		east := types.Offset(time.Time{}.In(time.FixedZone("", int(math.Round(hours*3600)))))
		value = "<" + east + ">" + strings.NewReplacer("+", "-", "-", "+").Replace(east)
	}

	_, err = types.NamedZone(value)
	return value, err
}

// openZone applies the time zone from the StartupMessage. Drivers send their machine's zone
// automatically, so an unknown zone is not an error: the session uses and reports UTC.
func (s *session) openZone() {
	name, err := s.zoneSetting(s.settings["timezone"])
	if err != nil {
		name = "UTC"
	}
	s.settings["timezone"], s.timeZone.reported = name, name
}
