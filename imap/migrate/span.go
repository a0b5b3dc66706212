package migrate

import (
	"bytes"
	"io"
	"slices"
	"sync"

	"trivet/format/mailfile"
	"trivet/internal/base/crypt"
)

const spanWindow = 64 << 10

// spanReader reads the messages of mbox files. It keeps what follows the last one, because opening
// a file costs more than a short message does.
type spanReader struct {
	mu     sync.Mutex
	path   string
	offset int64 // file offset of window
	window []byte
}

func (r *spanReader) open(path string, span mailfile.Span) (io.ReadCloser, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if path != r.path {
		r.path, r.window = path, r.window[:0]
	}
	payload, err := span.Read(r)
	return io.NopCloser(bytes.NewReader(withoutFields(payload, statusFields))), err
}

// ReadAt implements [io.ReaderAt] for open.
func (r *spanReader) ReadAt(p []byte, offset int64) (int, error) {
	if at := offset - r.offset; at >= 0 && at+int64(len(p)) <= int64(len(r.window)) {
		return copy(p, r.window[at:]), nil
	}
	f, err := crypt.Open(r.path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	window := slices.Grow(r.window[:0], spanWindow)[:spanWindow]
	r.offset = offset + int64(len(p))
	n, _ := f.ReadAt(window, r.offset) // a caller that needs the rest gets the error again
	r.window = window[:n]
	return f.ReadAt(p, offset)
}
