package node

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"trivet/node/config"
)

// The test's own requests come from loopback, and stand for those of a reverse proxy.
func TestBansAndProxiesOnHTTP(t *testing.T) {
	t.Parallel()
	n, _ := startNode(t)
	l := &lifeCycle{T: t, node: n}

	get := func(want int, path, field, client string) {
		t.Helper()
		r, _ := http.NewRequest(http.MethodGet, "http://"+n.Listeners[config.ListenHTTP].Addr().String()+path, nil)
		r.SetBasicAuth("admin@example.org", "correct horse")
		r.Header.Set(field, client)

		response, err := http.DefaultClient.Do(r)
		l.must(err)
		response.Body.Close()
		if response.StatusCode != want {
			t.Errorf("%s with %s %s: status %d, want %d", path, field, client, response.StatusCode, want)
		}
	}
	advises := func(want bool, advice string) {
		t.Helper()
		if found := fmt.Sprint(l.do("doctor.quick", "")); strings.Contains(found, advice) != want {
			t.Errorf("doctor finds %s; want %q: %t", found, advice, want)
		}
	}
	const forwardedFor, login = "X-Forwarded-For", "/.well-known/jmap"

	get(200, "/metrics", "Accept", "*/*")
	advises(false, "--trusted-proxies")
	for _, field := range []string{forwardedFor, "X-Real-IP", "Forwarded"} {
		get(403, "/metrics", field, "192.0.2.77")
		get(200, login, field, "192.0.2.77")
	}
	advises(true, "--trusted-proxies")

	l.do("site.settings", `"trusted_proxies":["127.0.0.1","10.0.0.1"]`)
	advises(false, "reverse proxy")
	get(200, "/metrics", forwardedFor, "172.16.0.1")
	get(403, "/metrics", "X-Real-IP", "172.16.0.1")
	advises(true, forwardedFor)

	l.do("ban.add", `"network":"192.0.2.77/32"`)
	for _, path := range []string{login, "/login", "/dav/", "/db/query"} {
		get(403, path, forwardedFor, "192.0.2.77")
	}
	get(403, login, forwardedFor, "192.0.2.78, 192.0.2.77") // the client has added the first
	get(200, "/readyz", forwardedFor, "192.0.2.77")

	l.do("ban.add", `"network":"10.0.0.0/8"`)
	get(403, login, forwardedFor, "10.0.0.2")
	for _, throughBannedProxy := range []string{"192.0.2.78, 10.0.0.1", "10.0.0.1", "192.0.2.78, 10.0.0.2"} {
		get(200, login, forwardedFor, throughBannedProxy)
	}
}
