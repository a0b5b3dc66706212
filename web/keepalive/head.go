package keepalive

import (
	"bufio"
	"bytes"
	"context"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// maxBody is the longest body that is read here, in bytes.
const maxBody = 64 << 10

const endOfHead = "\r\n\r\n"

var (
	lengthName  = regexp.MustCompile(`(?i)\ncontent-length`)
	lengthValue = regexp.MustCompile(`(?i)\ncontent-length: ([0-9]+)\r\n[^ \t]`) // and no continuation line
)

// isPlain reports whether r is a small HTTP/1.1 GET or POST without chunking, Expect, Upgrade or
// Connection: close.
func isPlain(r *http.Request) bool {
	return r.Proto == "HTTP/1.1" && (r.Method == http.MethodPost || r.Method == http.MethodGet) &&
		strings.HasPrefix(r.RequestURI, "/") && !r.Close &&
		r.TransferEncoding == nil && r.ContentLength >= 0 && r.ContentLength <= maxBody &&
		r.Header["Expect"] == nil && r.Header["Upgrade"] == nil
}

// head is a request line with its header fields, as text and parsed.
type head struct {
	before, after []byte // the text around the digits of Content-Length; after is nil without that field
	request       *http.Request
}

// parseHead parses the head at the start of input. It returns nil unless the head is complete,
// plain, and for the same host as the connection's first request.
func parseHead(ctx context.Context, input []byte, first *http.Request) *head {
	end := bytes.Index(input, []byte(endOfHead))
	if end < 0 {
		return nil
	}
	text := bytes.Clone(input[:end+len(endOfHead)])
	in := bufio.NewReaderSize(bytes.NewReader(text), len(text))
	r, err := http.ReadRequest(in)
	if err != nil || in.Buffered() > 0 || !isPlain(r) || r.Host == "" || r.Host != first.Host ||
		!isValid(r.Header) {
		return nil
	}
	r.RemoteAddr, r.TLS = first.RemoteAddr, first.TLS
	h := &head{before: text, request: r.WithContext(ctx)}
	if r.Header["Content-Length"] == nil {
		return h
	}
	digits := lengthValue.FindSubmatchIndex(text)
	if digits == nil || len(lengthName.FindAllIndex(text, 2)) > 1 {
		return nil
	}
	h.before, h.after = text[:digits[2]], text[digits[3]:]
	return h
}

// isValid applies the header checks that net/http's server adds to [http.ReadRequest].
func isValid(header http.Header) bool {
	for name, values := range header {
		for _, value := range values {
			if !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
				return false
			}
		}
	}
	return true
}

// match checks whether input begins with h, apart from the content length. If so, it fills r and
// returns the size of the head; otherwise it returns 0.
func (h *head) match(input []byte, r *http.Request) int {
	if h == nil || !bytes.HasPrefix(input, h.before) {
		return 0
	}
	*r = *h.request
	if h.after == nil {
		return len(h.before)
	}
	digits, _, _ := bytes.Cut(input[len(h.before):], []byte("\r"))
	end := len(h.before) + len(digits)
	length, err := strconv.ParseUint(string(digits), 10, 63)
	if err != nil || length > maxBody || !bytes.HasPrefix(input[end:], h.after) {
		return 0
	}
	r.ContentLength, r.Header["Content-Length"][0] = int64(length), string(digits)
	return end + len(h.after)
}
