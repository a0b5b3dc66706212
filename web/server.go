package web

import (
	"context"
	"crypto/tls"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"trivet/auth"
	"trivet/internal/auth/clients"
	"trivet/internal/base/httplog"
	"trivet/web/keepalive"
)

// The limits of the HTTP server.
const (
	MaxConnections    = 16384 // concurrent, on all listeners together; further ones wait
	MaxHeaderBytes    = 64 << 10
	ReadHeaderTimeout = 10 * time.Second // for a request's header
	ReadTimeout       = 30 * time.Second // for a whole request
	WriteTimeout      = time.Minute      // for a response
	IdleTimeout       = 2 * time.Minute  // between two requests of a connection
	MaxScrapes        = 4                // concurrent /metrics requests; further ones get 503
)

// maxFrameBytes is HTTP/2's default frame size. With net/http's default, each connection can hold 1
// MiB.
const maxFrameBytes = 16 << 10

// Config configures a [Server].
type Config struct {
	Logger *slog.Logger // nil: nothing is logged
	// Ready returns the reason why the node is not ready, or nil. It is called for each request and
	// must not block.
	Ready func() error
	// Serving, if set, answers /readyz in place of Ready. It gets the address that asks.
	Serving func(from netip.Addr) error
	// Heartbeat is the cluster's election timeout. With more than 250 ms, health checks excuse longer stalls.
	Heartbeat time.Duration
	// Halted, if not nil, reports that the node answers only health checks and requests for its metrics.
	Halted func() bool
	// Applied, if set, returns the log index of Store. Forms then notice simultaneous changes at other nodes.
	Applied func() uint64
	// Single, if set, reports whether this is the only node. It must not block.
	Single func() bool
	// HostNames, if set, replaces the IDs of nodes in a text by their host names.
	HostNames func(text string) string
	// Leads, if set, reports whether this node is the leader. It must not block.
	Leads func() bool
	// Room returns the reason why a ready node accepts no mail, or nil. It must not block. If Room
	// is nil, a ready node always accepts mail.
	Room func() error
	// Collectors provide the node's metrics. Go runtime and process metrics are added.
	Collectors []prometheus.Collector
	// TLS is required by ServeTLS, and should offer h2 and http/1.1.
	TLS *tls.Config
	// Challenge, if set, answers an ACME HTTP challenge on any listener and reports whether it did.
	Challenge func(http.ResponseWriter, *http.Request) bool
	// Directory looks up the services of hosted domains. If nil, discovery is not served.
	Directory Directory
	// Hosts routes the host names of sites. If nil, every name serves the pages.
	Hosts Hosts
	// Forwarded, if set, replaces the request of a trusted proxy by that of its client. It applies to
	// all requests but those for sites.
	Forwarded func(*http.Request) *http.Request
	// Clients, if set, checks the same requests.
	Clients *clients.Checker

	// Store keeps the sessions. If nil, no pages are served.
	Store Store
	// Connections, if set, cancels a request when its session ends.
	Connections *auth.Connections
	// Host returns the public name, with the HTTPS port unless it is 443. Plaintext requests are
	// redirected there, or refused if Host is nil or returns "".
	Host func() string
	// Names, if set, knows the names of the installation beside Host.
	Names Names
	// Manual, if set, holds the user's manual in Markdown.
	Manual fs.FS
	// Now must be the same clock as the store's. The default is time.Now.
	Now func() time.Time
	// Handlers are additional handlers, keyed by [http.ServeMux] pattern.
	Handlers map[string]http.Handler
	// Frequent lists the paths of Handlers that programs request many times on one connection. See
	// [keepalive.Attach] for the rules that their handlers must follow.
	Frequent []string
}

// Server answers HTTP requests. It is safe for concurrent use.
type Server struct {
	connections slots
	http        *http.Server
	keepalive   *keepalive.Server
	shell       *Shell // nil without pages

	draining  atomic.Bool
	lastReady atomic.Pointer[time.Time] // when a check of readiness last succeeded

	mu     sync.Mutex            // protects silent
	silent map[net.Conn]struct{} // connections that have not sent anything
}

