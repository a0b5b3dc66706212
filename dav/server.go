package dav

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/auth"
	"trivet/groupware"
	"trivet/internal/auth/oauth"
	"trivet/internal/base/memory"
	"trivet/internal/base/plaintext"
	"trivet/storage"
)

// Limits of a request.
const (
	MaxRequest     = 4 << 20 // bytes of XML
	maxElements    = 60_000
	requestTimeout = 10 * time.Minute
	barrierTimeout = 5 * time.Second
)

const rootPath = "/dav/"

// Config holds the dependencies of a [Server].
type Config struct {
	Service *groupware.Service
	Store   *storage.Store
	Logger  *slog.Logger
	Memory  *memory.Budget // nil: no limit
	Now     func() time.Time
	// Auth returns nil while the node is starting.
	Auth func() *auth.Authenticator
	// Barrier waits until this node has applied every write that any node has acknowledged.
	Barrier func(context.Context) error
	// CutOff reports whether this node has had no quorum for longer than an election takes.
	CutOff func() bool
	// Host returns this node's host name, with the HTTPS port unless it is 443. It is nil or
	// returns "" if nothing serves HTTPS.
	Host func() string
	// Observe is called for each response.
	Observe func(method string, status int)
}

// Server handles CalDAV and CardDAV requests.
type Server struct{ cfg Config }

// New returns a server.
func New(cfg Config) *Server { return &Server{cfg} }

var methods = map[string]func(*request, resource) error{
	"GET": (*request).get, "HEAD": (*request).get, "PUT": (*request).put,
	"DELETE": (*request).delete, "COPY": (*request).move, "MOVE": (*request).move,
	"PROPFIND": (*request).propfind, "PROPPATCH": (*request).proppatch,
	"MKCOL": (*request).mkcol, "MKCALENDAR": (*request).mkcol,
	"REPORT": (*request).report, "ACL": (*request).setACL, "POST": (*request).post,
}

var allowed = append(slices.Sorted(maps.Keys(methods)), http.MethodOptions)

// Handlers returns the routes, by the patterns of [http.ServeMux].
func (s *Server) Handlers() map[string]http.Handler {
	all := map[string]http.Handler{"GET /dav/public/{file}": s.handler((*request).published)}
	private := s.handler((*request).serve)
	for _, method := range allowed {
		if method != http.MethodHead { // the GET pattern also matches HEAD
			all[method+" "+rootPath], all[method+" /dav"] = private, private
		}
	}
	for _, method := range []string{"PROPFIND", "OPTIONS", "REPORT"} {
		// macOS asks here instead of following the redirect.
		all[method+" /{$}"], all[method+" /principals/"] = private, private
	}
	for _, method := range []string{"PROPFIND", "OPTIONS", "GET"} {
		for _, name := range []string{"caldav", "carddav", "caldav/{$}", "carddav/{$}"} {
			all[method+" /.well-known/"+name] = s.handler((*request).wellKnown)
		}
	}
	return all
}

// request holds the state of one DAV request.
type request struct {
	*http.Request
	cfg   *Config
	ctx   context.Context
	w     *recorder
	user  *groupware.User
	who   auth.Identity
	err   error // the first error from reading a property
	stale bool  // other nodes may have later changes
}

// recorder remembers the status that was sent.
type recorder struct {
	http.ResponseWriter
	status int
}

func (r *recorder) WriteHeader(status int) {
	r.status = status
	r.ResponseWriter.WriteHeader(status)
}

func (s *Server) handler(serve func(*request) error) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, hr *http.Request) {
		ctx, cancel := context.WithTimeout(hr.Context(), requestTimeout)
		defer cancel()
		r := &request{Request: hr, cfg: &s.cfg, ctx: ctx, w: &recorder{ResponseWriter: w}}
		h := w.Header()
		h.Set("DAV", "1, 3, access-control, extended-mkcol, calendar-access, "+
			"calendar-auto-schedule, addressbook")
		h.Set("Cache-Control", "private, no-cache, no-transform")
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Content-Security-Policy", "default-src 'none'; sandbox")
		if err := serve(r); err != nil && r.w.status != 0 {
			panic(http.ErrAbortHandler) // a partial listing must not look complete
		} else if err != nil {
			r.refuse(err)
		}
		s.cfg.Observe(r.Method, r.w.status)
	})
}

func (r *request) remote() net.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http sets a valid address
	return net.TCPAddrFromAddrPort(from)
}

func (r *request) secure() bool { return r.TLS != nil || plaintext.Allowed(r.Request) }

// hasHost reports whether clients can reach the server by HTTPS.
func (r *request) hasHost() bool { return r.cfg.Host != nil && r.cfg.Host() != "" }

