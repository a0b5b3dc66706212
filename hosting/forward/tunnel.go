package forward

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"trivet/hosting/pace"
	"trivet/internal/base/socket"
)

// tunnel answers CONNECT.
func (f filter) tunnel(ctx context.Context, w *pace.Exchange, to *url.URL) error {
	if f.DenyTypes != nil && to.Port() != "443" { // tunnelled HTTP would bypass the filter
		return denial("this proxy tunnels to port 443 only")
	}
	origin, err := f.dial(ctx, "tcp", to.Host)
	if err != nil {
		return err
	}
	defer origin.Close()
	client, _, err := w.Hijack()
	if err != nil {
		return err
	}
	defer client.Close()
	w.Status = http.StatusOK
	if _, err := io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n"); err != nil {
		return err
	}

	w.Bytes, err = f.splice(ctx, client, origin)
	if _, cut := errors.AsType[*http.MaxBytesError](err); cut {
		return f.tooLarge()
	}
	return nil // either side may hang up
}

// splice copies both ways, and returns the result of the download. If one side has no more to say, the other may go
// on until it is silent for [pace.Patience].
func (f filter) splice(ctx context.Context, client, origin net.Conn) (int64, error) {
	ctx, end := context.WithCancel(ctx)
	defer end()
	context.AfterFunc(ctx, func() { origin.Close() })

	idle := &idleTimer{Timer: time.AfterFunc(pace.Patience, end)}
	idle.Stop()
	defer idle.Stop()

	uploaded := make(chan struct{})
	go func() {
		defer close(uploaded)
		from := &watchedReader{Reader: client, idle: idle}
		_, err := io.Copy(pace.Tunnel(origin), from)
		if from.failed || err == nil && socket.CloseWrite(origin) != nil {
			end()
		}
		idle.start() // an origin that has hung up may have answered first
	}()

	n, err := io.Copy(client, &watchedReader{Reader: f.limit(origin), idle: idle})
	if err == nil && socket.CloseWrite(client) == nil {
		idle.start()
		select {
		case <-uploaded:
		case <-ctx.Done():
		}
	}
	return n, err
}

// idleTimer runs only once a direction has ended.
type idleTimer struct {
	*time.Timer
	started atomic.Bool
}

func (t *idleTimer) start() {
	t.started.Store(true)
	t.Reset(pace.Patience)
}

// watchedReader restarts an [idleTimer] with each read.
type watchedReader struct {
	io.Reader
	idle   *idleTimer
	failed bool
}

func (r *watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.failed = err != nil && err != io.EOF
	if r.idle.started.Load() {
		r.idle.Reset(pace.Patience)
	}
	return n, err
}
