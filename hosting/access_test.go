package hosting

import (
	"net/netip"
	"testing"
	"time"

	"trivet/hosting/rules"
)

func TestRuleGuardsEverySpellingAndRewrite(t *testing.T) {
	f := newFixture(t, files{"staff/index.html": "secret", "_redirects": "/open /staff/ 200",
		"site.toml": `rule = [{set-response = {X-A = "1"}}, {path = "/staff/*", deny = true}]`})
	for _, path := range []string{
		"/staff", "/staff/", "/staff/index.html", "//staff/", "/%73taff/", "/STAFF/", "/open",
	} {
		f.get(403, www+path)
	}
	f.get(404, www+"/staffing")
}

func TestOnlyTrustedProxiesNameTheClient(t *testing.T) {
	f := newFixture(t, files{"index.html": "home"})
	f.setRules(`rule = [{networks = ["198.51.100.0/24"], deny-agents = ["crawler"]}]`)
	const inside = "X-Forwarded-For: 198.51.100.7"
	f.get(403, www+"/", inside)
	f.Must(f.Sites.SetSetting(t.Context(), SettingTrustedProxies, "192.0.2.1"))
	f.get(200, www+"/", inside).hasField("Cache-Control", "private, no-cache")
	f.get(200, "http://www.example.org/", inside+":4711", "X-Forwarded-Proto: https")
	f.get(403, www+"/", inside+", 203.0.113.5") // the first entry is the client's own claim
	f.get(403, www+"/", inside+", unknown")
	f.get(403, www+"/", inside, "User-Agent: Some Crawler")
}

func TestRateOfARule(t *testing.T) {
	f := newFixture(t, files{"index.html": "home", "site.toml": `rule = [{rate = "1/h"}]`})
	f.get(200, www+"/")
	if f.get(429, www+"/").Header().Get("Retry-After") == "" {
		t.Error("Retry-After is missing")
	}
}

func TestLimiter(t *testing.T) {
	var l limiter
	rate, start := &rules.Rate{Count: 2, Period: time.Minute}, time.Now()
	for i, step := range []struct {
		client   string
		at, wait time.Duration
	}{
		{"2001:db8::1", 0, 0},
		{"2001:db8::1", 0, 0},
		{"2001:db8::2", 10 * time.Second, 20 * time.Second}, // the same /64
		{"2001:db8:1::1", 10 * time.Second, 0},
		{"2001:db8::1", 30 * time.Second, 0},
		{"2001:db8::1", 30 * time.Second, 30 * time.Second},
	} {
		wait := l.take(rate, netip.MustParseAddr(step.client), start.Add(step.at))
		if wait != step.wait {
			t.Errorf("request %d waits %v, want %v", i, wait, step.wait)
		}
	}
}

func TestBudgetOfForms(t *testing.T) {
	var b budget
	client := func(n byte) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, n}) }
	for n := range byte(formBudget / formShare) {
		if !b.acquire(client(n), formShare) || b.acquire(client(n), 1) {
			t.Fatalf("client %d does not get exactly its share", n)
		}
	}
	if b.acquire(client(99), 1) {
		t.Error("the budget is exceeded")
	}
	b.release(client(0), formShare)
	if !b.acquire(client(99), formShare) {
		t.Error("a released share is not available")
	}
}
