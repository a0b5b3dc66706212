package queue

import (
	"context"
	"time"

	"trivet/storage/engine"
)

// strandedAfter is far more than any delay between two attempts.
const strandedAfter = 48 * time.Hour

func (s *Store) housekeep(ctx context.Context, clockTrusted bool) error {
	if err := s.pruneQueue(ctx, clockTrusted); err != nil {
		return err
	}
	return s.retryStranded(ctx)
}

// retryStranded retries the recipients that were queued or deferred by a clock far ahead. They
// would otherwise wait until that time has really come.
func (s *Store) retryStranded(ctx context.Context) error {
	stranded, err := engine.List(ctx, s.engine, "SELECT id FROM queue_recipient WHERE state = 0 AND next > ? LIMIT ?",
		engine.FirstInteger, s.engine.Now().Add(strandedAfter).UnixMilli(), maxQueueChange)
	if err != nil {
		return err
	}

	_, err = s.ChangeQueue(ctx, QueueRetry, stranded)
	return err
}
