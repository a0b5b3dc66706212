package hosting

import (
	"compress/gzip"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"trivet/internal/auth/remoteauth"
)

func TestUpstreamWithOwnCertificate(t *testing.T) {
	f, nas := newFixture(t, files{"index.html": ""}), httptest.NewTLSServer(http.NotFoundHandler())
	defer nas.Close()
	f.upstreams["trusted nas:443"] = nas
	ca := fmt.Sprintf("tls-ca = '''\n  %s'''\n", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: nas.Certificate().Raw}))
	for _, c := range []struct {
		trust  string
		status int
	}{
		{"tls-fingerprint = '" + remoteauth.Fingerprint(nas.Certificate()) + "'", 404},
		{"", 502},
		{"tls-fingerprint = '" + strings.Repeat("ab", 32) + "'", 502},
		{ca + "tls-name = 'example.com'", 404},
		{ca, 502},
	} {
		f.setRules("[[rule]]\nproxy = ['https://nas']\n" + c.trust)
		f.get(c.status, www+"/")
	}
}

func TestCompression(t *testing.T) {
	f, text := newFixture(t, files{"app.js": "export default {}"}), strings.Repeat("sixty thousand ", 4000)
	serve := func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Etag", `"1"`)
		w.Header().Set("Content-Type", "application/json; charset=utf-8")
		for name, values := range r.URL.Query() {
			w.Header()[name] = values
		}
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader(text))
	}
	f.server.cfg.App = func(w http.ResponseWriter, r *http.Request, _ *Visit) { serve(w, r) }
	f.addUpstream("trusted", "program:80", serve)
	f.setRules("[[rule]]\npath = '/proxy'\nproxy = ['http://program']")
	const accept = "Accept-Encoding: gzip"
	for _, url := range []string{www + "/app", www + "/proxy"} {
		got := f.get(200, url, accept).hasField("Content-Encoding", "gzip").hasField("Content-Length", "")
		size, tag := got.Body.Len(), got.Header().Get("Etag")
		body, err := gzip.NewReader(got.Body)
		f.Must(err)
		if plain, err := io.ReadAll(body); err != nil || string(plain) != text || size > 600 || tag == `"1"` {
			t.Errorf("%s: %d bytes in %d, tag %s, %v", url, len(plain), size, tag, err)
		}
		f.get(304, url, accept, "If-None-Match: "+tag).hasField("Etag", tag)
		f.get(200, url, "If-Match: "+tag).hasBody(text).hasField("Vary", "Accept-Encoding")
		f.get(206, url, accept, "Range: bytes=0-999").hasBody(text[:1000])
		f.get(200, url, accept, "Sec-Fetch-Site: cross-site", "Cookie: a=b").hasBody(text)
		for _, field := range []string{"Content-Type=image/png", "Content-Type=text/event-stream",
			"Content-Encoding=br", "Cache-Control=no-transform"} {
			f.get(200, url+"?"+field, accept).hasBody(text)
		}
	}
}

// The upstream continues only when the client has its first piece, and then breaks off.
func TestCompressedStream(t *testing.T) {
	f, received := newFixture(t, files{"index.html": ""}), make(chan struct{})
	f.addUpstream("trusted", "program:80", func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "first")
		w.(http.Flusher).Flush()
		select {
		case <-received:
		case <-r.Context().Done():
		}
		panic(http.ErrAbortHandler)
	})
	f.setRules("[[rule]]\nproxy = ['http://program']")
	site, _ := f.server.Route(request("GET", www, ""))
	front := httptest.NewServer(site)
	t.Cleanup(front.Close)
	for name, decode := range map[string]func(io.Reader) (io.Reader, error){
		"gzip": func(r io.Reader) (io.Reader, error) { return gzip.NewReader(r) },
		"zstd": func(r io.Reader) (io.Reader, error) { return zstd.NewReader(r, zstd.WithDecoderConcurrency(1)) },
	} {
		r, err := http.NewRequestWithContext(t.Context(), "GET", front.URL, nil)
		f.Must(err)
		r.Host, r.Header["Accept-Encoding"] = "www.example.org", []string{name}
		answer, err := front.Client().Transport.RoundTrip(r)
		f.Must(err)
		body, err := decode(answer.Body)
		f.Must(err)
		_, err = io.ReadFull(body, make([]byte, len("first")))
		f.Must(err)
		received <- struct{}{}
		if _, err := io.ReadAll(body); err == nil {
			t.Errorf("%s: a broken answer looks complete", name)
		}
	}
}
