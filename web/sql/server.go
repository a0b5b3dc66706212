package sql

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync/atomic"

	"trivet/auth"
	"trivet/internal/base/plaintext"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/storage/question"
	"trivet/storage"
)

// Limits of a request.
const (
	MaxBody       = 16 << 20 // bytes
	MaxStatements = 10_000
	// MaxRunning limits concurrent requests. Further ones get 503.
	MaxRunning = 128
)

// Databases is the part of storage that the server uses. [storage.Store] implements it.
type Databases interface {
	OpenSQL(ctx context.Context, user storage.SQLUser, name string, consistency storage.Consistency) (storage.SQLSession, error)
	AccountByToken(ctx context.Context, secret string) (storage.Account, error)
	DatabaseChanges(ctx context.Context, user storage.SQLUser, name string, after uint64) ([]storage.DatabaseChange, error)
	DatabaseVersion(ctx context.Context, user storage.SQLUser, name string) (uint64, error)
	Catalogue() uint64
}

// Server serves the HTTP API for SQL. Its handlers run concurrently.
type Server struct {
	databases Databases
	auth      func() *auth.Authenticator
	fresh     func() error
	logins    *loginCache
	console   atomic.Pointer[Console]
	running   chan struct{} // a semaphore for requests
	following chan struct{} // a semaphore for change feeds
	stopping  context.Context
	stop      context.CancelFunc

	connections *auth.Connections
}

// staleHeader marks the responses of a node that may lack recently acknowledged writes.
const staleHeader = "Trivet-Possibly-Stale"

// New returns a server. authenticator may return nil while the node is starting. fresh, if not nil,
// returns an error while this node may lack acknowledged writes.
func New(databases Databases, authenticator func() *auth.Authenticator, fresh func() error) *Server {
	s := &Server{databases: databases, auth: authenticator, fresh: fresh, logins: newLoginCache(), running: make(chan struct{}, MaxRunning), following: make(chan struct{}, MaxFollowing)}
	s.stopping, s.stop = context.WithCancel(context.Background())
	return s
}

// SetConnections makes requests end with their tokens. Call it before the server is used.
func (s *Server) SetConnections(c *auth.Connections) { s.connections = c }

// statementRoutes maps the patterns that run statements to their handlers.
var statementRoutes = map[string]func(
	*Server, http.ResponseWriter, *http.Request, caller,
) error{
	"POST /api/v1/sql": (*Server).api,
	"POST /db/execute": (*Server).rqliteExecute,
	"GET /db/query":    (*Server).rqliteQuery,
	"POST /db/query":   (*Server).rqliteQuery,
	"POST /db/request": (*Server).rqliteRequest,
}

// Handlers returns the server's handlers, keyed by [http.ServeMux] pattern.
func (s *Server) Handlers() map[string]http.Handler {
	handlers := map[string]http.Handler{
		"GET /db/backup": s.authenticated(s.running, untimed(s.rqliteBackup)),
		"GET /status":    s.authenticated(s.running, rqliteStatus),
		"GET /nodes":     s.authenticated(s.running, rqliteNodes),

		"GET /api/v1/databases/{database}/changes": s.authenticated(s.following, s.follow),
	}

	for pattern, run := range statementRoutes {
		handlers[pattern] = s.authenticated(s.running,
			untimed(func(w http.ResponseWriter, r *http.Request, user caller) error {
				return run(s, w, r, user)
			}))
	}
	return handlers
}

// StatementPaths returns the paths of those [Server.Handlers] that run statements.
func StatementPaths() (paths []string) {
	for pattern := range statementRoutes {
		_, path, _ := strings.Cut(pattern, " ")
		paths = append(paths, path)
	}
	return paths
}

type handlerFunc func(w http.ResponseWriter, r *http.Request, user caller) error

