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
	"trivet/internal/base/footprint"
)

// connection is the net.Conn that go-smtp uses in place of the network connection; TLS is below it.
// Each read returns one validated command in canonical form, and happens only after go-smtp has
// finished the previous one. So the connection can answer a command itself, and replies stay in
// order. Only the session's goroutine uses it, apart from the methods of [wire] that say otherwise.
//
// It works around defects of go-smtp v0.26.0 that the Session interface cannot fix:
//   - ReadTimeout is one deadline for all of DATA, and the input after it is executed as commands.
//     Here each read has its own deadline, and a network error inside a message ends the connection.
//   - go-smtp reads a message byte by byte, does not end it at CR CRLF.CRLF, and loses the CR of
//     ".\rx". The session reads from [body] instead, and go-smtp sees an empty message.
//   - With BDAT, it treats a message as complete if the connection breaks in the last chunk, applies
//     the line limit to chunks, and runs the session on a second goroutine. So [body] also reads the
//     chunks, and go-smtp sees DATA.
//   - Its limits on errors and command length are fixed, SIZE fails from 2^32 on, AUTH has no limit
//     on attempts or line length, and bad parameters get the wrong codes.
//   - Its positive replies are unlike those of other servers: "Hello" stands where clients expect the
//     server's name, and MAIL and RCPT get 2.0.0. They are muted, and ours are sent instead.
type connection struct {
	*wire
	session *session

	pending        []byte // the input that go-smtp reads next
	deferred       []byte // a command that aborted a chunked message, or came before HELO; it runs next
	body           *body  // the message being received; nil outside DATA and BDAT
	mute           bool   // the next reply of go-smtp is not sent to the client
	closing        bool   // no further command is read
	closed         bool
	protocolErrors int // protocol errors so far
	failedLogins   int // failed logins so far

	implicitTLS bool      // the handshake comes before the greeting
	tls         *tls.Conn // nil before the handshake
	greeted     bool

	memory *footprint.Buffer // its part of the node's allowance
}

var (
	_ net.Conn = (*connection)(nil)

	endOfData    = []byte(".\r\n")
	dataCommand  = []byte("DATA\r\n")
	resetCommand = []byte("RSET\r\n")
)

// Read passes go-smtp one command, or the end marker of the current message. Its only error is
// io.EOF.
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

// next sets c.pending to go-smtp's next input. Leaving it empty ends the session.
func (c *connection) next() {
	if b := c.body; b != nil {
		c.body = nil
		if b.opened { // Data has returned
			c.pending = endOfData
			return
		}
		c.closing = true // go-smtp did not call Data, so its state differs from ours
	}

	for len(c.pending) == 0 && !c.closing {
		line, err := c.readCommand()
		if err != nil || c.login.Err() != nil {
			c.refuseLine(err)
			continue
		}
		c.session.confirmLastMessage()
		c.pending = c.execute(line)
	}
}

// readCommand reads a command line, CRLF included.
func (c *connection) readCommand() ([]byte, error) {
	if line := c.deferred; line != nil {
		c.deferred = nil
		return line, nil
	}

	line, err := c.readLine(earliest(deadline(c.limits.CommandTimeout), c.session.commandDeadline),
		!c.session.inTransaction())
	if wait := c.session.server.guard(c.session.gateways).Command(c.conn.RemoteAddr()); wait > 0 {
		c.pause(wait)
	}
	return line, err
}

// refuseLine replies to a line that could not be read. It ends the session unless the line was
// merely too long.
func (c *connection) refuseLine(err error) {
	switch {
	case c.login.Err() != nil:
		c.finish(loginEnded(c.login.Err()))
	case errors.Is(err, errLongLine):
		c.reply(errCommandLong)
	case errors.Is(err, errEndlessLine):
		c.finish(errCommandLong)
	case errors.Is(err, errDraining):
		c.finish(errShutdown)
	case isTimeout(err):
		c.finish(errTimeout)
	default:
		c.closing = true
	}
}

// execute either replies to a command itself, or returns the command for go-smtp to execute.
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
		if c.session.helo == "" { // scripts leave HELO out, and go-smtp needs one
			c.deferred = bytes.Clone(line)
			forward = c.introduce("HELO", unknownHello)
			break
		}
		if forward, refusal = c.mail(arg); refusal != nil {
			c.session.reportBadMail(refusal, arg)
		}
	case "RCPT":
		if forward, refusal = c.rcpt(arg); refusal != nil {
			c.session.reportBadRcpt(refusal, arg)
		}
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
	case "NOOP":
		c.reply(replyOK)
	case "VRFY":
		c.reply(replyUnverified)
	case "RSET":
		c.replaceReply(replyOK)
		forward = resetCommand
	case "QUIT", "EXPN", "HELP":
		forward = append(verb, "\r\n"...) // arguments are ignored; this appends in place
	case "GET", "POST", "PUT", "HEAD", "CONNECT", "OPTIONS":
		c.finish(errUnknown) // a cross-protocol attack through a web browser
	default:
		refusal = errUnknown
	}

	if refusal != nil {
		c.reply(refusal)
	}
	return forward
}

