package smtp

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/auth"
)

// connection is the net.Conn that go-smtp has instead of the network: it stands above TLS and
// between the two. Reading from it gives one command line at a time, when go-smtp is done with
// those before, so the connection may answer a command itself and every reply still comes in order.
// What reaches go-smtp has been checked and put into canonical form.
//
// Of go-smtp's defects (v0.25.1) it closes those that its Session interface cannot:
//   - ReadTimeout is one deadline for the whole of DATA, and what comes after
//     it is executed: here each read has its own, and a message that ends in
//     an error of the network ends the connection.
//   - A message is read byte by byte through go-smtp's buffers, does not end
//     at CR CRLF.CRLF and loses the CR of ".\rx": the Session reads from
//     [body] instead, and go-smtp sees an empty message.
//   - BDAT hands a message over as complete when the connection breaks in its
//     last chunk, applies the line limit to chunks, and runs the session on a
//     second goroutine: chunks are read by [body] too, and go-smtp sees DATA.
//   - Limits of errors and of command lines are fixed, <postmaster> is refused,
//     SIZE fails from 2^32 on, AUTH has no limit of tries or lines, parameters are refused
//     with the wrong codes.
type connection struct {
	*wire
	s *session

	pending []byte // what go-smtp reads next
	stash   []byte // a command that ended a chunked message, to be executed next
	body    *body  // the message being received; nil outside DATA and BDAT
	mute    bool   // the next reply of go-smtp is not for the client
	closing bool   // no command is read any more
	closed  bool
	errors  int // protocol errors so far
	logins  int // failed logins so far

	implicitTLS bool      // the handshake comes before the greeting
	tls         *tls.Conn // nil: none so far
	greeted     bool
}

var (
	_ net.Conn = (*connection)(nil)

	endOfData    = []byte(".\r\n")
	dataCommand  = []byte("DATA\r\n")
	resetCommand = []byte("RSET\r\n")
	startTLSLine = []byte("250-STARTTLS\r\n")

	sizeCapability = []byte("250-SIZE")
	requireTLSLine = []byte("250-REQUIRETLS\r\n")
	authCapability = []byte("250-AUTH ")
	bindingLine    = []byte("250-AUTH " + auth.MechanismSCRAMPlus + "\r\n")
)

// Read hands go-smtp one command, or the end of the message it is in. Its only error is io.EOF.
func (c *connection) Read(p []byte) (int, error) {
	if len(c.pending) == 0 {
		c.next()
	}
	if len(c.pending) == 0 {
		return 0, io.EOF
	}
	n := copy(p, c.pending)
	c.pending = c.pending[n:]
	return n, nil
}

// next finds what go-smtp is to read; none means the end of the session.
func (c *connection) next() {
	if b := c.body; b != nil {
		c.body = nil
		if b.opened { // Data has returned
			c.pending = endOfData
			return
		}
		c.closing = true // go-smtp and we disagree about where in the session we are
	}
	for len(c.pending) == 0 && !c.closing {
		line, err := c.command()
		if err != nil || c.login.Err() != nil {
			c.refuseLine(err)
			continue
		}
		c.pending = c.execute(line)
	}
}

// command reads a command line, CRLF included.
func (c *connection) command() ([]byte, error) {
	if line := c.stash; line != nil {
		c.stash = nil
		return line, nil
	}
	line, err := c.readLine(earliest(deadline(c.limits.CommandTimeout), c.s.ends),
		!c.s.inTransaction())
	if wait := c.s.server.cfg.Guard.Command(c.conn.RemoteAddr()); wait > 0 {
		c.pause(wait)
	}
	return line, err
}

// refuseLine answers a line that could not be read, which ends the session unless it was only too
// long.
func (c *connection) refuseLine(err error) {
	switch {
	case c.login.Err() != nil:
		c.finish(loginEnded(c.login.Err()))
	case errors.Is(err, errLongLine):
		c.reply(errCommandLong)
	case errors.Is(err, errNoLine):
		c.finish(errCommandLong)
	case errors.Is(err, errDraining):
		c.finish(errShutdown)
	case isTimeout(err):
		c.finish(errTimeout)
	default:
		c.closing = true
	}
}

// execute answers a command, or returns what go-smtp is to execute.
func (c *connection) execute(line []byte) []byte {
	verb, arg, refusal := splitCommand(line)
	if refusal != nil {
		c.reply(refusal)
		return nil
	}
	var forward []byte
	switch string(verb) {
	case "EHLO", "HELO":
		forward, refusal = c.hello(string(verb), arg)
	case "MAIL":
		forward, refusal = c.mail(arg)
	case "RCPT":
		forward, refusal = c.rcpt(arg)
	case "DATA":
		forward, refusal = c.data(arg)
	case "BDAT":
		forward, refusal = c.bdat(arg)
	case "STARTTLS":
		forward, refusal = c.startTLS(arg)
	case "AUTH":
		if refusal = c.authenticate(arg); refusal == nil {
			return nil
		}
	case "RSET", "NOOP", "QUIT", "VRFY", "EXPN", "HELP":
		forward = append(verb, "\r\n"...) // their arguments have no effect; there is room in line
	case "GET", "POST", "PUT", "HEAD", "CONNECT", "OPTIONS":
		c.finish(errUnknown) // a web browser that was talked into this
	default:
		refusal = errUnknown
	}
	if refusal != nil {
		c.reply(refusal)
	}
	return forward
}

