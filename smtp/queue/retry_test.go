package queue

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"trivet/storage"
)

// deferOne has a recipient deferred because nobody listens at its host, and returns what
// an operator does about it: start the server and have the recipient tried again.
func (f *fixture) deferOne() (mend func()) {
	f.zone.host("example.net", "192.0.2.1")
	f.send(sample, nil, "bob@example.net")
	f.wait("it is deferred", func() bool {
		l := f.list()
		return len(l) == 1 && l[0].Attempts == 1 && l[0].State == storage.StateDue
	})

	id := f.list()[0].ID
	return func() {
		f.remote("192.0.2.1")
		_, err := f.ChangeQueue(context.Background(), storage.QueueRetry, []int64{id})
		f.must(err)
	}
}

// sent waits until a recipient has left the queue.
func (f *fixture) sent(address string) {
	f.t.Helper()
	f.wait(address+" is sent", func() bool {
		for _, e := range f.list() {
			if e.Address == address {
				return false
			}
		}
		return true
	})
}

// gate blocks the first caller after it was armed, until the test opens it.
type gate struct {
	armed           atomic.Bool
	reached, opened chan struct{}
}

func newGate() *gate { return &gate{reached: make(chan struct{}), opened: make(chan struct{})} }

func (g *gate) pass() (stopped bool) {
	if stopped = g.armed.Swap(false); stopped {
		close(g.reached)
		<-g.opened
	}
	return stopped
}

func (g *gate) meanwhile(do func()) {
	<-g.reached
	defer close(g.opened)
	do()
}

// gatedLeases is a store whose leases have to pass a gate.
type gatedLeases struct {
	Store
	*gate
}

func (s gatedLeases) LeaseQueue(
	ctx context.Context, node string, wants []storage.QueueWant, valid time.Duration,
) (uint64, int, error) {
	s.pass()
	return s.Store.LeaseQueue(ctx, node, wants, valid)
}

// TestRetryOfOperator: a destination that is paused is tried all the same.
func TestRetryOfOperator(t *testing.T) {
	f := newFixture(t)
	f.start()
	f.deferOne()()
	f.sent("bob@example.net")
}

// TestRetryBeforeALease checks that a retry also ends the pause for a worker that has already started.
func TestRetryBeforeALease(t *testing.T) {
	f := newFixture(t)
	g := newGate()
	f.start(func(c *Config) { c.Store = gatedLeases{c.Store, g} })
	mend := f.deferOne()
	g.armed.Store(true)
	f.send(sample, nil, "carol@example.net")
	g.meanwhile(mend)
	f.sent("bob@example.net")
}

// TestRetryDuringAnAttempt: an attempt that began before the retry does not pause what follows.
func TestRetryDuringAnAttempt(t *testing.T) {
	f := newFixture(t)
	g := newGate()
	f.start(func(c *Config) {
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			if g.pass() {
				return nil, errors.New("no answer")
			}
			return f.dial(ctx, network, address)
		}
	})

	mend := f.deferOne()
	g.armed.Store(true)
	f.clock.advance(limits().DestinationPause + time.Second)
	f.send(sample, nil, "carol@example.net")
	g.meanwhile(mend)
	f.sent("bob@example.net")
}
