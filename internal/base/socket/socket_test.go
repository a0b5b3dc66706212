package socket

import (
	"crypto/tls"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

// The server gives up on a client that has paused, so its last record is unfinished and its buffer is full.
func TestAbortBreaksTLSForClientThatReadsLate(t *testing.T) {
	stalled := make(chan struct{})
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		conn, _, err := http.NewResponseController(w).Hijack()
		if err == nil {
			defer conn.Close()
			defer Abort(conn, true)
			writeUntilStalled(conn)
		}
		close(stalled)
	}))
	defer server.Close()

	client, err := tls.Dial("tcp", server.Listener.Addr().String(), &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	client.SetDeadline(time.Now().Add(time.Minute))
	if _, err := io.WriteString(client, "GET / HTTP/1.0\r\n\r\n"); err != nil {
		t.Fatal(err)
	}
	<-stalled

	if _, err := io.Copy(io.Discard, client); err == nil || !strings.Contains(err.Error(), "tls:") {
		t.Errorf("got error %v, want one of TLS", err)
	}
}

func writeUntilStalled(conn net.Conn) {
	for piece := make([]byte, 64<<10); ; {
		conn.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
		if _, err := conn.Write(piece); err != nil {
			return
		}
	}
}
