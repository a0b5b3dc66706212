package web

import (
	"context"
	"crypto/tls"
	"net/http"
)

// Hosts routes requests by host name, before they reach the pages.
type Hosts interface {
	// IsSite reports whether a host name belongs to a hosted site.
	IsSite(ctx context.Context, name string) bool
	// Route returns the handler of a request for a site. For any other request it reports whether
	// pages are served under that host name. Endpoints for programs are served under every name.
	Route(r *http.Request) (site http.Handler, pages bool)
}

// byHost routes a request to its site, to all of the node's handlers, or to the handlers other than
// pages. It answers a request for a site with 503 if the pool of connections for sites is full.
func byHost(hosts Hosts, all, pageless http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch site, pages := hosts.Route(r); {
		case site != nil && countAsSite(r.Context()):
			site.ServeHTTP(w, r)
		case site != nil:
			w.Header().Set("Connection", "close")
			answer(w, http.StatusServiceUnavailable, errSitesFull.Error())
		case pages:
			all.ServeHTTP(w, r)
		default:
			pageless.ServeHTTP(w, r)
		}
	})
}

func unknownHost(w http.ResponseWriter, _ *http.Request) {
	answer(w, http.StatusNotFound, "nothing is served here under this name")
}

// countingByName counts a connection against the sites' limit from the TLS handshake on, because
// browsers open connections that never carry a request.
func countingByName(hosts Hosts, config *tls.Config) *tls.Config {
	if hosts == nil || config == nil {
		return config
	}

	config = config.Clone()
	config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hosts.IsSite(hello.Context(), hello.ServerName) && !countAsSite(hello.Context()) {
			return nil, errSitesFull
		}
		return nil, nil
	}
	return config
}