// authenticated wraps answer with a concurrency limit, authentication and error responses.
func (s *Server) authenticated(slots chan struct{}, answer handlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case slots <- struct{}{}:
			defer func() { <-slots }()
		default:
			writeError(w, &storage.SQLError{State: "53300", Message: "too many requests are running", Hint: "try again later"})
			return
		}

		if r.Header.Get("Sec-Fetch-Site") == "cross-site" { // another site must not use a password that the browser remembers
			writeError(w, &storage.SQLError{State: "42501", Message: "requests from pages of other sites are refused"})
			return
		}

		if s.fresh != nil && s.fresh() != nil {
			w.Header().Set(staleHeader, "no quorum")
		}

		who, err := s.user(r)
		if err == nil {
			r.Body = http.MaxBytesReader(w, r.Body, MaxBody)
			err = serveWatched(w, r, who, answer)
		}
		if err != nil {
			writeError(w, err)
		}
	})
}

// caller is the authenticated user of a request.
type caller struct {
	storage.SQLUser
	watch *auth.Connection // ends the request when its credential is revoked; may be nil
}

// serveWatched answers a request for as long as its credential holds.
func serveWatched(w http.ResponseWriter, r *http.Request, who auth.Identity, answer handlerFunc) error {
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)

	watch := who.Watch(http.NewResponseController(w), cancel)
	defer watch.Release()

	user := storage.SQLUser{AccountID: who.AccountID, Admin: who.Admin, Mail: true}
	err := answer(w, r.WithContext(ctx), caller{user, watch})
	if err != nil && watch.Err() != nil {
		return loginError(watch.Err())
	}
	return err
}

// loginError converts an error of package auth or of a token; nil stays nil.
func loginError(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, auth.ErrUnavailable):
		return &storage.SQLError{State: "57P03", Message: err.Error()}
	case errors.Is(err, auth.ErrRevoked):
		return &storage.SQLError{State: errLogin.State, Message: err.Error()}
	}

	if failed, is := errors.AsType[*storage.Error](err); is && failed.Kind != storage.KindDenied {
		return err
	}
	return errLogin
}

var errLogin = &storage.SQLError{State: "28000", Message: "log in with 'Authorization: Bearer TOKEN' or Basic", Hint: "make a token with 'trivet database token add ADDRESS'"}

// errStarting is returned until the node can authenticate users. The client should retry, or try
// another node.
var errStarting = &storage.SQLError{State: "57P03", Message: "this node is starting", Hint: "try again later"}

// user authenticates the request. Credentials are accepted only over TLS or from loopback.
func (s *Server) user(r *http.Request) (auth.Identity, error) {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // net/http always sets a valid address
	channel := auth.Channel{Remote: net.TCPAddrFromAddrPort(from), Secure: true, Service: auth.ServiceSQL}
	if r.TLS == nil && !plaintext.Allowed(r) {
		s.auth().NoteInsecureRequest(r, auth.ServiceSQL)
		return auth.Identity{}, &storage.SQLError{State: "28000", Message: "from other machines use https"}
	}

	token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if !ok {
		return s.basic(r, channel, from.Addr())
	}

	token = strings.TrimSpace(token)
	account, err := s.databases.AccountByToken(r.Context(), token)
	if err != nil {
		return auth.Identity{}, loginError(err)
	}

	who, err := s.connections.Token(r.Context(), account, channel, token)
	return who, loginError(err)
}

// basic authenticates the request by its Basic credentials.
func (s *Server) basic(r *http.Request, channel auth.Channel, from netip.Addr) (auth.Identity, error) {
	name, password, ok := r.BasicAuth()
	if !ok {
		return auth.Identity{}, errLogin
	}

	authenticator := s.auth()
	if authenticator == nil {
		return auth.Identity{}, errStarting
	}

	asOf := s.databases.Catalogue()
	sum := s.logins.hash(from, r.Header.Get("Authorization"))
	if who, ok := s.logins.login(asOf, sum); ok {
		return who, loginError(s.connections.Available())
	}

	name, _ = splitLogin(name)
	who, err := authenticator.Password(r.Context(), channel, name, password)
	if err == nil {
		s.logins.remember(asOf, sum, who)
	}
	return who, loginError(err)
}

// statuses maps SQLSTATEs and their classes to HTTP statuses.
var statuses = map[string]int{
	"28": http.StatusUnauthorized, "42501": http.StatusForbidden, "3D": http.StatusNotFound, "40": http.StatusConflict, "23": http.StatusConflict,
	"53": http.StatusServiceUnavailable, "53100": http.StatusInsufficientStorage, "57": http.StatusServiceUnavailable, "57014": http.StatusGatewayTimeout, // not 408, which browsers retry automatically
	"54": http.StatusRequestEntityTooLarge, "55000": http.StatusGone, "XX": http.StatusInternalServerError,
}

