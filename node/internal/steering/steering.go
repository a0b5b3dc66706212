// Package steering leads clients to the nodes that can serve them. It describes the cluster to load
// balancers, and keeps dead nodes out of the service name's DNS records. The logic is in
// internal/feature/failover.
package steering

import (
	"context"
	"net"
	"net/http"
	"net/netip"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/feature"
	"trivet/internal/feature/failover"
	"trivet/node/cluster"
	"trivet/node/control"
	"trivet/node/health"
	"trivet/node/internal/balancer"
)

// lookupTimeout limits the lookup of a node's name.
const lookupTimeout = 3 * time.Second

type part struct {
	*cluster.Membership
	front *balancer.Front
}

// Feature declares 'trivet cluster failover', the leader's DNS failover, and the preferred leader.
func Feature(members *cluster.Membership, f *balancer.Front) feature.Part {
	p := part{members, f}
	return feature.Part{
		Name: "failover",
		Operations: map[string]control.Operation{
			failover.OpHAProxy:    control.Op(p.haproxy),
			failover.OpKeepalived: control.Op(p.keepalived),
			failover.OpDNS:        control.Op(p.dns),
			failover.OpPrefer:     control.Op(p.prefer),
			failover.OpPreference: control.Op(p.showPreference),
		},
		Reads:   []string{failover.OpHAProxy, failover.OpKeepalived, failover.OpPreference},
		Changes: []string{failover.OpDNS, failover.OpPrefer},
		Once:    []string{failover.OpDNS},
		Effects: map[string]work.Effect{failover.OpDNS: work.Requested},
		Peers:   map[string]http.Handler{pathDescribe: control.PeerHandler(p.answerDescribe)},
		Findings: []feature.Check{
			{Topic: health.Failover, Scope: feature.Machine, Run: p.balancerFindings},
			{Topic: health.Failover, Run: p.dnsFindings},
		},
		NodeRemoved:  p.nodeRemoved,
		NodeReplaced: p.inheritPreference,
		Jobs: func() []work.Job {
			return []work.Job{
				{Name: "keep dead nodes out of the DNS", Effect: work.External, Run: work.Func(p.watch)},
				p.handOverJob(),
			}
		},
		None: feature.Pages,
	}
}

func (p part) balancerFindings(ctx context.Context) []health.Finding {
	isDevice := func(ip netip.Addr) bool {
		_, err := p.Store.DeviceAccount(ctx, ip)
		return err == nil
	}
	return p.front.Findings(isDevice)
}

// nodeRemoved lists the places that may still lead clients to a removed node.
func (p part) nodeRemoved(ctx context.Context, id, _ string, report *control.Mentions) error {
	if err := p.forgetPreferred(ctx, id, report); err != nil {
		return err
	}

	var step string
	switch {
	case len(p.Settings.VirtualAddress) > 0:
		step = "stop keepalived there, and renew its configuration on the others: 'trivet cluster failover keepalived IP'"
	case p.front.Watched():
		step = "take it out of the load balancer: 'trivet cluster failover haproxy' prints the new configuration"
	case p.ServiceName() != "":
		step = "delete its addresses from the records of " + p.ServiceName()
	default:
		return nil
	}

	report.Remaining = append(report.Remaining, step)
	return nil
}

// clusterIP returns the IP address of a node's cluster address. It resolves a name as package raft does.
func clusterIP(ctx context.Context, address string) (netip.Addr, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return netip.Addr{}, err
	}
	all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return netip.Addr{}, err
	}
	return all[0].Unmap(), nil
}
