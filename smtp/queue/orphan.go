package queue

import (
	"context"
	"sync"
)

// holders counts the workers of each lease. It is safe for concurrent use. Lock taking before mu.
type holders struct {
	taking sync.Mutex // locked from asking for a lease until its workers are counted

	mu      sync.Mutex     // protects workers
	workers map[uint64]int // by token
}

// add changes the number of a lease's workers by n, which is negative when a worker is done.
func (h *holders) add(token uint64, n int) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.workers == nil {
		h.workers = map[uint64]int{}
	}

	h.workers[token] += n
	if h.workers[token] == 0 {
		delete(h.workers, token)
	}
}

func (h *holders) has(token uint64) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.workers[token] > 0
}

// inUse is like has, but first waits for a pending lease request, which may return token.
func (h *holders) inUse(token uint64) bool {
	if h.has(token) {
		return true
	}
	h.taking.Lock()
	defer h.taking.Unlock()
	return h.has(token)
}

// revokeOrphans revokes this node's leases that no worker holds. Renewal would otherwise keep them
// alive with the others.
func (q *Queue) revokeOrphans(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, q.cfg.Limits.Lease/4)
	defer cancel()

	// After an error the next renewal tries again, and reports what is wrong with the log.
	if n, _ := q.cfg.Store.RevokeOrphans(ctx, q.cfg.Node, q.holders.inUse); n > 0 {
		q.log.Warn("revoked a lease without a worker; recipients will be retried", "recipients", n)
	}
}
