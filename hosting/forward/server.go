package forward

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/egress"
	"trivet/hosting"
	"trivet/hosting/pace"
	"trivet/hosting/proxy"
	"trivet/internal/base/concurrent"
	"trivet/internal/base/plaintext"
	"trivet/storage"
)

const (
	// maxPerAccount bounds the requests and tunnels of one account on a node.
	maxPerAccount = 512
	// recheck is how often open requests and tunnels are checked against the policy's times and
	// lists.
	recheck = 15 * time.Second
)

// Config holds the dependencies of a [Server].
type Config struct {
	Store *storage.Store
	Now   func() time.Time
	// Policy returns nil while the proxy is off.
	Policy func(context.Context) *Policy
	// Login is [trivet/hosting.Server.Login].
	Login func(*http.Request, netip.Addr, auth.Service) (storage.Account, auth.Identity, error)
	// Auth returns nil while the node starts.
	Auth func() *auth.Authenticator
	// Trusted connects for administrators, Untrusted for others.
	Trusted, Untrusted proxy.Dial
	// Own, if not nil, returns a dialer for a destination that is this node's own web server, or else nil. trusted
	// tells whether the client would get Trusted.
	Own func(ctx context.Context, client netip.AddrPort, trusted bool, to *url.URL) proxy.Dial
	// Record is called when an authenticated request ends.
	Record func(Entry)
}

// Server is the handler of the proxy's listeners.
type Server struct {
	cfg                Config
	trusted, untrusted route
	lists              concurrent.Map // list by source
	active             concurrent.Map // *atomic.Int32 by account
}

// New returns a server.
func New(cfg Config) *Server {
	return &Server{cfg: cfg,
		trusted: newRoute(proxy.NewHTTP(cfg.Trusted)), untrusted: newRoute(proxy.NewHTTP(cfg.Untrusted))}
}

var (
	errLogin   = errors.New("log in with your address and password")
	errRequest = errors.New("this is a proxy: send CONNECT HOST:PORT, or a whole http:// URL")
	errBusy    = errors.New("this account has too many connections")

	errNeedsTLS = denial("a login needs TLS; use the listener proxy-tls, or have this device registered with 'trivet device add'")
)

func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	exchange, r := pace.Begin(w, r)
	defer exchange.End()
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // a TCP listener's is valid
	who, identity, err := s.authenticate(r, peer.Addr().Unmap())
	if err != nil {
		refuse(exchange, err)
		return
	}
	entry := Entry{User: who.Address, Client: peer.Addr().Unmap(), Method: r.Method}
	defer func() { // a response that is cut off ends by a panic
		entry.Time, entry.Status, entry.Bytes = s.cfg.Now().UTC(), exchange.Status, exchange.Bytes
		if exchange.Aborted {
			entry.Problem = "the transfer was cut off"
		}
		s.cfg.Record(entry)
	}()
	if entry.Host, err = normalize(r); err == nil {
		err = s.serve(exchange, r, who, identity)
	}
	if err != nil {
		entry.Problem = err.Error()
		refuse(exchange, err)
	}
}

func (s *Server) authenticate(
	r *http.Request, client netip.Addr,
) (who storage.Account, identity auth.Identity, err error) {
	if s.cfg.Policy(r.Context()) == nil {
		return who, identity, errOff
	}

	login := r.WithContext(r.Context())
	login.Header = http.Header{"Authorization": r.Header["Proxy-Authorization"]}
	if r.TLS == nil && !isProtected(r) && !s.isDevice(login, client) {
		s.cfg.Auth().NoteInsecureRequest(login, auth.ServiceProxy)
		return who, identity, errNeedsTLS
	}

	who, identity, err = s.cfg.Login(login, client, auth.ServiceProxy)
	if err == nil && who.ID == 0 {
		err = errLogin
	}
	return who, identity, err
}

// isDevice reports whether a client is a registered device, and names no other account than its own.
func (s *Server) isDevice(login *http.Request, client netip.Addr) bool {
	device, err := s.cfg.Store.DeviceAccount(login.Context(), client)
	user, _, named := login.BasicAuth()
	return err == nil && (!named || s.cfg.Auth().Names(login.Context(), user, device.ID))
}

