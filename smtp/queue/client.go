package queue

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

// client is an SMTP connection to a server. It is not safe for concurrent use.
type client struct {
	conn    net.Conn
	r       *bufio.Reader
	w       *bufio.Writer
	limits  *Limits
	ends    time.Time // overall deadline; if zero, only the step timeouts apply
	release func() bool

	name     string // our EHLO name
	host     string // the server's name, for certificates
	remote   string // host and address, for logs and traces
	ext      extensions
	tls      *tls.ConnectionState // nil without TLS
	assured  assurance
	messages int
	plain    bool // omit optional parameters, because the server failed on one
	broken   bool // out of sync; must be closed
}

// extensions holds the ESMTP extensions that a server advertised (RFC 5321 section 4.1.1.1).
type extensions struct {
	pipelining, eightBit, smtpUTF8, chunking, dsn, requireTLS, startTLS bool
	size                                                                int64  // maximum message size; 0 if unknown
	auth                                                                string // mechanisms, in upper case
}

// sessionError reports a connection that failed to open or broke.
type sessionError struct {
	reply reply // recorded for the recipients
	err   error
	tls   tlsResult // for TLS reports (RFC 8460); empty if unrelated to TLS
}

func (e *sessionError) Error() string {
	if e.err != nil {
		return e.reply.String() + ": " + e.err.Error()
	}
	return e.reply.String()
}

func (e *sessionError) Unwrap() error { return e.err }

