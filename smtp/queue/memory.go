package queue

import (
	"sync"
	"time"
)

// maxMemory limits the entries in a node's cache of hosts and destinations.
const maxMemory = 10_000

// suspicion is how long a failed host is tried after the others of equal preference.
const suspicion = 5 * time.Minute

// quirkAge is how long extensions stay disabled for a host that failed on one.
const quirkAge = time.Hour

// memory caches this node's recent observations of hosts and destinations. They are only hints, so
// they are neither replicated nor stored.
type memory struct {
	retries func() uint64 // see storage.Store.QueueRetries

	mu    sync.Mutex
	notes map[string]note
}

type note struct {
	until    time.Time
	response reply  // why a destination is paused
	retries  uint64 // QueueRetries at the time of the failure
	token    string // for OAuth
	count    int    // how often a message was throttled
}

func newMemory(retries func() uint64) *memory {
	return &memory{retries: retries, notes: map[string]note{}}
}

func (m *memory) put(key string, n note) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if len(m.notes) >= maxMemory {
		for old := range m.notes { // evict an arbitrary half
			delete(m.notes, old)
			if len(m.notes) <= maxMemory/2 {
				break
			}
		}
	}

	m.notes[key] = n
}

func (m *memory) get(key string, now time.Time) (note, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()

	n, ok := m.notes[key]
	if ok && !n.until.After(now) {
		delete(m.notes, key)
		ok = false
	}
	return n, ok
}

func (m *memory) forget(key string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.notes, key)
}

// pause sets a flag under key that expires at until.
func (m *memory) pause(key string, until time.Time) { m.put(key, note{until: until}) }

func (m *memory) paused(key string, now time.Time) bool {
	_, ok := m.get(key, now)
	return ok
}

// failed records that a connection to host failed.
func (m *memory) failed(host string, now time.Time) { m.pause("host "+host, now.Add(suspicion)) }

func (m *memory) suspect(host string, now time.Time) bool { return m.paused("host "+host, now) }

// quirk records that host failed on an extension that it advertised.
func (m *memory) quirk(host string, now time.Time) { m.pause("quirk "+host, now.Add(quirkAge)) }

func (m *memory) quirky(host string, now time.Time) bool { return m.paused("quirk "+host, now) }

// down records why no host of a destination was reachable. retries is the value of QueueRetries
// when the attempt began.
func (m *memory) down(domain string, response reply, until time.Time, retries uint64) {
	m.put("domain "+domain, note{until: until, response: response, retries: retries})
}

// whyDown returns the cached failure of a paused destination. An administrator's retry invalidates
// the entry.
func (m *memory) whyDown(domain string, now time.Time) (reply, bool) {
	n, ok := m.get("domain "+domain, now)
	return n.response, ok && n.retries == m.retries()
}
