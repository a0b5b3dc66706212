package textfile

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"trivet/storage/message"
)

// HeadSize is how many bytes of a [Reader] can be peeked at.
const HeadSize = 64 << 10

// ErrBinary is returned for a file that is not text.
var ErrBinary = errors.New("this is not a text file")

// Reader reads text whose lines end with LF or CRLF.
type Reader struct {
	*bufio.Reader
	// Charset is the charset that was converted to UTF-8, or "" if the bytes are unchanged.
	Charset string
}

// NewReader returns a reader that decodes UTF-16 if it is detected, and otherwise charset, if
// given.
func NewReader(file io.Reader, charset string) (*Reader, error) {
	if charset != "" && !message.KnownCharset(charset) {
		return nil, fmt.Errorf("unknown charset %q: give a name like windows-1250", charset)
	}
	r := &Reader{Reader: bufio.NewReaderSize(file, HeadSize)}
	head, err := r.Head()
	if err != nil {
		return nil, err
	}
	if r.Charset = cmp.Or(utf16Of(head), charset); r.Charset != "" {
		r.Reader = bufio.NewReaderSize(message.CharsetReader(r.Charset, r.Reader), HeadSize)
		if head, err = r.Head(); err != nil {
			return nil, err
		}
	}
	if bytes.IndexByte(head, 0) >= 0 {
		return nil, ErrBinary
	}
	_, err = r.Discard(len(head) - len(bytes.TrimLeft(head, "\ufeff")))
	if end := bytes.IndexAny(head, "\r\n"); end >= 0 && head[end] == '\r' &&
		!bytes.Contains(head, []byte("\r\n")) {
		r.Reader = bufio.NewReaderSize(crToLF{r.Reader}, HeadSize)
	}
	return r, err
}

// Head returns up to HeadSize bytes without consuming them.
func (r *Reader) Head() ([]byte, error) {
	head, err := r.Peek(HeadSize)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return head, err
}

// utf16Of returns the UTF-16 variant indicated by a byte order mark or two Latin letters, or "".
func utf16Of(head []byte) string {
	latin := func(at int) bool {
		return len(head) > 3 && head[at] != 0 && head[at+2] != 0 && head[1-at]|head[3-at] == 0
	}
	switch {
	case bytes.HasPrefix(head, []byte("\xff\xfe")), latin(0):
		return "utf-16le"
	case bytes.HasPrefix(head, []byte("\xfe\xff")), latin(1):
		return "utf-16be"
	}
	return ""
}

type crToLF struct{ r io.Reader }

func (c crToLF) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	copy(p, bytes.ReplaceAll(p[:n], []byte("\r"), []byte("\n")))
	return n, err
}