// isProtected reports whether a request is local, or a trusted proxy has ended its TLS.
func isProtected(r *http.Request) bool {
	_, proxied := r.Context().Value(http.LocalAddrContextKey).(plaintext.BehindTLS)
	return proxied || plaintext.Allowed(r)
}

// normalize sets the request URL's host to the HOST:PORT that is checked and dialled, and returns
// it.
func normalize(r *http.Request) (string, error) {
	host, err := canonicalHost(r.URL.Hostname())
	tunnel := r.Method == http.MethodConnect
	if err != nil || len(r.URL.Host) > 300 || tunnel && r.URL.Port() == "" ||
		!tunnel && r.URL.Scheme != "http" {
		return "", errRequest
	}
	r.URL.Host = net.JoinHostPort(host, cmp.Or(r.URL.Port(), "80"))
	return r.URL.Host, nil
}

func (s *Server) serve(
	w *pace.Exchange, r *http.Request, who storage.Account, identity auth.Identity,
) error {
	count, _ := s.active.LoadOrStore(who.ID, new(atomic.Int32))
	defer count.(*atomic.Int32).Add(-1)
	if count.(*atomic.Int32).Add(1) > maxPerAccount {
		return errBusy
	}
	rule, err := s.decide(r.Context(), who, r.URL.Hostname())
	if err != nil {
		return err
	}
	ctx, end := context.WithCancel(r.Context())
	defer end()
	allowed := s.stillAllowed(who, r.URL.Hostname())
	watch := identity.Watch(http.NewResponseController(w), func(error) { end() })
	defer watch.Release()
	watch.Require(allowed)
	go supervise(ctx, end, allowed)
	via := filter{rule, s.routeFor(r, who)}
	if r.Method == http.MethodConnect {
		return via.tunnel(ctx, w, r.URL)
	}
	return via.relay(w, r.WithContext(ctx))
}

// routeFor returns the way to a request's destination.
func (s *Server) routeFor(r *http.Request, who storage.Account) route {
	if s.cfg.Own != nil {
		client, _ := netip.ParseAddrPort(r.RemoteAddr) // a TCP listener's is valid
		if dial := s.cfg.Own(r.Context(), client, who.Admin, r.URL); dial != nil {
			own := proxy.NewHTTP(dial)
			own.DisableKeepAlives = true // the connection has this client's address
			return newRoute(own)
		}
	}

	if who.Admin {
		return s.trusted
	}
	return s.untrusted
}

// stillAllowed returns a check that the request would still be allowed. Browsers keep tunnels open
// for hours.
func (s *Server) stillAllowed(who storage.Account, host string) auth.Check {
	return func(ctx context.Context) (bool, error) {
		now, err := s.cfg.Store.Account(ctx, who.ID)
		if err == nil {
			_, err = s.decide(ctx, now, host)
		}
		if _, denied := errors.AsType[denial](err); denied {
			return false, nil
		}
		return err == nil && !now.Disabled && now.Admin == who.Admin, err
	}
}

// supervise ends a request that becomes forbidden without a state change: through the time of day,
// or a reloaded list.
func supervise(ctx context.Context, end func(), allowed auth.Check) {
	defer end()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(recheck):
		}
		if still, _ := allowed(ctx); !still {
			return
		}
	}
}

func refuse(w *pace.Exchange, err error) {
	status := http.StatusBadGateway
	switch _, denied := errors.AsType[denial](err); {
	case w.Status != 0:
		return
	case denied || errors.Is(err, egress.ErrRefused):
		status = http.StatusForbidden
	case err == errLogin:
		status = http.StatusProxyAuthRequired
		w.Header().Set("Proxy-Authenticate", `Basic realm="Trivet", charset="UTF-8"`)
	case err == errRequest:
		status = http.StatusBadRequest
	case err == errBusy || err == hosting.ErrRate:
		status = http.StatusTooManyRequests
	}
	http.Error(w, err.Error(), status)
}
