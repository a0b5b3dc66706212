package queue

import (
	"context"
	"errors"
	"slices"
	"time"

	"trivet/internal/base/work"
	"trivet/storage"
)

// leaseSize is the number of recipients that a worker leases at once. If the node dies, up to this
// many per worker are listed as possible duplicates.
const leaseSize = 50

// work delivers a destination's due mail.
func (q *Queue) work(ctx context.Context, domain string) {
	w := &worker{q: q, ctx: ctx, domain: domain, messages: map[int64]storage.QueueMessage{}, legs: map[routeOptions]*leg{}}
	defer w.markStarted()
	var err error
	if w.senders, err = q.cfg.Store.SenderRoutes(ctx); err != nil {
		if ctx.Err() == nil {
			q.log.Warn("cannot read routes", "error", err)
		}
		return
	}
	if len(w.senders) == 0 { // common case: resolve the only route before leasing
		w.leg = w.legOf(routeOptions{})
		if ctx.Err() != nil {
			return
		}
		if w.leg.busy {
			q.memory.pause("busy "+domain, q.cfg.Now().Add(busyPause))
			return
		}
	}
	w.run()
	w.finish()
}

// worker delivers mail to one destination.
type worker struct {
	q        *Queue
	ctx      context.Context
	domain   string
	senders  map[string]bool // domains whose senders have routes of their own
	legs     map[routeOptions]*leg
	*leg     // route of the current message
	leased   bool
	over     bool                           // stop and leave the rest to other workers
	messages map[int64]storage.QueueMessage // messages of the current lease
}

// markStarted tells the scheduler, once, that the first lease request is finished.
func (w *worker) markStarted() {
	if !w.leased {
		w.leased = true
		w.q.slots.started(w.domain)
	}
}

// lease returns up to most newly leased recipients, grouped by message.
func (w *worker) lease(most int) []storage.QueueRecipient {
	defer w.markStarted()
	if w.ctx.Err() != nil || !w.q.cfg.Healthy() {
		return nil
	}
	if n, err := w.q.cfg.Store.QueueBacklog(w.ctx, w.domain, w.q.cfg.Now(), 1); err == nil && n == 0 {
		return nil
	}
	recipients, err := w.q.leaseFor(w.ctx, w.domain, most)
	if err != nil {
		if w.ctx.Err() == nil {
			w.q.log.Warn("cannot lease recipients", "domain", w.domain, "error", err)
			work.Sleep(w.ctx, pollEvery)
		}
		return nil
	}
	clear(w.messages)
	return recipients
}

// run sends until nothing is due or MessagesPerConnection is reached.
func (w *worker) run() {
	for rounds := 0; !w.over && rounds < w.q.cfg.Limits.MessagesPerConnection; {
		most := leaseSize
		if w.leg != nil && w.refusal != nil {
			most, rounds = storage.MaxLeased, 0 // no route: refuse all due recipients in bulk
		}
		recipients := w.lease(most)
		if len(recipients) == 0 {
			return
		}
		token := recipients[0].Lease
		var recorded []<-chan struct{}
		var results []storage.QueueResult
		for len(recipients) > 0 {
			n := sameMessage(recipients, w.together(recipients[0]))
			some, tried := w.send(recipients[:n])
			results = append(results, some...)
			recipients = recipients[n:]
			rounds++
			if tried || len(recipients) == 0 { // record a remote server's acceptance at once
				recorded = append(recorded, w.q.record(results))
				results = nil
			}
		}
		for _, done := range recorded {
			<-done
		}
		w.q.holders.add(token, -1)
		w.q.awake()
	}
}

// sameMessage counts the leading recipients that share a message, up to most.
func sameMessage(recipients []storage.QueueRecipient, most int) int {
	n := 1
	for n < len(recipients) && n < most && recipients[n].QueueID == recipients[0].QueueID &&
		recipients[n].Mailbox() == recipients[0].Mailbox() {
		n++
	}
	return n
}

// message returns a queued message, cached for the current lease.
func (w *worker) message(id int64) (storage.QueueMessage, error) {
	if m, ok := w.messages[id]; ok {
		return m, nil
	}
	m, err := w.q.cfg.Store.QueueMessage(context.WithoutCancel(w.ctx), id)
	if err == nil {
		w.messages[id] = m
	}
	return m, err
}

// result converts a reply into the result to record and notifies the observer.
func (w *worker) result(r storage.QueueRecipient, remote string, response reply) storage.QueueResult {
	now := w.q.cfg.Now()
	m, err := w.message(r.QueueID)
	if err != nil {
		return released(r, now)
	}
	result := w.q.settle(m, r, remote, response, now)
	w.q.cfg.Observer.Result(outcomeNames[result.Outcome])
	if end := endOf(m, result); end != "" {
		w.q.cfg.Ended(end, 1)
	}
	return result
}

var outcomeNames = [...]string{"released", "sent", "deferred", "failed"}

// released returns the result that releases a recipient without an attempt.
func released(r storage.QueueRecipient, now time.Time) storage.QueueResult {
	return storage.QueueResult{Recipient: r.ID, Token: r.Lease, Outcome: storage.OutcomeReleased, At: now.UnixMilli(), Next: now.UnixMilli()}
}

