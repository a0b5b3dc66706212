// Package barrier lets concurrent readers share the call that brings their node up to date.
//
// Unlike with singleflight, nobody joins a call that has begun: it could miss a write that was
// acknowledged in between.
package barrier

import (
	"context"
	"sync"
	"time"
)

// maxDelay limits how long a call waits for the previous one. Over a distance, several are in flight.
const maxDelay = 2 * time.Millisecond

// Group shares calls among goroutines. The zero value is ready for use.
type Group struct {
	mu   sync.Mutex
	next *call // has not begun; may be nil
	last *call // the newest that has begun; may be nil
}

type call struct {
	waiters int // guarded by the group's mutex
	cancel  context.CancelFunc
	done    chan struct{}
	err     error
}

// Do returns the result of a call of f that begins after Do has, or else the error of ctx. All callers
// must pass equivalent functions. The context of f ends when nobody waits for its result.
func (g *Group) Do(ctx context.Context, f func(context.Context) error) error {
	c := g.join(f)
	defer g.leave(c)

	select {
	case <-c.done:
		return c.err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (g *Group) join(f func(context.Context) error) *call {
	g.mu.Lock()
	defer g.mu.Unlock()

	if g.next == nil {
		ctx, cancel := context.WithCancel(context.Background())
		g.next = &call{cancel: cancel, done: make(chan struct{})}
		go g.run(ctx, g.last, g.next, f)
	}

	g.next.waiters++
	return g.next
}

func (g *Group) leave(c *call) {
	g.mu.Lock()
	defer g.mu.Unlock()

	c.waiters--
	if c.waiters == 0 {
		g.seal(c)
		c.cancel()
	}
}

// seal keeps further callers from joining c. The caller holds the mutex.
func (g *Group) seal(c *call) {
	if g.next == c {
		g.next = nil
		g.last = c
	}
}

func (g *Group) run(ctx context.Context, previous, c *call, f func(context.Context) error) {
	if previous != nil {
		select {
		case <-previous.done:
		case <-time.After(maxDelay):
		}
	}

	g.mu.Lock()
	g.seal(c)
	g.mu.Unlock()

	c.err = f(ctx)
	close(c.done)
}
