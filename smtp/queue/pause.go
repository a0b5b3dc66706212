package queue

import (
	"slices"
	"time"

	"trivet/storage"
)

const (
	// maxPauseStep is the step of retryIntervals at which pauses stop growing.
	maxPauseStep = 3
	// precedence is the time between two classes of messages that wait for the end of a pause.
	precedence = pollEvery
)

// pause keeps mail from a destination that goes on asking for less, although it gets less. Its times are
// those of Config.Now.
type pause struct {
	reply   reply
	senders []string // whose messages were refused; a single one waits alone
	step    int      // in retryIntervals, which pauses in a row follow as a refused message does

	began time.Time // at the last refusal
	quiet time.Time // newer mail may be tried from then on
	end   time.Time
}

// covers reports whether a sender's mail waits.
func (p *pause) covers(sender string) bool { return len(p.senders) > 1 || p.senders[0] == sender }

// until returns the end of the pause for a message, and when it is due again. Other senders go first, and then
// the messages that were never tried.
func (p *pause) until(m storage.QueueMessage, r storage.QueueRecipient) (end, due time.Time) {
	end = p.end
	if r.Attempts == 0 && m.Created.After(p.began) {
		end = p.quiet
	}

	due = end
	if slices.Contains(p.senders, senderOf(m)) {
		due = due.Add(precedence)
	}
	if r.Attempts > 0 {
		due = due.Add(2 * precedence)
	}
	return end, due
}

func pauseKey(r *route) string { return "pause " + r.paceKey() }

// lastPause returns the running or a recent pause of a route, or nil. An administrator's retry ends it.
func (q *Queue) lastPause(r *route, now time.Time) *pause {
	h, found := q.hints.get(pauseKey(r), now)
	if !found || h.retries != q.hints.retries() {
		return nil
	}
	return h.pause
}

// beginPause starts or renews the pause for some senders, after a reply that asks for less.
func (q *Queue) beginPause(r *route, senders []string, response reply) {
	now := q.cfg.Now()
	p := &pause{senders: senders, began: now, quiet: now.Add(q.cfg.Limits.DestinationPause), end: now.Add(retryIntervals[0]),
		reply: localReply(451, "4.4.5", "not tried, because the server has asked for less mail: %s", response)}

	switch last := q.lastPause(r, now); {
	case last == nil:
	case last.end.After(now):
		p.step, p.end = last.step, last.end
		for _, sender := range last.senders {
			p.senders = withSender(p.senders, sender)
		}
	default:
		p.step = min(last.step+1, maxPauseStep)
		p.end = now.Add(retryIntervals[p.step])
	}

	if p.quiet.After(p.end) {
		p.end = p.quiet
	}
	q.hints.put(pauseKey(r), hint{until: p.end.Add(throttleAge), retries: q.hints.retries(), pause: p})
}

// withSender adds to a list of refused senders, without changing it. Of many, the first are enough.
func withSender(senders []string, sender string) []string {
	if slices.Contains(senders, sender) || len(senders) >= 4*maxComplaints {
		return senders
	}
	return append(slices.Clip(senders), sender)
}

// endPause forgets a pause, if the destination has accepted a message that it covers.
func (w *worker) endPause(accepted storage.QueueMessage) {
	if p := w.q.lastPause(w.route, w.q.cfg.Now()); p != nil && p.covers(senderOf(accepted)) {
		w.q.hints.forget(pauseKey(w.route))
	}
}

// putOff returns the results for recipients who must wait for the end of a pause, or nil. They keep their
// step of the schedule, until their message is so old that its sender must be warned.
func (w *worker) putOff(m storage.QueueMessage, recipients []storage.QueueRecipient, now time.Time) []storage.QueueResult {
	p := w.q.lastPause(w.route, now)
	if p == nil || !p.covers(senderOf(m)) {
		return nil
	}

	end, due := p.until(m, recipients[0])
	switch limits := w.q.cfg.Limits; {
	case !end.After(now):
		return nil
	case now.Sub(m.Created) >= min(limits.Delay, limits.Expire):
		return w.replyAll(recipients, p.reply)
	}

	results := releaseAll(recipients, due)
	for i := range results {
		results[i].Reply = p.reply.String()
	}
	return results
}
