package raft

import (
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"time"
)

// Limits of the RPC.
const (
	maxPublicBody    = 64 << 10
	publicTimeout    = 10 * time.Second
	maxControlBody   = 64 << 10 // a request or answer about membership
	maxAnswer        = 64 << 20 // the result of a proposal
	maxErrorAnswer   = 64 << 10 // an error, with its cause and hint
	maxHeaderBytes   = 16 << 10
	headerTimeout    = 5 * time.Second
	idleTimeout      = 5 * time.Minute
	pingAfter        = time.Second // idle time before a connection is pinged
	pingTimeout      = 2 * time.Second
	maxRPCs          = 4096 // concurrent requests on one connection
	receiveBytes     = 16 << 20
	receiveEachBytes = 1 << 20
)

// The paths of this package's RPCs.
const (
	pathPropose   = "/raft/propose"
	pathReadIndex = "/raft/readindex"
	pathReport    = "/raft/report"
	pathMembers   = "/raft/members"
	pathLearner   = "/raft/learner"
	pathRemove    = "/raft/remove"
	pathTransfer  = "/raft/transfer"
	pathPrepare   = "/raft/prepare"
	pathProvide   = "/raft/provide"
	pathState     = "/raft/state"
	pathStanding  = "/raft/standing"
	pathTrust     = "/raft/trust"
)

// rpc is the client and server for RPCs between nodes, over HTTP/2 on the cluster port.
type rpc struct {
	port    *port
	server  *http.Server
	client  *http.Client
	address func(id string) (string, bool)
}

// dialError means that a node was unreachable, so nothing was sent to it.
type dialError struct{ cause error }

func (e *dialError) Error() string { return "connect: " + e.cause.Error() }
func (e *dialError) Unwrap() error { return e.cause }

func newRPC(p *port, handler http.Handler, address func(id string) (string, bool)) *rpc {
	r := &rpc{port: p, address: address}
	http2 := &http.HTTP2Config{MaxConcurrentStreams: maxRPCs, MaxReceiveBufferPerConnection: receiveBytes,
		MaxReceiveBufferPerStream: receiveEachBytes, SendPingTimeout: pingAfter, PingTimeout: pingTimeout}
	protocols := new(http.Protocols)
	protocols.SetHTTP2(true)
	r.server = &http.Server{Handler: handler, ReadHeaderTimeout: headerTimeout, IdleTimeout: idleTimeout, HTTP2: http2,
		Protocols: protocols, MaxHeaderBytes: maxHeaderBytes, ErrorLog: slog.NewLogLogger(p.cfg.Logger.Handler(), slog.LevelDebug)}

	r.client = &http.Client{
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport: &http.Transport{DialTLSContext: r.dial, Protocols: protocols, HTTP2: http2,
			IdleConnTimeout: idleTimeout, DisableCompression: true}}
	return r
}

// unpooled returns a copy of r that opens a new connection for each call.
func (r *rpc) unpooled() *rpc {
	single := *r
	single.client = &http.Client{CheckRedirect: r.client.CheckRedirect,
		Transport: &http.Transport{DialTLSContext: r.dial, Protocols: r.server.Protocols, DisableKeepAlives: true}}
	return &single
}

func (r *rpc) serve() {
	_ = r.server.Serve(rpcListener{port: r.port, closed: make(chan struct{}), once: new(sync.Once)})
}

func (r *rpc) close() {
	_ = r.server.Close()
	r.client.CloseIdleConnections()
}

// The host of an RPC's URL is a node's ID, or an address, in hexadecimal.
const (
	hostNode    = ".node"
	hostAddress = ".address"
)

func nodeURL(id, path string) string {
	return "https://" + hex.EncodeToString([]byte(id)) + hostNode + path
}

func addressURL(address, path string) string {
	return "https://" + hex.EncodeToString([]byte(address)) + hostAddress + path
}

// dial connects to the node or the address that nodeURL or addressURL has encoded as a host. Every
// error is a *dialError.
func (r *rpc) dial(ctx context.Context, _, hostPort string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(hostPort)
	if err != nil {
		return nil, &dialError{err}
	}

	encoded, kind, _ := strings.Cut(host, ".")
	raw, err := hex.DecodeString(encoded)
	if err != nil {
		return nil, &dialError{err}
	}

	id, address := "", string(raw)
	if "."+kind == hostNode {
		var known bool
		id = string(raw)
		if address, known = r.address(id); !known {
			return nil, &dialError{fmt.Errorf("%w: %q", ErrNotMember, id)}
		}
	}

	conn, err := r.port.dial(ctx, id, address, protocolRPC, laneOther)
	if err != nil {
		return nil, &dialError{err}
	}
	return conn.secure, nil
}

