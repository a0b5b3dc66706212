package control

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"trivet/internal/base/partial"
	"trivet/internal/mail/route"
	"trivet/node/datadir"
	"trivet/paging"
	"trivet/storage"
)

// The control socket speaks HTTP with JSON bodies: POST /NAME calls the operation NAME. Only the
// socket's owner can open it, and has all rights.

// Limits of the control socket.
const (
	MaxRequest  = 1 << 20 // bytes
	maxResponse = 64 << 20
	Timeout     = time.Minute // for reading a request header, and for quick operations
	// maxSocketPath is the longest path that fits sun_path on every system. macOS has the smallest:
	// 104 bytes including the final NUL.
	maxSocketPath = 103
)

// MediaFile is the content type of a response that is a raw file instead of a JSON envelope.
const MediaFile = "application/octet-stream"

// envelope is the body of a response: either a result or an error.
type envelope struct {
	Result json.RawMessage `json:"result,omitempty"`
	Error  *wireError      `json:"error,omitempty"`
	Reach  []route.Change  `json:"reach,omitempty"`
}

// wireError carries a [storage.Error] over the socket.
type wireError struct {
	Op    string       `json:"op"`
	Kind  storage.Kind `json:"kind"`
	Cause string       `json:"cause,omitempty"`
	Hint  string       `json:"hint,omitempty"`
}

func newWireError(err error) *wireError {
	var typed *storage.Error
	if !errors.As(err, &typed) {
		return &wireError{Kind: storage.KindInternal, Cause: err.Error()}
	}
	e := &wireError{Op: typed.Op, Kind: typed.Kind, Hint: typed.Hint}
	if typed.Err != nil {
		e.Cause = typed.Err.Error()
	}
	return e
}

func (e *wireError) error() error {
	err := &storage.Error{Op: e.Op, Kind: e.Kind, Hint: e.Hint}
	if e.Cause != "" {
		err.Err = errors.New(e.Cause)
	}
	return err
}

// Handler serves the operations. After each call it passes the operation's name, subject and error
// to done.
func Handler(
	operations map[string]Operation, done func(operation, subject string, err error),
) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, name := partial.Parse(r.Context(), strings.TrimPrefix(r.URL.Path, "/"))
		do, known := operations[name]
		if !known || r.Method != http.MethodPost {
			Respond(w, nil, &storage.Error{
				Op:   "control",
				Kind: storage.KindInvalid,
				Hint: "the running node is of another release: restart it",
				Err:  fmt.Errorf("unknown operation %s %s", r.Method, r.URL.Path),
			})
			return
		}
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, MaxRequest))
		var result any
		var answer envelope
		if err == nil {
			ctx = paging.With(ctx, paging.Parse(r.URL.Query(), ""))
			result, err = do(route.Collect(ctx, &answer.Reach), body) // ctx ends when the client disconnects
			done(AuditName(name, body), SubjectOf(body), err)
		}
		answer.write(w, result, err)
	})
}

// Respond writes the result of an operation, or its error.
func Respond(w http.ResponseWriter, result any, err error) { envelope{}.write(w, result, err) }

func (answer envelope) write(w http.ResponseWriter, result any, err error) {
	if err == nil {
		answer.Result, err = json.Marshal(result)
	}
	if err != nil {
		answer.Error = newWireError(err)
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer) // fails only if the client has disconnected
}

// Listen opens the control socket. The caller holds the directory's lock, so an existing socket is
// left over from a killed process and is removed.
func Listen(d datadir.Dir) (net.Listener, error) {
	if err := os.Remove(d.Socket()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	path, done, err := shortSocket(d)
	if err != nil {
		return nil, err
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: path, Net: "unix"})
	if err != nil {
		done()
		return nil, fmt.Errorf("open the control socket: %w", err)
	}
	// Other users cannot enter the directory, so none can connect before the chmod.
	if err := os.Chmod(d.Socket(), 0o600); err != nil {
		l.Close()
		done()
		return nil, err
	}
	return controlListener{l, done}, nil
}

// controlListener keeps the directory open while the socket's short path refers to it.
type controlListener struct {
	net.Listener
	done func()
}

func (l controlListener) Close() error {
	err := l.Listener.Close()
	l.done()
	return err
}

// shortSocket returns a path to the socket that fits into a socket address. If the real path is too
// long, it opens the directory and goes through /proc/self/fd, or else through a link. The caller must
// call done when it no longer needs the path.
func shortSocket(d datadir.Dir) (path string, done func(), err error) {
	if len(d.Socket()) <= maxSocketPath {
		return d.Socket(), func() {}, nil
	}
	dir, err := os.Open(string(d))
	if err != nil {
		return "", nil, err
	}
	path = fmt.Sprintf("/proc/self/fd/%d/%s", dir.Fd(), filepath.Base(d.Socket()))
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		dir.Close()
		return linkedSocket(d)
	}
	return path, func() { dir.Close() }, nil
}

// linkedSocket is shortSocket for systems without /proc. It links to the directory from a private one in
// /tmp, because TMPDIR may be long too.
func linkedSocket(d datadir.Dir) (path string, done func(), err error) {
	target, err := filepath.Abs(string(d))
	if err != nil {
		return "", nil, err
	}

	private, err := os.MkdirTemp("/tmp", "trivet-link-")
	if err != nil {
		return "", nil, fmt.Errorf("the path of the control socket, %s, is longer than %d bytes (%v); "+
			"choose a shorter data directory", d.Socket(), maxSocketPath, err)
	}

	link := filepath.Join(private, "data")
	done = func() {
		os.Remove(link)
		os.Remove(private)
	}
	if err := os.Symlink(target, link); err != nil {
		done()
		return "", nil, err
	}
	return datadir.Dir(link).Socket(), done, nil
}
