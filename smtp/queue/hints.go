package queue

import (
	"sync"
	"time"
)

// maxHints limits the entries in a node's cache of hosts and destinations.
const maxHints = 10_000

// suspectFor is how long a failed host is tried after the others of equal preference.
const suspectFor = 5 * time.Minute

// fallbackAge is how long extensions stay disabled for a host that failed on one.
const fallbackAge = time.Hour

// hintCache caches this node's recent observations of hosts and destinations. They are only hints, so
// they are neither replicated nor stored. It is safe for concurrent use.
type hintCache struct {
	retries func() uint64 // see storage.Store.QueueRetries

	mu    sync.Mutex // protects notes
	notes map[string]hint
}

type hint struct {
	until    time.Time
	response reply  // why a destination is paused
	retries  uint64 // QueueRetries at the time of the failure
	token    string // for OAuth
	count    int    // how often a message was throttled
	pause    *pause // never changed
}

func newHintCache(retries func() uint64) *hintCache {
	return &hintCache{retries: retries, notes: map[string]hint{}}
}

func (c *hintCache) put(key string, n hint) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.putLocked(key, n)
}

func (c *hintCache) putLocked(key string, n hint) {
	if len(c.notes) >= maxHints {
		for old := range c.notes { // evict an arbitrary half
			delete(c.notes, old)
			if len(c.notes) <= maxHints/2 {
				break
			}
		}
	}

	c.notes[key] = n
}

func (c *hintCache) get(key string, now time.Time) (hint, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	n, ok := c.notes[key]
	if ok && !n.until.After(now) {
		delete(c.notes, key)
		ok = false
	}
	return n, ok
}

func (c *hintCache) forget(key string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.notes, key)
}

// pause sets a flag under key that expires at until.
func (c *hintCache) pause(key string, until time.Time) { c.put(key, hint{until: until}) }

// paused reports whether the flag that pause has set under key is still set. Not every flag delays
// something: "proven DOMAIN" means that the destination has accepted mail lately.
func (c *hintCache) paused(key string, now time.Time) bool {
	_, ok := c.get(key, now)
	return ok
}

// book takes the first free turn from now on in the timetable under key, unless that is over maxBooking ahead.
func (c *hintCache) book(key string, now time.Time, length time.Duration) (turn time.Time, booked bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	turn = c.notes[key].until
	switch ahead := turn.Sub(now); {
	case ahead < 0, ahead > 2*maxBooking: // the latter: the clock was set back
		turn = now
	case ahead > maxBooking:
		return turn, false
	}

	c.putLocked(key, hint{until: turn.Add(length)})
	return turn, true
}

// failed records that a connection to host failed.
func (c *hintCache) failed(host string, now time.Time) { c.pause("host "+host, now.Add(suspectFor)) }

// suspect reports whether a connection to host has failed within suspectFor.
func (c *hintCache) suspect(host string, now time.Time) bool { return c.paused("host "+host, now) }

// disableExtensions records that host failed on an extension that it advertised.
func (c *hintCache) disableExtensions(host string, now time.Time) {
	c.pause("quirk "+host, now.Add(fallbackAge))
}

func (c *hintCache) extensionsDisabled(host string, now time.Time) bool {
	return c.paused("quirk "+host, now)
}

// down records why no host of a destination was reachable. retries is the value of QueueRetries
// when the attempt began.
func (c *hintCache) down(domain string, response reply, until time.Time, retries uint64) {
	c.put("domain "+domain, hint{until: until, response: response, retries: retries})
}

// whyDown returns the cached failure of a paused destination. An administrator's retry invalidates
// the entry.
func (c *hintCache) whyDown(domain string, now time.Time) (reply, bool) {
	n, ok := c.get("domain "+domain, now)
	return n.response, ok && n.retries == c.retries()
}
