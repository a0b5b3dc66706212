package balancer

import (
	"bufio"
	"bytes"
	"errors"
	"net"
	"os"
	"regexp"
	"time"

	"github.com/pires/go-proxyproto"
	"github.com/pires/go-proxyproto/tlvparse"

	"trivet/internal/base/plaintext"
	"trivet/internal/base/socket"
)

const (
	headerTimeout = 5 * time.Second
	headerBuffer  = 256 // holds the longest header of version 1
)

var (
	errUnused = errors.New("the connection was closed before its first byte")
	errNotTCP = errors.New("the header does not describe a TCP connection")
)

var healthCheck = regexp.MustCompile(`^(GET|HEAD) /(healthz|readyz|readyz/mail|readyz/leader)[ ?]`)

// readHeader reads the PROXY header of a balancer's connection. With allowChecks, an HTTP health
// check needs none, because many balancers send none there. Its client is then 0.0.0.0, so that
// further requests on the connection do not get the rights of the balancer's network.
func readHeader(conn net.Conn, allowChecks bool) (net.Conn, error) {
	if conn.SetReadDeadline(time.Now().Add(headerTimeout)) != nil {
		return nil, errUnused
	}
	reader := bufio.NewReaderSize(conn, headerBuffer)
	if _, err := reader.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
		return nil, err
	} else if err != nil {
		return nil, errUnused
	}
	awaitLine(reader)
	header, err := proxyproto.Read(reader)
	c := &proxiedConn{Conn: conn}
	c.unread, _ = reader.Peek(reader.Buffered()) // buffered bytes are always available
	switch {
	case err == nil:
		c.client, err = clientOf(header, conn.RemoteAddr())
		c.behindTLS = reportsTLS(header)
	case allowChecks && errors.Is(err, proxyproto.ErrNoProxyProtocol) && healthCheck.Match(c.unread):
		c.client, err = &net.TCPAddr{IP: net.IPv4zero}, nil
	}
	if err != nil {
		return nil, err
	}
	return c, conn.SetReadDeadline(time.Time{})
}

// awaitLine fills the buffer up to the first line feed, which headers of both versions and HTTP
// requests have. The library refuses a header of version 1 that arrives in pieces.
func awaitLine(reader *bufio.Reader) {
	for size := 1; ; size++ {
		start, err := reader.Peek(size)
		if err != nil || bytes.HasSuffix(start, []byte("\n")) {
			return // the parser reports what is incomplete
		}
	}
}

// clientOf returns the address of the client that a balancer's header describes.
func clientOf(header *proxyproto.Header, balancer net.Addr) (net.Addr, error) {
	client, _, isTCP := header.TCPAddrs()
	switch {
	case header.Command.IsLocal():
		return balancer, nil
	case !isTCP:
		return nil, errNotTCP
	case client.IP.IsLoopback() && !ipOf(balancer).IsLoopback():
		return balancer, nil // another machine's loopback must not get the rights of ours
	}
	return client, nil
}

// reportsTLS reports whether a header says that the client has reached the balancer over TLS.
func reportsTLS(header *proxyproto.Header) bool {
	fields, err := header.TLVs()
	if err != nil {
		return false
	}

	ssl, found := tlvparse.FindSSL(fields)
	return found && ssl.ClientSSL()
}

// proxiedConn is a balancer's connection after its header.
type proxiedConn struct {
	net.Conn
	client    net.Addr
	unread    []byte // arrived together with the header
	behindTLS bool
}

// LocalAddr implements [net.Conn].
func (c *proxiedConn) LocalAddr() net.Addr {
	if c.behindTLS {
		return plaintext.BehindTLS{Addr: c.Conn.LocalAddr()}
	}
	return c.Conn.LocalAddr()
}

// RemoteAddr implements [net.Conn].
func (c *proxiedConn) RemoteAddr() net.Addr { return c.client }

// Read implements [net.Conn].
func (c *proxiedConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *proxiedConn) CloseWrite() error { return socket.CloseWrite(c.Conn) }