// wellKnown redirects to the DAV root (RFC 6764). A request to a bare hosted domain, which may be a
// web site, is redirected to the mail host.
func (r *request) wellKnown() error {
	host, _, _ := strings.Cut(r.Host, ":")
	hosted, _ := r.cfg.Store.Resolve(r.ctx, "postmaster@"+host) // an invalid domain is not local
	target := rootPath
	if r.hasHost() && (hosted.Local || !r.secure()) {
		target = "https://" + r.cfg.Host() + rootPath
	}
	http.Redirect(r.w, r.Request, target, http.StatusMovedPermanently)
	return nil
}

func (r *request) serve() error {
	if r.Method == http.MethodOptions {
		r.w.Header().Set("Allow", strings.Join(allowed, ", "))
		return r.done(http.StatusOK)
	}
	who, err := r.login()
	if err != nil {
		return err
	}
	// A first sync over a slow network takes longer than a page is allowed. If the connection does
	// not support deadlines, the server's apply.
	deadline, _ := r.ctx.Deadline()
	connection := http.NewResponseController(r.w.ResponseWriter)
	_, _ = connection.SetReadDeadline(deadline), connection.SetWriteDeadline(deadline)
	ctx, cancel := context.WithCancelCause(r.ctx)
	defer cancel(nil)
	defer who.Watch(connection, cancel).Release()
	r.ctx, r.who = ctx, who
	done, err := r.admit(who.AccountID)
	if err != nil {
		return err
	}
	defer done()
	target, err := r.locate(r.URL.EscapedPath())
	if err != nil {
		return err
	}
	return methods[r.Method](r, target)
}

// admit waits for the memory to read and parse the request's body. Visitors share the account 0.
func (r *request) admit(account int64) (done func(), err error) {
	size := memory.BodySize(r.Request, MaxRequest)
	const shortestElement, elementBytes = 4, 200
	elements := min(size/shortestElement, maxElements)
	r.ctx, done, err = r.cfg.Memory.Admit(r.ctx, account, memory.Base+3*size+elements*elementBytes)
	r.w.ResponseWriter = memory.Response(r.ctx, r.w.ResponseWriter)
	return done, err
}

func (r *request) done(status int) error {
	r.w.WriteHeader(status)
	return nil
}

// reading lists the read-only methods. POST is used only for free-busy requests.
var reading = []string{"GET", "HEAD", "PROPFIND", "REPORT", "POST"}

// catchUp waits until all acknowledged writes are applied. A node without a quorum serves reads
// from its local state, but see [request.unlessStale].
func (r *request) catchUp() error {
	r.stale = r.cfg.CutOff() && slices.Contains(reading, r.Method)
	ctx, cancel := context.WithTimeout(r.ctx, barrierTimeout)
	defer cancel()
	if r.cfg.Auth() == nil || !r.stale && r.cfg.Barrier(ctx) != nil {
		return errNoQuorum
	}
	return nil
}

// unlessStale returns denial, or errNoQuorum if the state may be stale. The client's URL, sync
// token or password may be newer than the state, and a denial would make the client discard it.
func (r *request) unlessStale(denial error) error {
	if r.stale {
		return errNoQuorum
	}
	return denial
}

// login authenticates the request. A missing password does not count as a failed login, because
// every client tries that first.
func (r *request) login() (who auth.Identity, err error) {
	name, password, _ := r.BasicAuth()
	token := oauth.Bearer(r.Request)
	switch {
	case !r.secure():
		r.cfg.Auth().NoteInsecureRequest(r.Request, auth.ServiceDAV)
		return who, errNoTLS
	case password == "" && token == "":
		return who, errLogin
	}
	if err := r.catchUp(); err != nil {
		return who, err
	}
	channel := auth.Channel{Remote: r.remote(), Secure: true, Service: auth.ServiceDAV}
	if token != "" {
		who, err = r.cfg.Auth().Bearer(r.ctx, channel, token)
	} else {
		who, err = r.cfg.Auth().Password(r.ctx, channel, name, password)
	}
	switch _, throttled := errors.AsType[*auth.ThrottledError](err); {
	case throttled:
		return who, problem{status: http.StatusTooManyRequests, text: err.Error()}
	case errors.Is(err, auth.ErrScope):
		return who, errScope
	case errors.Is(err, auth.ErrUnavailable):
		return who, problem{status: http.StatusServiceUnavailable, text: auth.ErrUnavailable.Error()}
	case err != nil:
		return who, r.unlessStale(errLogin)
	}
	account, err := r.cfg.Store.Account(r.ctx, who.AccountID)
	r.user = r.cfg.Service.For(account)
	return who, err
}
