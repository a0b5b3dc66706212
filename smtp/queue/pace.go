package queue

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/work"
	"trivet/storage"
)

const (
	// throttlePause is how long a relay gets no mail after it has asked for less.
	throttlePause = time.Second
	// maxThrottles is how often a message is put back for that before it counts as deferred.
	maxThrottles = 8
	// A throttled relay gets messages at an interval within these bounds, until throttleAge has
	// passed without a complaint.
	minInterval, maxInterval = 50 * time.Millisecond, 10 * time.Second
	throttleAge              = 5 * time.Minute
)

var throttling = lazyregexp.New(`(?i)^432 |throttl|\brate\b|concurrent|too (fast|many (\w+ )?(conn|sess|mess|mail|req))|` +
	`^421 4\.(7\.0|4\.5) `)

// throttles reports whether a relay's reply asks for fewer connections or a lower rate.
func (r reply) throttles() bool {
	aboutMailbox := strings.HasPrefix(r.enhanced, "4.2.")
	return r.code/100 == 4 && !aboutMailbox && throttling.MatchString(r.String()) && !r.blamesRoute()
}

// pace is how fast this node sends to a relay. Its times are real, not those of Config.Now.
type pace struct {
	next        time.Time // of the next message
	throttled   time.Time // when the relay last asked for less
	connections int       // what the relay seems to take; 0: no limit is known
	interval    time.Duration
}

// paces holds the pace of each relay, by [route.hop]. All workers share it.
type paces struct {
	mu  sync.Mutex // protects all
	all map[string]pace
}

// update calls change with the pace of a route's relay, while it holds the lock.
func (ps *paces) update(r *route, change func(*pace)) {
	ps.mu.Lock()
	defer ps.mu.Unlock()

	p := ps.all[r.hop()]
	if time.Since(p.throttled) > throttleAge {
		p = pace{next: p.next}
	}
	change(&p)

	if ps.all == nil {
		ps.all = map[string]pace{}
	}
	ps.all[r.hop()] = p
}

// connectionLimit returns how many connections this node may have to a route's first host. The nodes
// divide a relay's limit among them.
func (q *Queue) connectionLimit(r *route) int {
	limit := q.cfg.Limits.PerDestination
	if r.relay == nil {
		return limit
	}

	if r.relay.Connections > 0 {
		limit = min(limit, max(1, r.relay.Connections/len(q.cfg.Nodes())))
	}
	q.paces.update(r, func(p *pace) { limit = min(limit, cmp.Or(p.connections, limit)) })
	return limit
}

// awaitTurn waits until the worker may send a message. It returns false if the worker must end instead.
func (w *worker) awaitTurn() bool {
	relay := w.route.relay
	if relay == nil {
		return true
	}

	var interval time.Duration
	if relay.Rate > 0 {
		interval = time.Minute * time.Duration(len(w.q.cfg.Nodes())) / time.Duration(relay.Rate)
	}

	for !w.stopping {
		var wait time.Duration
		w.q.paces.update(w.route, func(p *pace) {
			wait = time.Until(p.next)
			if wait <= 0 {
				p.next = time.Now().Add(max(interval, p.interval))
				p.interval -= p.interval / 50 // probe for a higher rate
			}
		})

		if wait <= 0 {
			return true
		}
		if !work.Sleep(w.ctx, wait) {
			break
		}
	}
	return false
}

// slowsDown halves the connections and the rate if a relay's reply asks for less, and ends the worker.
// It reports whether the message is to be put back without counting the attempt.
func (w *worker) slowsDown(m storage.QueueMessage, response reply) bool {
	q := w.q
	if w.route.relay == nil || !response.throttles() {
		return false
	}

	limit := q.connectionLimit(w.route)
	q.paces.update(w.route, func(p *pace) {
		if time.Since(p.throttled) < throttlePause { // other workers had the same reply
			return
		}
		p.throttled = time.Now()
		p.next = p.throttled.Add(throttlePause)
		p.connections = max(1, limit/2)
		p.interval = min(max(2*p.interval, minInterval), maxInterval)
	})
	w.drop()
	w.stopping = true

	key := fmt.Sprint("throttled ", m.ID, " ", w.domain)
	last, _ := q.hints.get(key, q.cfg.Now())
	q.hints.put(key, hint{until: q.cfg.Now().Add(throttleAge), count: last.count + 1})
	return last.count < maxThrottles
}
