// Package proxy is the reverse proxy for sites.
//
// [net/http/httputil.ReverseProxy] handles the protocol, including upgrades. A [Pool] is its
// transport: it picks one of a rule's upstreams, and another if that fails and the request is safe
// to retry. The dialer of the pool's [Transports] alone decides where connections may go.
package proxy
