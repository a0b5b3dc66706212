package mailconn

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"strings"

	"trivet/auth"
)

// MaxLine limits a line of a [Session], in bytes with its line end. A bearer token in base64 fits.
const MaxLine = 16 << 10

// ErrDone ends a [Session] without a further response.
var ErrDone = errors.New("the session is over")

// Dialect holds the protocol's forms for the negative responses of a [Session].
type Dialect struct {
	Format     func(*Refusal) string // returns the response with its line end
	Temporary  string                // response code for a failure that a retry may cure
	LoginCodes map[error]string      // response codes by [LoginFailure.Reason]
}

// Session is a connection on which the client sends commands and the server answers each.
type Session struct {
	*Conn
	R *bufio.Reader
	// W keeps its first error, which ends the session, so commands need not check their writes.
	W *bufio.Writer
	// Who is zero before login.
	Who auth.Identity
	// Uncommitted makes Shutdown wait for the session between commands too.
	Uncommitted bool

	dialect Dialect
	bad     int // bad commands since the last good one
}

// NewSession returns a session on c.
func NewSession(c *Conn, d Dialect) *Session {
	s := &Session{Conn: c, dialect: d,
		R: bufio.NewReaderSize(c, MaxLine), W: bufio.NewWriterSize(c, MaxLine)}
	c.Flush = s.W.Flush
	return s
}

// Run calls command whenever input arrives, until the session ends. command reads one command and
// writes a positive response, or returns a [*Refusal] or an error of the storage. Any other error
// ends the session.
func (s *Session) Run(command func() error) {
	defer func() {
		// A panic in one session must not end the others. A response may be half written, so
		// nothing more is sent.
		if v := recover(); v != nil {
			s.Log.Error(s.event("session panicked"), "panic", v, "stack", string(debug.Stack()))
		}
	}()
	commands := 0
	for s.answer(s.next(command)) {
		commands++
	}
	_ = s.W.Flush()
	s.Log.Info(s.event("session ended"), "commands", commands)
}

func (s *Session) next(command func() error) error {
	s.Timeout = PreAuthTimeout
	if s.LoggedIn() {
		s.Timeout = IdleTimeout
	}
	s.Waiting.Store(!s.Uncommitted)
	_, err := s.R.Peek(1)
	s.Waiting.Store(false)
	// Pipelined commands wait in the buffer. They must not run after a revocation, nor after a
	// response was lost: they may delete the message that it held.
	_, lost := s.W.Write(nil)
	if err := errors.Join(err, s.Login.Err(), lost); err != nil {
		return err
	}
	s.Timeout = StallTimeout
	return command()
}

// Storage returns the context for a command's work. Call it after the command has been read.
func (s *Session) Storage() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.Ctx, StorageTimeout)
}

// answer sends the response to a command's error, and reports whether the session continues.
func (s *Session) answer(err error) bool {
	if err == nil {
		s.bad = 0
		return true
	}
	r := s.refusal(err)
	if r == nil {
		return false
	}
	if r.Bad {
		if s.bad++; s.bad >= MaxBadCommands {
			r = &Refusal{Text: fmt.Sprintf("%d bad commands in a row", s.bad), Final: true}
		}
	}
	s.W.WriteString(s.dialect.Format(r))
	s.Linger = r.Final && (r.Bad || s.R.Buffered() > 0)
	return !r.Final
}

// Reply writes a line.
func (s *Session) Reply(format string, args ...any) {
	fmt.Fprintf(s.W, format, args...)
	s.W.WriteString("\r\n")
}

// ReadLine returns the next line of r without its CRLF or LF. A line that exceeds r's buffer gives
// a final [*Refusal].
func ReadLine(r *bufio.Reader) (string, error) {
	line, err := r.ReadSlice('\n')
	if errors.Is(err, bufio.ErrBufferFull) {
		return "", &Refusal{Text: fmt.Sprintf("The line is longer than %d bytes", r.Size()),
			Bad: true, Final: true}
	}
	if err != nil {
		return "", err
	}
	return strings.TrimSuffix(string(line[:len(line)-1]), "\r"), nil
}

// Upgrade sends the line goAhead and starts TLS. It refuses if cleartext was pipelined after the
// command.
func (s *Session) Upgrade(goAhead string) error {
	switch {
	case !s.CanStartTLS():
		return Bad("TLS is already active, or not available")
	case s.R.Buffered() > 0:
		return &Refusal{Text: "Nothing may follow this command before the TLS handshake",
			Bad: true, Final: true}
	}
	s.Reply("%s", goAhead)
	if s.W.Flush() != nil || s.StartTLS() != nil {
		return ErrDone
	}
	return nil
}

// LoggedIn reports whether the client has logged in.
func (s *Session) LoggedIn() bool { return s.Who.AccountID != 0 }

// Authenticate logs the client in if check accepts its credentials. The session then sees all that
// was committed before, at any node.
func (s *Session) Authenticate(ctx context.Context, check func() (auth.Identity, error)) error {
	// A node that is cut off may not know the current password, so it calls none wrong.
	if barrier := s.server.cfg.Barrier; barrier != nil && barrier(ctx) != nil {
		return s.refuseLogin(auth.ErrUnavailable)
	}
	who, err := check()
	if err != nil {
		return s.refuseLogin(err)
	}
	s.Who = who
	s.LogIn(who)
	return nil
}

// Unauthenticate undoes [Session.Authenticate].
func (s *Session) Unauthenticate() {
	s.Who = auth.Identity{}
	s.LogOut()
}

func (s *Session) refuseLogin(err error) error {
	if errors.Is(err, ErrCancelled) {
		return Bad("Authentication cancelled")
	}
	if f, ok := s.LoginFailed(err); ok {
		return &Refusal{Code: s.dialect.LoginCodes[f.Reason], Text: f.Text, Final: f.Last}
	}
	return err
}
