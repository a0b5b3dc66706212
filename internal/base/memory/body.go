package memory

import (
	"bytes"
	"io"
	"net/http"
)

// shortBody is the size in bytes up to which a body of unknown length is measured.
const shortBody = 32 << 10

// BodySize returns the most bytes that the body of r can have, given a limit. If the request does
// not declare a length, BodySize reads ahead to recognise a short body.
func BodySize(r *http.Request, limit int64) int64 {
	if r.ContentLength >= 0 {
		return min(r.ContentLength, limit)
	}
	body, size := Measure(r.Body, limit)
	r.Body = struct {
		io.Reader
		io.Closer
	}{body, r.Body}
	return size
}

// Measure returns the size of a short stream, or else limit, and a reader that replaces r.
func Measure(r io.Reader, limit int64) (_ io.Reader, size int64) {
	start, err := io.ReadAll(io.LimitReader(r, shortBody))
	switch {
	case err != nil:
		return failedReader{err}, 0
	case len(start) < shortBody:
		return bytes.NewReader(start), int64(len(start))
	}
	return io.MultiReader(bytes.NewReader(start), r), limit
}

type failedReader struct{ err error }

func (f failedReader) Read([]byte) (int, error) { return 0, f.err }

// OfLines estimates the memory for parsing, converting and writing a text with a record on each
// line, such as a vCard or an iCalendar object.
func OfLines(text []byte) int64 {
	items := 0
	for _, separator := range []string{"\n", ";", ","} {
		items += bytes.Count(text, []byte(separator))
	}
	folds := bytes.Count(text, []byte("\n "))
	return 12*int64(len(text)) + 300*int64(items-folds)
}