// splitCommand returns the verb in upper case, and its arguments.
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

	verb = text
	if end := bytes.IndexAny(text, " \t"); end >= 0 {
		verb, arg = text[:end], text[end:]
	}

	for i, b := range verb {
		if 'a' <= b && b <= 'z' {
			verb[i] = b - 'a' + 'A'
		}
	}
	return verb, bytes.TrimSpace(arg), nil
}

// Write sends one reply line from go-smtp, unless that reply is muted.
func (c *connection) Write(p []byte) (int, error) {
	switch {
	case !c.greeted && !c.greet():
	case c.mute:
		c.mute = len(p) > 3 && p[3] == '-' // more lines follow (RFC 5321 section 4.2.1)
	default:
		c.write(p)
	}
	return len(p), nil
}

// replaceReply sends r in place of go-smtp's next reply.
func (c *connection) replaceReply(r *reply) {
	c.reply(r)
	c.mute = true
}

// greet does the TLS handshake or the delay that precedes the greeting. It reports whether the
// greeting is to be sent.
func (c *connection) greet() bool {
	c.greeted = true
	if !c.implicitTLS {
		return c.waitsForGreeting()
	}
	if err := c.handshake(); err != nil {
		c.handshakeFailed(err)
		return false
	}
	return true
}

// waitsForGreeting reports whether the client stays silent until the greeting, as RFC 5321 section
// 3.1 requires. Spam senders often do not.
func (c *connection) waitsForGreeting() bool {
	delay := c.session.server.cfg.GreetingDelay
	if delay <= 0 || c.session.isSubmission() || c.session.gateways != nil || auth.Loopback(c.conn.RemoteAddr()) {
		return true
	}

	switch err := c.fill(deadline(delay), true); {
	case err == nil:
		c.session.server.cfg.Guard.Offend(c.conn.RemoteAddr(), auth.OffenceEarlyTalk)
		c.finish(errEarlyTalker)
	case errors.Is(err, errDraining):
		c.finish(errShutdown)
	case isTimeout(err):
		return true
	default:
		c.closing = true
	}
	return false
}

// reply sends a reply without involving go-smtp, and counts protocol errors.
func (c *connection) reply(r *reply) {
	if isProtocolError(r.Code) {
		if c.protocolErrors++; c.limits.MaxErrors > 0 && c.protocolErrors > c.limits.MaxErrors {
			r = errTooManyErrors
			c.session.server.guard(c.session.gateways).Offend(c.conn.RemoteAddr(), auth.OffenceProtocol)
		}
	}

	if r.Code == 421 {
		c.closing = true
	}
	c.out = appendReply(c.out, r)
}

// finish sends a reply and ends the session.
func (c *connection) finish(r *reply) {
	c.closing = true
	c.reply(r)
}

// Close sends pending replies and closes the connection. It may be called twice.
func (c *connection) Close() error {
	if c.closed {
		return net.ErrClosed
	}

	c.closed = true
	c.noteMissingTLS()
	c.login.Release()
	if c.closing {
		c.linger()
	} else {
		c.flush()
	}

	c.abort()
	c.session.server.unregister(c)
	return nil
}

func (c *connection) LocalAddr() net.Addr  { return c.conn.LocalAddr() }
func (c *connection) RemoteAddr() net.Addr { return c.conn.RemoteAddr() }

// The wire sets its own deadlines, and go-smtp is configured to set none.

func (c *connection) SetDeadline(time.Time) error      { return nil }
func (c *connection) SetReadDeadline(time.Time) error  { return nil }
func (c *connection) SetWriteDeadline(time.Time) error { return nil }

// newConnection returns a connection with a new session.
func newConnection(srv *Server, conn net.Conn) *connection {
	limits := srv.cfg.Limits
	limits.MaxMessageBytes = srv.submitter.Policy().MessageBytes

	c := &connection{wire: newWire(conn, &limits)}
	c.session = newSession(srv, c)
	return c
}

// backend returns the session of a connection to go-smtp.
func backend(c *gosmtp.Conn) (gosmtp.Session, error) {
	return c.Conn().(*connection).session, nil
}