// send delivers one message to recipients. It returns the results to record and whether an SMTP
// transaction was attempted.
func (w *worker) send(recipients []storage.QueueRecipient) (results []storage.QueueResult, tried bool) {
	q := w.q
	now := q.cfg.Now()
	if w.ctx.Err() != nil || q.fence() != nil {
		return releaseAll(recipients, now), false
	}
	m, err := w.message(recipients[0].QueueID)
	if err != nil {
		return releaseAll(recipients, now.Add(pollEvery)), false
	}
	if recipients[0].Mailbox() { // local copies ignore the domain's route
		return w.sendHere(recipients), false
	}
	w.leg = w.legOf(w.routeOptionsOf(m))
	switch {
	case w.ctx.Err() != nil:
		return releaseAll(recipients, now), false
	case w.refusal != nil && w.retries != q.memory.retries():
		w.over = true // an administrator asked for a retry: resolve the route again
		return releaseAll(recipients, now), false
	case w.refusal != nil:
		return w.replyAll(recipients, *w.refusal), false
	case w.busy:
		q.memory.pause("busy "+w.domain, now.Add(busyPause))
		w.over = true
		return releaseAll(recipients, now.Add(busyPause)), false
	case w.route.local:
		return w.sendHere(recipients), false
	}
	t, err := w.transaction(m, recipients)
	if err == nil {
		err = w.connect(t)
	}
	if errors.Is(err, errCrowded) {
		w.over = true
		return releaseAll(recipients, now), false
	}
	if err != nil {
		response := localReply(451, "4.3.0", "%v", err)
		var session *sessionError
		if errors.As(err, &session) {
			response = session.reply
		}
		return w.replyAll(recipients, response), false
	}
	return w.transact(t), true
}

// releaseAll releases recipients without an attempt and schedules them for next.
func releaseAll(recipients []storage.QueueRecipient, next time.Time) []storage.QueueResult {
	results := make([]storage.QueueResult, len(recipients))
	for i, r := range recipients {
		results[i] = released(r, next)
	}
	return results
}

// replyAll gives all recipients the same reply when no transaction took place.
func (w *worker) replyAll(recipients []storage.QueueRecipient, response reply) []storage.QueueResult {
	w.q.log.Info("message not sent", "queue", recipients[0].QueueID, "domain", w.domain,
		"recipients", len(recipients), "reply", response.String())
	results := make([]storage.QueueResult, len(recipients))
	for i, r := range recipients {
		results[i] = w.result(r, "", response)
	}
	return results
}

// transact runs one transaction on the worker's current connection.
func (w *worker) transact(t *transaction) []storage.QueueResult {
	q, c := w.q, w.client
	begun := time.Now()
	c.ends = begun.Add(q.cfg.Limits.Transaction)
	reused := c.messages > 0
	w.fit(t)
	err := c.send(t)
	// If the server closed a reused connection, that says nothing about this message.
	if reused && c.broken && !t.opened {
		c, err = w.repeat(t, c, err)
	}
	if t.refusesReturnPath() {
		t.returnPath = ""
		c, err = w.repeat(t, c, err)
	}
	q.cfg.Observer.Transaction(time.Since(begun))
	now := q.cfg.Now()
	if t.confused || err != nil && !errors.Is(err, errLeaseLost) {
		if !q.memory.quirky(c.host, now) && !c.plain {
			q.memory.quirk(c.host, now)
			t.soften()
		}
		c.broken = true
	}
	results := make([]storage.QueueResult, 0, len(t.recipients))
	again, accepted := t.beyond()
	sent := false
	for i, r := range t.recipients {
		if accepted && again[i] { // RFC 5321 section 4.5.3.1.10: the others go in the next transaction
			results = append(results, released(r, now))
			continue
		}
		result := w.result(r, c.remote+", "+c.assured.String(), t.replies[i])
		result.Doubtful = t.unsure
		if result.Outcome == storage.OutcomeSent {
			sent = true
			if !c.ext.dsn { // RFC 3461 section 5.2.2: the next server will not send a notification
				result.Notice = notice(t.message, r, storage.NotifySuccess, storage.NoticeRelayed)
			}
		}
		results = append(results, result)
	}
	if sent {
		q.memory.pause("proven "+w.domain, now.Add(provenFor))
		q.memory.forget("suspect " + w.domain)
	}
	q.log.Info("message sent", "queue", t.message.ID, "id", t.message.TraceID, "recipients", len(t.recipients), "remote", c.remote,
		"tls", c.assured.String(), "reply", t.replies[0].String(), "took", time.Since(begun))
	if c.broken && w.client != nil {
		w.drop()
	}
	return results
}

// repeat runs a transaction again, on a new connection if the last is broken. If there is none, the
// last attempt and its error stand.
func (w *worker) repeat(t *transaction, last *client, lastErr error) (*client, error) {
	if last.broken {
		w.drop()
		if w.connect(t) != nil {
			return last, lastErr
		}
	}
	c := w.client
	c.ends = last.ends
	t.confused = false
	w.fit(t)
	return c, c.send(t)
}

// soften turns permanent rejections of an advertised extension into temporary failures, so that the
// message is retried without extensions.
func (t *transaction) soften() {
	for i, r := range t.replies {
		if r.permanent() && t.confused {
			t.replies[i] = localReply(451, "4.5.0", "will retry without extensions after: %s", r)
		}
	}
}

// beyond marks the recipients refused only because the transaction had too many, and reports
// whether any recipient was accepted.
func (t *transaction) beyond() (marks []bool, accepted bool) {
	marks = make([]bool, len(t.replies))
	accepted = slices.ContainsFunc(t.replies, reply.positive)
	for i, r := range t.replies {
		marks[i] = r.temporary() && r.tooMany(accepted)
	}
	return marks, accepted
}
