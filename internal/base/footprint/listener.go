package footprint

import (
	"net"
	"sync/atomic"
	"time"

	"trivet/internal/base/socket"
)

// Connection counts a connection's buffers, and about half of the longest line, header or handshake.
const Connection = 64 << 10

// MailConnection counts another server's SMTP connection at about half the memory for receiving a message
// with the longest header.
const MailConnection = 1 << 20

const acceptPoll = 50 * time.Millisecond

// HTTPListener counts each connection of l in a [Buffer]. While there is no room, connections wait.
func HTTPListener(l net.Listener) net.Listener { return &httpListener{Listener: l} }

type httpListener struct {
	net.Listener
	closed atomic.Bool
}

func (l *httpListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}

	c := &countedConn{Conn: conn}
	for !c.memory.Grow(Web, Connection) {
		if l.closed.Load() {
			conn.Close()
			return nil, net.ErrClosed
		}
		time.Sleep(acceptPoll)
	}
	return c, nil
}

func (l *httpListener) Close() error {
	l.closed.Store(true)
	return l.Listener.Close()
}

type countedConn struct {
	net.Conn
	memory Buffer
}

func (c *countedConn) Close() error {
	c.memory.Release()
	return c.Conn.Close()
}

func (c *countedConn) CloseWrite() error { return socket.CloseWrite(c.Conn) }
