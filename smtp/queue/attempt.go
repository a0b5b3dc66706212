package queue

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"time"

	"trivet/internal/mail/bounce"
	"trivet/storage"
)

// maxSessions limits the servers to which one attempt offers a message.
const maxSessions = 2

// attempt sends a message on the worker's connection, and offers the deferred recipients to the next
// servers (RFC 5321 section 5.1). It returns the results that are still to be recorded.
func (w *worker) attempt(t *transaction) []storage.QueueResult {
	for sessions := 1; ; sessions++ {
		earlier := slices.Clone(t.replies)
		c := w.transact(t)
		if w.route.relay == nil && (sessions > 1 || c.server.pref > w.route.hosts[0].pref) {
			t.deferRelayDenials(earlier)
		}
		if sessions > 1 {
			w.drop() // the next message goes to the preferred server
		}

		settled, deferred := t.split()
		if len(deferred.recipients) == 0 || sessions == maxSessions {
			return w.results(t, c)
		}

		mustStop := w.ctx.Err() != nil || w.q.fence() != nil
		if mustStop || slices.ContainsFunc(deferred.replies, w.route.throttles) {
			return w.results(t, c)
		}

		if len(settled.recipients) > 0 {
			<-w.q.record(w.results(settled, c)) // now, because the next server may take minutes
		}

		t = deferred
		if w.nextServer(t) != nil {
			return w.results(t, c)
		}
	}
}

// deferRelayDenials keeps the recipients for whom a lesser host does not relay: it is misconfigured, and
// knows nothing about them. earlier has the better host's replies, if that was reached.
func (t *transaction) deferRelayDenials(earlier []reply) {
	for i, r := range t.replies {
		if !r.permanent() || !relayDenied.MatchString(r.String()) {
			continue
		}

		better := "no session"
		if i < len(earlier) {
			better = earlier[i].String()
		}
		t.replies[i] = localReply(451, "4.4.0", "the preferred host: %s; this host: %s", better, r)
	}
}

// split divides a finished transaction by whether another server may take the recipient.
func (t *transaction) split() (settled, deferred *transaction) {
	empty := *t
	empty.recipients = nil
	empty.replies = nil
	settled, deferred = new(empty), new(empty)

	for i, r := range t.replies {
		part := settled
		if t.mayGoElsewhere(r) {
			part = deferred
		}
		part.recipients = append(part.recipients, t.recipients[i])
		part.replies = append(part.replies, r)
	}
	return settled, deferred
}

// mayGoElsewhere reports whether a reply defers a recipient who certainly has not got the message.
func (t *transaction) mayGoElsewhere(r reply) bool {
	return !r.positive() && !r.permanent() && !t.maybeAccepted && !t.leftOver(r)
}

// leftOver reports whether a recipient was one too many in a transaction that has succeeded. It goes
// into the next one (RFC 5321 section 4.5.3.1.10).
func (t *transaction) leftOver(r reply) bool {
	return r.temporary() && r.tooMany(true) && slices.ContainsFunc(t.replies, reply.positive)
}

// transact runs a transaction with the worker's current server, and repeats it without what the
// server could not take. It returns the connection that gave the replies.
func (w *worker) transact(t *transaction) *client {
	q := w.q
	c := w.client
	begun := time.Now()
	c.deadline = begun.Add(q.cfg.Limits.Transaction)
	reused := c.messages > 0
	w.sendOnce(t)

	// If the server closed a reused connection, that says nothing about this message.
	if reused && c.broken && !t.opened {
		c = w.repeat(t, c)
	}

	var tried fallbacks
	for w.fallBack(t, c, &tried) {
		c = w.repeat(t, c)
	}

	if slices.ContainsFunc(t.replies, reply.positive) {
		w.speedUp(time.Since(begun))
		w.endPause(t.message)
	}

	q.cfg.Observer.Transaction(time.Since(begun))
	q.log.Info("message sent", "queue", t.message.ID, "id", t.message.TraceID, "recipients", len(t.recipients),
		"remote", c.remote, "tls", c.assured.String(), "reply", t.replies[0].String(), "took", time.Since(begun))
	if c.broken {
		w.drop()
	}
	return c
}

