package wire

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
)

// piece is the number of bytes buffered before a write.
const piece = 32 << 10

var compressors = sync.Pool{New: func() any {
	w, _ := gzip.NewWriterLevel(nil, gzip.BestSpeed) // the level is valid
	return w
}}

// Multistatus writes a 207 response. A long response is streamed, with gzip if the client accepts
// it. Until the first write, the caller can still send a different response.
type Multistatus struct {
	w        http.ResponseWriter
	compress bool
	out      io.Writer // nil: nothing was sent
	buffer   []byte
}

// NewMultistatus starts a multistatus response to r.
func NewMultistatus(w http.ResponseWriter, r *http.Request) *Multistatus {
	m := &Multistatus{w: w, buffer: []byte(opening("D:multistatus"))}
	for coding := range strings.SplitSeq(r.Header.Get("Accept-Encoding"), ",") {
		m.compress = m.compress || strings.TrimSpace(coding) == "gzip"
	}
	return m
}

// Add appends an element.
func (m *Multistatus) Add(x XML) error {
	if m.buffer = append(m.buffer, x...); len(m.buffer) < piece {
		return nil
	}
	return m.flush()
}

func (m *Multistatus) flush() error {
	if m.out == nil {
		m.out = m.w
		if m.compress {
			z := compressors.Get().(*gzip.Writer)
			z.Reset(m.w)
			m.out = z
			m.w.Header().Set("Content-Encoding", "gzip")
		}
		m.w.Header().Set("Content-Type", ContentType)
		m.w.WriteHeader(http.StatusMultiStatus)
	}
	_, err := m.out.Write(m.buffer)
	m.buffer = m.buffer[:0]
	return err
}

// Close completes and flushes the response.
func (m *Multistatus) Close() error {
	m.buffer = append(m.buffer, "</D:multistatus>\n"...)
	if m.out == nil {
		m.compress = false
		m.w.Header().Set("Content-Length", strconv.Itoa(len(m.buffer)))
	}
	err := m.flush()
	if z, compressed := m.out.(*gzip.Writer); compressed && err == nil {
		err = z.Close()
		compressors.Put(z)
	}
	return err
}
