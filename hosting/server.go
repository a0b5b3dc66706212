package hosting

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"

	"trivet/auth"
	"trivet/hosting/form"
	"trivet/hosting/priority"
	"trivet/hosting/proxy"
	"trivet/hosting/rules"
	"trivet/hosting/sitelog"
	"trivet/hosting/static"
	"trivet/storage"
)

// cacheBytes is how much of the sites' files stays in memory.
const cacheBytes = 64 << 20

// Node is what a [Server] needs of its node.
type Node interface {
	// WebHost is its name, with the port of https unless that is 443; nil: it has no https.
	WebHost() func() string
	// OwnsName reports whether a host name is a node's, or in a certificate of the operator's.
	OwnsName(ctx context.Context, host string) bool
	// CatchUp waits briefly for what other nodes have applied already.
	CatchUp(ctx context.Context)
	// LoginKey is the secret with which all nodes sign logins.
	LoginKey(ctx context.Context) ([]byte, error)
	// LogOf returns this node's log of a site.
	LogOf(site int64) *sitelog.Log
}

// Config is what a [Server] works with.
type Config struct {
	Node  Node
	Store *storage.Store
	Auth  func() *auth.Authenticator // returns nil while the node starts
	// Connections end requests with their credentials; nil: nothing does.
	Connections *auth.Connections
	// Trusted connects to the upstreams of administrators, Untrusted to those of others.
	Trusted, Untrusted proxy.Dial
	// App answers for a deployment with an application.
	App func(http.ResponseWriter, *http.Request, *Visit)
	// FinishSwitch makes a switch whose migrations have run, if there is one. It may be nil.
	FinishSwitch func(ctx context.Context, site *storage.Site, environment string) error
	// Submit stores and mails what a form has sent.
	Submit func(context.Context, *Visit, *rules.Form, *form.Submission) error
}

// Server answers the requests of all sites.
type Server struct {
	// Gate holds requests back for the listeners that it prefers.
	Gate *priority.Gate

	cfg                Config
	cache              *static.Cache
	trusted, untrusted *proxy.Transports
	forms              budget

	rebuilding sync.Mutex
	current    atomic.Pointer[table]
}

// New returns a server.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, cache: static.NewCache(cfg.Store.Sites, cacheBytes),
		Gate:    priority.NewGate(),
		trusted: proxy.NewTransports(cfg.Trusted), untrusted: proxy.NewTransports(cfg.Untrusted)}
	s.current.Store(&table{catalogue: &storage.SiteCatalogue{}})
	return s
}

// Load reads a deployment from the state. Number 0 is the empty one of a new environment.
func (s *Server) Load(ctx context.Context, site *storage.Site, number int) (*Deployment, error) {
	stored, kept := site.Deployment(number)
	files, err := s.cfg.Store.Sites.Files(ctx, stored.ID)
	if err != nil {
		return nil, err
	}
	if !kept && number != 0 || len(files) != stored.Files {
		return nil, &storage.Error{Op: fmt.Sprint("find deployment ", number),
			Kind: storage.KindNotFound, Hint: "see 'trivet site show " + site.Name + "'"}
	}
	d, err := Interpret(files, func(path string) ([]byte, error) {
		return s.cfg.Store.Sites.Read(ctx, files[path], 0, files[path].Size)
	})
	if err == nil {
		d.SiteDeployment = stored
	}
	return d, err
}
