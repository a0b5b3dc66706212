package sqlmail

import (
	"context"
	"time"

	"trivet/internal/mail/inbound"
	"trivet/internal/pgsql/dialect"
	"trivet/storage"
)

// How many messages of one sender in an hour a trigger may answer.
const (
	maxAutomatic = 3
	maxReplies   = 20 // some programs do not mark their replies as automatic
)

// loopGuard counts each sender's automatic messages and replies in the current hour.
type loopGuard struct {
	hour   time.Time
	counts map[string]int
	newest int64 // the last arrival counted, so that retries are not
}

// suspects counts a message, and reports whether answering it may continue a mail loop.
func (g *loopGuard) suspects(arrival int64, m *inbound.Message, now time.Time) bool {
	if !m.Automatic && len(m.References) == 0 {
		return false
	}
	if now.Sub(g.hour).Abs() > time.Hour || len(g.counts) > 10_000 {
		g.hour, g.counts = now, map[string]int{}
	}
	if arrival > g.newest {
		g.newest = arrival
		g.counts[m.From]++
	}
	return g.counts[m.From] > maxReplies || m.Automatic && g.counts[m.From] > maxAutomatic
}

// holdingAnswers extends a transaction so that it holds the rows for some addresses which it adds to
// mail_outbox. It becomes serializable, to see no rows of others, and notes the highest earlier id in a
// second row of mail_inbox_cursor.
func (s session) holdingAnswers(
	ctx context.Context, inner []storage.SQLStatement, addresses ...string,
) (steps []storage.SQLStatement, _ error) {
	if present, err := s.definition(ctx, "mail_outbox"); present == "" {
		return inner, err
	}
	if dialect.Translates(s.SQLSession) {
		steps = append(steps, statement("SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"))
	}
	steps = append(steps, statement(`INSERT INTO mail_inbox_cursor (id, last_id, delivery)
		SELECT 2, coalesce(max(id), 0), '' FROM mail_outbox`))
	steps = append(steps, inner...)
	for _, address := range addresses {
		steps = append(steps, statement(`UPDATE mail_outbox SET state = 'held', reply = 'possible mail loop'
			WHERE id > (SELECT c.last_id FROM mail_inbox_cursor c WHERE c.id = 2) AND state = 'pending'
			AND (lower(recipient) = ? OR replace(lower(recipient), ?, '') <> lower(recipient))`,
			address, "<"+address+">"))
	}
	return append(steps, statement("DELETE FROM mail_inbox_cursor WHERE id = 2")), nil
}
