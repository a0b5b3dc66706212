package dns

import (
	"container/list"
	"strconv"
	"sync"
	"time"
)

// Limits of the cache.
const (
	minTTL = time.Second // applies even to TTL 0, because one message causes repeated lookups
	maxTTL = time.Hour   // bounds how long a wrong record is served after it was corrected

	defaultNegativeTTL = 5 * time.Minute // longest TTL of a negative answer
	failureTTL         = 5 * time.Second // of a failure (RFC 9520 section 3.2: 1 s to 5 min)

	// maxCachedBytes is the size of the largest answer cached. With DefaultCacheEntries it bounds
	// the cache to about 80 MB under attack. Ordinary answers are below 300 bytes.
	maxCachedBytes = 4096
)

// question is a query type and a canonical name.
type question struct {
	qtype uint16
	name  string
}

func (q question) key() string { return strconv.Itoa(int(q.qtype)) + " " + q.name }

// cache holds answers until they expire. When full, it evicts the least recently used.
type cache struct {
	limit int
	clock func() time.Time

	mu      sync.Mutex
	entries map[question]*list.Element
	recent  list.List // of *entry, most recently used first
}

type entry struct {
	question question
	answer   *answer
	expires  time.Time
}

func newCache(limit int, clock func() time.Time) *cache {
	return &cache{limit: limit, clock: clock, entries: map[question]*list.Element{}}
}

// get returns the cached answer to q, or nil.
func (c *cache) get(q question) *answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	element := c.entries[q]
	if element == nil {
		return nil
	}
	e := element.Value.(*entry)
	if !c.clock().Before(e.expires) {
		c.remove(element)
		return nil
	}
	c.recent.MoveToFront(element)
	return e.answer
}

// put caches the answer to q, unless it is too large.
func (c *cache) put(q question, a *answer) {
	if a.bytes > maxCachedBytes {
		return
	}
	ttl := min(max(a.ttl, minTTL), maxTTL)
	if a.failure != nil {
		ttl = failureTTL
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.entries[q]; old != nil {
		c.remove(old)
	}
	c.entries[q] = c.recent.PushFront(&entry{q, a, c.clock().Add(ttl)})
	if c.recent.Len() > c.limit {
		c.remove(c.recent.Back())
	}
}

// remove deletes an entry. The caller must hold c.mu.
func (c *cache) remove(element *list.Element) {
	c.recent.Remove(element)
	delete(c.entries, element.Value.(*entry).question)
}
