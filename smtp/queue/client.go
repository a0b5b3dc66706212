package queue

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// client is an SMTP connection to a server. It is not safe for concurrent use.
type client struct {
	conn     net.Conn
	r        *bufio.Reader
	w        *bufio.Writer
	limits   *Limits
	deadline time.Time // overall deadline; if zero, only the step timeouts apply
	release  func() bool

	name     string // our EHLO name
	host     string // the server's name, for certificates
	remote   string // host and address, for logs and traces
	server   *host
	address  netip.AddrPort
	greeting reply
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

	fallback fallback // may help on a new connection
}

func (e *sessionError) Error() string {
	if e.err != nil {
		return e.reply.String() + ": " + e.err.Error()
	}
	return e.reply.String()
}

func (e *sessionError) Unwrap() error { return e.err }

// newClient returns a client that owns conn, and closes it when ctx ends.
func newClient(ctx context.Context, conn net.Conn, l *Limits, name, host, remote string) *client {
	c := &client{conn: conn, limits: l, name: name, host: host, remote: remote, deadline: time.Now().Add(l.Transaction)}
	c.release = context.AfterFunc(ctx, func() { conn.Close() })
	c.attach(conn)
	return c
}

// greet reads the greeting, and sends EHLO if extended is set, or else HELO.
func (c *client) greet(extended bool) (err error) {
	c.greeting, err = c.read(c.limits.Greeting)
	switch {
	case err != nil:
		return err
	case !c.greeting.positive():
		return &sessionError{reply: c.greeting}
	case !extended:
		return c.helo()
	}

	err = c.hello()
	if strings.Contains(c.greeting.String(), "********") { // a firewall that masks greetings may drop EHLO
		return suggest(withoutEHLO, err)
	}
	return err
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
		c.deadline = time.Now().Add(quitTimeout)
		_, _ = c.command(quitTimeout, "QUIT") // the reply does not matter
	}
	c.close()
}

// stepDeadline returns the deadline for a step with timeout d.
func (c *client) stepDeadline(d time.Duration) time.Time {
	t := time.Now().Add(d)
	if !c.deadline.IsZero() && c.deadline.Before(t) {
		return c.deadline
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
	if err := c.conn.SetReadDeadline(c.stepDeadline(d)); err != nil {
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
	if err := c.conn.SetWriteDeadline(c.stepDeadline(c.limits.Data)); err != nil {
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

// command sends one line and waits at most d for its reply. A negative reply is not an error.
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
	if c.broken {
		return &sessionError{reply: r}
	}
	return c.helo()
}

func (c *client) helo() error {
	r, err := c.command(c.limits.Command, "HELO "+c.name)
	if err != nil {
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
		keyword, arg, _ := strings.Cut(strings.Replace(strings.ToUpper(line), "AUTH=", "AUTH ", 1), " ")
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
			e.auth = strings.TrimSpace(e.auth + " " + arg)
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
	if c.broken {
		return &sessionError{reply: r, tls: resultNoSTARTTLS}
	}
	if r.code != 220 {
		return &sessionError{reply: r, tls: resultNoSTARTTLS, fallback: withoutTLS}
	}
	if c.r.Buffered() > 0 { // cleartext after the reply may have been injected
		c.broken = true
		return &sessionError{reply: localReply(454, "4.7.0", "the server sent data before the TLS handshake"),
			tls: resultValidation, fallback: withoutTLS}
	}

	err = c.handshake(ctx, config)
	if err == nil {
		err = c.hello() // RFC 3207 section 4.2: discard the earlier EHLO response
	}
	if errors.Unwrap(err) != nil { // not a refusal: TLS itself has failed
		return suggest(withoutTLS, err)
	}
	return err
}

// handshake puts TLS on the connection.
func (c *client) handshake(ctx context.Context, config *tls.Config) error {
	ctx, cancel := context.WithDeadline(ctx, c.stepDeadline(c.limits.Command))
	defer cancel()

	conn := tls.Client(c.conn, config)
	if err := conn.HandshakeContext(ctx); err != nil {
		c.broken = true
		return &sessionError{reply: localReply(454, "4.7.5", "TLS with %s failed: %v", c.host, err), err: err, tls: tlsFailure(err)}
	}

	state := conn.ConnectionState()
	c.tls = &state
	c.attach(conn)
	return nil
}

// reset aborts the current transaction (RFC 5321 section 4.1.1.5), or else marks the connection as broken.
func (c *client) reset() {
	if !c.broken {
		r, err := c.command(c.limits.Command, "RSET")
		c.broken = err != nil || !r.positive()
	}
}
