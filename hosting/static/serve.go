package static

import (
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// maxRanges limits the ranges of a request, since each may load a block. A request for more gets
// the whole file.
const maxRanges = 16

// Serve writes a file as the response. Conditions and ranges apply only to status 200. On error
// nothing has been written.
func (c *Cache) Serve(
	w http.ResponseWriter, r *http.Request, f *File, status int, modified time.Time,
) error {
	if strings.Count(r.Header.Get("Range"), ",") >= maxRanges {
		r.Header.Del("Range")
	}
	coding := ""
	if r.Header["Range"] == nil { // players and download managers expect uncompressed ranges
		coding = negotiate(r.Header.Get("Accept-Encoding"), f)
	}
	body, err := c.open(f, coding)
	if err != nil {
		return err
	}
	h := w.Header()
	describe(h, f, coding)
	if status == http.StatusOK {
		h["Etag"] = []string{`"` + body.file.tag + coding + `"`}
		if conditional(r.Header) {
			http.ServeContent(w, r, "", modified, io.NewSectionReader(body, 0, body.size))
			return nil
		}
		h["Accept-Ranges"] = []string{"bytes"}
		h["Last-Modified"] = []string{modified.UTC().Format(http.TimeFormat)}
	}
	h["Content-Length"] = []string{strconv.FormatInt(body.size, 10)}
	w.WriteHeader(status)
	if r.Method != http.MethodHead {
		body.send(w)
	}
	return nil
}

func describe(h http.Header, f *File, coding string) {
	h["Content-Type"] = []string{f.mediaType}
	h["X-Content-Type-Options"] = []string{"nosniff"}
	h["Cache-Control"] = []string{"no-cache"}
	if f.immutable {
		h["Cache-Control"][0] = "max-age=31536000, immutable"
	}
	if f.compressible || f.brotli != nil {
		h["Vary"] = []string{"Accept-Encoding"}
	}
	if coding != "" {
		h["Content-Encoding"] = []string{coding}
	}
}

func conditional(h http.Header) bool {
	return h["If-None-Match"] != nil || h["If-Modified-Since"] != nil || h["Range"] != nil ||
		h["If-Match"] != nil || h["If-Unmodified-Since"] != nil
}

// representation is a file in a content coding.
type representation struct {
	cache *Cache
	file  *File
	size  int64
	data  []byte // the last block read, or the whole compressed file
	start int64  // the offset of data
}

func (c *Cache) open(f *File, coding string) (*representation, error) {
	if coding == "br" {
		f, coding = f.brotli, ""
	}
	data, err := c.get(f, coding, 0)
	r := &representation{cache: c, file: f, size: f.Size, data: data}
	if coding != "" {
		r.size = int64(len(data))
	}
	return r, err
}

// from returns the bytes from offset to the end of its block. offset must be less than the size.
func (r *representation) from(offset int64) (_ []byte, err error) {
	if offset < r.start || offset >= r.start+int64(len(r.data)) {
		r.start = offset - offset%blockSize
		if r.data, err = r.cache.get(r.file, "", offset/blockSize); err != nil {
			return nil, err
		}
	}
	return r.data[offset-r.start:], nil
}

// ReadAt implements [io.ReaderAt] for a section reader, which never reads past the size.
func (r *representation) ReadAt(p []byte, offset int64) (n int, err error) {
	for n < len(p) && err == nil {
		var data []byte
		data, err = r.from(offset + int64(n))
		n += copy(p[n:], data)
	}
	return n, err
}

// send writes the blocks without copying them. A client detects a failure from Content-Length.
func (r *representation) send(w io.Writer) {
	for offset := int64(0); offset < r.size; {
		data, err := r.from(offset)
		if err == nil {
			_, err = w.Write(data)
		}
		if err != nil {
			return
		}
		offset += int64(len(data))
	}
}
