package web

import (
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestCutOffAnswerOfHTTP10EndsWithReset(t *testing.T) {
	download := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.WriteString(w, "the first part")
		http.NewResponseController(w).Flush()
		if r.URL.Path == "/broken" {
			panic(http.ErrAbortHandler)
		}
	})
	url := serve(t, Config{Handlers: map[string]http.Handler{"/whole": download, "/broken": download}})

	for path, want := range map[string]error{"/whole": nil, "/broken": syscall.ECONNRESET} {
		conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()

		conn.SetDeadline(time.Now().Add(time.Minute))
		io.WriteString(conn, "GET "+path+" HTTP/1.0\r\n\r\n")
		if answer, err := io.ReadAll(conn); !errors.Is(err, want) {
			t.Errorf("%s: got %q and error %v, want error %v", path, answer, err, want)
		}
	}
}
