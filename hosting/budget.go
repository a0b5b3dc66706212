package hosting

import (
	"net/netip"
	"sync"

	"trivet/hosting/rules"
)

const (
	// formBudget bounds the bodies of large forms that are in memory together.
	formBudget = 4 * rules.MaxFormBytes
	// formShare is what one client may have of it: a slow upload keeps its part for hours.
	formShare = rules.MaxFormBytes
)

// budget counts the bytes of formBudget. The zero value is ready.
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
