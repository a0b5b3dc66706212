// Package publicdns answers questions about a node's own names and addresses as the world sees them.
//
// systemd-resolved makes up answers about its machine, from /etc/hosts, the host name and the network
// interfaces. So a [Resolver] asks the upstream servers of that stub. If they cannot be asked, it takes from
// the system's servers only the answers that are not the machine's own, and else fails with [ErrUnchecked].
package publicdns

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"trivet/dns"
	"trivet/internal/base/dnserr"
	"trivet/node/replica"
)

// ErrUnchecked is the cause of a temporary error: only this machine's own answer is to be had.
var ErrUnchecked = errors.New("the public DNS was not checked")

// The reasons for [ErrUnchecked].
const (
	noUpstream = "systemd-resolved answers by itself, as from /etc/hosts, and its upstream servers cannot be asked"
	toLoopback = "the answer is a loopback address, as from /etc/hosts"
)

// Resolver looks up names in the public DNS. It is safe for concurrent use.
type Resolver struct {
	system  *dns.Resolver // of all other lookups
	machine *machine      // nil if the administrator has chosen the server, whose answers are then taken as they are
	names   func() []string
	check   func() error

	mu       sync.Mutex // protects servers and upstream
	servers  []string
	upstream *dns.Resolver
}

// New returns a node's Resolver, with an empty cache for the upstream servers. system is a resolver with the
// node's settings.
func New(node *replica.Replica, system *dns.Resolver) *Resolver {
	r := &Resolver{system: system, check: node.Gate.CheckConnect,
		names: func() []string { return []string{node.Hostname(), node.PublicName()} }}
	if node.Settings.Resolver == "" {
		r.machine = &thisMachine
	}
	return r
}

// LookupNetIP is like [dns.Resolver.LookupNetIP]. It never leads a public name of the node to loopback.
func (r *Resolver) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	found, err := ask(ctx, r, host, func(d *dns.Resolver, ctx context.Context, host string) ([]netip.Addr, error) {
		return d.LookupNetIP(ctx, network, host)
	})
	if r.isPublicName(host) && slices.ContainsFunc(found, netip.Addr.IsLoopback) {
		return nil, unchecked(host, toLoopback)
	}
	return found, err
}

// LookupAddr is like [dns.Resolver.LookupAddr].
func (r *Resolver) LookupAddr(ctx context.Context, addr string) ([]string, error) {
	return ask(ctx, r, addr, (*dns.Resolver).LookupAddr)
}

// LookupTXT is like [dns.Resolver.LookupTXT].
func (r *Resolver) LookupTXT(ctx context.Context, name string) ([]string, error) {
	return ask(ctx, r, name, (*dns.Resolver).LookupTXT)
}

// LookupMX is like [dns.Resolver.LookupMX].
func (r *Resolver) LookupMX(ctx context.Context, name string) ([]*net.MX, error) {
	return ask(ctx, r, name, (*dns.Resolver).LookupMX)
}

// LookupSRV is like [dns.Resolver.LookupSRV].
func (r *Resolver) LookupSRV(ctx context.Context, name string) ([]*net.SRV, error) {
	return ask(ctx, r, name, (*dns.Resolver).LookupSRV)
}

// LookupTLSA is like [dns.Resolver.LookupTLSA].
func (r *Resolver) LookupTLSA(ctx context.Context, name string) ([]dns.TLSA, error) {
	return ask(ctx, r, name, (*dns.Resolver).LookupTLSA)
}

// Secure asks the system's servers, because only a server on loopback is trusted to validate.
func (r *Resolver) Secure(ctx context.Context, qtype, name string) (bool, error) {
	return r.system.Secure(ctx, qtype, name)
}

// ask looks up a name or an address at the stub's upstream servers, or else at the system's.
func ask[T any](
	ctx context.Context, r *Resolver, subject string, lookup func(*dns.Resolver, context.Context, string) (T, error),
) (none T, _ error) {
	if r.machine == nil {
		return lookup(r.system, ctx, subject)
	}

	if r.machine.usesStub() {
		limited, cancel := withHalfTheTime(ctx)
		defer cancel()

		found, err := lookup(r.upstreamResolver(), limited, subject)
		if err == nil || dnserr.IsNotFound(err) {
			return found, err
		}
		if r.machine.answersFor(subject) {
			return none, unchecked(subject, noUpstream)
		}
	}

	if r.isHidden(ctx, subject) {
		return none, unchecked(subject, toLoopback)
	}
	return lookup(r.system, ctx, subject)
}

// withHalfTheTime leaves time to ask other servers.
func withHalfTheTime(ctx context.Context) (context.Context, context.CancelFunc) {
	deadline, limited := ctx.Deadline()
	if !limited {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, time.Until(deadline)/2)
}

// upstreamResolver follows the stub's servers, which change with the network. Without any, all its
// lookups fail.
func (r *Resolver) upstreamResolver() *dns.Resolver {
	servers := r.machine.upstreamServers()

	r.mu.Lock()
	defer r.mu.Unlock()

	if r.upstream == nil || !slices.Equal(servers, r.servers) {
		r.servers, r.upstream = servers, dns.New(dns.Config{Servers: servers})
		r.upstream.SetCheck(r.check)
	}
	return r.upstream
}

// isHidden reports whether the system's servers lead a public name of the node to loopback. A hosts file
// then hides the name's records, such as that of a container's host.
func (r *Resolver) isHidden(ctx context.Context, name string) bool {
	if !r.isPublicName(name) {
		return false
	}

	found, _ := r.system.LookupNetIP(ctx, "ip4", name) // the lookup that follows reports a failure
	return slices.ContainsFunc(found, netip.Addr.IsLoopback)
}

func (r *Resolver) isPublicName(name string) bool {
	return r.machine != nil && !isLiteral(name) && hasName(r.names(), name)
}

func unchecked(subject, why string) error {
	return &net.DNSError{UnwrapErr: ErrUnchecked, Err: why, Name: subject, IsTemporary: true}
}
