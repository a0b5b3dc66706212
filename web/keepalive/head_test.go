package keepalive

import (
	"bufio"
	"bytes"
	"net/http"
	"reflect"
	"testing"
)

// FuzzHead: whatever is accepted after a head, net/http reads as the same request, up to the same
// byte.
func FuzzHead(f *testing.F) {
	head := func(fields string) []byte {
		return []byte("POST /a?b HTTP/1.1\r\nHost: h\r\n" + fields + "\r\n\r\nbody")
	}
	fields := []string{"Content-Length: 4", "Content-Length: 40", "content-length: 004",
		"Content-Length: +4", "Content-Length: 4 ", "Content-Length: ", "Content-Length: 4\r\n 0",
		"Content-Length: 4\r\ncontent-length:4", "Content-Length: 5\r\ncontent-length:4",
		"Content-Length: 4\r\nTransfer-Encoding: chunked", "Content-Length: 4\n\nGET / HTTP/1.1",
		"Content-Length: 4\r\n  ", "Content-Length: 4\r\n\t", "Content-Length: 4\r\nA: b\r\n c",
		"Content-Length : 4", "Content-Length: 18446744073709551620", "A: b", "A: \x01"}
	for _, before := range fields {
		for _, next := range fields {
			f.Add(head(before), head(next))
		}
	}
	f.Fuzz(func(t *testing.T, before, next []byte) {
		var got http.Request
		size := parseHead(t.Context(), before, &http.Request{Host: "h"}).match(next, &got)
		if size == 0 {
			return
		}
		in := bufio.NewReaderSize(bytes.NewReader(next), len(next))
		want, err := http.ReadRequest(in)
		if err != nil {
			t.Fatalf("%q is accepted after %q: %v", next, before, err)
		}
		if size != len(next)-in.Buffered() || got.ContentLength != want.ContentLength ||
			want.TransferEncoding != nil || got.RequestURI != want.RequestURI ||
			!reflect.DeepEqual(got.Header, want.Header) {
			t.Errorf("%q after %q: %d bytes and %+v, want %+v", next, before, size, got, want)
		}
	})
}
