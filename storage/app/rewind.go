package app

import (
	"context"
	"time"

	"trivet/storage/engine"
)

// rewindFrom is how far in the future a schedule's last run must be to count as a wrong clock's.
// After a smaller correction the schedule waits, so that no run is repeated.
const rewindFrom = 24 * time.Hour

type rewind struct {
	After int64 `cbor:"1,keyasint"` // Unix milliseconds
}

// rewind lets the schedules that ran under a clock far ahead continue from now.
func (s *Store) rewind(ctx context.Context, _ bool) error {
	if !s.engine.MayExpire() {
		return nil
	}
	b := rewind{s.engine.Now().Add(rewindFrom).UnixMilli()}
	ahead, err := engine.List(ctx, s.engine, "SELECT 1 FROM app_schedule WHERE last > ? LIMIT 1", engine.FirstInteger, b.After)
	if len(ahead) == 0 {
		return err
	}
	return s.engine.Decide(ctx, kindRewind, b)
}

func applyRewind(t *engine.Tx, b rewind) (any, error) {
	_, err := t.DB.Exec("UPDATE app_schedule SET last = ? WHERE last > ?", t.At, b.After)
	return nil, err
}
