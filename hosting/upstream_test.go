package hosting

import (
	"net/http"
	"testing"
)

// record adds an upstream at app.test:80 that passes on the header of each request.
func (f *fixture) record(dialer string) <-chan http.Header {
	headers := make(chan http.Header, 10)
	f.addUpstream(dialer, "app.test:80", func(_ http.ResponseWriter, r *http.Request) {
		headers <- r.Header
	})
	return headers
}

const proxyAll = `rule = [{proxy = ["http://app.test"]}]`

func TestUpstreamLearnsWhoAsks(t *testing.T) {
	f := newFixture(t, files{"site.toml": `rule = [
		{path = "/in/*", allow = ["ann@example.org"]}, {proxy = ["http://app.test"]}]`})
	received := f.record("untrusted")
	f.get(200, www+"/", "X-Trivet-User: ann@example.org", "X_Forwarded_For: 198.51.100.7",
		"X-Forwarded-For: 198.51.100.7", "Remote-User: ann", basic(f.ann.Address, password),
		"Cookie: own=1; __Host-trivet-session=secret")
	h := <-received
	for name, want := range map[string]string{
		"X-Forwarded-For": "192.0.2.1", "X-Forwarded-Proto": "https", "Cookie": "own=1",
		"X_Forwarded_For": "", "X-Trivet-User": "", "Remote-User": "", "Authorization": "",
	} {
		checkField(t, h, name, want)
	}
	f.get(508, www+"/", "CDN-Loop: "+h.Get("CDN-Loop"))

	f.get(200, www+"/in/", basic(f.ann.Address, password))
	h = <-received
	checkField(t, h, "X-Trivet-User", f.ann.Address)
	checkField(t, h, "Authorization", "")

	f.get(200, www+"/", basic("user-of-the-upstream", "its password"))
	if (<-received).Get("Authorization") == "" {
		t.Error("the upstream's own login is withheld")
	}
}

func TestTrustBelongsToTheAuthorOfARule(t *testing.T) {
	f := newFixture(t, files{"site.toml": proxyAll})
	trusted := f.record("trusted")
	f.get(502, www+"/")

	untrusted := f.record("untrusted")
	f.setRules(`rule = [{set-request = {X-Key = "secret"}},
		{path = "/admin/*", proxy = ["http://app.test"]}]`)
	f.get(200, www+"/admin/")
	f.get(200, www+"/")
	if len(trusted) != 1 || len(untrusted) != 1 {
		t.Fatalf("%d trusted and %d untrusted requests", len(trusted), len(untrusted))
	}
	checkField(t, <-trusted, "X-Key", "secret")
	checkField(t, <-untrusted, "X-Key", "")
}

func TestUpstreamCannotReachTheCookiesOfOtherNames(t *testing.T) {
	f := newFixture(t, files{"site.toml": proxyAll})
	f.addUpstream("untrusted", "app.test:80", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Set-Cookie", "a=1; Domain=example.org; Path=/")
		w.Header().Set("Clear-Site-Data", `"*"`)
	})
	f.get(200, www+"/").hasField("Set-Cookie", "a=1; Path=/").
		hasField("Clear-Site-Data", `"cache", "storage"`)
}

func TestChangesOfHealthAreLogged(t *testing.T) {
	f := newFixture(t, files{"site.toml": `rule = [{proxy = ["http://app.test"], health = "/"}]`})
	for range 2 {
		if h := f.server.CheckUpstreams(t.Context(), false)["www.example.org"]; h[0].Err == nil {
			t.Error("an absent upstream is healthy")
		}
	}
	f.record("untrusted")
	f.server.CheckUpstreams(t.Context(), false)
	if log := f.log.Snapshot().Entries; len(log) != 2 ||
		log[0].Text != "http://app.test is down: connection refused" ||
		log[1].Text != "http://app.test is up again" {
		t.Errorf("the log has %+v", log)
	}
}
