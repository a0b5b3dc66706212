package hosting

import (
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"trivet/hosting/proxy"
	"trivet/internal/base/plaintext"
)

func peerOf(r *http.Request) netip.Addr {
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value is in no network
	return peer.Addr().Unmap().WithZone("")
}

// client returns a request's client address and scheme. It follows forwarding headers only through
// trusted proxies, starting with the nearest.
func (t *table) client(r *http.Request) (client netip.Addr, scheme string) {
	client, scheme = peerOf(r), "http"
	trusted := t.proxies.Contains(client)
	if r.TLS != nil || trusted && plaintext.ClaimsTLS(r) {
		scheme = "https"
	}
	if !trusted {
		return client, scheme
	}
	hops := strings.Split(strings.Join(r.Header["X-Forwarded-For"], ","), ",")
	for _, hop := range slices.Backward(hops) {
		if hop = strings.TrimSpace(hop); hop == "" || !t.proxies.Contains(client) {
			break
		}
		client = parseHop(hop)
	}
	return client, scheme
}

// Forwarded returns a request of a trusted proxy as its client has made it: RemoteAddr is the
// client's, and TLS is not nil if the client has used HTTPS. It returns other requests unchanged.
func (s *Server) Forwarded(r *http.Request) *http.Request {
	t := s.table(r.Context())
	if len(t.proxies) == 0 || !t.proxies.Contains(peerOf(r)) {
		return r
	}

	client, scheme := t.client(r)
	local := peerOf(r).IsLoopback()
	if client.IsLoopback() && !local {
		client = peerOf(r) // only this machine has the rights of loopback
	}

	ctx := r.Context()
	if local && r.TLS == nil {
		ctx = plaintext.WithLocalProxy(ctx)
	}

	forwarded := r.WithContext(ctx)
	forwarded.RemoteAddr = netip.AddrPortFrom(client, 0).String()
	if r.TLS == nil && scheme == "https" {
		forwarded.TLS = &tls.ConnectionState{}
	}
	return forwarded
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

// Header fields that upstreams assume were set by their proxy.
var (
	forgeablePrefixes = []string{"X-Forwarded", "X-Trivet-", "Remote-", "X-Remote-", "X-Webauth-",
		"X-Auth-Request-"}
	forgeable = []string{"Forwarded", "X-Real-Ip", "X-Client-Ip", "Client-Ip", "True-Client-Ip",
		"Cf-Connecting-Ip", "X-Original-Url", "X-Original-Uri", "X-Rewrite-Url", "Proxy"}
)

func dropForged(h http.Header) {
	for field := range h {
		name := proxy.FoldField(field)
		if slices.Contains(forgeable, name) || slices.ContainsFunc(forgeablePrefixes,
			func(prefix string) bool { return strings.HasPrefix(name, prefix) }) {
			delete(h, field)
		}
	}
}

// withPort returns host with the port of authority, if it has one.
func withPort(host, authority string) string {
	if port := (&url.URL{Host: authority}).Port(); port != "" {
		return net.JoinHostPort(host, port)
	}
	return host
}

// origin returns the origin at which a client reaches host. It prefers HTTPS, except for loopback
// clients.
func (s *Server) origin(t *table, r *http.Request, host string) string {
	client, scheme := t.client(r)
	if own := s.cfg.Node.WebHost(); own != nil && scheme == "http" && !client.IsLoopback() {
		return "https://" + withPort(host, own())
	}
	return scheme + "://" + withPort(host, r.Host)
}

func (s *Server) webmailOrigin(t *table, r *http.Request) string {
	client, scheme := t.client(r)
	switch own := s.cfg.Node.WebHost(); {
	case len(t.webmail) > 0:
		return s.origin(t, r, t.webmail[0])
	case own == nil && scheme == "https" && s.cfg.PublicName != nil: // a proxy does the TLS
		return s.origin(t, r, s.cfg.PublicName())
	case own == nil || scheme == "http" && client.IsLoopback():
		return s.origin(t, r, "localhost")
	default:
		return s.origin(t, r, hostName(own()))
	}
}
