package forward

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/egress"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// fixture is a proxy on loopback. Every connection that it makes leads to one origin of the test's
// own, but only administrators reach the name intranet.test.
type fixture struct {
	t       *testing.T
	server  *Server
	policy  *Policy
	address string
	records chan Entry
}

func origin(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/film":
		w.Header().Set("Content-Type", "Video/MP4; codecs=x")
	case "/large":
		w.Write(make([]byte, 1500))
	case "/part":
		w.Header().Set("Content-Range", "bytes 0-0/2000")
	}
	fmt.Fprintf(w, "via %q, login %q", r.Header.Get("Via"), r.Header.Get("Proxy-Authorization"))
}

func newFixture(t *testing.T, policy string) *fixture {
	f := &fixture{t: t, records: make(chan Entry, 100)}
	var err error
	if f.policy, err = ParsePolicy(policy); err != nil {
		t.Fatal(err)
	}
	far := httptest.NewServer(http.HandlerFunc(origin))
	t.Cleanup(far.Close)
	dial := func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", far.Listener.Addr().String())
	}
	f.server = New(Config{Store: storagetest.Open(t, storage.Config{}), Now: time.Now,
		Policy: func(context.Context) *Policy { return f.policy },
		Login: func(r *http.Request, _ netip.Addr, _ auth.Service) (storage.Account, auth.Identity, error) {
			name := r.Header.Get("Authorization")
			return storage.Account{ID: int64(len(name)), Address: name + "@example.org",
				Admin: name == "admin"}, auth.Identity{}, nil
		},
		Trusted: dial,
		Untrusted: func(ctx context.Context, network, address string) (net.Conn, error) {
			if strings.HasPrefix(address, "intranet.test:") {
				return nil, egress.ErrRefused
			}
			return dial(ctx, network, address)
		},
		Record: func(e Entry) { f.records <- e },
	})
	proxy := httptest.NewServer(f.server)
	t.Cleanup(proxy.Close)
	f.address = proxy.Listener.Addr().String()
	return f
}

// send sends a request line as a user, and checks the status. The fixture takes the user's name for
// credentials. It returns the connection and the response.
func (f *fixture) send(status int, user, line string) (net.Conn, *http.Response) {
	f.t.Helper()
	conn, err := net.Dial("tcp", f.address)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { conn.Close() })
	fmt.Fprintf(conn, "%s HTTP/1.1\r\nHost: a.test\r\nProxy-Authorization: %s\r\n\r\n", line, user)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil || response.StatusCode != status {
		f.t.Fatalf("%s as %q: %v, %v; want status %d", line, user, response, err, status)
	}
	return conn, response
}

func TestRequestIsRelayedAndRecorded(t *testing.T) {
	f := newFixture(t, "")
	f.send(407, "", "GET http://a.test/")
	_, response := f.send(200, "ann", "GET http://A.test./private?path")
	body, _ := io.ReadAll(response.Body)
	if string(body) != `via "1.1 trivet", login ""` {
		t.Errorf("the origin says: %s", body)
	}
	if e := <-f.records; e.User != "ann@example.org" || e.Host != "a.test:80" || e.Status != 200 ||
		e.Bytes != int64(len(body)) {
		t.Errorf("recorded: %+v", e)
	}
	f.send(400, "ann", "GET /")
	f.send(400, "ann", "GET https://a.test/")
	f.send(403, "ann", "GET http://intranet.test/")
	f.send(200, "admin", "GET http://intranet.test/")
}

func TestTunnel(t *testing.T) {
	conn, _ := newFixture(t, "").send(200, "ann", "CONNECT a.test:443")
	io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n")
	if got, err := io.ReadAll(conn); !strings.HasSuffix(string(got), `via "", login ""`) {
		t.Errorf("through the tunnel: %q, %v", got, err)
	}
}

func TestTunnelPassesUploadAfterOriginHasFinished(t *testing.T) {
	origin, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer origin.Close()

	f := newFixture(t, "")
	f.server.untrusted.dial = func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", origin.Addr().String())
	}
	client, _ := f.send(200, "ann", "CONNECT a.test:443")
	far, err := origin.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()

	io.WriteString(far, "first")
	far.(*net.TCPConn).CloseWrite()
	if got, err := io.ReadAll(client); string(got) != "first" {
		t.Errorf("the client got %q, %v", got, err)
	}

	io.WriteString(client, "second")
	client.Close()
	if got, err := io.ReadAll(far); string(got) != "second" {
		t.Errorf("the origin got %q, %v", got, err)
	}
}

func TestFirstMatchingRuleDecides(t *testing.T) {
	f := newFixture(t, `rule = [
		{who = ["ann@example.org"]},
		{hosts = ["games.test"], addresses = true, deny = true},
		{deny-types = ["video/*"], max-size = "1KB"}]`)
	for line, status := range map[string]int{
		"GET http://games.test/":      403,
		"GET http://WWW.Games.test./": 403,
		"CONNECT games.test:443":      403,
		"GET http://192.0.2.1/":       403,
		"GET http://nogames.test/":    200,
		"GET http://a.test/film":      403,
		"GET http://a.test/large":     403,
		"GET http://a.test/part":      403,
		"CONNECT a.test:80":           403,
		"CONNECT a.test:443":          200,
	} {
		f.send(status, "bob", line)
		f.send(200, "ann", line)
	}
}

func TestListThatFailsToLoadLetsNothingThrough(t *testing.T) {
	path := filepath.Join(t.TempDir(), "list")
	f := newFixture(t, fmt.Sprintf("lists = {ads = %q}\nrule = [{lists = ['ads'], deny = true}]",
		path))
	if err := f.server.LoadLists(t.Context(), f.policy); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("loading a missing file: %v", err)
	}
	f.send(502, "ann", "GET http://ads.test/")

	if err := errors.Join(os.WriteFile(path, []byte("ads.test\n"), 0o600),
		f.server.LoadLists(t.Context(), f.policy)); err != nil {
		t.Fatal(err)
	}
	f.send(200, "ann", "GET http://a.test/")
	f.send(403, "ann", "GET http://ads.test/")

	later := time.Now().Add(time.Hour)
	if err := errors.Join(os.Truncate(path, 0), os.Chtimes(path, later, later)); err != nil {
		t.Fatal(err)
	}
	if f.server.LoadLists(t.Context(), f.policy) == nil {
		t.Error("an empty list is accepted")
	}
	f.send(403, "ann", "GET http://ads.test/")
}
