package hosting

import (
	"net/http/httptest"
	"testing"

	"trivet/internal/auth/clients"
	"trivet/internal/base/plaintext"
)

func TestForwarded(t *testing.T) {
	f := newFixture(t, files{"index.html": "home"})
	f.Must(f.Sites.SetSetting(t.Context(), SettingTrustedProxies, "127.0.0.1,10.0.0.0/8"))

	for _, test := range []struct {
		peer, hops, scheme string
		client             string
		secure             bool
	}{
		{"192.0.2.1", "198.51.100.7", "https", "192.0.2.1", false},
		{"10.0.0.2", "198.51.100.7", "https", "198.51.100.7", true},
		{"10.0.0.2", "198.51.100.7", "wss", "198.51.100.7", true},
		{"10.0.0.2", "198.51.100.7", "ws", "198.51.100.7", false},
		{"192.0.2.1", "198.51.100.7", "wss", "192.0.2.1", false},
		{"10.0.0.2", "10.1.1.1, 2001:db8::7, 10.0.0.3", "http", "2001:db8::7", false},
		{"10.0.0.2", "198.51.100.7", "", "198.51.100.7", false},
		{"10.0.0.2", "127.0.0.1", "", "10.0.0.2", false},
		{"127.0.0.1", "198.51.100.7", "http", "198.51.100.7", false},
		{"127.0.0.1", "unknown", "https", "0.0.0.0", true},
		{"127.0.0.1", "198.51.100.7", "", "198.51.100.7", false},
		{"127.0.0.1", "", "", "127.0.0.1", false},
	} {
		r := httptest.NewRequest("GET", "/", nil)
		r.RemoteAddr = test.peer + ":4711"
		r.Header.Set("X-Forwarded-For", test.hops)
		if test.scheme != "" {
			r.Header.Set("X-Forwarded-Proto", test.scheme)
		}

		got := f.server.Forwarded(r)
		if clients.Peer(got).String() != test.client || (got.TLS != nil) != test.secure {
			t.Errorf("got client %s, secure %t; want %+v", got.RemoteAddr, got.TLS != nil, test)
		}
		if plaintext.Allowed(got) != plaintext.Allowed(r) {
			t.Errorf("%+v: plaintext is allowed: %t, want it as for the proxy", test, plaintext.Allowed(got))
		}
		if r.RemoteAddr != test.peer+":4711" || r.TLS != nil {
			t.Errorf("%+v: the connection's own request was changed", test)
		}
	}
}
