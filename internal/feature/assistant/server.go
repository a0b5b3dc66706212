package assistant

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/modelcontextprotocol/go-sdk/mcp"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
	"trivet/internal/base/memory"
	"trivet/internal/mail"
	"trivet/storage"
)

// Limits of a request.
const (
	maxBody       = 64 << 10
	maxRunning    = 8 // for each account, on each node
	requestMemory = 4 * memory.Base
	callTime      = 30 * time.Second
	recordTime    = 15 * time.Second
	requestTime   = 50 * time.Second // with the waits before and after the call
)

// Server answers [oauth.MCPPath]. It keeps no sessions, so any node can answer any request.
type Server struct {
	Store       *storage.Store
	Mail        *mail.Service
	Issuer      *issuer.Issuer
	Connections *auth.Connections
	Memory      *memory.Budget
	Log         *slog.Logger
	Version     string
	// Barrier waits until this node has applied every acknowledged write, including revocations.
	Barrier func(context.Context) error

	schemas mcp.SchemaCache
	mu      sync.Mutex
	running map[int64]int // requests by account
}

// refusal is an error with an HTTP status.
type refusal struct {
	status int
	text   string
}

func (r refusal) Error() string { return r.text }

var (
	errOff   = refusal{http.StatusNotFound, "assistants are off; ask the administrator to run 'trivet assistant on'"}
	errNoTLS = refusal{http.StatusForbidden, "use https"}
	errLogin = refusal{http.StatusUnauthorized, "log in with OAuth, or send a token from /account/assistants as 'Authorization: Bearer TOKEN'"}
	errBusy  = refusal{http.StatusTooManyRequests, "too many of this account's calls are running; wait for their results"}
	errBody  = refusal{http.StatusRequestEntityTooLarge, "send a complete request of at most 64 KiB"}
	errBatch = refusal{http.StatusBadRequest, "send one message in each request, not a batch"}
)

// ServeHTTP implements [http.Handler].
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx, cancel := context.WithTimeout(r.Context(), requestTime)
	defer cancel()

	err := s.serve(w, r.WithContext(ctx))
	if err == nil {
		return
	}

	refused, ok := errors.AsType[refusal](err)
	if !ok {
		s.Log.Debug("cannot serve an assistant", "error", err)
		refused = refusal{http.StatusServiceUnavailable, "this node is busy, or cannot confirm that its data is current; try again"}
	}
	if refused == errLogin {
		w.Header().Set("WWW-Authenticate", challenge(r))
	}
	http.Error(w, refused.text, refused.status)
}

// challenge tells a client where to get a token (RFC 9728).
func challenge(r *http.Request) string {
	text := fmt.Sprintf("Bearer resource_metadata=%q, scope=%q", oauth.Origin(r)+oauth.ResourceMetadataPath+oauth.MCPPath, oauth.MCP)
	if oauth.Bearer(r) != "" {
		text += `, error="invalid_token"`
	}
	return text
}

func (s *Server) serve(w http.ResponseWriter, r *http.Request) error {
	c, err := s.login(r)
	if err != nil {
		return err
	}

	running := s.count(c.account.ID, 1)
	defer s.count(c.account.ID, -1)
	if running > maxRunning {
		return errBusy
	}

	if err := bufferBody(w, r); err != nil {
		return err
	}
	socket := http.NewResponseController(w)
	_ = socket.SetReadDeadline(time.Time{}) // fails only for a connection that is gone or has no deadlines

	ctx, free, err := s.Memory.Admit(r.Context(), c.account.ID, requestMemory)
	if err != nil {
		return err
	}
	defer free()

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	c.watch = c.identity.Watch(writeSide{socket}, cancel)
	defer c.watch.Release()

	// The SDK's check of the host would refuse a proxy on loopback. DNS rebinding gains nothing without a token.
	options := &mcp.StreamableHTTPOptions{Stateless: true, JSONResponse: true, DisableLocalhostProtection: true}
	tools := c.tools(ctx)
	mcp.NewStreamableHTTPHandler(func(*http.Request) *mcp.Server { return tools }, options).ServeHTTP(w, r)
	return nil
}

// writeSide is the socket of a request that has been read. At a read deadline, net/http would cancel
// this request before its error is sent, and all later ones on the connection.
type writeSide struct{ *http.ResponseController }

// SetReadDeadline implements [auth.Socket].
func (writeSide) SetReadDeadline(time.Time) error { return nil }

// count changes and returns the number of an account's running requests.
func (s *Server) count(account int64, change int) int {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.running == nil {
		s.running = map[int64]int{}
	}
	s.running[account] += change
	return s.running[account]
}

// bufferBody reads a request's body ahead. It refuses a batch, whose calls would evade the limits.
// The protocol has had no batches since its version 2025-06-18.
func bufferBody(w http.ResponseWriter, r *http.Request) error {
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
	if err != nil {
		return errBody
	}
	if bytes.HasPrefix(bytes.TrimSpace(body), []byte("[")) {
		return errBatch
	}

	r.Body = io.NopCloser(bytes.NewReader(body))
	return nil
}
