package keepalive

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

const patience = time.Minute

// fixture is a server on which all paths suit but /other.
type fixture struct {
	*httptest.Server
	keepalive *Server
	here      atomic.Int64  // requests that were served by this package
	waiting   chan struct{} // /wait has begun
	release   chan struct{} // ends it
	cancelled chan struct{} // its context has ended it
}

func start(t *testing.T, secure bool, change func(*fixture)) *fixture {
	f := &fixture{waiting: make(chan struct{}, 1), release: make(chan struct{}),
		cancelled: make(chan struct{}, 1)}
	f.Server = httptest.NewUnstartedServer(f)
	f.Config.ErrorLog = log.New(io.Discard, "", 0)
	change(f)
	if secure {
		f.StartTLS()
	} else {
		f.Start()
	}
	t.Cleanup(f.Close)
	return f
}

func attach(f *fixture) {
	f.keepalive = Attach(f.Config, func(r *http.Request) bool { return r.URL.Path != "/other" })
}

func (f *fixture) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if _, ours := w.(*response); ours {
		f.here.Add(1)
	}
	body, err := io.ReadAll(r.Body)
	if err != nil {
		http.Error(w, fmt.Sprint(string(body), ": ", err), http.StatusBadRequest)
		return
	}
	w.Header().Set("Content-Type", "text/plain")
	switch r.URL.Path {
	case "/refuse":
		w.WriteHeader(http.StatusConflict)
	case "/last":
		w.Header().Set("Connection", "close")
	case "/long":
		io.WriteString(w, strings.Repeat("0123456789", maxBuffered))
	case "/break":
		io.WriteString(w, "a part")
		http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	case "/wait":
		f.waiting <- struct{}{}
		select {
		case <-f.release:
		case <-r.Context().Done():
			f.cancelled <- struct{}{}
		}
	}
	fmt.Fprintln(w, r.Method, r.Host, r.URL, r.Header, r.ContentLength, string(body), r.TLS != nil,
		strings.HasPrefix(r.RemoteAddr, "127.0.0.1:"))
}

type client struct {
	net.Conn
	in *bufio.Reader
}

func post(path, fields, body string) string {
	return fmt.Sprintf("POST %s HTTP/1.1\r\nHost: h\r\n%sContent-Length: %d\r\n\r\n%s",
		path, fields, len(body), body)
}

var usual = post("/", "", "usual")

// dial returns a connection that has asked enough to be taken over.
func (f *fixture) dial(t *testing.T) client {
	before := f.here.Load()
	c := f.dialAndAsk(t, takeOverAt+1)
	if taken := f.here.Load() - before; f.keepalive != nil && taken != 2 {
		t.Fatalf("%d requests were taken over", taken)
	}
	return c
}

func (f *fixture) dialAndAsk(t *testing.T, requests int) client {
	conn, err := net.Dial("tcp", f.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if f.TLS != nil {
		conn = tls.Client(conn, &tls.Config{InsecureSkipVerify: true})
	}
	t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(patience))
	c := client{conn, bufio.NewReader(conn)}
	for range requests {
		c.say(usual)
		c.answer()
	}
	return c
}

func (c client) say(text string) { io.WriteString(c, text) }

// answer is the next one in words, but for its date and framing.
func (c client) answer() string {
	r, err := http.ReadResponse(c.in, nil)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		panic("no answer")
	}
	if err != nil {
		return "closed"
	}
	body, err := io.ReadAll(r.Body)
	_, dateErr := http.ParseTime(r.Header.Get("Date"))
	return fmt.Sprintln(r.Status, r.Header.Get("Content-Type"), "last:", r.Close, "date:",
		dateErr == nil, "whole:", err == nil, string(body))
}

