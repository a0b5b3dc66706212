package hosting

import (
	"net/netip"
	"sync"

	"trivet/hosting/rules"
)

const (
	// formBudget limits the total bytes of large form bodies in memory.
	formBudget = 4 * rules.MaxFormBytes
	// formShare is one client's limit within formBudget. A slow upload can hold its share for
	// hours.
	formShare = rules.MaxFormBytes
)

// budget tracks the use of formBudget. The zero value is ready to use.
type budget struct {
	mu    sync.Mutex
	total int64
	held  map[netip.Prefix]int64
}

func (b *budget) acquire(client netip.Addr, bytes int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	network := networkOf(client)
	if b.total+bytes > formBudget || b.held[network]+bytes > formShare {
		return false
	}
	if b.held == nil {
		b.held = map[netip.Prefix]int64{}
	}
	b.total += bytes
	b.held[network] += bytes
	return true
}

func (b *budget) release(client netip.Addr, bytes int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	network := networkOf(client)
	b.total -= bytes
	if b.held[network] -= bytes; b.held[network] == 0 {
		delete(b.held, network)
	}
}
