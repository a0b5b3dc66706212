package keepalive

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
)

// takeOverAt is the number of consecutive suitable requests at which a connection is taken over.
// Switching back and forth costs as much as a few requests save.
const takeOverAt = 8

// Server takes connections over from an [http.Server] and honours its timeouts.
type Server struct {
	http    *http.Server
	handler http.Handler
	suits   func(*http.Request) bool

	closing atomic.Bool
	serving sync.WaitGroup
	mu      sync.Mutex
	conns   map[*conn]struct{}
}

type streakKey struct{}

// Attach installs the takeover on server, which must not have started. suits selects the requests
// whose handlers respond with a body, and neither modify the request nor hijack the connection.
func Attach(server *http.Server, suits func(*http.Request) bool) *Server {
	s := &Server{http: server, handler: server.Handler, suits: suits, conns: map[*conn]struct{}{}}
	connContext := server.ConnContext
	server.Handler = http.HandlerFunc(s.serveHTTP)
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if connContext != nil {
			ctx = connContext(ctx, rewind(c, nil).Conn)
		}
		return context.WithValue(ctx, streakKey{}, new(int))
	}
	return s
}

func (s *Server) serveHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor == 1 && s.isDue(r) {
		s.takeOver(w, r)
	} else {
		s.handler.ServeHTTP(w, r)
	}
}

func (s *Server) isDue(r *http.Request) bool {
	streak, attached := r.Context().Value(streakKey{}).(*int)
	if !attached { // another server is using this handler
		return false
	}
	*streak++
	if !isPlain(r) || !s.suits(r) {
		*streak = 0
	}
	return *streak >= takeOverAt
}

// takeOver serves a request and those that follow it.
func (s *Server) takeOver(w http.ResponseWriter, r *http.Request) {
	var first body
	first.fill(r.Body, r.ContentLength)
	if first.err != nil {
		r.Body = &first
		w.Header().Set("Connection", "close")
		s.handler.ServeHTTP(w, r)
		return
	}
	s.serving.Add(1) // register now, while net/http's Shutdown still waits for this connection
	defer s.serving.Done()
	taken, buffers, err := http.NewResponseController(w).Hijack()
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	c := newConn(s, rewind(taken, buffers.Reader), r)
	s.track(c)
	defer s.forget(c)
	c.body = first
	c.serve()
}

func (s *Server) track(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.conns[c] = struct{}{}
}

func (s *Server) forget(c *conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

func (s *Server) each(f func(*conn)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		f(c)
	}
}

// Shutdown stops the [http.Server] and waits for running requests. If ctx ends first, it aborts
// them and returns ctx's error.
func (s *Server) Shutdown(ctx context.Context) error {
	s.closing.Store(true)
	s.each((*conn).endIfIdle)
	err := s.http.Shutdown(ctx)
	if err == nil {
		err = s.await(ctx)
	}
	if err != nil {
		s.http.Close()
		s.each((*conn).abort)
	}
	return err
}

func (s *Server) await(ctx context.Context) error {
	ended := make(chan struct{})
	go func() {
		s.serving.Wait()
		close(ended)
	}()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