// TestAnswersAsNetHTTP has each request follow others, and more follow it, all in one write.
func TestAnswersAsNetHTTP(t *testing.T) {
	chunks := "\r\n\r\n1\r\na\r\n0\r\n\r\n"
	requests := map[string]string{
		"the same":       usual,
		"longer":         post("/", "", strings.Repeat("b", 10_000)),
		"too long":       post("/", "", strings.Repeat("b", maxBody+1)),
		"empty":          post("/", "", ""),
		"one in a body":  post("/", "", usual),
		"GET":            "GET /?q=1 HTTP/1.1\r\nHost: h\r\n\r\n",
		"other path":     post("/other", "", "b"),
		"refused":        post("/refuse", "", "b"),
		"long answer":    post("/long", "", "b"),
		"broken answer":  post("/break", "", "b"),
		"last answer":    post("/last", "", "b"),
		"last request":   post("/", "Connection: close\r\n", "b"),
		"line break":     usual + "\r\n",
		"long head":      post("/", "A: "+strings.Repeat("b", 5000)+"\r\n", "b"),
		"two lengths":    post("/", "Content-Length: 2\r\n", "b"),
		"space in name":  post("/", "Transfer-Encoding : chunked\r\n", "b"),
		"expectation":    post("/", "Expect: wonders\r\n", "b"),
		"two hosts":      post("/", "Host: h\r\n", "b"),
		"no host":        "GET / HTTP/1.1\r\n\r\n",
		"bad host":       "GET / HTTP/1.1\r\nHost: a b\r\n\r\n",
		"bare LF":        "GET / HTTP/1.1\nHost: h\n\n",
		"HTTP/1.0":       "GET / HTTP/1.0\r\nHost: h\r\n\r\n",
		"chunks":         "POST / HTTP/1.1\r\nHost: h\r\nTransfer-Encoding: chunked" + chunks,
		"chunks, length": strings.TrimSuffix(usual, "\r\nusual") + "Transfer-Encoding: chunked" + chunks,
	}
	const following = 2 * takeOverAt
	for _, secure := range []bool{false, true} {
		ours, standard := start(t, secure, attach), start(t, secure, func(*fixture) {})
		for name, request := range requests {
			got, want := ours.dial(t), standard.dial(t)
			for _, c := range []client{got, want} {
				c.say(request + strings.Repeat(usual, following))
			}
			for i := range 1 + following {
				if g, w := got.answer(), want.answer(); g != w {
					t.Errorf("%s, TLS %v, answer %d:\n%.300s\nwant\n%.300s", name, secure, i, g, w)
					break
				}
			}
		}
	}
}

// TestBodyThatBreaksOff gets the handler's answer before, at and after the takeover.
func TestBodyThatBreaksOff(t *testing.T) {
	ours, standard := start(t, false, attach), start(t, false, func(*fixture) {})
	answers := func(f *fixture, before, missing int) string {
		c := f.dialAndAsk(t, before)
		c.say(usual[:len(usual)-missing])
		c.Conn.(*net.TCPConn).CloseWrite()
		// net/http closes without saying so
		return strings.Replace(c.answer(), "last: false", "last: true", 1) + c.answer()
	}
	for before := takeOverAt - 2; before <= takeOverAt; before++ {
		for _, missing := range []int{1, len("usual")} {
			got, want := answers(ours, before, missing), answers(standard, before, missing)
			if got != want || !strings.HasPrefix(got, "400") {
				t.Errorf("request %d without %d bytes:\n%s\nwant\n%s", before+1, missing, got, want)
			}
		}
	}
}

func TestLeavingCancelsTheRequest(t *testing.T) {
	f := start(t, false, attach)
	c := f.dial(t)
	c.say(post("/wait", "", ""))
	<-f.waiting
	c.Close()
	<-f.cancelled
}

func TestSlowRequestKeepsItsConnection(t *testing.T) {
	f := start(t, true, attach)
	c := f.dial(t)
	c.say(post("/wait", "", ""))
	<-f.waiting
	f.keepalive.each(func(c *conn) { c.watch.Reset(0) })
	close(f.release)
	for range 2 {
		if got := c.answer(); !strings.HasPrefix(got, "200") {
			t.Fatal(got)
		}
		c.say(usual)
	}
}

func TestSilenceEndsTheConnection(t *testing.T) {
	need.FullRun(t)
	for name, last := range map[string]string{"idle": "", "in a body": usual[:len(usual)-1]} {
		f := start(t, false, func(f *fixture) {
			f.Config.IdleTimeout, f.Config.ReadTimeout = time.Second, time.Second
			attach(f)
		})
		c := f.dial(t)
		c.say(last)
		if last != "" && !strings.HasPrefix(c.answer(), "400") {
			t.Errorf("%s: the request is not refused", name)
		}
		if c.answer() != "closed" {
			t.Errorf("%s: there is an answer", name)
		}
	}
}

func TestShutdownWaitsForRequests(t *testing.T) {
	f := start(t, false, attach)
	idle, busy := f.dial(t), f.dial(t)
	busy.say(post("/wait", "", ""))
	<-f.waiting
	stopped := make(chan error, 1)
	go func() { stopped <- f.keepalive.Shutdown(t.Context()) }()
	if got := idle.answer(); got != "closed" || len(stopped) > 0 {
		t.Fatalf("idle connection: %s; stopped: %d", got, len(stopped))
	}
	close(f.release)
	if got := busy.answer(); !strings.HasPrefix(got, "200 OK text/plain last: true") {
		t.Error(got)
	}
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

func TestShutdownCutsOffInTheEnd(t *testing.T) {
	f := start(t, false, attach)
	f.dial(t).say(post("/wait", "", ""))
	<-f.waiting
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.keepalive.Shutdown(ctx); err != context.Canceled {
		t.Error(err)
	}
	<-f.cancelled
}
