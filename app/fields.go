package app

import (
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"trivet/internal/base/textutil"
)

// fields is an HTTP header in JavaScript's form: lower-case names and one character per byte. With
// [Config.Workerd], values are UTF-8.
type fields map[string][]string

// framing lists the header fields that an application may not set.
var framing = []string{"Connection", "Content-Length", "Keep-Alive", "Proxy-Connection", "Te",
	"Trailer", "Transfer-Encoding", "Upgrade"}

func (e *event) fieldsOf(h http.Header) fields {
	f := make(fields, len(h))
	for name, values := range h {
		name = strings.ToLower(name)
		for _, value := range values {
			if !textutil.IsASCII(value) && !(e.Workerd && utf8.ValidString(value)) {
				value, _ = charmap.ISO8859_1.NewDecoder().String(value) // cannot fail
			}
			f[name] = append(f[name], value)
		}
	}
	return f
}

// setFields sets the fields in h, except for framing fields.
func (e *event) setFields(h http.Header, f fields) {
	for name, values := range f {
		for i, value := range values {
			if !e.Workerd && !textutil.IsASCII(value) {
				values[i], _ = charmap.ISO8859_1.NewEncoder().String(value) // checked by Headers
			}
		}
		if name = http.CanonicalHeaderKey(name); !slices.Contains(framing, name) {
			h[name] = values
		}
	}
}
