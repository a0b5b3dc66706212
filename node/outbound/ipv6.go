package outbound

import (
	"context"
	"net"
	"net/netip"
	"time"

	"trivet/internal/node/publicdns"
	"trivet/node/clock"
	"trivet/node/health"
	"trivet/node/replica"
	"trivet/node/zone"
)

// ipv4HeadStart is how long a doubtful IPv6 connection waits. The queue dials IPv4 meanwhile, and takes the
// connection that answers first.
const ipv4HeadStart = 5 * time.Second

// ipv6Choice decides when mail leaves over IPv6. With queue-ipv6 set to auto, the source address needs
// forward-confirmed reverse DNS, without which many servers refuse mail. The resolver caches the lookups.
type ipv6Choice struct {
	*replica.Replica
	public zone.Lookups
}

// isWelcome reports whether mail may go to an IPv6 address of a server that also has IPv4.
func (c ipv6Choice) isWelcome(ctx context.Context, to netip.AddrPort) bool {
	if c.Settings.Queue.IPv6 != "auto" {
		return c.Settings.Queue.IPv6 == "on"
	}

	status, _ := c.checkSource(ctx, to)
	return status != health.Fail
}

// dial connects for the queue. It lets IPv4 go first while the reverse DNS of the IPv6 source is unknown.
func (c ipv6Choice) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if c.isDoubtful(ctx, address) && !clock.Sleep(ctx, ipv4HeadStart) {
		return nil, ctx.Err()
	}
	return c.Settings.Queue.Source.Dial(ctx, network, address)
}

func (c ipv6Choice) isDoubtful(ctx context.Context, address string) bool {
	to, err := netip.ParseAddrPort(address)
	if err != nil || !to.Addr().Is6() || to.Addr().IsLoopback() || c.Settings.Queue.IPv6 != "auto" || c.Settings.Resolver != "" {
		return false
	}

	_, found := c.checkSource(ctx, to)
	return publicdns.IsUnanswered(found)
}

// checkSource checks the reverse DNS of the address from which this machine reaches to.
func (c ipv6Choice) checkSource(ctx context.Context, to netip.AddrPort) (status health.Status, found health.Phrase) {
	// Dialing UDP sends nothing; it only selects the source address.
	conn, err := c.Settings.Queue.Source.Dial(ctx, "udp", to.String())
	if err != nil {
		return health.Fail, found
	}
	defer conn.Close()

	from, err := netip.ParseAddrPort(conn.LocalAddr().String())
	if err != nil {
		return health.Fail, found
	}
	return zone.CheckReverse(ctx, c.public, from.Addr().WithZone(""), c.Hostname())
}
