package proxy

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"
)

const probeTimeout = 3 * time.Second

// Health is the result of checking an upstream.
type Health struct {
	Upstream string
	Err      error
	Changed  bool // differs from the previous check
}

// Check requests the rule's health path from every upstream with the given Host, and makes requests
// avoid those that fail. If the rule has no health path, it only tests connecting.
func (p *Pool) Check(ctx context.Context, host string) []Health {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	all := make([]Health, len(p.upstreams))
	var probes sync.WaitGroup
	for i, u := range p.upstreams {
		probes.Go(func() {
			err := explain(p.probe(ctx, u, host))
			unhealthy := err != nil && p.Rule.Health != ""
			all[i] = Health{u.url.String(), err, u.unhealthy.Swap(unhealthy) != unhealthy}
		})
	}
	probes.Wait()
	return all
}

func (p *Pool) probe(ctx context.Context, u *upstream, host string) error {
	if p.Rule.Health == "" {
		network, address := Address(u.url)
		conn, err := p.dial(ctx, network, address)
		if err != nil {
			return err
		}
		return conn.Close()
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+p.Rule.Health, nil)
	if err != nil {
		return err
	}
	SetRequest(r, p.Rule.SetRequest)
	response, err := u.transport.RoundTrip(u.address(r))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s returned status %d", p.Rule.Health, response.StatusCode)
	}
	return nil
}
