package hosting

import (
	"net/netip"
	"sync"
	"time"

	"trivet/hosting/rules"
)

// maxCounted bounds the clients that a limiter knows. Beyond it, it forgets one by chance.
const maxCounted = 50_000

// limiter counts requests by the generic cell rate algorithm: a client may use a whole period's
// count at once, and gets it back evenly. The zero value is ready.
type limiter struct {
	mu   sync.Mutex
	full map[counted]time.Time // when all is back
}

type counted struct {
	rate    *rules.Rate
	network netip.Prefix
}

// networkOf is what counts as one client: one of IPv6 has a /64.
func networkOf(client netip.Addr) netip.Prefix {
	return netip.PrefixFrom(client, min(client.BitLen(), 64)).Masked()
}

// take counts a request, or returns how long it has to wait.
func (l *limiter) take(rate *rules.Rate, client netip.Addr, now time.Time) time.Duration {
	if rate.Count == 0 {
		return 0
	}
	key := counted{rate, networkOf(client)}
	l.mu.Lock()
	defer l.mu.Unlock()
	debt := max(0, l.full[key].Sub(now)) + rate.Period/time.Duration(rate.Count)
	if debt > rate.Period {
		return debt - rate.Period
	}
	if l.full == nil {
		l.full = map[counted]time.Time{}
	}
	for other, full := range l.full {
		if full.After(now) && len(l.full) < maxCounted {
			break
		}
		delete(l.full, other)
	}
	l.full[key] = now.Add(debt)
	return 0
}
