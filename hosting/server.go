package hosting

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"trivet/auth"
	"trivet/hosting/form"
	"trivet/hosting/htaccess"
	"trivet/hosting/priority"
	"trivet/hosting/proxy"
	"trivet/hosting/rules"
	"trivet/hosting/sitelog"
	"trivet/hosting/static"
	"trivet/internal/auth/clients"
	"trivet/storage"
)

// cacheBytes is the size of the in-memory cache of site files.
const cacheBytes = 64 << 20

// Node is the part of the node that a [Server] uses.
type Node interface {
	// WebHost returns a function that gives the node's host name, with the HTTPS port unless it is
	// 443. It returns nil if the node does not serve HTTPS.
	WebHost() func() string
	// OwnsName reports whether host is a node's name or is in a certificate supplied by the
	// operator.
	OwnsName(ctx context.Context, host string) bool
	// CatchUp waits briefly for this node to apply what other nodes have applied.
	CatchUp(ctx context.Context)
	// LoginKey returns the secret with which all nodes sign logins.
	LoginKey(ctx context.Context) ([]byte, error)
	// LogOf returns this node's log of a site.
	LogOf(site int64) *sitelog.Log
}

// Config holds the dependencies of a [Server].
type Config struct {
	Node  Node
	Store *storage.Store
	Auth  func() *auth.Authenticator // returns nil while the node starts
	// Connections, if not nil, ends requests whose credentials are revoked.
	Connections *auth.Connections
	// IsNode reports whether a host name is a node's, which no wildcard may cover. It may be nil.
	IsNode func(host string) bool
	// PublicName returns the name under which clients reach the node. It may be nil.
	PublicName func() string
	// Trusted connects to the upstreams of administrators, Untrusted to those of others.
	Trusted, Untrusted proxy.Dial
	// App serves requests for a deployment that has an application.
	App func(http.ResponseWriter, *http.Request, *Visit)
	// FinishSwitch completes a pending deployment switch whose migrations have run. It may be nil.
	FinishSwitch func(ctx context.Context, site *storage.Site, environment string) error
	// Submit stores and mails a form submission.
	Submit func(context.Context, *Visit, *rules.Form, *form.Submission) error
}

// Server answers the requests of all sites.
type Server struct {
	// Gate delays site requests in favour of higher-priority listeners.
	Gate *priority.Gate

	cfg                Config
	cache              *static.Cache
	trusted, untrusted *proxy.Transports
	checker            clients.Checker
	forms              budget
	htaccess           htaccess.Cache

	rebuilding sync.Mutex
	current    atomic.Pointer[table]
}

// New returns a server.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, cache: static.NewCache(cfg.Store.Sites, cacheBytes),
		Gate:    priority.NewGate(),
		trusted: proxy.NewTransports(cfg.Trusted), untrusted: proxy.NewTransports(cfg.Untrusted)}
	s.current.Store(&table{catalogue: &storage.SiteCatalogue{}})
	s.checker = clients.Checker{Bans: cfg.Store, Proxies: s.trustedProxies}
	return s
}

// Load reads a deployment from the state. Number 0 is a new environment's empty deployment.
func (s *Server) Load(ctx context.Context, site *storage.Site, number int) (*Deployment, error) {
	return loadDeployment(ctx, s.cfg.Store, site, number)
}

func loadDeployment(
	ctx context.Context, store *storage.Store, site *storage.Site, number int,
) (*Deployment, error) {
	stored, kept := site.Deployment(number)
	files, err := store.Sites.Files(ctx, stored.ID)
	if err != nil {
		return nil, err
	}
	if !kept && number != 0 || len(files) != stored.Files {
		return nil, &storage.Error{Op: fmt.Sprint("find deployment ", number),
			Kind: storage.KindNotFound, Hint: "see 'trivet site show " + site.Name + "'"}
	}
	d, err := Interpret(files, func(path string) ([]byte, error) {
		return store.Sites.Read(ctx, files[path], 0, files[path].Size)
	})
	if err == nil {
		d.SiteDeployment = stored
	}
	return d, err
}
