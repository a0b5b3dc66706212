package keepalive

import (
	"bufio"
	"crypto/tls"
	"net"
	"net/http"
	"slices"

	"trivet/internal/base/socket"
)

// rewound is a connection that first returns bytes that were read but not consumed.
type rewound struct {
	net.Conn // the accepted connection
	unread   []byte
}

// rewind returns c with the bytes buffered by in put back. in may be nil.
func rewind(c net.Conn, in *bufio.Reader) *rewound {
	var buffered []byte
	if in != nil {
		buffered, _ = in.Peek(in.Buffered())
	}
	if secured, is := c.(rewoundTLS); is {
		c = secured.rewound
	}
	if before, is := c.(*rewound); is {
		return &rewound{before.Conn, slices.Concat(buffered, before.unread)}
	}
	return &rewound{c, slices.Clone(buffered)}
}

func (c *rewound) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *rewound) CloseWrite() error { return socket.CloseWrite(c.Conn) }

// rewoundTLS has the method by which net/http fills [http.Request.TLS].
type rewoundTLS struct{ *rewound }

func (c rewoundTLS) ConnectionState() tls.ConnectionState {
	return c.Conn.(*tls.Conn).ConnectionState()
}

// giveBack hands c to server as a new connection. It returns false if the server is shutting down.
func giveBack(server *http.Server, c *rewound) (taken bool) {
	l := &oneConnection{next: c, addr: c.LocalAddr()}
	if _, secured := c.Conn.(*tls.Conn); secured {
		l.next = rewoundTLS{c}
	}
	server.Serve(l) // Serve returns at the listener's second Accept
	return l.next == nil
}

type oneConnection struct {
	next net.Conn
	addr net.Addr
}

func (l *oneConnection) Accept() (c net.Conn, err error) {
	c, l.next = l.next, nil
	if c == nil {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *oneConnection) Close() error   { return nil }
func (l *oneConnection) Addr() net.Addr { return l.addr }
