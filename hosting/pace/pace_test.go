package pace

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// once is a listener with one connection.
type once struct{ conn net.Conn }

func (l *once) Close() error   { return nil }
func (l *once) Addr() net.Addr { return nil }

func (l *once) Accept() (conn net.Conn, err error) {
	conn, l.conn = l.conn, nil
	if conn == nil {
		err = net.ErrClosed
	}
	return conn, err
}

const size = 2 << 20

// transfer uploads and then downloads, some bytes every 20 s, and returns how the handler fared.
func transfer(up, down int) error {
	client, conn := net.Pipe()
	defer client.Close()
	result := make(chan error, 1)
	server := http.Server{ReadTimeout: 30 * time.Second, WriteTimeout: time.Minute}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		e, r := Begin(w, r)
		defer e.End()
		body, err := io.ReadAll(r.Body)
		if err == nil {
			_, err = e.Write(body)
		}
		result <- err
	})
	server.Serve(&once{conn})
	_, err := fmt.Fprintf(client, "PUT / HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n", size)
	for sent := 0; sent < size && err == nil; sent += up {
		time.Sleep(20 * time.Second)
		client.SetWriteDeadline(time.Now().Add(time.Second))
		_, err = client.Write(make([]byte, up))
	}
	for response, err := http.ReadResponse(bufio.NewReader(client), nil); err == nil; {
		time.Sleep(20 * time.Second)
		_, err = io.CopyN(io.Discard, response.Body, int64(down))
	}
	return <-result
}

func TestDeadlinesMoveWithProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if err := transfer(writeStep, writeStep); err != nil {
			t.Errorf("ten minutes of steady progress: %v", err)
		}
		if transfer(64, size) == nil || transfer(size, 1024) == nil {
			t.Error("a trickle was not cut off")
		}
		time.Sleep(time.Hour) // the server lingers
	})
}

// In HTTP/2 a deadline that has passed cannot be moved: the stream is reset.
func TestExtendOutlastsTheServersDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, conn := net.Pipe()
		defer client.Close()
		server := http.Server{WriteTimeout: time.Minute, Protocols: new(http.Protocols)}
		server.Protocols.SetUnencryptedHTTP2(true)
		server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			e, _ := Begin(w, r)
			defer e.End()
			e.Extend(5 * time.Minute)
			time.Sleep(5 * time.Minute)
		})
		server.Serve(&once{conn})
		h2 := http.Client{Transport: &http.Transport{Protocols: server.Protocols,
			DialContext: func(context.Context, string, string) (net.Conn, error) {
				return client, nil
			}}}
		if _, err := h2.Head("http://a/"); err != nil {
			t.Error(err)
		}
	})
}
