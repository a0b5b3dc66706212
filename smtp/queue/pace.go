package queue

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/work"
	"trivet/storage"
)

const (
	// throttlePause is how long a destination gets no mail after it has asked for less.
	throttlePause = time.Second
	// maxThrottles is how often a relay's message is put back for that before it counts as deferred.
	maxThrottles = 8
	// maxComplaints is the number of such replies in a row after which a longer [pause] begins.
	maxComplaints = 5
	// A throttled destination gets messages at an interval within these bounds, until throttleAge has
	// passed without a complaint.
	minInterval, maxInterval = 50 * time.Millisecond, 10 * time.Second
	throttleAge              = 5 * time.Minute
)

var (
	throttling = lazyregexp.New(`(?i)^432 |throttl|\brate(\b|limit)|concurrent|too (fast|many (\w+ )?(conn|sess|mess|mail|req))|` +
		`too much mail|maximum number of (\w+ )?connections|^421 4\.(7\.0|4\.5) |^4\d\d 4\.7\.(28|500) `)
	// aboutOneMessage matches the replies of greylisting, and those about a mailbox.
	aboutOneMessage = lazyregexp.New(`(?i)^4\d\d 4\.2\.|gr[ae]y-?list`)
	quotedAddress   = lazyregexp.New(`\S+@\S+`)
)

// throttles reports whether a reply of the route's servers asks for fewer connections or a lower rate.
func (r *route) throttles(response reply) bool {
	if response.code/100 != 4 || r.relay != nil && response.blamesRoute() {
		return false
	}

	text := quotedAddress.ReplaceAllString(response.String(), "")
	return throttling.MatchString(text) && !aboutOneMessage.MatchString(text)
}

// paceKey names what has one pace: an account at a relay, or a set of MX hosts. So a domain cannot slow
// down a provider by listing a host of its own beside the provider's.
func (r *route) paceKey() string {
	if r.relay != nil {
		return r.hop()
	}

	names := make([]string, len(r.hosts))
	for i, h := range r.hosts {
		names[i] = h.name
	}
	slices.Sort(names)
	return "MX " + strings.Join(names, " ")
}

// pace is how fast this node sends to a destination. Its times are real, not those of Config.Now.
type pace struct {
	next time.Time     // of the next message
	took time.Duration // the average time of an accepted message

	throttled   time.Time // when the destination last asked for less
	connections int       // what it seems to take; 0: no limit is known
	interval    time.Duration
	complaints  int      // since it last accepted a message
	senders     []string // of those complaints
	lastRefused int64    // the message of the last complaint
}

// paces holds the pace of each relay and of throttled MX hosts, by [route.paceKey]. All workers share it.
type paces struct {
	mu  sync.Mutex // protects all
	all map[string]pace
}

// update calls change with the pace of a route, while it holds the lock.
func (ps *paces) update(r *route, change func(*pace)) {
	key := r.paceKey()
	ps.mu.Lock()
	defer ps.mu.Unlock()

	p, known := ps.all[key]
	if time.Since(p.throttled) > throttleAge {
		p = pace{next: p.next, took: p.took}
	}
	change(&p)

	if r.relay == nil && p.throttled.IsZero() {
		delete(ps.all, key)
		return
	}
	if ps.all == nil {
		ps.all = map[string]pace{}
	}
	if !known {
		maps.DeleteFunc(ps.all, func(_ string, old pace) bool { return time.Since(old.next) > throttleAge })
	}
	ps.all[key] = p
}

// connectionLimit returns how many connections this node may have to a route's first host. The nodes
// divide a relay's limit among them.
func (q *Queue) connectionLimit(r *route) int {
	limit := q.cfg.Limits.PerDestination
	if r.relay != nil && r.relay.Connections > 0 {
		limit = min(limit, max(1, r.relay.Connections/len(q.cfg.Nodes())))
	}

	q.paces.update(r, func(p *pace) { limit = min(limit, cmp.Or(p.connections, limit)) })
	return limit
}

// interval returns the time between two messages of all nodes that a relay's rate demands, or 0.
func (r *route) interval() time.Duration {
	if r.relay == nil || r.relay.Rate == 0 {
		return 0
	}
	return time.Minute / time.Duration(r.relay.Rate)
}

// keepPace waits until the worker may send a message. It returns false if the worker must end instead.
func (w *worker) keepPace() bool {
	interval := w.route.interval() * time.Duration(len(w.q.cfg.Nodes()))
	for !w.stopping {
		var wait time.Duration
		w.q.paces.update(w.route, func(p *pace) {
			wait = time.Until(p.next)
			if wait <= 0 {
				p.next = time.Now().Add(max(interval, p.interval))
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

// speedUp probes for a higher rate after a message was accepted. Long intervals shrink faster.
func (w *worker) speedUp(took time.Duration) {
	w.q.paces.update(w.route, func(p *pace) {
		p.complaints, p.senders = 0, nil
		p.interval -= max(p.interval/50, (p.interval-time.Second)/4)
		p.took += (min(took, maxInterval) - p.took) / 4
	})
}

// slowsDown pauses the destination, halves the connections and the rate, and ends the worker, if a reply
// asks for less. It reports whether the message is to be put back without counting the attempt, which
// only a relay's is: other servers hold quick retries against the sender.
func (w *worker) slowsDown(m storage.QueueMessage, response reply) bool {
	q := w.q
	if !w.route.throttles(response) {
		return false
	}

	limit := q.connectionLimit(w.route)
	q.paces.update(w.route, func(p *pace) {
		p.senders = withSender(p.senders, senderOf(m))
		if p.complain(m.ID, limit) {
			q.beginPause(w.route, p.senders, response)
		}
	})
	w.drop()
	w.stopping = true

	key := fmt.Sprint("throttled ", m.ID, " ", w.domain)
	last, _ := q.hints.get(key, q.cfg.Now())
	q.hints.put(key, hint{until: q.cfg.Now().Add(throttleAge), count: last.count + 1})
	return w.route.relay != nil && last.count < maxThrottles
}

// complain slows the pace down, and reports whether that has failed to help maxComplaints times.
func (p *pace) complain(message int64, connections int) bool {
	if time.Since(p.throttled) < throttlePause { // other workers had the same reply
		return false
	}

	p.throttled = time.Now()
	p.next = p.throttled.Add(throttlePause)
	p.connections = max(1, connections/2)
	p.interval = min(max(2*p.interval, minInterval), maxInterval)

	if message != p.lastRefused { // one message alone must not stop the others
		p.complaints++
	}
	p.lastRefused = message
	return p.complaints >= maxComplaints
}
