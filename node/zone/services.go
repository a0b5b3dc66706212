package zone

import (
	"context"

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
	s.Domain, s.Host, s.STS = domain.Name, z.PublicName(), stsPolicy(*hosts)
	return s, true, nil
}

// stsPolicy returns the MTA-STS policy. It is in testing mode until every host has a trusted
// certificate, because enforcing it earlier would block mail.
func stsPolicy(hosts []cluster.Host) web.STSPolicy {
	p := web.STSPolicy{Mode: web.STSEnforce, MX: cluster.HostNames(hosts)}
	for _, h := range hosts {
		if !h.Trusted {
			p.Mode = web.STSTesting
		}
	}
	return p
}
