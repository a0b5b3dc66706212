package queue

import (
	"sync"
	"time"
)

// idlePool is a pool that keeps connections open briefly for more mail to the same host.
// All workers share it. Whoever removes a connection owns it.
type idlePool struct {
	mu      sync.Mutex           // protects clients and closed
	clients map[string][]*client // by idleKey
	closed  bool

	ending sync.WaitGroup // QUIT commands that close waits for
}

func newIdlePool() *idlePool { return &idlePool{clients: map[string][]*client{}} }

// idleKey returns the pool key for a host and the relay login used with it.
func idleKey(r *route, name string) string {
	if r.relay != nil {
		return r.hop() + " " + r.relay.TLS + " " + r.relay.Password // accounts may share a user name
	}
	return name
}

// put keeps a connection in the pool for at most d.
func (p *idlePool) put(r *route, c *client, d time.Duration) {
	key := idleKey(r, c.host)
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.closed {
		p.ending.Go(c.quit)
		return
	}

	p.clients[key] = append(p.clients[key], c)
	time.AfterFunc(d, func() {
		if p.remove(key, c) {
			c.quit()
		}
	})
}

// remove takes a connection out and reports whether it was there.
func (p *idlePool) remove(key string, c *client) bool {
	p.mu.Lock()
	defer p.mu.Unlock()

	for n, other := range p.clients[key] {
		if other == c {
			p.clients[key] = append(p.clients[key][:n], p.clients[key][n+1:]...)
			if len(p.clients[key]) == 0 {
				delete(p.clients, key)
			}
			return true
		}
	}
	return false
}

// get takes from the pool a connection to h that meets the route's TLS requirements, or returns
// nil.
func (p *idlePool) get(r *route, h *host) *client {
	key := idleKey(r, h.name)
	p.mu.Lock()
	var found *client
	for _, c := range p.clients[key] {
		meetsDANE := len(h.tlsa) == 0 || c.assured == assuredDANE
		meetsEncryption := !h.encrypt || c.tls != nil
		if c.assured >= r.needs && meetsDANE && meetsEncryption {
			found = c
		}
	}
	p.mu.Unlock()

	if found == nil || !p.remove(key, found) {
		return nil
	}
	return found
}

// close closes all pooled connections and any that are added later.
func (p *idlePool) close() {
	p.mu.Lock()
	p.closed = true
	for key, all := range p.clients {
		for _, c := range all {
			p.ending.Go(c.quit)
		}
		delete(p.clients, key)
	}
	p.mu.Unlock()

	p.ending.Wait()
}
