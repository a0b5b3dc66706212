package queue

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/need"
	"trivet/storage"
)

// lossyStore grants a lease and loses the answer, once for each time that it is told to.
type lossyStore struct {
	*storage.Store
	lose atomic.Bool
}

func (s *lossyStore) LeaseQueue(
	ctx context.Context, node string, wants []storage.QueueWant, valid time.Duration,
) (uint64, int, error) {
	token, n, err := s.Store.LeaseQueue(ctx, node, wants, valid)
	if n > 0 && s.lose.Swap(false) {
		return 0, 0, context.DeadlineExceeded
	}
	return token, n, err
}

func TestLeaseWithLostAnswerEndsOnABusyNode(t *testing.T) {
	need.FullRun(t)
	f := newFixture(t)
	f.zone.host("slow.example", "192.0.2.1")
	f.zone.host("quick.example", "192.0.2.2")
	stalled := make(chan struct{})
	resume := sync.OnceFunc(func() { close(stalled) })
	defer resume()

	slow := f.remote("192.0.2.1", func(r *remote) {
		r.answer = func(line string) string {
			if strings.HasPrefix(line, "MAIL") {
				<-stalled
			}
			return ""
		}
	})

	quick := f.remote("192.0.2.2")
	store := &lossyStore{Store: f.Store}
	f.start(func(c *Config) {
		c.Store = store
		c.Limits.Lease = 8 * time.Second
		c.Limits.Command = time.Hour
		c.Limits.Transaction = time.Hour
	})

	f.send(sample, nil, "ann@slow.example")
	f.wait("the node is busy", func() bool { return slow.connected() == 1 })
	store.lose.Store(true)
	f.send(sample+"Again.\r\n", nil, "bob@quick.example")
	f.wait("the second is sent", func() bool { return len(quick.got()) == 1 })

	if first := f.list()[0]; first.State != storage.StateLeased || first.Attempts != 0 {
		t.Errorf("the lease that is in use ended too: %+v", first)
	}
}
