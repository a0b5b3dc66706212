package collection

import (
	"context"
	"slices"
	"time"

	"trivet/storage/engine"
)

// settingDoubtfulAlarms holds the latest time, in RFC 3339, to which a doubtful clock has advanced an
// alarm. A clock that is ahead passes over all reminders up to its time.
const settingDoubtfulAlarms = "alarms.doubtful"

const rearmBatch = 1000 // alarms in a command

func (s *Store) housekeep(ctx context.Context, clockTrusted bool) error {
	if err := s.prune(ctx, clockTrusted); err != nil {
		return err
	}
	return s.rearm(ctx)
}

// doubtfulUntil returns the value of settingDoubtfulAlarms, or the zero time.
func (s *Store) doubtfulUntil(ctx context.Context) (time.Time, error) {
	value, err := s.engine.Setting(ctx, settingDoubtfulAlarms)
	switch {
	case engine.KindOf(err) == engine.KindNotFound:
		return time.Time{}, nil
	case err != nil:
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339, string(value))
}

func (s *Store) setDoubtfulUntil(ctx context.Context, t time.Time) error {
	return s.engine.SetSetting(ctx, settingDoubtfulAlarms, []byte(t.UTC().Format(time.RFC3339)))
}

// noteDoubt records the time if the clock is in doubt. It must precede each advance of alarms.
func (s *Store) noteDoubt(ctx context.Context) error {
	if s.engine.MayExpire() {
		return nil
	}
	now := s.engine.Now()
	if until, err := s.doubtfulUntil(ctx); err != nil || until.After(now) {
		return err
	}
	return s.setDoubtfulUntil(ctx, now)
}

// rearm makes all coming events and tasks due for a check, once a doubtful clock has proved to be ahead.
func (s *Store) rearm(ctx context.Context) error {
	now := s.engine.Now()
	until, err := s.doubtfulUntil(ctx)
	if err != nil || !until.After(now) || !s.engine.MayExpire() {
		return err
	}
	alarms, err := readAll(ctx, s, scanAlarm, `SELECT c.account_id, c.id, o.name, o.etag, ?1
		FROM collection c CROSS JOIN collection_object o ON o.collection_id = c.id
		WHERE c.kind <> ?2 AND c.source = '' AND (o.alarm > ?1 OR o.alarm = 0 AND o.last >= ?1)`,
		now.Unix(), int64(Cards))
	if err != nil {
		return err
	}
	for batch := range slices.Chunk(alarms, rearmBatch) {
		if err := s.engine.Decide(ctx, kindSetAlarms, batch); err != nil {
			return err
		}
	}
	return s.setDoubtfulUntil(ctx, time.Time{})
}
