package mailfile

import (
	"bytes"
	"errors"
	"io"
	"slices"
)

const (
	readSize = 64 << 10
	maxPiece = 1024 // bytes of a line that are looked at together
)

// window reads a stream with unlimited lookahead, which bufio.Reader lacks. Returned slices stay
// valid.
type window struct {
	r      io.Reader
	ahead  []byte
	offset int64 // stream offset of the buffered bytes
	cr     bool  // lines end with CR alone, which is handed out as LF
	err    error
}

func newWindow(r io.Reader) *window {
	w := &window{r: r}
	if w.cr = endsLinesWithCR(w.peek(HeadSize)); w.cr {
		crToLF(w.ahead)
	}
	return w
}

func endsLinesWithCR(head []byte) bool {
	return bytes.IndexByte(head, '\n') < 0 && bytes.Count(head, []byte("\r")) > 1
}

func crToLF(b []byte) { copy(b, bytes.ReplaceAll(b, []byte("\r"), []byte("\n"))) }

// peek returns the next n bytes, or those up to the end.
func (w *window) peek(n int) []byte {
	for len(w.ahead) < n && w.err == nil {
		if len(w.ahead) == cap(w.ahead) {
			w.ahead = slices.Grow(w.ahead, readSize)
		}
		var got int
		free := w.ahead[len(w.ahead):cap(w.ahead)]
		got, w.err = w.r.Read(free)
		if w.cr {
			crToLF(free[:got])
		}
		w.ahead = w.ahead[:len(w.ahead)+got]
	}
	return w.ahead[:min(n, len(w.ahead))]
}

// lineAt returns up to maxPiece bytes of the line at an offset that has already been peeked.
func (w *window) lineAt(at int) []byte {
	line := w.peek(at + maxPiece)[at:]
	if end := bytes.IndexByte(line, '\n'); end >= 0 {
		return line[:end+1]
	}
	return line
}

func (w *window) take(n int) []byte {
	taken := w.peek(n)
	w.ahead, w.offset = w.ahead[len(taken):], w.offset+int64(len(taken))
	return taken
}

// takeLine hands a line of any length to f, piece by piece.
func (w *window) takeLine(f func(piece []byte)) {
	for {
		piece := w.take(len(w.lineAt(0)))
		f(piece)
		if len(piece) == 0 || piece[len(piece)-1] == '\n' {
			return
		}
	}
}

func (w *window) failure() error {
	if errors.Is(w.err, io.EOF) {
		return nil
	}
	return w.err
}
