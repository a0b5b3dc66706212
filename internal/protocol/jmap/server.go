package jmap

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"trivet/auth"
	"trivet/internal/base/jsonstream"
	"trivet/internal/base/memory"
	"trivet/storage"
)

// The paths of the endpoints. Modules serve the last three.
const (
	SessionPath     = "/.well-known/jmap"
	APIPath         = "/jmap/api"
	UploadPath      = "/jmap/upload/{accountId}"
	DownloadPath    = "/jmap/download/{accountId}/{blobId}/{name}" // and ?type=
	EventSourcePath = "/jmap/events"
)

// transferTimeout limits reading a request and writing its response, which may be a large blob.
const transferTimeout = 15 * time.Minute

// Config holds the dependencies of a [Server].
type Config struct {
	Store  *storage.Store
	Logger *slog.Logger
	Memory *memory.Budget
	// Auth returns nil while the node is starting.
	Auth func() *auth.Authenticator
	// Barrier waits until this node has applied every write that any node has acknowledged.
	Barrier func(context.Context) error
	// Observe is called for each call of a known method, with "ok" or the type of its error.
	Observe func(method, result string)
}

// Server handles JMAP requests.
type Server struct {
	cfg      Config
	mux      *http.ServeMux
	modules  []*Module
	methods  map[string]*Module
	requests Slots
}

// New returns a server that has only the core capability.
func New(cfg Config) *Server {
	s := &Server{cfg: cfg, mux: http.NewServeMux(), methods: map[string]*Module{}}
	core := coreModule()
	core.Routes = map[string]Route{"GET " + SessionPath: compressed(serveSession),
		"POST " + APIPath: compressed(s.serveAPI)}
	s.Add(core)
	return s
}

// Add adds modules. It must be called before the server is used.
func (s *Server) Add(modules ...Module) {
	for _, m := range modules {
		s.modules = append(s.modules, &m)
		for name := range m.Methods {
			s.methods[name] = &m
		}
		for pattern, route := range m.Routes {
			s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
				if err := s.authenticated(w, r, m.Scope, route); err != nil {
					s.refuse(w, r, s.Problem(err))
				}
			})
		}
	}
}

// Handlers returns the routes, by the patterns of [http.ServeMux].
func (s *Server) Handlers() map[string]http.Handler {
	return map[string]http.Handler{"GET " + SessionPath: s, "OPTIONS " + SessionPath: s,
		"GET /jmap/": s, "POST /jmap/": s, "OPTIONS /jmap/": s}
}

// ServeHTTP serves pages of any origin, which must send their own Authorization field.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "*")
	if r.Method == http.MethodOptions {
		h.Set("Access-Control-Allow-Methods", "GET, POST")
		h.Set("Access-Control-Allow-Headers", "Authorization, *")
		h.Set("Access-Control-Max-Age", "86400")
		w.WriteHeader(http.StatusNoContent)
		return
	}
	h.Set("Cache-Control", "no-cache, no-store, must-revalidate")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	s.mux.ServeHTTP(w, r)
}

func (s *Server) authenticated(w http.ResponseWriter, r *http.Request, scope string, route Route) error {
	u, err := s.login(r)
	if err != nil {
		return err
	}
	if !u.Allows(scope) {
		return errScope
	}
	// If the connection does not support deadlines, the HTTP server's apply.
	connection, deadline := http.NewResponseController(w), time.Now().Add(transferTimeout)
	_, _ = connection.SetReadDeadline(deadline), connection.SetWriteDeadline(deadline)
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	defer u.Identity.Watch(connection, cancel).Release()
	return route(w, r.WithContext(ctx), u)
}

func (s *Server) refuse(w http.ResponseWriter, r *http.Request, p *Problem) {
	switch {
	case p == errLogin || p == errScope:
		s.challenge(w.Header(), r, p)
	case p.Status == http.StatusServiceUnavailable || p.Status == http.StatusTooManyRequests:
		w.Header().Set("Retry-After", "2")
	}
	body, _ := jsonstream.Marshal(p) // strings and a number
	respond(w, p.Status, "application/problem+json", body)
}

// WriteJSON sends a value as a response.
func WriteJSON(w http.ResponseWriter, status int, v any) error {
	body, err := jsonstream.Marshal(v)
	if err == nil {
		respond(w, status, "application/json", body)
	}
	return err
}

func respond(w http.ResponseWriter, status int, contentType string, body []byte) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client may have gone
}
