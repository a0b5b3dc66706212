package imageproxy

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"trivet/egress"
)

const gif = "GIF89a\x01\x00\x01\x00"

type fixture struct {
	*Proxy
	t      *testing.T
	origin string
	clock  time.Time
}

func newFixture(t *testing.T, origin http.HandlerFunc) *fixture {
	server := httptest.NewServer(origin)
	t.Cleanup(server.Close)
	f := &fixture{t: t, origin: server.URL, clock: time.Unix(1_800_000_000, 0)}
	key := func(context.Context) ([]byte, error) { return []byte("key"), nil }
	f.Proxy = New(server.Client(), key, func() time.Time { return f.clock })
	return f
}

func (f *fixture) sign(account int64, path string) string {
	sign, err := f.Signer(f.t.Context(), account)
	if err != nil {
		f.t.Fatal(err)
	}
	return sign(f.origin + path)
}

func (f *fixture) request(path string) *httptest.ResponseRecorder {
	w, r := httptest.NewRecorder(), httptest.NewRequestWithContext(f.t.Context(), "GET", path, nil)
	for _, name := range []string{"Cookie", "User-Agent", "Referer", "Accept-Language"} {
		r.Header.Set(name, "private")
	}
	f.ServeHTTP(w, r)
	return w
}

func serveGIF(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, gif) }

func TestOnlyTheImagePasses(t *testing.T) {
	f := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(fmt.Sprint(r.Header), "private") || r.RequestURI != "/a%2Fb?c=1&d=+" {
			t.Errorf("the origin got %s with %v", r.RequestURI, r.Header)
		}
		w.Header().Set("Set-Cookie", "id=1")
		w.Header().Set("Content-Type", "text/html")
		serveGIF(w, r)
	})
	w := f.request(f.sign(1, "/a%2Fb?c=1&d=+"))
	if h := w.Header(); w.Body.String() != gif || h.Get("Content-Type") != "image/gif" ||
		h.Get("Set-Cookie") != "" || !strings.Contains(h.Get("Content-Security-Policy"), "sandbox") {
		t.Errorf("got %q with %v", w.Body, h)
	}
}

func TestSignature(t *testing.T) {
	f := newFixture(t, serveGIF)
	signed := f.sign(1, "/a")
	for _, path := range []string{signed + "b", strings.Replace(signed, "/1.", "/-1.", 1),
		strings.Replace(signed, ".18", ".19", 1), Path + "x"} {
		if code := f.request(path).Code; code != http.StatusForbidden {
			t.Errorf("%s: status %d", path, code)
		}
	}
	for _, want := range []int{http.StatusOK, http.StatusForbidden} {
		f.clock = f.clock.Add(period)
		if code := f.request(signed).Code; code != want {
			t.Errorf("at %v: status %d, want %d", f.clock, code, want)
		}
	}
}

func TestRefusals(t *testing.T) {
	f := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/page":
			w.Header().Set("Content-Type", "image/png")
			io.WriteString(w, "<html>")
		case "/large":
			w.Header().Set("Content-Length", fmt.Sprint(maxBytes+1))
		case "/gone":
			w.WriteHeader(http.StatusGone)
		}
		serveGIF(w, r)
	})
	check := func(path, want string) {
		w := f.request(f.sign(1, path))
		if w.Code != http.StatusBadGateway || !strings.Contains(w.Body.String(), want) {
			t.Errorf("%s: %d %s", path, w.Code, w.Body)
		}
	}
	check("/page", "not an image")
	check("/large", "larger than 20 MiB")
	check("/gone", "status 410")
	f.client = new(egress.Dialer).Client()
	check("/loopback", "not public")
}

func TestUndeclaredSizeIsLimited(t *testing.T) {
	f := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		serveGIF(w, r)
		w.Write(make([]byte, maxBytes))
	})
	defer func() {
		if got := recover(); got != http.ErrAbortHandler {
			t.Errorf("the response was not aborted: %v", got)
		}
	}()
	f.request(f.sign(1, "/"))
}

func TestSlowImagesDoNotDelayOtherAccounts(t *testing.T) {
	started := make(chan bool, laneWidth)
	f := newFixture(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/slow" {
			started <- true
			<-r.Context().Done()
			return
		}
		serveGIF(w, r)
	})
	for range laneWidth {
		go f.request(f.sign(1, "/slow"))
		<-started
	}
	if w := f.request(f.sign(2, "/")); w.Code != http.StatusOK || len(f.lanes[1]) != laneWidth {
		t.Errorf("status %d beside %d slow fetches", w.Code, len(f.lanes[1]))
	}
}

func TestAccountsSpreadOverLanes(t *testing.T) {
	used := map[uint64]bool{}
	for index := range int64(lanes) {
		used[laneOf(index<<16)] = true // the first ID of each command
	}
	if len(used) != lanes {
		t.Errorf("%d accounts use %d lanes", lanes, len(used))
	}
}
