package command

import (
	"context"
	"log/slog"
	"time"

	"trivet/auth"
	"trivet/imap/wire"
)

// Client is the session state shared by all commands: the user, the enabled extensions and the
// response writer. It gives no access to the connection or the login.
type Client struct {
	W        *wire.Writer
	Log      *slog.Logger
	Who      auth.Identity // the authenticated user; zero before login
	Program  string        // the client's name from its ID command
	Enabled  Feature
	Withheld map[string]bool // upper-case capabilities that are hidden from this client
	Leaving  bool            // LOGOUT was received, or BYE was sent

	Ctx            context.Context // ends when running commands must stop
	StorageTimeout time.Duration   // timeout of one storage read or write
	AppendSize     int64           // maximum size of an appended message, in bytes
	MaxMessages    int             // most messages per command (RFC 9738); 0: no limit
}

// Storage returns the context for one use of storage.
func (s *Client) Storage() (context.Context, context.CancelFunc) {
	return context.WithTimeout(s.Ctx, s.StorageTimeout)
}

// Bye sends BYE and ends the session after the current command.
func (s *Client) Bye(code, text string) {
	s.Leaving = true
	s.Untagged("BYE", code, text)
}

// Untagged writes "* OK [CODE] text" and its like.
func (s *Client) Untagged(word, code, text string) {
	s.W.Raw("* ")
	s.Status(word, code, text)
}

// Status writes the rest of a status response, after its tag.
func (s *Client) Status(word, code, text string) {
	s.W.Raw(word)
	if code != "" {
		s.W.Raw(" [")
		s.W.Raw(code)
		s.W.Byte(']')
	}
	s.W.SP()
	s.W.Raw(text)
	s.W.CRLF()
}

// ListName appends the delimiter and the name.
func (s *Client) ListName(name string) {
	s.W.Raw(` "/" `)
	s.W.Mailbox(name)
}