// fallbacks records what was tried with one server.
type fallbacks struct{ plain, wrapped bool }

// fallBack gives up something that the server has refused, and reports whether there was anything. A server may
// object in any order, but each thing is given up only once.
func (w *worker) fallBack(t *transaction, c *client, tried *fallbacks) bool {
	switch {
	case t.refusesReturnPath():
		t.returnPath = ""
	case t.extensionRefused && !c.plain && !tried.plain:
		w.q.hints.disableExtensions(c.host, w.q.cfg.Now())
		t.deferRefusals()
		tried.plain = true
		c.broken = true
	case t.refusesContent() && !tried.wrapped:
		tried.wrapped = true
		return w.q.wrapLongLines(context.WithoutCancel(w.ctx), t)
	default:
		return false
	}
	return true
}

// sendOnce runs a transaction. A server on which it breaks off is then spared the optional extensions.
func (w *worker) sendOnce(t *transaction) {
	c := w.client
	reused := c.messages > 0
	w.convertIfNeeded(t)

	err := c.send(t)
	if err == nil || errors.Is(err, errLeaseLost) {
		return
	}
	c.broken = true
	if !c.plain && (!reused || t.opened) {
		w.q.hints.disableExtensions(c.host, w.q.cfg.Now())
	}
}

// repeat runs a transaction again with the same server, on a new connection if the last is broken. If
// there is none, the last replies stand.
func (w *worker) repeat(t *transaction, last *client) *client {
	if last.broken {
		w.drop()
		h := w.route.hosts[slices.IndexFunc(w.route.hosts, func(h *host) bool { return h.name == last.host })]
		c, err := w.q.session(w.q.life, w.route, h, []netip.AddrPort{last.address}, t.tried)
		if err != nil {
			return last
		}
		c.deadline = last.deadline
		w.client = c
	}

	w.sendOnce(t)
	return w.client
}

// deferRefusals turns permanent rejections of an advertised extension into temporary failures.
func (t *transaction) deferRefusals() {
	for i, r := range t.replies {
		if r.permanent() {
			t.replies[i] = localReply(451, "4.5.0", "will retry without extensions after: %s", r)
		}
	}
}

// refusesContent reports whether the server has refused the message itself for good.
func (t *transaction) refusesContent() bool {
	return slices.ContainsFunc(t.replies, func(r reply) bool { return r.permanent() && r.command == bounce.Data })
}

// results converts the replies that a connection has given. It also remembers that the destination
// accepts mail, and slows down if it asks for that.
func (w *worker) results(t *transaction, c *client) (all []storage.QueueResult) {
	now := w.q.cfg.Now()
	if slices.ContainsFunc(t.replies, reply.positive) {
		w.q.hints.pause("proven "+w.domain, now.Add(provenFor))
		w.q.hints.forget("suspect " + w.domain)
	}

	first := slices.IndexFunc(t.replies, w.route.throttles)
	throttled := first >= 0 && w.slowsDown(t.message, t.replies[first])
	for i, r := range t.recipients {
		switch response := t.replies[i]; {
		case t.leftOver(response):
			all = append(all, released(r, now))
		case throttled && w.route.throttles(response):
			all = append(all, released(r, now.Add(throttlePause)))
		case w.route.relay != nil && response.blamesRoute():
			all = append(all, w.result(r, "", routeFault(w.route.relay, response)))
		default:
			result := w.result(r, c.remote+", "+c.assured.String(), response)
			result.Doubtful = t.maybeAccepted
			if response.positive() && !c.ext.dsn { // RFC 3461 section 5.2.2: the next server will not report
				result.Notice = notice(t.message, r, storage.NotifySuccess, storage.NoticeRelayed)
			}
			all = append(all, result)
		}
	}
	return all
}