// splitCommand returns the verb in upper case and what follows its space.
func splitCommand(line []byte) (verb, arg []byte, refusal *reply) {
	text, ok := bytes.CutSuffix(line, []byte("\r\n"))
	if !ok {
		return nil, nil, errBareLineEnd
	}
	for _, b := range text {
		if b < ' ' && b != '\t' || b == 0x7f {
			return nil, nil, errControl
		}
	}
	verb, arg, _ = bytes.Cut(text, []byte(" "))
	for i, b := range verb {
		if 'a' <= b && b <= 'z' {
			verb[i] = b - 'a' + 'A'
		}
	}
	return verb, bytes.TrimSpace(arg), nil
}

// Write takes a reply line of go-smtp.
func (c *connection) Write(p []byte) (int, error) {
	if !c.greeted && !c.greet() {
		return len(p), nil
	}
	last := len(p) < 4 || p[3] != '-' // RFC 5321 section 4.2.1
	if c.mute {
		c.mute = !last
		return len(p), nil
	}
	if c.s.tls != nil && bytes.Equal(p, startTLSLine) {
		return len(p), nil // go-smtp does not know that it is above TLS
	}
	if c.s.tls != nil && bytes.HasPrefix(p, sizeCapability) && c.s.submits() {
		c.write(requireTLSLine) // RFC 8689 section 2: over TLS only, which go-smtp does not see
	}
	if bytes.HasPrefix(p, authCapability) && c.s.offersBinding() {
		// a line of its own: see auth.Channel.BindingUnlisted. Clients go by the last one, or by
		// all
		c.write(bindingLine)
	}
	c.write(p)
	return len(p), nil
}

// greet does what comes before the greeting; false: there will be none.
func (c *connection) greet() bool {
	c.greeted = true
	if !c.implicitTLS {
		return c.hearsFirst()
	}
	if err := c.upgrade(); err != nil {
		c.handshakeFailed(err)
		return false
	}
	return true
}

// hearsFirst reports whether the client waits for the greeting, as RFC 5321 section 3.1 has it. Who
// sends to thousands often does not.
func (c *connection) hearsFirst() bool {
	delay := c.s.server.cfg.GreetingDelay
	if delay <= 0 || c.s.submits() || auth.Loopback(c.conn.RemoteAddr()) {
		return true
	}
	switch err := c.fill(deadline(delay), true); {
	case err == nil:
		c.s.server.cfg.Guard.Offend(c.conn.RemoteAddr(), auth.OffenceEarlyTalk)
		c.finish(errEarly)
	case errors.Is(err, errDraining):
		c.finish(errShutdown)
	case isTimeout(err):
		return true
	default:
		c.closing = true
	}
	return false
}

// reply answers a command instead of go-smtp.
func (c *connection) reply(r *reply) {
	if isProtocolError(r.Code) {
		if c.errors++; c.limits.MaxErrors > 0 && c.errors > c.limits.MaxErrors {
			r = errTooMany
			c.s.server.cfg.Guard.Offend(c.conn.RemoteAddr(), auth.OffenceProtocol)
		}
	}
	if r.Code == 421 {
		c.closing = true
	}
	c.out = appendReply(c.out, r)
}

// finish answers and ends the session.
func (c *connection) finish(r *reply) {
	c.closing = true
	c.reply(r)
}

// Close sends what waits and closes the connection. It may be called twice.
func (c *connection) Close() error {
	if c.closed {
		return net.ErrClosed
	}
	c.closed = true
	c.login.Release()
	if c.closing {
		c.linger()
	} else {
		c.flush()
	}
	c.abort()
	c.s.server.forget(c)
	return nil
}

func (c *connection) LocalAddr() net.Addr  { return c.conn.LocalAddr() }
func (c *connection) RemoteAddr() net.Addr { return c.conn.RemoteAddr() }

// The deadlines are the wire's own: go-smtp is configured not to set any.

func (c *connection) SetDeadline(time.Time) error      { return nil }
func (c *connection) SetReadDeadline(time.Time) error  { return nil }
func (c *connection) SetWriteDeadline(time.Time) error { return nil }

// newConnection joins a connection to a session of its own.
func newConnection(srv *Server, conn net.Conn) *connection {
	c := &connection{wire: newWire(conn, &srv.cfg.Limits)}
	c.s = newSession(srv, c)
	return c
}

// backend gives go-smtp the session that its connection came with.
func backend(c *gosmtp.Conn) (gosmtp.Session, error) {
	return c.Conn().(*connection).s, nil
}
