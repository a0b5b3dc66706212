package web

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"trivet/internal/testkit/pipenet"
)

// slowLink takes a millisecond for each read.
type slowLink struct{ net.Conn }

func (c slowLink) Read(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	return c.Conn.Read(p)
}

// By default net/http sends nothing for a request of low priority while an urgent one has data.
func TestUrgentDownloadDoesNotStarveOtherRequests(t *testing.T) {
	certificate := httptest.NewTLSServer(nil)
	certificate.Close()

	synctest.Test(t, func(t *testing.T) {
		const filmBytes = 8 << 20
		client := overSlowLink(t, Config{
			Ready: func() error { return nil },
			TLS:   &tls.Config{Certificates: certificate.TLS.Certificates, NextProtos: []string{"h2"}},
			Handlers: map[string]http.Handler{"/film": http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Write(make([]byte, filmBytes))
			})},
		})

		began := time.Now()
		film := getWithPriority(t, client, "/film", "u=0")
		filmTook := make(chan time.Duration, 1)
		go func() {
			if n, err := io.Copy(io.Discard, film.Body); n != filmBytes || err != nil {
				t.Errorf("the download has %d bytes (%v), want %d", n, err, filmBytes)
			}
			filmTook <- time.Since(began)
		}()

		time.Sleep(10 * time.Millisecond) // the download now fills the link
		getWithPriority(t, client, "/healthz", "u=7")
		took := time.Since(began)

		if whole := <-filmTook; took > whole/4 {
			t.Errorf("the other request was answered after %v, want within a quarter of the download's %v", took, whole)
		}
	})
}

// overSlowLink starts a server in the bubble, and returns a client that speaks HTTP/2 to it.
func overSlowLink(t *testing.T, cfg Config) *http.Client {
	s, err := NewServer(cfg)
	if err != nil {
		t.Fatal(err)
	}

	l := pipenet.Listen()
	go s.ServeTLS(l)

	transport := &http.Transport{
		ForceAttemptHTTP2: true,
		HTTP2:             &http.HTTP2Config{MaxReadFrameSize: 16 << 10}, // as browsers have
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			conn, err := l.Dial()
			return slowLink{conn}, err
		},
	}

	t.Cleanup(func() {
		transport.CloseIdleConnections()
		if err := s.Shutdown(context.Background()); err != nil {
			t.Error(err)
		}
		time.Sleep(time.Millisecond) // ends the link's last read
	})
	return &http.Client{Transport: transport}
}

// getWithPriority returns once the response's header has arrived.
func getWithPriority(t *testing.T, client *http.Client, path, priority string) *http.Response {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://localhost"+path, nil)
	if err != nil {
		t.Fatal(err)
	}

	request.Header.Set("Priority", priority)
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { response.Body.Close() })
	if response.StatusCode != http.StatusOK || response.ProtoMajor != 2 {
		t.Fatalf("%s: %s %s, want 200 by HTTP/2", path, response.Proto, response.Status)
	}
	return response
}
