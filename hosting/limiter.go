package hosting

import (
	"net/netip"
	"sync"
	"time"

	"trivet/hosting/rules"
)

// maxCounted limits the clients that a limiter tracks. Beyond it, a random client is evicted.
const maxCounted = 50_000

// limiter implements the generic cell rate algorithm: a client may use a whole period's allowance
// at once, and regains it at an even rate. The zero value is ready to use.
type limiter struct {
	mu   sync.Mutex
	full map[counted]time.Time // when the allowance is fully restored
}

type counted struct {
	rate    *rules.Rate
	network netip.Prefix
}

// networkOf returns the prefix that counts as one client: an IPv4 address or an IPv6 /64.
func networkOf(client netip.Addr) netip.Prefix {
	return netip.PrefixFrom(client, min(client.BitLen(), 64)).Masked()
}

// take counts a request and returns 0, or returns how long the client must wait.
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
