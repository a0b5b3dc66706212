package wire

import (
	"compress/gzip"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

func TestMultistatus(t *testing.T) {
	for _, test := range []struct {
		name, accepted, coding string
		count                  int
	}{
		{"short", "gzip", "", 1},
		{"long", "", "", 5000},
		{"long and compressed", "br, gzip", "gzip", 5000},
		{"long with gzip refused", "gzip;q=0", "", 5000},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := httptest.NewRecorder()
			m := NewMultistatus(w, &http.Request{
				Header: http.Header{"Accept-Encoding": {test.accepted}}})
			for range test.count {
				if err := m.Add(Href("/a&b")); err != nil {
					t.Fatal(err)
				}
			}
			if sent := w.Code == http.StatusMultiStatus; sent != (test.count > 1) {
				t.Errorf("sent before Close: %t", sent)
			}
			err := m.Close()
			if coding := w.Header().Get("Content-Encoding"); err != nil || coding != test.coding {
				t.Fatalf("coding %q, error %v", coding, err)
			}
			var body io.Reader = w.Body
			if test.coding != "" {
				if body, err = gzip.NewReader(body); err != nil {
					t.Fatal(err)
				}
			}
			root, err := Parse(body, test.count+1)
			if hrefs := root.All("D:href"); len(hrefs) != test.count || hrefs[0].Text() != "/a&b" {
				t.Errorf("read %d URLs, error %v", len(hrefs), err)
			}
		})
	}
}
