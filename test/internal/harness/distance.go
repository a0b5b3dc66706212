package harness

import (
	"bytes"
	"context"
	"net"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
)

// Distant returns an address from which target is a round trip away, until the test ends.
func Distant(t testing.TB, target string, roundTrip time.Duration) string {
	t.Helper()
	if roundTrip == 0 {
		return target
	}

	l, err := net.Listen("tcp", freeport.Addr(t))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(func() {
		cancel()
		l.Close()
	})

	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp", target)
			if err != nil {
				near.Close()
				continue
			}

			context.AfterFunc(ctx, func() { near.Close() })
			go copyLate(far, near, roundTrip/2)
			go copyLate(near, far, roundTrip/2)
		}
	}()
	return l.Addr().String()
}

// copyLate copies each byte after a delay, and then closes to.
func copyLate(to, from net.Conn, delay time.Duration) {
	type piece struct {
		data []byte
		due  time.Time
	}
	pieces := make(chan piece, 1024)
	defer close(pieces)

	go func() {
		defer to.Close()
		for p := range pieces {
			time.Sleep(time.Until(p.due))
			_, _ = to.Write(p.data) // the other direction notices a broken connection
		}
	}()

	buffer := make([]byte, 64<<10)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		pieces <- piece{bytes.Clone(buffer[:n]), time.Now().Add(delay)}
	}
}
