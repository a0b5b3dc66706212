package groupware

import (
	"context"
	"time"

	"trivet/storage/collection"
)

// The time of an object's next reminder is stored, and the rules of its zone may change afterwards, or differ on the
// node that stored it. A reminder for 09:00 in Vancouver that is stored as 17:00 UTC would be missed at 16:00. So the
// leader computes each such time again during the hours before it. The other stored times have a day to spare.

const (
	zoneCheckInterval = 10 * time.Minute
	// largestMove covers new rules, and a calendar without a zone whose alarms were stored under UTC.
	largestMove = 14 * time.Hour
	// soonestMoved leaves out the objects that were made due for a check, whose time is no reminder's.
	soonestMoved = time.Minute
)

// followZones moves the coming alarms that today's rules make earlier. One that is later needs nothing: the check at
// the stored time finds no reminder, and stores the right time.
func (s *Service) followZones(ctx context.Context) error {
	now := s.cfg.Now()
	if now.Sub(time.Unix(s.zonesChecked.Load(), 0)).Abs() < zoneCheckInterval {
		return nil
	}

	coming, err := s.store.AlarmsBetween(ctx, now.Add(soonestMoved), now.Add(largestMove+2*zoneCheckInterval))
	if err != nil {
		return err
	}

	var moved []collection.Alarm
	for _, alarm := range coming {
		stored := alarm.At
		err := s.contained(func() error { return s.moveAlarm(ctx, &alarm, now) })
		if err != nil && !permanent(err) { // the reminder itself reports the others
			return err
		}
		if alarm.At != stored {
			moved = append(moved, alarm)
		}
	}

	if err := s.store.SetAlarms(ctx, moved); err != nil {
		return err
	}
	s.zonesChecked.Store(now.Unix())
	return nil
}

// moveAlarm sets an alarm to the first reminder shortly before it that is still to come, or else to the last one. The
// earlier ones may have been sent.
func (s *Service) moveAlarm(ctx context.Context, alarm *collection.Alarm, now time.Time) error {
	c, err := s.store.Get(ctx, alarm.Owner, alarm.Collection)
	if err != nil {
		return err
	}
	o, err := s.store.Find(ctx, c.ID, named(alarm.Name))
	if err != nil || o.ETag != alarm.ETag {
		return err
	}

	stored := time.Unix(alarm.At, 0).In(Zone(c))
	near := Parsed(o).Reminders(stored.Add(-largestMove), stored.Add(time.Second))
	if len(near) == 0 || near[len(near)-1].At.Equal(stored) {
		return nil
	}

	for _, r := range near {
		if alarm.At = r.At.Unix(); !r.At.Before(now) {
			break
		}
	}
	return nil
}
