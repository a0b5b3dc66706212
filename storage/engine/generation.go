package engine

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Topic names a kind of data that commands change and that other code caches or waits for.
type Topic string

// Generation is a counter that increases after each commit that changes one of its topics, and when
// the state is replaced. It is safe for concurrent use.
type Generation struct {
	topics []Topic
	count  atomic.Uint64
	wake   chan struct{}
}

// Follow returns a new generation for the given topics. It must be called before [Engine.Open].
func (e *Engine) Follow(topics ...Topic) *Generation {
	g := &Generation{topics: topics, wake: make(chan struct{}, 1)}
	e.machine.followers = append(e.machine.followers, g)
	return g
}

// Load returns the current value.
func (g *Generation) Load() uint64 { return g.count.Load() }

// Changed returns a channel that is signalled after an increase. It supports one receiver.
func (g *Generation) Changed() <-chan struct{} { return g.wake }

func (g *Generation) advance() {
	g.count.Add(1)
	select {
	case g.wake <- struct{}{}:
	default:
	}
}

// notify advances the generations that follow any of the changed topics.
func (r *registry) notify(changed ...Topic) {
	for _, g := range r.followers {
		if slices.ContainsFunc(g.topics,
			func(t Topic) bool { return slices.Contains(changed, t) }) {
			g.advance()
		}
	}
}

// Memo caches values while a [Generation] is unchanged. Load the generation before computing a
// value, so that the value is never older than its generation. The zero Memo is ready for use.
// It is safe for concurrent use.
type Memo[K comparable, V any] struct {
	mu   sync.Mutex // protects the fields below
	asOf uint64
	all  map[K]V
}

// memoSize limits the entries of a Memo.
const memoSize = 10_000

// Get returns the value cached for key at generation asOf, or calls find and caches its result.
func (m *Memo[K, V]) Get(asOf uint64, key K, find func() (V, error)) (V, error) {
	if v, known := m.Lookup(asOf, key); known {
		return v, nil
	}

	v, err := find()
	if err == nil {
		m.Keep(asOf, key, v)
	}
	return v, err
}

// Lookup returns the value cached for key at generation asOf, if there is one.
func (m *Memo[K, V]) Lookup(asOf uint64, key K) (V, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	v, known := m.all[key]
	return v, known && m.asOf == asOf
}

// Keep caches a value, unless the Memo is already at a later generation.
func (m *Memo[K, V]) Keep(asOf uint64, key K, v V) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.asOf > asOf {
		return
	}

	if m.all == nil || m.asOf < asOf || len(m.all) >= memoSize {
		m.asOf = asOf
		m.all = map[K]V{}
	}
	m.all[key] = v
}
