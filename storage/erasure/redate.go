package erasure

import (
	"context"
	"time"

	"trivet/storage/engine"
)

// redateFrom is how far in the future a deletion must be dated to count as a wrong clock's.
const redateFrom = 24 * time.Hour

type redate struct {
	After int64 `cbor:"1,keyasint"` // Unix milliseconds
}

func (s *Store) housekeep(ctx context.Context, _ bool) error {
	if err := s.redate(ctx); err != nil {
		return err
	}
	return s.advance(ctx)
}

// redate gives the current time to what was deleted under a clock far ahead. One such body would
// otherwise hold up all erasures until its time has come.
func (s *Store) redate(ctx context.Context) error {
	if !s.engine.MayExpire() {
		return nil
	}
	b := redate{s.engine.Now().Add(redateFrom).UnixMilli()}
	ahead, err := engine.List(ctx, s.engine, `SELECT 1 FROM message WHERE refs = 0 AND unreferenced > ?1
		UNION ALL SELECT 1 FROM erasure WHERE collected = 0 AND released > ?1 LIMIT 1`, engine.FirstInteger, b.After)
	if len(ahead) == 0 {
		return err
	}
	return s.engine.Decide(ctx, kindRedate, b)
}

func applyRedate(t *engine.Tx, b redate) (any, error) {
	return nil, t.ExecAll([]string{
		"UPDATE message SET unreferenced = ?2 WHERE refs = 0 AND unreferenced > ?1",
		"UPDATE erasure SET released = 0 WHERE collected = 0 AND released > ?1", // advance dates it again
	}, b.After, t.At)
}
