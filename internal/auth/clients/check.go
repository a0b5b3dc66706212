package clients

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"trivet/auth"
	"trivet/egress"
)

const (
	// maxSightings bounds what a client with many private addresses can make a node remember.
	maxSightings = 16
	// sightingLife is how long a proxy is reported after its last request that hid a client.
	sightingLife = time.Hour
)

// Checker decides which HTTP clients may log in. It is safe for concurrent use.
type Checker struct {
	Bans    auth.Bans
	Proxies func(context.Context) egress.Networks // the trusted ones

	mu     sync.Mutex
	hiding map[Origin]time.Time // when each proxy last hid a client
}

// Check returns the origin of a request, and whether it is banned. A proxy never is, because that would lock
// out all its clients.
func (c *Checker) Check(r *http.Request) (o Origin, banned bool) {
	o = Of(r, c.Proxies(r.Context()))
	if o.Relayed && o.IsProxy() {
		c.note(o)
	}
	if o.IsProxy() || o.Address.IsLoopback() {
		return o, false
	}

	_, banned, _ = c.Bans.Banned(r.Context(), o.Address) // no login succeeds while the state is unreadable
	return o, banned
}

func (c *Checker) note(o Origin) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.hiding == nil || len(c.hiding) >= maxSightings {
		c.hiding = map[Origin]time.Time{}
	}
	c.hiding[o] = time.Now()
}

// Hiding returns the proxies that have recently hidden a client, and were not listed or unlisted since.
func (c *Checker) Hiding(ctx context.Context) []Origin {
	proxies := c.Proxies(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.hiding, func(o Origin, seen time.Time) bool {
		return time.Since(seen) > sightingLife || o.Listed != proxies.Contains(o.Address)
	})
	return slices.SortedFunc(maps.Keys(c.hiding), func(a, b Origin) int { return a.Address.Compare(b.Address) })
}
