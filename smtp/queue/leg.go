package queue

import (
	"strings"
	"time"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

// routeOptions holds the properties of a message that affect its route to a destination. The zero
// value selects the normal route.
type routeOptions struct {
	sender string // sender domain whose relay is used
	noTLS  bool   // ignore TLS policies ("TLS-Required: No", RFC 8689 section 5)
}

// leg holds a worker's route and connection for one set of routeOptions.
type leg struct {
	options routeOptions
	key     string // key for cached failures
	route   *route
	refusal *reply // set if there is no route
	retries uint64 // QueueRetries before the route lookup
	busy    bool   // the host is at its connection limit
	client  *client
}

// routeOptionsOf returns the routing options of a message.
func (w *worker) routeOptionsOf(m storage.QueueMessage) routeOptions {
	var options routeOptions
	sender := strings.ToLower(asciiDomain(m.Sender))
	if len(w.senders) > 0 {
		if domain := textutil.DomainOf(sender); w.senders[domain] {
			options.sender = domain
		}
	}

	options.noTLS = m.TLSNo && !m.RequireTLS
	return options
}

// legOf returns the worker's leg for the options. On first use it resolves the route and reserves a
// connection slot for the host.
func (w *worker) legOf(options routeOptions) *leg {
	if l := w.legs[options]; l != nil {
		return l
	}

	q := w.q
	l := &leg{options: options, key: w.domain, retries: q.hints.retries()}
	w.legs[options] = l

	if options.sender != "" {
		l.key += " from " + options.sender
	}
	if options.noTLS {
		l.key += " without policy"
	}

	now := q.cfg.Now()
	if response, down := q.hints.whyDown(l.key, now); down {
		l.refusal = &response
		return l
	}

	l.route, l.refusal = q.findRoute(w.ctx, w.domain, options)
	switch {
	case l.refusal != nil:
		if !l.refusal.permanent() && w.ctx.Err() == nil {
			q.hints.down(l.key, *l.refusal, now.Add(q.cfg.Limits.DestinationPause), l.retries)
		}
	case !l.route.local:
		l.busy = !q.slots.takeHop(l.route.hop(), q.connectionLimit(l.route))
	}
	return l
}

// drop closes the leg's connection, if any.
func (l *leg) drop() {
	if l.client != nil {
		l.client.quit()
		l.client = nil
	}
}

// finish returns the worker's connections to the idle pool and releases its host slots.
func (w *worker) finish() {
	for _, l := range w.legs {
		if l.route == nil || l.route.local || l.busy {
			continue
		}

		if l.client != nil && w.ctx.Err() == nil && l.client.messages < w.q.cfg.Limits.MessagesPerConnection {
			w.q.idle.put(l.route, l.client, w.q.cfg.Limits.Idle)
		} else {
			l.drop()
		}

		w.q.slots.releaseHop(l.route.hop())
		if l.route.relay != nil {
			time.AfterFunc(busyPause, w.q.wakeScheduler) // other destinations may wait for the slot
		}
	}
}
