package apps

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// sendRaw opens a connection to a plain listener, and sends text.
func sendRaw(t *testing.T, address, text string) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })

	conn.SetDeadline(time.Now().Add(patience))
	if _, err := io.WriteString(conn, text); err != nil {
		t.Fatal(err)
	}
	return conn
}

func TestRefusalOfUnreadUploadEndsWithoutReset(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "hello"})
	n.Command("", "proxy", "on")

	for _, c := range []struct {
		listener, target string
		status           int
	}{
		{"http", "/", http.StatusMethodNotAllowed},
		{"proxy", "http://" + harness.SiteHost + "/", http.StatusProxyAuthRequired},
	} {
		t.Run(c.listener, func(t *testing.T) {
			// The start of the body exceeds the server's buffer, so some of it stays unread in the socket.
			conn := sendRaw(t, n.At(c.listener), fmt.Sprintf("POST %s HTTP/1.1\r\nHost: %s\r\nContent-Length: 1000000\r\n\r\n%s",
				c.target, harness.SiteHost, make([]byte, 16<<10)))

			in := bufio.NewReader(conn)
			answer, err := http.ReadResponse(in, nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadAll(in); err != nil || answer.StatusCode != c.status {
				t.Errorf("got status %d and then error %v, want %d and no error", answer.StatusCode, err, c.status)
			}
		})
	}
}

// An answer of HTTP/1.0 may have no length. Only the end of its connection then says whether it is whole.
func TestCutOffAnswerOfApplicationEndsWithReset(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": `export default { fetch(request) {
		let pulls = 0
		return new Response(new ReadableStream({ pull(stream) {
			if (++pulls < 4) stream.enqueue(new TextEncoder().encode('part'))
			else if (request.url.endsWith('/whole')) stream.close()
			else stream.error(new Error('broken'))
		} }))
	} }`})

	for path, want := range map[string]error{"/whole": nil, "/broken": syscall.ECONNRESET} {
		conn := sendRaw(t, n.At("http"), "GET "+path+" HTTP/1.0\r\nHost: "+harness.SiteHost+"\r\n\r\n")
		if answer, err := io.ReadAll(conn); !errors.Is(err, want) {
			t.Errorf("%s: got %q and error %v, want error %v", path, answer, err, want)
		}
	}

	// Below TLS, nginx takes a reset for the end of an answer, so TLS itself must fail.
	conn := tls.Client(sendRaw(t, n.At("https"), ""), &tls.Config{ServerName: harness.SiteHost, InsecureSkipVerify: true})
	io.WriteString(conn, "GET /broken HTTP/1.0\r\nHost: "+harness.SiteHost+"\r\n\r\n")
	answer, err := io.ReadAll(conn)
	if _, invalid := errors.AsType[tls.RecordHeaderError](err); !invalid || !bytes.HasSuffix(answer, []byte("part")) {
		t.Errorf("with TLS: got %q and error %v, want some parts and an invalid record", answer, err)
	}
}
