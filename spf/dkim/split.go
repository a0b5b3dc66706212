package dkim

import (
	"bytes"
	"errors"
)

// MaxHeaderBytes is the size of the largest header section accepted.
const MaxHeaderBytes = 1 << 20

// ErrHeaderTooLarge says that a message has more than [MaxHeaderBytes] of header.
var ErrHeaderTooLarge = errors.New("the header section has more than 1 MiB")

// Splitter splits a message, written in pieces of any size, into header and body. Set Begin and
// Body before the first Write.
type Splitter struct {
	// Begin is called once with the header, before any call of Body.
	Begin func(Header)
	// Body is called with each piece of the body, and must not retain it.
	Body func([]byte)

	section []byte
	line    int // start of the incomplete line in section
	inBody  bool
	err     error
}

// Write adds the next bytes of the message. It never fails; Close reports errors.
func (s *Splitter) Write(p []byte) (int, error) {
	n := len(p)
	if s.section == nil && !s.inBody {
		s.section = make([]byte, 0, min(n, 1<<10))
	}
	for len(p) > 0 && s.err == nil {
		if s.inBody {
			s.Body(p)
			break
		}
		p = s.headerLine(p)
	}
	return n, nil
}

// headerLine consumes p up to the end of the current line, and returns the rest.
func (s *Splitter) headerLine(p []byte) []byte {
	end := bytes.IndexByte(p, '\n') + 1
	if end == 0 {
		end = len(p)
	}
	if len(s.section)+end > MaxHeaderBytes {
		s.err, s.section = ErrHeaderTooLarge, nil
		return nil
	}
	s.section = append(s.section, p[:end]...)
	if p[end-1] == '\n' {
		if isEmptyLine(s.section[s.line:]) {
			s.begin()
		}
		s.line = len(s.section)
	}
	return p[end:]
}

func (s *Splitter) begin() {
	s.inBody = true
	s.Begin(ParseHeader(s.section))
	s.section = nil
}

// Close ends the message. It returns [ErrHeaderTooLarge] if the header exceeded the limit.
func (s *Splitter) Close() error {
	if s.err == nil && !s.inBody {
		s.begin()
	}
	return s.err
}