// newClient reads the greeting and sends EHLO. It closes conn on failure.
func newClient(ctx context.Context, conn net.Conn, l *Limits, name, host, remote string) (*client, error) {
	c := &client{conn: conn, limits: l, name: name, host: host, remote: remote, ends: time.Now().Add(l.Transaction)}
	c.release = context.AfterFunc(ctx, func() { conn.Close() })
	c.attach(conn)
	greeting, err := c.read(l.Greeting)
	if err == nil && !greeting.positive() {
		err = &sessionError{reply: greeting}
	}
	if err == nil {
		err = c.hello()
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

// attach makes the client read and write conn.
func (c *client) attach(conn net.Conn) {
	c.conn = conn
	c.r, c.w = bufio.NewReaderSize(conn, 4096), bufio.NewWriterSize(conn, 32<<10)
}

// close closes the connection without QUIT.
func (c *client) close() {
	c.release()
	c.conn.Close()
}

// quitTimeout limits the wait for the reply to QUIT, on which nothing depends.
const quitTimeout = time.Second

// quit sends QUIT and closes the connection.
func (c *client) quit() {
	if !c.broken {
		c.ends = time.Now().Add(quitTimeout)
		_, _ = c.command(quitTimeout, "QUIT") // the reply does not matter
	}
	c.close()
}

// within returns the deadline for a step with timeout d.
func (c *client) within(d time.Duration) time.Time {
	t := time.Now().Add(d)
	if !c.ends.IsZero() && c.ends.Before(t) {
		return c.ends
	}
	return t
}

// fault marks the connection as broken and wraps err in a sessionError.
func (c *client) fault(doing string, err error) error {
	c.broken = true
	response := localReply(421, "4.4.2", "%s: connection broke: %v", doing, err)
	var timeout net.Error
	switch {
	case errors.As(err, &timeout) && timeout.Timeout():
		response = timeoutReply(doing)
	case errors.Is(err, errReplySyntax), errors.Is(err, errReplyLong):
		response = protocolErrorReply(doing, err)
	}
	return &sessionError{reply: response, err: err}
}

func timeoutReply(doing string) reply { return localReply(421, "4.4.2", "%s: timed out", doing) }
func protocolErrorReply(doing string, err error) reply {
	return localReply(421, "4.5.0", "%s: %v", doing, err)
}

// read flushes what was written and reads one reply, in at most d.
func (c *client) read(d time.Duration) (reply, error) {
	if err := c.flush(); err != nil {
		return reply{}, err
	}
	if err := c.conn.SetReadDeadline(c.within(d)); err != nil {
		return reply{}, c.fault("wait for a reply", err)
	}
	r, err := readReply(c.r)
	if err != nil {
		return r, c.fault("wait for a reply", err)
	}
	if r.code == 421 { // RFC 5321 section 3.8: the server closes the connection
		c.broken = true
	}
	return r, nil
}

func (c *client) flush() error {
	if c.w.Buffered() == 0 {
		return nil
	}
	if err := c.conn.SetWriteDeadline(c.within(c.limits.Data)); err != nil {
		return c.fault("write", err)
	}
	if err := c.w.Flush(); err != nil {
		return c.fault("write", err)
	}
	return nil
}

// write queues a command line; read sends it.
func (c *client) write(line string) error {
	if strings.ContainsAny(line, "\r\n") {
		return fmt.Errorf("SMTP command contains a line break: %q", line)
	}
	if c.w.Available() < len(line)+2 {
		if err := c.flush(); err != nil {
			return err
		}
	}
	c.w.WriteString(line)
	c.w.WriteString("\r\n") // flush reports write errors
	return nil
}

// command sends one line and waits for its reply.
func (c *client) command(d time.Duration, line string) (reply, error) {
	if err := c.write(line); err != nil {
		return reply{}, err
	}
	return c.read(d)
}

// hello sends EHLO and falls back to HELO if the server rejects it (RFC 5321 section 3.2).
func (c *client) hello() error {
	c.ext = extensions{}
	r, err := c.command(c.limits.Command, "EHLO "+c.name)
	if err != nil {
		return err
	}
	if r.positive() {
		c.ext = parseExtensions(r.lines[1:])
		return nil
	}
	if !r.permanent() {
		return &sessionError{reply: r}
	}
	if r, err = c.command(c.limits.Command, "HELO "+c.name); err != nil {
		return err
	}
	if !r.positive() {
		return &sessionError{reply: r}
	}
	return nil
}

func parseExtensions(lines []string) extensions {
	var e extensions
	for _, line := range lines {
		keyword, arg, _ := strings.Cut(strings.ToUpper(line), " ")
		switch keyword {
		case "PIPELINING":
			e.pipelining = true
		case "8BITMIME":
			e.eightBit = true
		case "SMTPUTF8":
			e.smtpUTF8 = true
		case "CHUNKING":
			e.chunking = true
		case "DSN":
			e.dsn = true
		case "REQUIRETLS":
			e.requireTLS = true
		case "STARTTLS":
			e.startTLS = true
		case "AUTH":
			e.auth = arg
		case "SIZE":
			if n, err := strconv.ParseInt(strings.TrimSpace(arg), 10, 64); err == nil && n > 0 {
				e.size = n
			}
		}
	}
	return e
}

// startTLS upgrades the connection to TLS (RFC 3207).
func (c *client) startTLS(ctx context.Context, config *tls.Config) error {
	r, err := c.command(c.limits.Command, "STARTTLS")
	if err != nil {
		return err
	}
	if r.code != 220 {
		return &sessionError{reply: r, tls: resultNoSTARTTLS}
	}
	if c.r.Buffered() > 0 { // cleartext after the reply may have been injected
		c.broken = true
		return &sessionError{reply: localReply(454, "4.7.0", "the server sent data before the TLS handshake"), tls: resultValidation}
	}
	ctx, cancel := context.WithDeadline(ctx, c.within(c.limits.Command))
	defer cancel()
	conn := tls.Client(c.conn, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		c.broken = true
		return &sessionError{reply: localReply(454, "4.7.5", "TLS with %s failed: %v", c.host, err), err: err, tls: tlsFailure(err)}
	}
	state := conn.ConnectionState()
	c.tls = &state
	c.attach(conn)
	return c.hello() // RFC 3207 section 4.2: discard the earlier EHLO response
}

// authenticate logs in with PLAIN or LOGIN (RFC 4954).
func (c *client) authenticate(user, password string) error {
	mechanisms := " " + c.ext.auth + " "
	var r reply
	var err error
	switch {
	case c.tls == nil:
		return &sessionError{reply: localReply(454, "4.7.11", "a password is not sent without TLS")}
	case strings.Contains(mechanisms, " PLAIN "):
		r, err = c.command(c.limits.Command, "AUTH PLAIN "+encode64("\x00"+user+"\x00"+password))
	case strings.Contains(mechanisms, " LOGIN "):
		for _, line := range []string{"AUTH LOGIN", encode64(user), encode64(password)} {
			if r, err = c.command(c.limits.Command, line); err != nil || r.code/100 != 3 {
				break
			}
		}
	default:
		return &sessionError{reply: localReply(454, "4.7.11", "the server offers neither PLAIN nor LOGIN")}
	}
	if err != nil {
		return err
	}
	if !r.positive() {
		// An administrator must fix a wrong password, so the failure is temporary.
		return &sessionError{reply: localReply(454, "4.7.8", "the server refused our login: %s", r)}
	}
	return nil
}

// reset aborts the current transaction (RFC 5321 section 4.1.1.5).
func (c *client) reset() error {
	if c.broken {
		return &sessionError{reply: localReply(421, "4.4.2", "the connection is closed")}
	}
	r, err := c.command(c.limits.Command, "RSET")
	if err == nil && !r.positive() {
		c.broken = true
		err = &sessionError{reply: r}
	}
	return err
}
