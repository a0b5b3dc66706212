package querymail

import (
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"trivet/internal/base/tz"
)

// everyHour has the bits of a cron schedule that runs in all hours.
const everyHour = 1<<24 - 1

// next returns the first time of a cron schedule after now. When the clocks change, a time of day that
// is repeated counts once, and one that is skipped comes that much later.
func next(expression, zoneName string, now time.Time) (time.Time, error) {
	zone, err := tz.Load(zoneName)
	if err != nil || zone == time.Local {
		return time.Time{}, invalid("unknown time zone %.60q; give one such as Europe/Berlin", zoneName)
	}
	parsed, _ := cron.ParseStandard("TZ=UTC " + strings.TrimSpace(expression))
	schedule, ok := parsed.(*cron.SpecSchedule)
	if !ok || len(expression) > 200 || schedule.Next(now).IsZero() {
		return time.Time{}, invalid("%.60q is no schedule, or is never due; write one such as '0 7 * * MON'", expression)
	}
	if schedule.Hour&everyHour == everyHour {
		schedule.Location = zone
		return schedule.Next(now), nil
	}
	at := now
	for wall := rezoned(now.In(zone), time.UTC); !at.After(now) && !wall.IsZero(); {
		wall = schedule.Next(wall)
		at = rezoned(wall, zone)
		at = at.Add(max(wall.Sub(rezoned(at, time.UTC)), 0))
	}
	return at, nil
}

// ruleShifts are the amounts by which new rules may move the clocks of a zone, the likeliest first.
var ruleShifts = []time.Duration{time.Hour, 2 * time.Hour, 30 * time.Minute, tz.LargestChange, 15 * time.Minute, 45 * time.Minute}

// NextRun returns when a schedule runs next by this node's rules for its zone, in Unix milliseconds, or 0 if it is
// paused.
//
// Its Due may come from other rules. If Morocco turns its clocks back for good, 07:00 is stored as 06:00 UTC, and now
// means 07:00 UTC. The stored value is never corrected: it identifies the run, so that nodes with different rules
// cannot both make it.
func NextRun(s Schedule) int64 {
	due := time.UnixMilli(s.Due)
	if at, err := next(s.Cron, s.Zone, due.Add(-time.Second)); s.Due == 0 || err != nil || at.Equal(due) {
		return s.Due
	}

	near := timesNear(s, due)
	if slices.Contains(near, s.Due) { // a time that the clocks skip
		return s.Due
	}

	for _, shift := range ruleShifts {
		earlier, later := due.Add(-shift).UnixMilli(), due.Add(shift).UnixMilli()
		isEarlier, isLater := slices.Contains(near, earlier), slices.Contains(near, later)

		// For "0 7,9 * * *", 08:00 may be either. If it is the second, the first has run at 06:00.
		if isLater && (!isEarlier || s.Ran >= earlier-shift.Milliseconds()) {
			return later
		}
		if isEarlier {
			return earlier
		}
	}
	return s.Due
}

// timesNear returns the times of a valid schedule that new rules could have moved to due, in Unix milliseconds.
func timesNear(s Schedule, due time.Time) (near []int64) {
	for at := due.Add(-tz.LargestChange - time.Second); ; {
		following, err := next(s.Cron, s.Zone, at)
		if err != nil || !following.After(at) || following.Sub(due) > tz.LargestChange {
			return near
		}

		at = following
		near = append(near, at.UnixMilli())
	}
}

// rezoned returns the time at which the clocks of zone show what those of t's own zone show at t.
func rezoned(t time.Time, zone *time.Location) time.Time {
	return time.Date(t.Year(), t.Month(), t.Day(), t.Hour(), t.Minute(), t.Second(), 0, zone)
}
