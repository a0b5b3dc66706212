package queue

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/message"
)

// TestUnsubscribe posts what the list asked for, and to nobody on a private network.
func TestUnsubscribe(t *testing.T) {
	asked := ""
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		asked = r.Method + " " + r.URL.String() + " " + string(body)
		if r.URL.Path != "/off" {
			w.WriteHeader(http.StatusGone)
		}
	}))
	defer server.Close()

	f := newFixture(t)
	u, err := url.Parse(server.URL)
	f.must(err)

	f.mu.Lock()
	f.listeners["192.0.2.7"] = u.Host
	f.mu.Unlock()

	f.zone.a["example.com"] = []netip.Addr{netip.MustParseAddr("192.0.2.7")} // httptest's certificate is for this name
	f.zone.a["inside.example.com"] = []netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("127.0.0.1")}
	pool := server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	q := New(Config{Node: "one", Hostname: "mail.example.org", Store: f.Store, Submitter: f.submitter(), Resolver: f.zone, Limits: limits(), Now: f.clock.Now, Dial: f.dial, RootCAs: pool})
	f.must(q.Unsubscribe(t.Context(), "https://example.com/off?u=1"))

	if asked != "POST /off?u=1 List-Unsubscribe=One-Click" {
		t.Errorf("asked %q, want POST /off?u=1 List-Unsubscribe=One-Click", asked)
	}

	for _, address := range []string{"https://example.com/gone", "https://inside.example.com/off", "http://example.com/off", "https://127.0.0.1/off", ":"} {
		asked = ""
		if q.Unsubscribe(t.Context(), address) == nil || asked != "" && address != "https://example.com/gone" {
			t.Errorf("%s was asked", address)
		}
	}
}

// Each member of a list gets the fields made for them, in front of the one message that is stored.
func TestMembersOfAList(t *testing.T) {
	f := newFixture(t)
	f.zone.host("example.net", "192.0.2.1")
	r := f.remote("192.0.2.1")

	f.start(func(c *Config) {
		c.LeaveFields = func(_ context.Context, header []byte, member string) (string, error) {
			subject, _ := message.FindHeader(header, "Subject")
			return "List-Unsubscribe: <https://x/" + member + "> (" + subject + ")\r\n", nil
		}
	})

	long := "X-Long: " + strings.Repeat("x", 900) + "\r\n"
	rest := strings.Repeat(long, 100) + "Subject: hello\r\n\r\nbody\r\n"
	text := "Return-Path: <alice@example.org>\r\n" + rest
	subscribed := func(o *storage.Outbound) { o.Subscribed = true }
	f.send(text, subscribed, "a@example.net", "b@example.net")
	f.send(text, nil, "c@example.net", "d@example.net")
	f.drained()

	got := map[string]bool{}
	for _, m := range r.got() {
		got[m.data] = true
	}

	for _, fields := range []string{
		"List-Unsubscribe: <https://x/a@example.net> (hello)\r\n",
		"List-Unsubscribe: <https://x/b@example.net> (hello)\r\n", "",
	} {
		if !got[fields+rest] {
			t.Errorf("nobody got it with %q", fields)
		}
	}

	if len(r.got()) != 3 {
		t.Errorf("%d transactions, want 3", len(r.got()))
	}
}
