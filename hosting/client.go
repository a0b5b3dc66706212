package hosting

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"trivet/egress"
	"trivet/hosting/proxy"
	"trivet/internal/auth/clients"
	"trivet/internal/base/plaintext"
)

// client returns a request's client address and scheme. It believes only trusted proxies.
func (t *table) client(r *http.Request) (_ netip.Addr, scheme string) {
	scheme = "http"
	if r.TLS != nil || t.proxies.Contains(clients.Peer(r)) && plaintext.ClaimsTLS(r) {
		scheme = "https"
	}
	return clients.Of(r, t.proxies).Address, scheme
}

// Clients returns the check of HTTP clients.
func (s *Server) Clients() *clients.Checker { return &s.checker }

func (s *Server) trustedProxies(ctx context.Context) egress.Networks { return s.table(ctx).proxies }

// Forwarded returns a request of a trusted proxy as its client has made it: RemoteAddr is the
// client's, and TLS is not nil if the client has used HTTPS. It returns other requests unchanged.
func (s *Server) Forwarded(r *http.Request) *http.Request {
	t := s.table(r.Context())
	if len(t.proxies) == 0 || !t.proxies.Contains(clients.Peer(r)) {
		return r
	}

	client, scheme := t.client(r)
	local := clients.Peer(r).IsLoopback()
	if client.IsLoopback() && !local {
		client = clients.Peer(r) // only this machine has the rights of loopback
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
