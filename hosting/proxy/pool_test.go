package proxy

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"trivet/hosting/rules"
)

// network has upstreams in memory, so that it works in a synctest bubble. They answer with their
// name, the URL and the body of the request.
type network struct {
	mu      sync.Mutex
	down    []string // refuse connections
	crashes []string // read the request and hang up
	sick    []string // fail the health check
	asked   int      // requests that reached an upstream
}

func (n *network) dial(_ context.Context, _, address string) (net.Conn, error) {
	name := strings.TrimSuffix(address, ":80")
	if slices.Contains(n.down, name) {
		return nil, errors.New("connection refused")
	}
	client, server := net.Pipe()
	go n.serve(name, server)
	return client, nil
}

func (n *network) serve(name string, conn net.Conn) {
	defer conn.Close()
	r, err := http.ReadRequest(bufio.NewReader(conn))
	if err != nil {
		return
	}
	body, _ := io.ReadAll(r.Body)
	n.mu.Lock()
	n.asked++
	crashes, status := slices.Contains(n.crashes, name), 200
	if r.URL.Path == "/health" && slices.Contains(n.sick, name) {
		status = 500
	}
	n.mu.Unlock()
	if !crashes {
		fmt.Fprintf(conn, "HTTP/1.0 %d\r\nLocation: http://%s%s\r\n\r\n%[2]s %[3]s %s", status,
			name, r.RequestURI, body)
	}
}

func (n *network) pool(t *testing.T, rule string) *Pool {
	config, err := rules.Parse([]byte("rule = [{" + rule + "}]"))
	if err != nil {
		t.Fatal(err)
	}
	return NewPool(config.Rules[0], NewTransports(n.dial))
}

func forward(p *Pool, r *http.Request) (*httptest.ResponseRecorder, error) {
	w := httptest.NewRecorder()
	return w, p.Forward(w, r, func(out *http.Request) {
		out.Header.Set("X-Forwarded-Proto", "https")
	})
}

// answering sends four requests and returns the sorted names of the upstreams that answer.
func answering(t *testing.T, p *Pool, cookies ...*http.Cookie) string {
	t.Helper()
	var names []string
	for range 4 {
		r := httptest.NewRequest("GET", "/", nil)
		for _, c := range cookies {
			r.AddCookie(c)
		}
		w, err := forward(p, r)
		if err != nil {
			t.Fatal(err)
		}
		names = append(names, strings.Fields(w.Body.String())[0])
	}
	slices.Sort(names)
	return strings.Join(names, "")
}

const two = `proxy = ["http://a", "http://b"]`

func TestFailedUpstreamIsAvoidedForAWhile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{down: []string{"a"}}
		p := n.pool(t, two)
		if got := answering(t, p); got != "bbbb" {
			t.Errorf("while a is down: %s", got)
		}
		n.down = nil
		if got := answering(t, p); got != "bbbb" {
			t.Errorf("during the penalty: %s", got)
		}
		time.Sleep(penalty)
		if got := answering(t, p); got != "aabb" {
			t.Errorf("after the penalty: %s", got)
		}
	})
}

func TestOnlySafeRequestsAreRepeated(t *testing.T) {
	const four = `proxy = ["http://a", "http://b", "http://c", "http://d"]`
	for method, want := range map[string]int{"GET": maxRepeats, "POST": 1} {
		n := &network{crashes: []string{"a", "b", "c", "d"}}
		_, err := forward(n.pool(t, four), httptest.NewRequest(method, "/", nil))
		if err == nil || n.asked != want {
			t.Errorf("%s reached %d upstreams, want %d; error %v", method, n.asked, want, err)
		}
	}
}

func TestBodySurvivesARefusedConnection(t *testing.T) {
	for _, down := range []string{"a", "b"} {
		p := (&network{down: []string{down}}).pool(t, two)
		w, err := forward(p, httptest.NewRequest("POST", "/", strings.NewReader("order")))
		if err != nil || !strings.HasSuffix(w.Body.String(), " order") {
			t.Errorf("%s is down: %q, %v", down, w.Body, err)
		}
	}
}

func TestDrainedUpstreamKeepsItsVisitors(t *testing.T) {
	n := &network{}
	first, err := forward(n.pool(t, `proxy = ["http://a"], sticky = true`),
		httptest.NewRequest("GET", "/", nil))
	if err != nil {
		t.Fatal(err)
	}
	p := n.pool(t, two+`, sticky = true, drain = ["http://a"]`)
	if got := answering(t, p, first.Result().Cookies()...); got != "aaaa" {
		t.Errorf("a visitor of a gets %s", got)
	}
	if got := answering(t, p); got != "bbbb" {
		t.Errorf("new visitors get %s", got)
	}
	p = n.pool(t, `proxy = ["http://a"], drain = ["http://a"]`)
	if _, err := forward(p, httptest.NewRequest("GET", "/", nil)); !errors.Is(err, ErrDrained) {
		t.Errorf("with all drained: %v", err)
	}
}

func TestHealthCheck(t *testing.T) {
	n := &network{sick: []string{"a"}}
	p := n.pool(t, two+`, health = "/health"`)
	if h := p.Check(t.Context(), "www"); h[0].Err == nil || !h[0].Changed || h[1].Changed {
		t.Errorf("while a is sick: %v", h)
	}
	if got := answering(t, p); got != "bbbb" {
		t.Errorf("while a is sick: %s", got)
	}
	n.sick = nil
	p.Check(t.Context(), "www")
	if got := answering(t, p); got != "aabb" {
		t.Errorf("after its recovery: %s", got)
	}
}

func TestPathsAreMappedBothWays(t *testing.T) {
	p := (&network{}).pool(t, `proxy = ["http://a/inner"], strip = "/app"`)
	for asked, want := range map[string]string{
		"/app/a%2Fb?q=1;2": "/inner/a%2Fb?q=1;2", "/app": "/inner/", "/apple": "/inner/apple",
	} {
		w, err := forward(p, httptest.NewRequest("GET", asked, nil))
		if err != nil || w.Body.String() != "a "+want+" " {
			t.Errorf("%s: %q, %v", asked, w.Body, err)
		}
	}
	w, _ := forward(p, httptest.NewRequest("GET", "http://www.example.org/app/page", nil))
	if got := w.Header().Get("Location"); got != "https://www.example.org/app/page" {
		t.Errorf("the upstream's redirect leads to %s", got)
	}
}

func TestSetRequestReplacesEverySpelling(t *testing.T) {
	r := &http.Request{Header: http.Header{"X_key": {"forged"}, "X.key": {"forged"}, "Old": {"1"}}}
	SetRequest(r, map[string]string{"x-key": "real", "Old": "", "Host": "inner"})
	if len(r.Header) != 1 || r.Header.Get("X-Key") != "real" || r.Host != "inner" {
		t.Errorf("host %q, header %v", r.Host, r.Header)
	}
}
