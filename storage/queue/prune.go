package queue

import (
	"context"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
)

// forgetQueue is the command that deletes old traces and old possible duplicates.
type forgetQueue struct {
	Before int64 `cbor:"1,keyasint"` // delete earlier traces; Unix milliseconds
	// Through deletes traces up to this ID regardless of age.
	Through int64 `cbor:"2,keyasint,omitempty"`
	// Doubtful deletes finished possible duplicates that were last attempted before this time.
	Doubtful int64 `cbor:"3,keyasint"`
}

// DoubtfulAge is how long a finished recipient stays listed as a possible duplicate.
const DoubtfulAge = 7 * 24 * time.Hour

// pruneQueue deletes the traces beyond MaxTrails and, if the clock is trusted, expired traces and
// possible duplicates.
func (s *Store) pruneQueue(ctx context.Context, trusted bool) error {
	now := s.engine.Now()
	b := forgetQueue{Before: now.Add(-TrailAge).UnixMilli(),
		Doubtful: now.Add(-DoubtfulAge).UnixMilli()}
	if !trusted {
		b.Before, b.Doubtful = 0, 0
	}

	for {
		n := 0
		err := s.engine.Read(ctx, func(c *engine.Conn) error {
			_, err := c.Row("SELECT id FROM trail ORDER BY id DESC LIMIT 1 OFFSET ?",
				func(st *sqlite.Stmt) { b.Through = st.ColumnInt64(0) }, MaxTrails)
			if err != nil {
				return err
			}

			_, err = c.Row(`SELECT (SELECT count(*) FROM (SELECT at, id FROM trail
				ORDER BY id LIMIT 1) WHERE at < ?1 OR id <= ?2)
				+ (SELECT count(*) FROM queue_recipient WHERE doubtful <> 0 AND state >= 3
				AND notice = 0 AND attempted < ?3)`,
				func(st *sqlite.Stmt) { n = st.ColumnInt(0) }, b.Before, b.Through, b.Doubtful)
			return err
		})
		if err != nil || n == 0 {
			return engine.ReadError("find old delivery traces", err)
		}
		if err := s.engine.Decide(ctx, kindForgetQueue, b); err != nil {
			return err
		}
	}
}

// applyForgetQueue deletes up to maxPrunedTrails of the oldest traces with their events, and up to as
// many finished recipients that were listed as possible duplicates.
func applyForgetQueue(t *engine.Tx, b forgetQueue) (any, error) {
	type old struct {
		id        int64
		addresses []string
	}

	var gone []old
	err := t.DB.Rows(`SELECT id, at, concat_ws(char(10), sender, origin, on_for, delivered, queued,
		sent_to) FROM trail ORDER BY id LIMIT ?`, func(st *sqlite.Stmt) bool {
		if st.ColumnInt64(1) >= b.Before && st.ColumnInt64(0) > b.Through {
			return false
		}
		gone = append(gone, old{st.ColumnInt64(0), strings.Split(st.ColumnText(2), "\n")})
		return true
	}, maxPrunedTrails)
	if err != nil {
		return nil, err
	}

	for _, g := range gone {
		for _, address := range trailAddresses(g.addresses) {
			if _, err := t.DB.Exec("DELETE FROM trail_address WHERE address = ? AND trail = ?",
				address, g.id); err != nil {
				return nil, err
			}
		}

		for _, sql := range []string{"DELETE FROM event WHERE trail = ?",
			"DELETE FROM trail_account WHERE trail = ?", "DELETE FROM trail WHERE id = ?"} {
			if _, err := t.DB.Exec(sql, g.id); err != nil {
				return nil, err
			}
		}
	}
	return nil, forgetDoubtful(t, b.Doubtful)
}

// forgetDoubtful removes finished recipients from the list of possible duplicates.
func forgetDoubtful(t *engine.Tx, before int64) error {
	messages, err := t.DB.Integers(`DELETE FROM queue_recipient WHERE id IN (SELECT id FROM queue_recipient
		WHERE doubtful <> 0 AND state >= 3
		AND notice = 0 AND attempted < ? ORDER BY id LIMIT ?) RETURNING queue_id`, before, maxPrunedTrails)
	if err != nil {
		return err
	}
	return dropEmptyMessages(t, messages)
}
