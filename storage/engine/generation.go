package engine

import (
	"slices"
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
