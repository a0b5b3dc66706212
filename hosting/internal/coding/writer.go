package coding

import (
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip"
	"github.com/klauspost/compress/zstd"
)

type encoder interface {
	io.WriteCloser
	Flush() error
	Reset(io.Writer)
}

var encoders = map[string]*sync.Pool{
	"gzip": {New: func() any { return gzip.NewWriter(nil) }},
	"zstd": {New: func() any {
		w, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(128<<10),
			zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithLowerEncoderMem(true)) // the options are valid
		return w
	}},
}

// active limits the encoders in use, which take about 1 MiB each. Further answers are not compressed.
var active = make(chan struct{}, 128)

// Writer compresses a response while it is written, once [Writer.Enable] has been called.
type Writer struct {
	http.ResponseWriter
	coding  string // that the request accepts; empty: none
	enabled bool   // and the header is not written yet
	cached  bool   // the client has named the entity tag of a compressed answer
	encoder encoder
}

// NewWriter returns a writer for the response to r. The caller must call WriteHeader before it
// writes or flushes, and Release at the end.
func NewWriter(w http.ResponseWriter, r *http.Request) *Writer {
	// Another site could learn a user's secrets from the sizes of answers (BREACH).
	exposed := r.Header.Get("Sec-Fetch-Site") == "cross-site" && r.Header["Cookie"] != nil
	if exposed || r.Method == http.MethodHead || r.Header["Range"] != nil {
		return &Writer{ResponseWriter: w}
	}
	return &Writer{ResponseWriter: w, coding: Negotiate(r.Header.Get("Accept-Encoding"), "zstd", "gzip")}
}

// tagEnd returns the end of a compressed answer's entity tag, which must differ from the original's
// (RFC 9110 section 8.8.3). A weak tag would be of no use for If-Match.
func tagEnd(coding string) string { return "~" + coding + `"` }

var originalTags = strings.NewReplacer(tagEnd("zstd"), `"`, tagEnd("gzip"), `"`)

// Enable turns compression on, and restores the original entity tags in a request's conditions.
func (w *Writer) Enable(request http.Header) {
	w.enabled, w.cached = true, strings.Contains(request.Get("If-None-Match"), tagEnd(w.coding))
	for _, name := range [...]string{"If-None-Match", "If-Match"} {
		for i, tags := range request[name] {
			request[name][i] = originalTags.Replace(tags)
		}
	}
}

// WriteHeader implements [http.ResponseWriter].
func (w *Writer) WriteHeader(status int) {
	if w.enabled && status >= http.StatusOK {
		w.enabled = false
		w.prepare(w.Header(), status)
	}
	w.ResponseWriter.WriteHeader(status)
}

func (w *Writer) prepare(h http.Header, status int) {
	confirmed := status == http.StatusNotModified && w.cached
	if !confirmed && !compressible(h, status) {
		return
	}
	if !mentions(h["Vary"], "accept-encoding") {
		h.Add("Vary", "Accept-Encoding")
	}
	if confirmed || w.begin(h) {
		if tag, quoted := strings.CutSuffix(h.Get("Etag"), `"`); quoted {
			h.Set("Etag", tag+tagEnd(w.coding))
		}
	}
}

// begin takes an encoder, if the request accepts one and the limit allows it.
func (w *Writer) begin(h http.Header) bool {
	if w.coding == "" {
		return false
	}
	select {
	case active <- struct{}{}:
	default:
		return false
	}
	w.encoder = encoders[w.coding].Get().(encoder)
	w.encoder.Reset(w.ResponseWriter)
	h.Set("Content-Encoding", w.coding)
	h.Del("Content-Length")
	h.Del("Accept-Ranges")
	return true
}

// exactFields describe the bytes as they are.
var exactFields = []string{"Content-Encoding", "Content-Range", "Content-Digest", "Repr-Digest", "Digest", "Content-Md5"}

// compressible reports whether an answer is text that is worth compressing, and whose bytes may
// change: it is no range, has no digest, and does not say no-transform.
func compressible(h http.Header, status int) bool {
	size, err := strconv.Atoi(h.Get("Content-Length"))
	if err == nil && size < MinSize || status == http.StatusNoContent || status == http.StatusNotModified {
		return false
	}
	// An event stream would hold an encoder for hours.
	return Textual(h.Get("Content-Type")) && !mentions(h["Content-Type"], "event-stream") &&
		!mentions(h["Cache-Control"], "no-transform") &&
		!slices.ContainsFunc(exactFields, func(name string) bool { return h[name] != nil })
}

func mentions(values []string, word string) bool {
	return slices.ContainsFunc(values, func(v string) bool { return strings.Contains(strings.ToLower(v), word) })
}

func (w *Writer) Write(p []byte) (int, error) {
	if w.encoder != nil {
		return w.encoder.Write(p)
	}
	return w.ResponseWriter.Write(p)
}

// FlushError sends all that has been written. It is called by [http.ResponseController].
func (w *Writer) FlushError() error {
	if w.encoder != nil {
		if err := w.encoder.Flush(); err != nil {
			return err
		}
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap returns the underlying writer for [http.ResponseController].
func (w *Writer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// Finish ends the body. It must not be called for one that was cut short, which would look complete.
func (w *Writer) Finish() {
	if w.encoder != nil {
		w.encoder.Close() // an error means that the client has gone
	}
}

// Release returns the encoder to its pool.
func (w *Writer) Release() {
	if w.encoder != nil {
		w.encoder.Reset(nil)
		encoders[w.coding].Put(w.encoder)
		w.encoder = nil
		<-active
	}
}