// NewServer returns a server that is not yet serving. It fails if two collectors share a metric
// name.
func NewServer(cfg Config) (*Server, error) {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}

	registry := prometheus.NewRegistry()
	own := []prometheus.Collector{
		collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	}

	for _, c := range append(own, cfg.Collectors...) {
		if err := registry.Register(c); err != nil {
			return nil, err
		}
	}

	s := &Server{silent: map[net.Conn]struct{}{}, connections: make(slots, withinFileLimit(MaxConnections))}
	mux := s.newMux(cfg, registry)
	if cfg.Store != nil {
		shell, err := newShell(cfg, mux)
		if err != nil {
			return nil, err
		}
		s.shell = shell
	}

	// Reject cross-origin requests before any handler sees them.
	protection := http.NewCrossOriginProtection()
	for _, name := range []string{"token", "register", "revoke"} { // these endpoints use no cookies
		protection.AddInsecureBypassPattern("POST /oauth/" + name)
	}

	protection.AddInsecureBypassPattern("POST /jmap/") // nor does JMAP
	protect := func(h http.Handler) http.Handler { return cfg.checkClient(cfg.behindProxies(protection.Handler(h))) }
	handler := protect(mux)
	if cfg.Hosts != nil {
		pageless := s.newMux(cfg, registry)
		pageless.HandleFunc("/", unknownHost)
		handler = byHost(cfg.Hosts, handler, protect(pageless))
	}

	handler = challengeFirst(cfg.Challenge, cfg.unlessHalted(countStreams(handler)))
	s.http = &http.Server{
		Handler:               abortIfCutOff(closeIfInterrupted(s.closeIfLeaving(cfg.Ready, handler))),
		ReadHeaderTimeout:     ReadHeaderTimeout,
		ReadTimeout:           ReadTimeout,
		WriteTimeout:          WriteTimeout,
		IdleTimeout:           IdleTimeout,
		MaxHeaderBytes:        MaxHeaderBytes,
		MaxHeaderValueCount:   MaxHeaderBytes, // only the size limits a header
		DisableClientPriority: true,           // an urgent download would starve the others until they time out
		ErrorLog:              httplog.New(cfg.Logger),
		ConnState:             s.track,
		HTTP2:                 &http.HTTP2Config{MaxReadFrameSize: maxFrameBytes},
		ConnContext:           withConn,
		TLSConfig:             countingByName(cfg.Hosts, cfg.TLS),
	}

	s.keepalive = keepalive.Attach(s.http, cfg.isFrequent)
	s.http.RegisterOnShutdown(s.dropSilent)
	if s.shell != nil {
		s.http.RegisterOnShutdown(sync.OnceFunc(func() { close(s.shell.closing) }))
	}
	return s, nil
}

