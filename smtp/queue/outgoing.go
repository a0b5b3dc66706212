package queue

import (
	"bufio"
	"bytes"
	"io"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage/message"
)

// source is a stored message, usually a [storage.Body].
type source interface {
	Size() int64
	ReadAt(p []byte, off int64) (int, error)
	WriteRange(w io.Writer, off, n int64) error
}

// outgoing is a message without the Return-Path field added on arrival, which belongs only on final
// delivery (RFC 5321 section 4.4).
type outgoing struct {
	source
	skip int64 // length of the Return-Path field
}

// maxReturnPath limits the Return-Path field, in bytes.
const maxReturnPath = 1024

func newOutgoing(s source) (*outgoing, error) {
	head := make([]byte, min(maxReturnPath, s.Size()))
	n, err := s.ReadAt(head, 0)
	if err != nil && err != io.EOF {
		return nil, err
	}
	return &outgoing{s, returnPath(head[:n])}, nil
}

// returnPath returns the length of a Return-Path field at the start of head, or 0.
func returnPath(head []byte) int64 {
	const name = "return-path:"
	if len(head) < len(name) || !strings.EqualFold(string(head[:len(name)]), name) {
		return 0
	}

	for i := 0; ; {
		end := bytes.IndexByte(head[i:], '\n')
		if end < 0 || i+end+1 >= len(head) {
			return 0
		}
		i += end + 1
		if head[i] != ' ' && head[i] != '\t' {
			return int64(i)
		}
	}
}

func (o *outgoing) size() int64 { return o.Size() - o.skip }

func (o *outgoing) writeTo(w io.Writer) error { return o.writeRange(w, 0, o.size()) }

func (o *outgoing) writeRange(w io.Writer, off, n int64) error {
	return o.WriteRange(w, o.skip+off, n)
}

// asciiWriter fails at the first non-ASCII byte.
type asciiWriter struct{}

func (asciiWriter) Write(p []byte) (int, error) {
	if message.HasEightBit(p) {
		return 0, io.ErrShortWrite
	}
	return len(p), nil
}

// hasEightBit reports whether the message has non-ASCII bytes or cannot be read.
func (o *outgoing) hasEightBit() bool { return o.writeTo(asciiWriter{}) != nil }

// hasInternationalAddress reports whether the header has a non-ASCII address or cannot be read.
func (o *outgoing) hasInternationalAddress() bool {
	header, err := o.wholeHeader()
	for _, name := range []string{"From", "Sender", "Reply-To", "To", "Cc"} {
		for _, a := range message.ParseAddressList(strings.Join(message.AllHeaders(header, name), ",")) {
			if a.Kind == message.Mailbox && !textutil.IsASCII(a.Addr()) {
				return true
			}
		}
	}
	return err != nil
}

// dotWriter dot-stuffs a message for DATA (RFC 5321 section 4.5.2). It also turns a bare CR or LF
// into CRLF, so that no server can mistake message content for the end of data.
type dotWriter struct {
	w    *bufio.Writer
	step func() error
	cr   bool // the last byte was a CR, not yet written
	line bool // inside a line
}

func (d *dotWriter) Write(p []byte) (int, error) {
	if err := d.step(); err != nil {
		return 0, err
	}

	done := len(p)
	for len(p) > 0 {
		if d.cr {
			d.newLine()
			if p[0] == '\n' {
				p = p[1:]
			}
			continue
		}

		if !d.line && p[0] == '.' {
			d.w.WriteByte('.')
		}

		n := bytes.IndexAny(p, "\r\n")
		if n < 0 {
			n = len(p)
		}

		if n > 0 {
			d.line = true
			if _, err := d.w.Write(p[:n]); err != nil {
				return 0, err
			}
		}

		if n == len(p) {
			break
		}

		if p[n] == '\r' {
			d.cr = true
		} else {
			d.newLine()
		}
		p = p[n+1:]
	}
	return done, nil
}

func (d *dotWriter) newLine() {
	d.w.WriteString("\r\n") // bufio.Writer keeps the error for later
	d.cr, d.line = false, false
}

// end finishes the last line and writes the end of the message.
func (d *dotWriter) end() error {
	if d.cr || d.line {
		d.newLine()
	}
	_, err := d.w.WriteString(".\r\n")
	return err
}
