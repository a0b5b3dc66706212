package proxy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"trivet/hosting/pace"
)

// relayTo returns a client's connection to a relay. The upstream reads a request's header, and then calls answer.
func relayTo(t *testing.T, answer func(net.Conn, *http.Request)) (net.Conn, *bufio.Reader) {
	upstream, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { upstream.Close() })
	go func() {
		for conn, err := upstream.Accept(); err == nil; conn, err = upstream.Accept() {
			if r, err := http.ReadRequest(bufio.NewReader(conn)); err == nil {
				answer(conn, r)
			}
			conn.Close()
		}
	}()

	via := newTransport(func(context.Context, string, string) (net.Conn, error) {
		return net.Dial("tcp", upstream.Addr().String())
	}, false, nil)
	relay := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		exchange, r := pace.Begin(w, r)
		defer exchange.End()
		if err := Relay(exchange, r, via, func(*http.Request) {}); err != nil {
			http.Error(exchange, err.Error(), http.StatusBadGateway)
		}
	}))
	t.Cleanup(relay.Close)

	client, err := net.Dial("tcp", relay.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	client.SetDeadline(time.Now().Add(time.Minute))
	return client, bufio.NewReader(client)
}

const uploadHead = "POST http://a.test/ HTTP/1.1\r\nHost: a.test\r\nContent-Length: %d\r\n\r\n"

func refuseAtOnce(conn net.Conn, _ *http.Request) {
	io.WriteString(conn, "HTTP/1.1 413 Too Large\r\nContent-Length: 0\r\n\r\n")
}

// The upstream closes with unread data, so the relay's next write gets a reset.
func TestRefusalOutrunsWriteError(t *testing.T) {
	body := make([]byte, 8<<20)
	for range 10 {
		client, answers := relayTo(t, refuseAtOnce)
		fmt.Fprintf(client, uploadHead, len(body))
		go client.Write(body)

		if response, err := http.ReadResponse(answers, nil); err != nil || response.StatusCode != http.StatusRequestEntityTooLarge {
			t.Fatalf("got %v, %v; want 413", response, err)
		}
	}
}

func TestRestOfRefusedUploadIsNoRequest(t *testing.T) {
	const rest = "GET http://a.test/inner HTTP/1.1\r\nHost: a.test\r\n\r\n"
	client, answers := relayTo(t, refuseAtOnce)
	fmt.Fprintf(client, uploadHead+"a", 1+len(rest))
	if response, err := http.ReadResponse(answers, nil); err != nil || !response.Close {
		t.Fatalf("got %v, %v; want a response that closes the connection", response, err)
	}

	io.WriteString(client, rest)
	if more, err := io.ReadAll(answers); len(more) > 0 || err != nil {
		t.Errorf("after the response: %q, %v", more, err)
	}
}

func TestLateAnswerKeepsConnection(t *testing.T) {
	client, answers := relayTo(t, func(conn net.Conn, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		io.WriteString(conn, "HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	})
	for _, size := range []int{1, 100_000, 5} {
		fmt.Fprintf(client, uploadHead+"%s", size, strings.Repeat("x", size))
		if response, err := http.ReadResponse(answers, nil); err != nil || response.StatusCode != http.StatusNoContent || response.Close {
			t.Fatalf("%d bytes: got %v, %v; want 204 on a connection that stays open", size, response, err)
		}
	}
}

func TestRelayAnswersExpectItself(t *testing.T) {
	client, answers := relayTo(t, func(conn net.Conn, r *http.Request) {
		fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\nExpect=%s ", r.Header.Get("Expect"))
		io.Copy(conn, r.Body)
	})
	io.WriteString(client, "POST http://a.test/ HTTP/1.1\r\nHost: a.test\r\nContent-Length: 4\r\nExpect: 100-continue\r\n\r\n")
	if response, err := http.ReadResponse(answers, nil); err != nil || response.StatusCode != http.StatusContinue {
		t.Fatalf("got %v, %v; want 100", response, err)
	}

	response, err := http.ReadResponse(answers, nil)
	if err != nil {
		t.Fatal(err)
	}
	io.WriteString(client, "body")
	if got, err := io.ReadAll(response.Body); string(got) != "Expect= body" || err != nil {
		t.Errorf("got %q, %v; want the body and no Expect", got, err)
	}
}