// checkClient refuses banned clients before any handler can log them in. It also refuses the metrics to
// an unknown client, who would otherwise have the private address of its proxy.
func (cfg Config) checkClient(next http.Handler) http.Handler {
	if cfg.Clients == nil {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch origin, banned := cfg.Clients.Check(r); {
		case origin.Relayed && r.URL.Path == "/metrics":
			answer(w, http.StatusForbidden, "only for loopback and private networks, and a proxy hides this client; see 'trivet doctor'")
		case banned && !slices.Contains(monitoringPaths, r.URL.Path):
			answer(w, http.StatusForbidden, origin.Address.String()+" is banned here; ask the administrator")
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// unlessHalted refuses requests while the node must not show its state, also those for public sites.
func (cfg Config) unlessHalted(next http.Handler) http.Handler {
	if cfg.Halted == nil {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cfg.Halted() && !slices.Contains(monitoringPaths, r.URL.Path) {
			answer(w, http.StatusServiceUnavailable, "this node has stopped serving; use another node")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// monitoringPaths have no login, and answer a banned address too: it may be a load balancer's.
var monitoringPaths = []string{"/healthz", "/readyz", "/readyz/mail", "/readyz/leader", "/metrics"}

// behindProxies lets next see the clients of trusted proxies.
func (cfg Config) behindProxies(next http.Handler) http.Handler {
	if cfg.Forwarded == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { next.ServeHTTP(w, cfg.Forwarded(r)) })
}

// isFrequent reports whether r is for one of the Frequent paths. Requests for sites never are,
// since a site may use any path.
func (cfg Config) isFrequent(r *http.Request) bool {
	if !slices.Contains(cfg.Frequent, r.URL.Path) {
		return false
	}

	var site http.Handler
	if cfg.Hosts != nil {
		site, _ = cfg.Hosts.Route(r)
	}
	return site == nil
}

// track records the connections that have not sent anything. Browsers and load balancers open them
// in advance, and net/http would wait 5 s for them at shutdown.
func (s *Server) track(conn net.Conn, state http.ConnState) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if state == http.StateNew {
		s.silent[conn] = struct{}{}
	} else {
		delete(s.silent, conn)
	}
}

func (s *Server) dropSilent() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.silent {
		conn.Close()
	}
}

// Shell returns the shell on which pages are mounted, or nil if the server has no pages.
func (s *Server) Shell() *Shell { return s.shell }

// newMux returns the routes other than pages: health checks, metrics, discovery and cfg.Handlers.
func (s *Server) newMux(cfg Config, registry *prometheus.Registry) *http.ServeMux {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", healthz)
	mux.HandleFunc("GET /readyz", s.ifServing(cfg, readyz(cfg.Room)))
	mux.HandleFunc("GET /readyz/mail", s.ifServing(cfg, readyzMail(cfg.Room)))
	mux.HandleFunc("GET /readyz/leader", s.ifServing(cfg, readyzLeader(cfg.Leads)))

	mux.Handle("GET /metrics", privateOnly(promhttp.HandlerFor(registry, promhttp.HandlerOpts{
		ErrorLog:            slog.NewLogLogger(cfg.Logger.Handler(), slog.LevelWarn),
		MaxRequestsInFlight: MaxScrapes,
	})))

	if cfg.Directory != nil {
		(&discovery{cfg.Directory}).routes(mux)
	}

	for pattern, h := range cfg.Handlers {
		mux.Handle(pattern, h)
	}
	return mux
}

// challengePath is the path of ACME HTTP challenges (RFC 8555 section 8.3).
const challengePath = "/.well-known/acme-challenge/"

func challengeFirst(challenge func(http.ResponseWriter, *http.Request) bool, next http.Handler) http.Handler {
	if challenge == nil {
		return next
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, challengePath) || !challenge(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// Serve answers the connections of l until Shutdown, and then returns [http.ErrServerClosed].
func (s *Server) Serve(l net.Listener) error {
	return s.http.Serve(newCountingListener(l, s.connections, MaxSiteConnections))
}

// ServeTLS is like Serve but uses TLS, and supports HTTP/2.
func (s *Server) ServeTLS(l net.Listener) error {
	return s.http.ServeTLS(newCountingListener(l, s.connections, MaxSiteConnections), "", "")
}

// Drain makes each response close its connection. Unlike closing idle connections, this cannot race
// with a request in transit.
func (s *Server) Drain() { s.draining.Store(true) }

// closeIfLeaving ends keep-alive while the node drains or is not ready. A browser would otherwise stay
// with a node that is cut off, although its name now leads to another.
func (s *Server) closeIfLeaving(ready func() error, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		leaving := s.draining.Load() || ready != nil && ready() != nil
		if leaving && r.Header.Get("Upgrade") == "" {
			w.Header().Set("Connection", "close") // GOAWAY in HTTP/2
		}
		next.ServeHTTP(w, r)
	})
}

// Shutdown stops accepting connections and waits for running requests. If ctx ends first, it aborts
// them and returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error { return s.keepalive.Shutdown(ctx) }
