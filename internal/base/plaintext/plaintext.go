// Package plaintext decides which HTTP requests and connections may carry credentials without TLS.
package plaintext

import (
	"context"
	"net"
	"net/http"
	"net/netip"
)

// BehindTLS is the local address of a connection whose TLS a trusted proxy has ended. The mark is on the
// address because that passes through every wrapper of a connection.
type BehindTLS struct{ net.Addr }

type proxiedKey struct{}

// Allowed reports whether a request has come over loopback, from a client or from a proxy.
func Allowed(r *http.Request) bool {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // the zero value is not loopback
	return from.Addr().IsLoopback() || FromLocalProxy(r)
}

// ClaimsTLS reports whether a request says that its client has reached a proxy over TLS. Anybody can
// say so. Traefik gives the scheme of a WebSocket as wss.
func ClaimsTLS(r *http.Request) bool {
	scheme := r.Header.Get("X-Forwarded-Proto")
	return scheme == "https" || scheme == "wss"
}

// WithLocalProxy marks the context of a request that a proxy has sent over loopback without TLS.
func WithLocalProxy(ctx context.Context) context.Context {
	return context.WithValue(ctx, proxiedKey{}, true)
}

// FromLocalProxy reports whether a request has the mark of [WithLocalProxy].
func FromLocalProxy(r *http.Request) bool { return r.Context().Value(proxiedKey{}) != nil }
