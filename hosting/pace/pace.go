package pace

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Patience is how long a client may take to transfer the next writeStep or readStep bytes.
	Patience  = time.Minute
	writeStep = 128 << 10
	readStep  = 1 << 10
	// tunnelIdleTimeout is how long a WebSocket or tunnel may be silent.
	tunnelIdleTimeout = time.Hour
	// granularity is the minimum time between deadline updates. Most requests finish sooner.
	granularity = time.Second
)

// ErrStalled is the cancellation cause of an [Exchange.Watch] context that made no progress.
var ErrStalled = errors.New("no answer in time")

// Exchange is the response writer of one request.
type Exchange struct {
	http.ResponseWriter
	Status       int               // 0 until the header is written
	Bytes        int64             // of the response's body
	BeforeHeader func(http.Header) // may be nil
	Yield        func()            // called between the pieces of a large body; may be nil
	Aborted      bool              // see [Exchange.Abort]

	request *http.Request
	body    *body // nil if the request has none
	duplex  bool  // see [Exchange.EnableFullDuplex]

	mu       sync.Mutex // a proxy reads the request's body on another goroutine
	moved    time.Time
	silence  time.Duration // idle time allowed by Watch or Extend
	watchdog *time.Timer
	ended    bool
}

// Begin returns the writer and request that a handler must use instead of w and r until
// [Exchange.End].
func Begin(w http.ResponseWriter, r *http.Request) (*Exchange, *http.Request) {
	e := &Exchange{ResponseWriter: w, request: r, moved: time.Now()}
	if r.ContentLength != 0 {
		r = r.WithContext(r.Context()) // copy: the server inspects the original's Body
		e.body = &body{Reader: r.Body, exchange: e}
		r.Body = e.body
	}
	return e, r
}

// End stops the watchdog and deadline updates. It must be called before the handler returns.
func (e *Exchange) End() {
	e.mu.Lock()
	again := e.ended
	e.ended = true
	if e.watchdog != nil {
		e.watchdog.Stop()
	}
	e.mu.Unlock()

	if !again {
		e.stopReading()
	}
}

// Watch returns a request whose context is cancelled when no data flows in either direction for the
// given time.
func (e *Exchange) Watch(r *http.Request, silence time.Duration) *http.Request {
	ctx, cancel := context.WithCancelCause(r.Context())
	e.mu.Lock()
	defer e.mu.Unlock()
	e.silence, e.watchdog = silence, time.AfterFunc(silence, func() { cancel(ErrStalled) })
	e.moveWriteDeadline()
	return r.WithContext(ctx)
}

// Extend lets a handler that enforces its own time limit stay silent for that long.
func (e *Exchange) Extend(silence time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.silence = silence
	e.moveWriteDeadline()
}

func (e *Exchange) controller() *http.ResponseController {
	return http.NewResponseController(e.ResponseWriter)
}

func (e *Exchange) moveWriteDeadline() {
	e.moved = time.Now()
	_ = e.controller().SetWriteDeadline(e.moved.Add(e.silence + Patience)) // best effort
}

func (e *Exchange) progress(reading bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ended {
		return
	}
	if e.watchdog != nil {
		e.watchdog.Reset(e.silence)
	}
	if reading {
		_ = e.controller().SetReadDeadline(time.Now().Add(Patience)) // best effort
	}
	if time.Since(e.moved) > granularity {
		e.moveWriteDeadline()
	}
}

// WriteHeader implements [http.ResponseWriter].
func (e *Exchange) WriteHeader(status int) {
	if e.Status == 0 {
		if status >= http.StatusOK {
			e.Status = status
			e.closeIfUnread()
		}
		e.FinishHeader(e.Header())
	}
	e.ResponseWriter.WriteHeader(status)
}

// FinishHeader calls BeforeHeader. Code that writes a header to a hijacked connection must call it.
func (e *Exchange) FinishHeader(h http.Header) {
	if e.BeforeHeader != nil {
		e.BeforeHeader(h)
	}
}

func (e *Exchange) Write(p []byte) (n int, err error) {
	if e.Status == 0 {
		e.WriteHeader(http.StatusOK)
	}
	for n < len(p) && err == nil {
		e.progress(false)
		var step int
		step, err = e.ResponseWriter.Write(p[n:min(len(p), n+writeStep)])
		piece := e.Bytes / writeStep
		n, e.Bytes = n+step, e.Bytes+int64(step)
		if e.Yield != nil && e.Bytes/writeStep > piece {
			e.Yield()
		}
	}
	return n, err
}

// FlushError flushes the response. It is called by [http.ResponseController].
func (e *Exchange) FlushError() error {
	if e.Status == 0 {
		e.WriteHeader(http.StatusOK)
	}
	return e.controller().Flush()
}

// Unwrap returns the underlying writer for [http.ResponseController].
func (e *Exchange) Unwrap() http.ResponseWriter { return e.ResponseWriter }

// Hijack implements [http.Hijacker]. Reads of the connection begin with what was buffered.
func (e *Exchange) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, buffered, err := e.controller().Hijack()
	if err != nil {
		return nil, nil, err
	}
	e.duplex = false // the connection is no longer the server's
	e.End()
	e.Status = http.StatusSwitchingProtocols
	ahead := io.LimitReader(buffered, int64(buffered.Reader.Buffered()))
	return &tunnel{conn, io.MultiReader(ahead, conn)}, buffered, nil
}

type body struct {
	io.Reader
	exchange *Exchange
	whole    atomic.Bool // it has been read to its end

	reading       sync.Mutex // locked during Read; guards the fields below
	owed          int        // bytes until the deadline moves again
	done, stopped bool
}

func (b *body) Read(p []byte) (int, error) {
	b.reading.Lock()
	defer b.reading.Unlock()
	if b.stopped {
		return 0, http.ErrBodyReadAfterClose
	}

	if b.owed <= 0 && !b.done { // a read deadline after the body's end would cancel the request
		b.exchange.progress(true)
		b.owed = readStep
	}
	n, err := b.Reader.Read(p)
	b.owed, b.done = b.owed-n, err != nil
	if err == io.EOF {
		b.whole.Store(true)
	}
	return n, err
}

// Close does nothing, since the server closes the body. Closing the body here would wait for a read by another
// goroutine, and so hold back a refusal while the client pauses its upload.
func (b *body) Close() error { return nil }

// Tunnel wraps a connection so that it times out only when idle in both directions.
func Tunnel(conn net.Conn) net.Conn { return &tunnel{conn, conn} }

type tunnel struct {
	net.Conn
	r io.Reader
}

// Unpaced returns the connection that the tunnel wraps, so that it can be half-closed.
func (t *tunnel) Unpaced() net.Conn { return t.Conn }

func (t *tunnel) Read(p []byte) (int, error) {
	_ = t.SetReadDeadline(time.Now().Add(tunnelIdleTimeout)) // if that fails, so does Read
	return t.r.Read(p)
}

func (t *tunnel) Write(p []byte) (int, error) {
	_ = t.SetReadDeadline(time.Now().Add(tunnelIdleTimeout)) // if that fails, so does Write
	_ = t.SetWriteDeadline(time.Now().Add(Patience))
	return t.Conn.Write(p)
}
