package compat

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"trivet/test/internal/harness"
)

// TestReleasedRoutes passes mail on to the other server of a shared domain, and releases held mail to
// a smarthost.
func TestReleasedRoutes(t *testing.T) {
	hasRoutes := func(r release) bool { return r.routed }
	forReleasesThat(t, hasRoutes, func(t *testing.T, r release) {
		other, smarthost := &harness.Sink{}, &harness.Sink{Behave: requireOAuth()}
		go http.Serve(listenAt(t, r.address(3)), http.HandlerFunc(issueToken))
		go other.Accept(listenAt(t, r.address(4)))
		go smarthost.Accept(tls.NewListener(listenAt(t, r.address(5)), selfSigned()))

		p := r.newProbe(t, r.unpack(t, "data"), "data")
		n := harness.Office{Node: p.node}
		n.Flags = append(n.Flags, "--queue-connections", "5", "--egress-allow", "127.0.0.1/32")
		n.Start()

		p.send("smtp x@far.test here@shared.test there@shared.test")
		awaitSent(p.node, other, "report")
		if to := other.Got()[0].To; len(to) != 1 || to[0] != "there@shared.test" {
			t.Errorf("the other server got mail for %v, want only there@shared.test", to)
		}
		awaitSent(p.node, smarthost)

		n.Run("spam quarantine release " + n.Value(n.Run("spam quarantine list fifth.test"), "id"))
		awaitSent(p.node, smarthost, "Held")
		n.Has(smarthost.Got()[0].Data, "<info@fifth.test>")
	})
}

func listenAt(t *testing.T, address string) net.Listener {
	l, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}

	t.Cleanup(func() { l.Close() })
	return l
}

// selfSigned returns a configuration with the certificate of package httptest.
func selfSigned() *tls.Config {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	return &tls.Config{Certificates: server.TLS.Certificates}
}

// issueToken answers with an access token that names the refresh token.
func issueToken(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	fmt.Fprintf(w, `{"access_token":"for-%s","token_type":"Bearer","expires_in":3600}`, r.FormValue("refresh_token"))
}

// requireOAuth makes a sink refuse mail until it has seen a login with the refresh token that the
// release stored last.
func requireOAuth() func(line string) string {
	login := base64.StdEncoding.EncodeToString([]byte("user=us\x01auth=Bearer for-replaced\x01\x01"))
	var loggedIn atomic.Bool

	return func(line string) string {
		switch {
		case strings.HasPrefix(line, "EHLO "):
			return "250-smarthost.test\r\n250 AUTH XOAUTH2"
		case line == "AUTH XOAUTH2 "+login:
			loggedIn.Store(true)
			return "235 2.7.0 Accepted"
		case strings.HasPrefix(line, "MAIL ") && !loggedIn.Load():
			return "530 5.7.0 Log in first"
		}
		return ""
	}
}
