package queue

import (
	"fmt"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

const (
	// maxBooking is how far ahead turns are booked. Further mail asks again after that time.
	maxBooking = 5 * time.Minute
	// A turn lapses after lateTurns more, or as many polls. So no backlog forms in front of a new sender.
	lateTurns = 3
)

// bookTurn returns when a message may go to a limited destination, and whether it must be put back until then.
//
// Each sender's messages are spread out at the destination's pace. Few of a large mailing are therefore due
// at any time, and another sender's message has only those before it.
func (w *worker) bookTurn(m storage.QueueMessage, first storage.QueueRecipient) (turn time.Time, later bool) {
	q := w.q
	spacing := q.spacing(w.route)
	if spacing == 0 {
		return turn, false
	}

	now := q.cfg.Now()
	booking := fmt.Sprint("turn ", first.ID)
	if q.hints.paused(booking, now) {
		return turn, false
	}

	turn, booked := q.hints.book("turns "+senderOf(m)+" "+w.route.paceKey(), w.leasedAt, spacing)
	if !turn.After(w.leasedAt) {
		return turn, false
	}
	if booked {
		q.hints.pause(booking, turn.Add(lateTurns*max(spacing, pollEvery)))
	}
	return turn, true
}

// spacing returns the time that a message takes of a limited destination, and 0 for any other.
func (q *Queue) spacing(r *route) time.Duration {
	spacing := r.interval()
	q.paces.update(r, func(p *pace) {
		spacing = max(spacing, p.interval)
		if r.relay != nil && r.relay.Connections > 0 {
			spacing = max(spacing, p.took/time.Duration(r.relay.Connections))
		}
	})
	return spacing
}

// senderOf names who takes turns: an account, or a domain for all that it forwards.
func senderOf(m storage.QueueMessage) string {
	if m.Account != 0 {
		return fmt.Sprint(m.Account)
	}
	return textutil.DomainOf(m.Sender)
}
