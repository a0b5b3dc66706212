package edit

import (
	"errors"
	"io"
	"strconv"

	"trivet/imap/imapurl"
	"trivet/imap/internal/command"
	"trivet/imap/internal/folder"
	"trivet/imap/wire"
	"trivet/storage"
)

// catenate reads "(TEXT literal URL "…" …)" behind CATENATE and puts the parts together as they come (RFC 4469).
func (s *Editor) catenate(c *command.Call, box folder.Mailbox, left int64) (*storage.Content, error) {
	c.SP()
	c.Expect('(')
	if c.Err() != nil {
		return nil, c.Err()
	}
	r := &catenation{editor: s, call: c, left: left}
	defer r.close()
	content, err := s.store.Prepare(s.Ctx, r)
	if err != nil {
		return nil, err
	}
	return content, s.fits(c, box, content.Size())
}

// catenation reads the parts of a CATENATE in sequence, parsing each when the previous one ends.
type catenation struct {
	editor *Editor
	call   *command.Call
	left   int64 // bytes left before the message exceeds the size limit
	part   io.Reader
	body   *storage.Body // the open message that the current URL refers to
	parts  int
	ended  bool
}

// MaxCatenation bounds the parts of one message.
const MaxCatenation = 100

func (r *catenation) close() {
	if r.body != nil {
		_ = r.body.Close()
		r.body = nil
	}
}

func (r *catenation) Read(p []byte) (int, error) {
	for {
		if r.part == nil {
			if err := r.next(); err != nil {
				return 0, err
			}
		}
		n, err := r.part.Read(p)
		if errors.Is(err, io.EOF) {
			r.part, err = nil, nil
			r.close()
		}
		if r.left -= int64(n); r.left < 0 {
			return 0, &wire.TooBigError{Size: r.editor.AppendSize - r.left, Limit: r.editor.AppendSize}
		}
		if n > 0 || err != nil {
			return n, err
		}
	}
}

// next starts the next part, or returns io.EOF.
func (r *catenation) next() error {
	c := r.call
	if r.ended {
		return io.EOF
	}
	if r.parts > 0 && c.Try(')') {
		r.ended = true
		return io.EOF
	}
	if r.parts > 0 {
		c.SP()
	}
	if r.parts++; r.parts > MaxCatenation {
		return command.No("LIMIT", "Too many parts")
	}
	switch {
	case c.TryWord("TEXT"):
		c.SP()
		if literal := c.Stream(r.left); literal != nil {
			r.part = literal
		}
	case c.TryWord("URL"):
		c.SP()
		text := c.AString()
		if c.Err() == nil {
			return r.open(text)
		}
	default:
		c.Fail("Expected TEXT or URL")
	}
	return c.Err()
}

// open starts a part with the content that an IMAP URL names.
func (r *catenation) open(text string) error {
	refused := command.No("BADURL "+strconv.Quote(text), "The URL is invalid or cannot be accessed") // RFC 4469 section 4
	if !imapurl.IsText(text) {
		return command.No("", "The URL is invalid or cannot be accessed")
	}
	u, ok := imapurl.Parse(text)
	if !ok {
		return refused
	}
	found, err := r.editor.urls.Locate(u)
	switch {
	case err == nil:
	case isStatus(err), storage.KindOf(err) == storage.KindNotFound, storage.KindOf(err) == storage.KindInvalid:
		return refused
	default:
		return err
	}
	r.body, r.part = found.Body, found
	return nil
}

func isStatus(err error) bool {
	var st *command.Status
	return errors.As(err, &st)
}