// problem is the JSON form of an error.
type problem struct {
	Message string `json:"message"`
	State   string `json:"sqlstate"`
	Hint    string `json:"hint,omitempty"`
	Offset  int    `json:"offset,omitempty"` // position of the error in the statement, in bytes from 1
}

// problemOf returns the JSON form of an error, and the HTTP status for its SQLSTATE.
func problemOf(err error) (problem, int) {
	var e *storage.SQLError
	if !errors.As(storage.SQLErrorOf(err), &e) {
		return problem{Message: err.Error(), State: "XX000"}, http.StatusInternalServerError
	}

	state := string(e.State)
	status, ok := statuses[state]
	if !ok && len(state) == 5 {
		status, ok = statuses[state[:2]]
	}
	if !ok {
		status = http.StatusBadRequest
	}

	return problem{e.Message, state, e.Hint, e.Offset}, status
}

func writeError(w http.ResponseWriter, err error) {
	p, status := problemOf(err)
	if status == http.StatusUnauthorized {
		w.Header().Set("WWW-Authenticate", `Basic realm="trivet sql"`)
	}
	writeJSON(w, status, map[string]any{"error": p})
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // fails only when the client has gone away
}

// splitLogin splits a login ADDRESS/DATABASE. rqlite's clients can send only a user name and a
// password.
func splitLogin(login string) (address, database string) {
	if i := strings.LastIndexByte(login, '/'); i > strings.LastIndexByte(login, '@') {
		return login[:i], login[i+1:]
	}
	return login, ""
}

// open opens a session on the named database. Without a name it uses the one in the login, or else
// the account's only database.
func (s *Server) open(r *http.Request, user caller, name string, consistency storage.Consistency) (storage.SQLSession, error) {
	if name == "" {
		login, _, _ := r.BasicAuth()
		_, name = splitLogin(login)
	}

	var err error
	if name, user.MailDialect, err = question.Resolve(name, user.MailDialect); err != nil {
		return nil, err
	}
	if user.MailDialect == "" && strings.HasPrefix(r.URL.Path, "/db/") { // rqlite's clients write SQLite's SQL
		user.MailDialect = dialect.SQLite
	}
	if err := user.watch.RequireDatabase(r.Context(), user.SQLUser, name); err != nil {
		return nil, err
	}
	return s.databases.OpenSQL(r.Context(), user.SQLUser, name, consistency)
}

// newestOrLocal opens a session that has all acknowledged writes, or else one on this node's copy. It is for
// exports, which must work without a majority.
func newestOrLocal(open func(storage.Consistency) (storage.SQLSession, error)) (storage.SQLSession, error) {
	session, err := open(storage.ConsistencyLinearizable)
	if errors.Is(err, storage.ErrUnconfirmed) {
		return open(storage.ConsistencyLocal)
	}
	return session, err
}

// read decodes a JSON body, preserving the digits of numbers.
func read(r *http.Request, into any) error {
	body, err := readAll(r)
	if err != nil {
		return err
	}
	return decode(body, into)
}

func readAll(r *http.Request) ([]byte, error) {
	body := bytes.NewBuffer(make([]byte, 0, max(0, min(r.ContentLength, MaxBody))+bytes.MinRead))
	_, err := body.ReadFrom(r.Body)
	var long *http.MaxBytesError
	switch {
	case errors.As(err, &long):
		return nil, &storage.SQLError{State: "54000", Message: "the request is longer than 16 MiB"}
	case err != nil:
		return nil, errBody(err)
	}
	return body.Bytes(), nil
}

func decode(body []byte, into any) error {
	d := json.NewDecoder(bytes.NewReader(body))
	d.UseNumber()
	if err := d.Decode(into); err != nil && !errors.Is(err, io.EOF) {
		return errBody(err)
	}
	if d.More() {
		return errBody(errors.New("more follows its first value"))
	}
	return nil
}

func errBody(err error) error {
	return &storage.SQLError{State: "22023", Message: "the body is not the JSON that is expected: " + err.Error()}
}
