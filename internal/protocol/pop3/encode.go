package pop3

import (
	"bytes"
	"errors"
	"io"
	"math"
)

// allLines makes [encode] write the whole message.
const allLines = math.MaxInt64

// errEnough stops the reading of a message after the last wanted line.
var errEnough = errors.New("all wanted lines are written")

var dot, crlf = []byte("."), []byte("\r\n")

// text is a stored message, such as a storage.Body.
type text interface {
	Size() int64
	WriteRange(w io.Writer, off, n int64) error
}

// encode writes a message's header and the first lines of its body. Every line ends in CRLF, and a
// leading dot is doubled. It returns the size without the doubled dots (RFC 1939 section 11).
func encode(w io.Writer, message text, lines int64) (size int64, err error) {
	e := &encoder{w: w, lines: lines}
	err = message.WriteRange(e, 0, message.Size())
	if err == nil && e.column > 0 {
		err = e.endLine()
	}
	if errors.Is(err, errEnough) {
		err = nil
	}
	return e.size, err
}

type encoder struct {
	w       io.Writer
	lines   int64 // lines of the body still to write
	size    int64
	column  int64 // bytes written of the current line
	afterCR bool
	inBody  bool
}

func (e *encoder) Write(p []byte) (int, error) {
	for line := range bytes.Lines(p) {
		line, complete := bytes.CutSuffix(line, crlf[1:])
		err := e.continueLine(line)
		if err == nil && complete {
			err = e.endLine()
		}
		if err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func (e *encoder) continueLine(part []byte) error {
	if len(part) == 0 {
		return nil
	}
	if e.column == 0 && part[0] == '.' {
		if _, err := e.w.Write(dot); err != nil {
			return err
		}
	}
	e.column += int64(len(part))
	e.afterCR = part[len(part)-1] == '\r'
	_, err := e.w.Write(part)
	return err
}

func (e *encoder) endLine() error {
	end := crlf
	if e.afterCR {
		end = crlf[1:]
	}
	if _, err := e.w.Write(end); err != nil {
		return err
	}
	length := e.column + int64(len(end))
	e.size, e.column, e.afterCR = e.size+length, 0, false
	if e.inBody {
		e.lines--
	}
	e.inBody = e.inBody || length == int64(len(crlf))
	if e.inBody && e.lines == 0 {
		return errEnough
	}
	return nil
}
