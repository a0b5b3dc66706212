// Package balancer deals with the load balancers in front of a node. It takes the client's address from
// their PROXY headers, and notices a balancer that sends none.
package balancer

import (
	"log/slog"
	"net"
	"net/netip"
	"sync"
	"time"

	"trivet/egress"
	"trivet/internal/base/container"
	"trivet/node/config"
)

// A balancer is told from a monitor by its pace: it asks for readiness at least steadyChecks times
// in steadyPeriod.
const (
	steadyChecks = 5
	steadyPeriod = 15 * time.Second
)

// Front wraps a node's client listeners, and remembers who has recently used them.
type Front struct {
	balancers egress.Networks
	log       *slog.Logger
	relays    func() []netip.Addr // of the container's network

	mu       sync.Mutex
	checks   history   // of readiness
	sessions history   // on all listeners but those of HTTP, which also get the checks
	senders  history   // on the SMTP listener
	refused  refusal   // the latest
	contact  time.Time // when a listed balancer last connected
}

// refusal describes a connection from a balancer that had no valid header.
type refusal struct {
	visit
	listener string
}

// New returns a Front that requires a PROXY header from balancers, and accepts none from others.
func New(balancers egress.Networks, log *slog.Logger) *Front {
	return &Front{balancers: balancers, log: log, relays: container.Relays}
}

// Listen wraps the listener with the given name, so that RemoteAddr of its connections is the client's
// address. It leaves the cluster's listener as it is.
func (f *Front) Listen(name string, l net.Listener) net.Listener {
	if name == config.ListenCluster {
		return l
	}
	if len(f.balancers) > 0 {
		l = newProxyListener(f, name, l)
	}
	if name == config.ListenHTTP || name == config.ListenHTTPS {
		return l
	}
	return observed{l, f, name}
}

// observed is a listener that records where its connections come from.
type observed struct {
	net.Listener
	front *Front
	name  string
}

// Accept implements [net.Listener].
func (l observed) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		l.front.noteSession(l.name, ipOf(conn.RemoteAddr()))
	}
	return conn, err
}

func ipOf(address net.Addr) netip.Addr {
	tcp, _ := address.(*net.TCPAddr)
	return tcp.AddrPort().Addr().Unmap()
}

func (f *Front) noteSession(listener string, from netip.Addr) {
	if f.balancers.Contains(from) {
		return // the balancer's own test of the port
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.sessions.add(from)
	if listener == config.ListenSMTP {
		f.senders.add(from)
	}
}

// noteContact records a connection from a listed balancer. Some check a node only by connecting.
func (f *Front) noteContact() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.contact = time.Now()
}

// noteRefusal records a connection without a valid header, at most once a minute.
func (f *Front) noteRefusal(listener string, from netip.Addr, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.refused.at) < time.Minute {
		return
	}
	f.refused = refusal{visit{from, time.Now()}, listener}
	f.log.Warn("refused a connection without a valid PROXY header; "+
		"make the balancer send one, or take its address out of proxy-protocol",
		"listener", listener, "remote", from, "error", err)
}

// NoteCheck records that the node has told an address that it is ready.
func (f *Front) NoteCheck(from netip.Addr) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.checks.add(from)
	if f.balancers.Contains(from) { // it may keep its connection open
		f.contact = time.Now()
	}
}

// Watched reports whether something directs clients by this node's readiness.
func (f *Front) Watched() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, checks, _ := f.checks.within(steadyPeriod).commonest()
	return len(f.balancers) > 0 || checks >= steadyChecks
}
