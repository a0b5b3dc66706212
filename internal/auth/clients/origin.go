// Package clients determines who has made an HTTP request, and notices the proxies that hide that.
package clients

import (
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"trivet/egress"
)

// Origin is where a request comes from.
type Origin struct {
	Address netip.Addr
	// Listed reports that Address is a trusted proxy's, or stands for an entry that one has garbled.
	Listed bool
	// Relayed reports that Address claims to have forwarded the request for somebody else.
	Relayed bool
}

// Of returns the origin of a request. It follows X-Forwarded-For only through trusted proxies, starting
// with the nearest.
func Of(r *http.Request, proxies egress.Networks) Origin {
	o := Origin{Address: Peer(r), Relayed: Relayed(r)}
	o.Listed = proxies.Contains(o.Address)
	if !o.Listed {
		return o
	}

	hops := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	for i, hop := range slices.Backward(hops) {
		if hop = strings.TrimSpace(hop); hop == "" || !proxies.Contains(o.Address) {
			break
		}
		address := parseHop(hop)
		o = Origin{Address: address, Listed: proxies.Contains(address) || address.IsUnspecified(), Relayed: i > 0}
	}
	return o
}

// IsProxy reports whether the address may stand for many clients. Anybody can send a forwarding header, so
// that of a public address does not count.
func (o Origin) IsProxy() bool { return o.Listed || o.Relayed && o.isPrivate() }

func (o Origin) isPrivate() bool {
	return o.Address.IsLoopback() || o.Address.IsPrivate() || o.Address.IsLinkLocalUnicast()
}

// Peer returns the address at the other end of a request's connection.
func Peer(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value is in no network
	return peer.Addr().Unmap().WithZone("")
}

// Relayed reports whether a request has a header that proxies add.
func Relayed(r *http.Request) bool {
	return r.Header["X-Forwarded-For"] != nil || r.Header["Forwarded"] != nil ||
		r.Header["X-Real-Ip"] != nil || r.Header["X-Forwarded-Proto"] != nil
}

// parseHop parses an X-Forwarded-For entry. An invalid entry becomes 0.0.0.0 rather than the
// proxy's own address, which rules are likely to allow.
func parseHop(hop string) netip.Addr {
	if host, _, err := net.SplitHostPort(hop); err == nil {
		hop = host
	}
	address, err := netip.ParseAddr(hop)
	if err != nil {
		return netip.IPv4Unspecified()
	}
	return address.Unmap().WithZone("")
}
