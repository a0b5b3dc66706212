package keepalive

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"net/http"
	"os"
	"sync/atomic"
	"time"
)

// watchAfter is how long a handler runs before it is noticed that its client has left.
const watchAfter = 100 * time.Millisecond

// conn is a connection that was taken over.
type conn struct {
	*rewound
	server *Server
	first  *http.Request // has what net/http knows of the connection
	ctx    context.Context
	cancel context.CancelFunc

	in       *bufio.Reader
	last     *head
	request  http.Request
	body     body
	response response
	idle     atomic.Bool

	watch   *time.Timer
	watched chan struct{}
}

func newConn(s *Server, taken *rewound, first *http.Request) *conn {
	c := &conn{rewound: taken, server: s, first: first, in: bufio.NewReader(taken),
		watched: make(chan struct{}, 1)}
	c.ctx, c.cancel = context.WithCancel(first.Context())
	c.response = response{conn: c, header: http.Header{}}
	c.watch = time.AfterFunc(time.Hour, c.noticeLeaving)
	return c
}

// serve answers requests until the connection ends or goes back to net/http.
func (c *conn) serve() {
	given := false
	defer func() { // also after a panic, which net/http logs
		c.watch.Stop()
		if c.cancel(); !given {
			c.Close()
		}
	}()
	c.request = *c.first.WithContext(c.ctx)
	for c.answer() && c.awaitRequest() {
		if !c.readHead() {
			given = giveBack(c.server.http, rewind(c.rewound, c.in))
			return
		}
		c.readBody()
	}
}

// answer reports whether another request may follow.
func (c *conn) answer() bool {
	c.request.Body = &c.body
	c.SetWriteDeadline(deadline(c.server.http.WriteTimeout))
	c.watch.Reset(watchAfter)
	c.server.handler.ServeHTTP(&c.response, &c.request)
	return c.response.finish()
}

// noticeLeaving begins the wait for the next request early.
func (c *conn) noticeLeaving() {
	if _, err := c.in.Peek(1); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		c.cancel()
	}
	c.watched <- struct{}{}
}

// awaitRequest reports whether the first bytes of one have come.
func (c *conn) awaitRequest() bool {
	watching := !c.watch.Stop()
	c.idle.Store(true)
	defer c.idle.Store(false)
	c.SetReadDeadline(deadline(c.server.http.IdleTimeout))
	if c.server.closing.Load() { // only now: Shutdown sets a deadline, too
		return false
	}
	if watching {
		<-c.watched
	}
	// Old clients end a body with a line break, of which net/http passes over as many.
	start, err := c.in.Peek(len(endOfHead))
	c.in.Discard(len(start) - len(bytes.TrimLeft(start, "\r\n")))
	return err == nil
}

// readHead reads nothing, and returns false, if the next request is for net/http.
func (c *conn) readHead() bool {
	buffered, _ := c.in.Peek(c.in.Buffered())
	size := c.last.match(buffered, &c.request)
	if size == 0 {
		c.last = parseHead(c.ctx, buffered, c.first)
		size = c.last.match(buffered, &c.request)
	}
	if size == 0 || !c.server.suits(&c.request) {
		return false
	}
	c.in.Discard(size)
	return true
}

func (c *conn) readBody() {
	if int64(c.in.Buffered()) < c.request.ContentLength {
		c.SetReadDeadline(deadline(c.server.http.ReadTimeout))
		defer c.SetReadDeadline(deadline(c.server.http.IdleTimeout))
	}
	c.body.fill(c.in, c.request.ContentLength)
}

func (c *conn) endIfIdle() {
	if c.idle.Load() {
		c.SetReadDeadline(time.Unix(1, 0))
	}
}

func (c *conn) abort() {
	c.cancel()
	c.Close()
}

// deadline is none for a timeout of 0.
func deadline(timeout time.Duration) time.Time {
	if timeout <= 0 {
		return time.Time{}
	}
	return time.Now().Add(timeout)
}
