package migrate

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"testing"

	"trivet/internal/auth/remoteauth"
)

func sourceAt(t *testing.T, url string) *IMAP {
	server, err := ParseServer(url)
	must(t, err)
	return &IMAP{Server: server, User: "ann", Most: 10, Dial: new(net.Dialer).DialContext}
}

// The session ends at each command in turn, in each of the ways of Microsoft 365.
func TestImportOutlivesItsToken(t *testing.T) {
	t.Parallel()
	here := newAccount(t)
	for i, ending := range []string{
		"* BYE Session invalidated - AccessTokenExpired",
		"TAG BAD User is authenticated but not connected.",
		"TAG BAD Request is throttled. Suggested Backoff Time: 3 milliseconds",
	} {
		for at := 1; at <= 8; at++ {
			old := newOldServer(t, map[string]*oldMailbox{"INBOX": holding("a"), "INBOX.B": holding("b", "c")})
			commands, tokens := 0, 0
			old.change(func() {
				old.interrupt = func(login string) string {
					if commands++; commands < at || login == "user=ann\x01auth=Bearer token2\x01\x01" {
						return ""
					}
					return ending
				}
			})
			src := sourceAt(t, "imap://"+old.address)
			src.Token = func(context.Context, string) (string, error) {
				tokens++
				return fmt.Sprint("token", tokens), nil
			}
			must(t, src.Open(t.Context(), ""))
			into := fmt.Sprint(i, "-", at)
			r := here.newAccount(t).run(src, Options{Into: into}, 3, 0, 0)
			if tokens != 2 || r.Mailboxes[0].Mailbox != into+"/B" {
				t.Errorf("%q at command %d: %d tokens, %+v", ending, at, tokens, r.Mailboxes)
			}
		}
	}
}

func TestPinnedCertificate(t *testing.T) {
	t.Parallel()
	web := httptest.NewTLSServer(nil) // for its certificate
	defer web.Close()
	right := remoteauth.Fingerprint(web.Certificate())
	old := &oldServer{}
	address := listen(t, func(conn net.Conn) { old.serve(tls.Server(conn, web.TLS)) })
	for pin, works := range map[string]bool{
		right: true, "sha256 Fingerprint=" + right: true,
		"sha256:" + strings.ToLower(strings.ReplaceAll(right, ":", "")): true,
		"": false, strings.Repeat("00", 32): false,
	} {
		src := sourceAt(t, address)
		src.Pin = pin
		err := src.Open(t.Context(), password)
		if works && err != nil || !works && remoteauth.Untrusted(err) != right {
			t.Errorf("pin %q: %v", pin, err)
		}
	}
	plain := sourceAt(t, "imap://"+listen(t, func(conn net.Conn) {
		fmt.Fprint(conn, "* OK hello\r\ntls BAD unknown\r\n")
	}))
	plain.Pin = right
	says(t, []string{fmt.Sprint(plain.Open(t.Context(), password))}, "does not start TLS")
}
