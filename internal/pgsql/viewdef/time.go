package viewdef

import (
	"regexp"
	"slices"
	"time"

	"trivet/pgsql/syntax"
)

// maxOffset limits the distance of any time zone from UTC.
const maxOffset = 15 * time.Hour

// ProbeZone is a time zone that nobody uses. A value that depends on the zone differs in it from the value
// in any real one.
var ProbeZone = time.FixedZone("", 7)

var storedTime = regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\d`)

// times returns the times in the stored form of a value, which may be an array or a row.
func times(value string) (all []time.Time) {
	for _, text := range storedTime.FindAllString(value, -1) {
		if at, err := time.Parse(time.DateTime, text); err == nil {
			all = append(all, at)
		}
	}
	return all
}

// timesIn returns the different times in the string constants of SQL.
func timesIn(sql string) (all []time.Time) {
	for t := range syntax.Scan(sql) {
		if t.Kind == syntax.String {
			all = append(all, times(t.Value())...)
		}
	}

	slices.SortFunc(all, time.Time.Compare)
	return slices.Compact(all)
}

// LocalTimes returns the clock readings in a literal that have no zone. Its arguments are the literal's stored
// forms when it is read in UTC and in [ProbeZone].
func LocalTimes(inUTC, probed string) []time.Time {
	absolute := times(probed)
	return slices.DeleteFunc(times(inUTC), func(at time.Time) bool { return slices.Contains(absolute, at) })
}

// Probe describes all time literals of a source.
type Probe struct {
	Local []time.Time // see [LocalTimes]
	SQL   string      // the translation in [ProbeZone]
}

// Zone returns the offset with which a local time of the source was stored, or nil if that is uncertain. It
// calls probe only if several stored times are near.
func (s *Stored) Zone(local time.Time, probe func() Probe) *time.Location {
	var offsets []time.Duration
	for _, stored := range near(s.times(), local, maxOffset) {
		offsets = append(offsets, local.Sub(stored))
	}

	if len(offsets) > 1 {
		p := probe()
		others := timesIn(p.SQL)
		converted := slices.DeleteFunc(near(s.times(), local, maxOffset), func(at time.Time) bool {
			return slices.Contains(others, at)
		})

		offsets = slices.DeleteFunc(offsets, func(offset time.Duration) bool {
			return !s.explains(offset, near(p.Local, local, 2*maxOffset), converted)
		})
	}

	if len(offsets) != 1 {
		return nil
	}
	return time.FixedZone("", int(offsets[0].Seconds()))
}

// explains reports whether an offset turns each local time into a stored one, and yields all converted ones.
func (s *Stored) explains(offset time.Duration, local, converted []time.Time) bool {
	isMissing := func(at time.Time) bool { return !slices.Contains(s.times(), at.Add(-offset)) }
	isUnexplained := func(at time.Time) bool { return !slices.Contains(local, at.Add(offset)) }
	return !slices.ContainsFunc(local, isMissing) && !slices.ContainsFunc(converted, isUnexplained)
}

func near(all []time.Time, at time.Time, distance time.Duration) []time.Time {
	return slices.DeleteFunc(slices.Clone(all), func(other time.Time) bool { return other.Sub(at).Abs() > distance })
}
