package zone

import (
	"context"
	"time"

	"trivet/internal/node/publicdns"
	"trivet/node/cluster"
	"trivet/storage"
	"trivet/web"
)

// Services returns the services of a hosted domain; it implements web.Directory. Unauthenticated
// requests reach it, so it uses the cached host list and contacts other nodes only if there is none
// yet.
func (z *Zones) Services(ctx context.Context, name string) (web.Services, bool, error) {
	domain, err := z.hostedDomain(ctx, name)
	switch storage.KindOf(err) {
	case storage.KindNotFound, storage.KindInvalid:
		if err != nil {
			return web.Services{}, false, nil
		}
	}
	if err != nil {
		return web.Services{}, false, err
	}
	hosts := z.cluster.KnownHosts()
	if hosts == nil { // the node has just started
		found, err := z.cluster.Hosts(ctx)
		if err != nil {
			return web.Services{}, false, err
		}
		hosts = &found
	}
	s := z.Ports()
	s.Domain, s.Host = domain.Name, z.PublicName()
	s.STS, err = z.servedPolicy(ctx, domain.Name, *hosts)
	return s, err == nil, err
}

// servedPolicy returns a domain's MTA-STS policy. It asks the DNS once in mxLife.
func (z *Zones) servedPolicy(ctx context.Context, domain string, hosts []cluster.Host) (web.STSPolicy, error) {
	routes, err := z.Store.Routes(ctx)
	if err != nil {
		return web.STSPolicy{}, err
	}

	mx := z.lastMX.get(domain)
	if time.Since(mx.asked) > mxLife {
		resolver, err := z.NewResolver()
		if err != nil {
			return web.STSPolicy{}, err
		}

		// A visitor who hangs up must not make the lookup fail for everybody.
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), surveyTimeout)
		defer cancel()
		mx, _ = z.lastMX.lookUp(limited, publicdns.New(z.Replica, resolver), domain) // the last answer stands
	}

	p := publication{Hosts: hosts, Shared: sharedRoute(routes, domain), today: survey{mx: mx.hosts, mxUnknown: !mx.answered}}
	return p.stsPolicy(), nil
}
