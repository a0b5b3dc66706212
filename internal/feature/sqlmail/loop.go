package sqlmail

import (
	"context"
	"crypto/sha256"
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/inbound"
	"trivet/internal/pgsql/dialect"
	"trivet/storage"
)

// How many messages of one sender a trigger may answer. Not every program marks its mail as automatic,
// or as a reply, so all messages count.
const (
	maxAutomatic = 3 // in an hour
	maxHourly    = 20
	maxDaily     = 100 // ends a slow loop
)

// maxCounted bounds the memory of a tally.
const maxCounted = 100_000

// loopGuard counts each sender's messages.
// The counts are in memory, so they begin again after a restart or a failover.
type loopGuard struct {
	automatic, hourly, daily tally
	newest                   int64 // the last arrival counted, so that retries are not
}

// suspects counts a message, and reports whether answering it may continue a mail loop.
func (g *loopGuard) suspects(arrival int64, m *inbound.Message, now time.Time) bool {
	n := 0
	if arrival > g.newest {
		g.newest = arrival
		n = 1
	}
	hourly := g.hourly.add(m, n, now, time.Hour)
	daily := g.daily.add(m, n, now, 24*time.Hour)
	return m.Automatic && g.automatic.add(m, n, now, time.Hour) > maxAutomatic || hourly > maxHourly || daily > maxDaily
}

// tally counts messages by sender, for a period.
type tally struct {
	began  time.Time
	counts map[[sha256.Size]byte]int
}

// add adds n to the count for a message's sender, and returns the sum. A ticket system may vary From or
// Reply-To, so each is counted. A contact form has one From for all customers, so that is counted for
// each domain of Reply-To.
func (t *tally) add(m *inbound.Message, n int, now time.Time, period time.Duration) (sum int) {
	if now.Sub(t.began).Abs() > period || len(t.counts) > maxCounted {
		t.began, t.counts = now, map[[sha256.Size]byte]int{}
	}
	for _, sender := range []string{withoutDetail(m.ReplyTo), withoutDetail(m.From) + " " + textutil.DomainOf(m.ReplyTo)} {
		key := sha256.Sum256([]byte(sender))
		t.counts[key] += n
		sum = max(sum, t.counts[key])
	}
	return sum
}

func withoutDetail(address string) string {
	if user, _, found := strings.Cut(address, "+"); found && user != "" {
		return user + "@" + textutil.DomainOf(address)
	}
	return address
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
