package migrate

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// Session is a minimal IMAP client for a Trivet server. It relies on LITERAL+, MULTIAPPEND,
// UIDPLUS, and FETCH items arriving in the requested order. Other servers are read with go-imap's
// client.
type Session struct {
	// Another opens a second session of the same account, which makes imports faster; may be nil.
	Another func() (*Session, error)

	conn net.Conn
	r    *bufio.Reader
	w    *bufio.Writer
	tags int

	recordless bool // the server does not know the record of imports
}

// sessionTime is the timeout for each read and write.
const sessionTime = 5 * time.Minute

// patientConn applies sessionTime to each read and write.
type patientConn struct{ net.Conn }

func (c patientConn) Read(p []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(sessionTime)); err != nil {
		return 0, err
	}
	return c.Conn.Read(p)
}

func (c patientConn) Write(p []byte) (int, error) {
	if err := c.SetWriteDeadline(time.Now().Add(sessionTime)); err != nil {
		return 0, err
	}
	return c.Conn.Write(p)
}

// NewSession reads the greeting and chooses UTF-8.
func NewSession(conn net.Conn) (*Session, error) {
	patient := patientConn{conn}
	d := &Session{conn: conn, r: bufio.NewReaderSize(patient, 64<<10), w: bufio.NewWriterSize(patient, 64<<10)}
	line, err := d.line()
	if err != nil {
		return nil, err
	}
	if !strings.HasPrefix(line, "* OK") && !strings.HasPrefix(line, "* PREAUTH") {
		return nil, fmt.Errorf("the server says %q", line)
	}
	if strings.HasPrefix(line, "* PREAUTH") { // otherwise this happens after LOGIN
		_, err = d.do("ENABLE IMAP4rev2")
	}
	return d, err
}

func (d *Session) close() error {
	_, err := d.do("LOGOUT")
	return errors.Join(err, d.conn.Close())
}

// line reads a line without its end.
func (d *Session) line() (string, error) {
	line, err := d.r.ReadString('\n')
	if err != nil {
		return "", fmt.Errorf("the connection ended: %w", err)
	}
	return strings.TrimRight(line, "\r\n"), nil
}

// Refused is the error for a NO or BAD response.
type Refused struct{ command, Answer string }

func (e *Refused) Error() string { return e.command + ": " + e.Answer }

func (d *Session) tag() string {
	d.tags++
	return "x" + strconv.Itoa(d.tags)
}

// do sends a command and returns its untagged responses followed by the tagged one, with literals
// inlined.
func (d *Session) do(command string) ([]string, error) {
	tag := d.tag()
	fmt.Fprintf(d.w, "%s %s\r\n", tag, command)
	return d.answer(tag, command)
}

// answer sends what was written and reads up to the tagged response.
func (d *Session) answer(tag, command string) ([]string, error) {
	if err := d.w.Flush(); err != nil {
		return nil, err
	}
	var lines []string
	for {
		line, err := d.response()
		if err != nil {
			return lines, err
		}
		lines = append(lines, line)
		rest, tagged := strings.CutPrefix(line, tag+" ")
		if !tagged {
			continue
		}
		if !strings.HasPrefix(rest, "OK") {
			verb, _, _ := strings.Cut(command, " ")
			return lines, &Refused{verb, rest}
		}
		return lines, nil
	}
}

// response reads a response with its literals.
func (d *Session) response() (string, error) {
	line, err := d.line()
	for err == nil {
		size, ok := literalSize(line)
		if !ok {
			break
		}
		text := make([]byte, size)
		if _, err = io.ReadFull(d.r, text); err == nil {
			var more string
			more, err = d.line()
			line = line[:strings.LastIndexByte(line, '{')] + quoteIMAP(string(text)) + more
		}
	}
	return line, err
}

// literalSize returns the size of the literal that a line ends with.
func literalSize(line string) (int64, bool) {
	start := strings.LastIndexByte(line, '{')
	if start < 0 || !strings.HasSuffix(line, "}") {
		return 0, false
	}
	n, err := strconv.ParseInt(line[start+1:len(line)-1], 10, 64)
	return n, err == nil && n >= 0 && n <= maxLiteral
}

// maxLiteral exceeds the size of any message.
const maxLiteral = 1 << 31

// quoteIMAP writes a string that may hold anything but NUL and line ends.
func quoteIMAP(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}

// Server is an IMAP server's address and TLS mode.
type Server struct {
	address string
	Host    string
	plain   bool // imap://: use STARTTLS unless the server is this machine
}

// ParseServer reads "imaps://host[:port]", "imap://host[:port]" or a bare host, which is imaps.
func ParseServer(text string) (Server, error) {
	if !strings.Contains(text, "://") {
		text = "imaps://" + text
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "imap" && u.Scheme != "imaps" || u.Hostname() == "" || u.User != nil {
		return Server{}, fmt.Errorf("%q is not an IMAP server URL; use imaps://HOST or imap://HOST", text)
	}
	s := Server{Host: u.Hostname(), plain: u.Scheme == "imap"}
	port := u.Port()
	switch {
	case port != "":
	case s.plain:
		port = "143"
	default:
		port = "993"
	}
	s.address = net.JoinHostPort(s.Host, port)
	return s, nil
}

// URL returns the server with its scheme and port.
func (s Server) URL() string {
	if s.plain {
		return "imap://" + s.address
	}
	return "imaps://" + s.address
}

// loopback reports whether the server is this machine, where no TLS is needed.
func (s Server) loopback() bool {
	ip := net.ParseIP(s.Host)
	return s.Host == "localhost" || ip != nil && ip.IsLoopback()
}

// dial connects, by TLS unless the server is on this machine.
func (s Server) dial(ctx context.Context) (net.Conn, error) {
	if s.plain && !s.loopback() {
		return nil, fmt.Errorf("a password is not sent without TLS; use imaps://%s", s.Host)
	}
	dialer := &net.Dialer{Timeout: time.Minute}
	if s.plain {
		return dialer.DialContext(ctx, "tcp", s.address)
	}
	return (&tls.Dialer{NetDialer: dialer, Config: &tls.Config{ServerName: s.Host, MinVersion: tls.VersionTLS12}}).DialContext(ctx, "tcp", s.address)
}

// LogIn opens a session for an account on a remote Trivet server.
func (s Server) LogIn(ctx context.Context, account, secret string) (*Session, error) {
	conn, err := s.dial(ctx)
	if err != nil {
		return nil, err
	}
	d, err := NewSession(conn)
	if err == nil {
		_, err = d.do("LOGIN " + quoteIMAP(account) + " " + quoteIMAP(secret))
	}
	if err == nil {
		_, err = d.do("ENABLE IMAP4rev2")
	}
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("log in at %s as %s: %w", s.address, account, err)
	}
	return d, nil
}