// call posts body to a URL from nodeURL or addressURL, and returns a response of at most limit
// bytes. An error from the other node keeps its kind. A *dialError means that nothing was sent.
func (r *rpc) call(ctx context.Context, to string, body []byte, limit int64) ([]byte, error) {
	answer, _, err := r.exchange(ctx, to, body, limit)
	return answer, err
}

// exchange is like call, and also returns the response header.
func (r *rpc) exchange(
	ctx context.Context, to string, body []byte, limit int64,
) ([]byte, http.Header, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return nil, nil, err
	}

	response, err := r.client.Do(request)
	if err != nil {
		var wrapped *url.Error
		if errors.As(err, &wrapped) {
			err = wrapped.Err // the wrapper's text would show the encoded host
		}
		return nil, nil, err
	}
	defer response.Body.Close()

	if response.StatusCode != http.StatusOK {
		limit = maxErrorAnswer // limit applies only to successful responses
	}

	answer, err := readBody(response.Body, response.ContentLength, limit)
	if err != nil {
		return nil, nil, err
	}
	if response.StatusCode != http.StatusOK {
		return nil, nil, decodeError(response.StatusCode, answer)
	}
	return answer, response.Header, nil
}

// readBody reads an HTTP body, or returns ErrTooLarge if it exceeds limit. length is the
// Content-Length, or negative if that is unknown.
func readBody(body io.Reader, length, limit int64) ([]byte, error) {
	if length > limit {
		return nil, fmt.Errorf("%w: %d bytes, at most %d", ErrTooLarge, length, limit)
	}
	if length >= 0 {
		raw := make([]byte, length)
		_, err := io.ReadFull(body, raw)
		return raw, err
	}

	raw, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err == nil && int64(len(raw)) > limit {
		err = fmt.Errorf("%w: more than %d bytes", ErrTooLarge, limit)
	}
	return raw, err
}

// kinds maps error kinds to their names on the wire. The first match becomes the error's Kind, so
// ErrUnknown comes first.
var kinds = [...]struct {
	name string
	kind error
}{
	{"unknown", ErrUnknown}, {"too-large", ErrTooLarge}, {"removed", ErrRemoved}, {"not-member", ErrNotMember}, {"not-leader", ErrNotLeader},
	{"no-quorum", ErrNoQuorum}, {"unavailable", ErrUnavailable}, {"closed", ErrClosed}, {"corrupt", ErrCorrupt}, {"disk-full", ErrDiskFull},
}

// wireError is the JSON form of an error.
type wireError struct {
	Op      string
	Kinds   []string // at least one
	Message string
	Hint    string
}

// encodeError answers an RPC with status 409 and err as a wireError. An error of none of the kinds
// counts as ErrUnknown.
func encodeError(w http.ResponseWriter, err error) {
	wire := wireError{Message: err.Error()}
	for _, k := range kinds {
		if errors.Is(err, k.kind) {
			wire.Kinds = append(wire.Kinds, k.name)
		}
	}

	var typed *Error
	if errors.As(err, &typed) {
		wire.Op, wire.Hint = typed.Op, typed.Hint
	}
	if len(wire.Kinds) == 0 {
		wire.Kinds = []string{"unknown"}
	}

	raw, _ := json.Marshal(wire) // strings always encode
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Content-Length", strconv.Itoa(len(raw)))
	w.WriteHeader(http.StatusConflict)
	_, _ = w.Write(raw)
}

// decodeError reverses encodeError. Any other response gives an error without a kind.
func decodeError(status int, raw []byte) error {
	var wire wireError
	if status == http.StatusConflict && json.Unmarshal(raw, &wire) == nil {
		var all []error
		for _, k := range kinds {
			for _, name := range wire.Kinds {
				if name == k.name {
					all = append(all, k.kind)
				}
			}
		}

		if len(all) > 0 {
			return &Error{Op: wire.Op, Kind: all[0], Hint: wire.Hint, Cause: &remoteError{kinds: all[1:], message: wire.Message}}
		}
	}

	return fmt.Errorf("the node answered with status %d", status)
}

// remoteError is the cause of an error that another node returned.
type remoteError struct {
	kinds   []error
	message string
}

func (e *remoteError) Error() string   { return "at the other node: " + e.message }
func (e *remoteError) Unwrap() []error { return e.kinds }
