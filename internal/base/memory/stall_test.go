package memory

import (
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"
)

// piped is a response that is written to a connection.
type piped struct{ net.Conn }

func (piped) Header() http.Header { return nil }
func (piped) WriteHeader(int)     {}

// trickle writes an endless response to a client that reads a byte at a time, and then ends the request.
func (c *client) trickle(t *testing.T) {
	near, far := net.Pipe()
	go func() {
		defer c.done()
		defer near.Close()
		for err := error(nil); err == nil; {
			_, err = Response(c.ctx, piped{near}).Write([]byte{0})
		}
	}()
	go func() {
		defer far.Close()
		for {
			select {
			case <-time.After(3 * time.Second):
				far.Read([]byte{0})
			case <-t.Context().Done():
				return
			}
		}
	}()
}

func TestSlowClientGivesWay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := New(size)
		admit(t, b, 1, 5).runs(t).trickle(t) // within its share, so it goes on
		admit(t, b, 2, 1).runs(t).reserve(1000).runs(t).trickle(t)
		other := admit(t, b, 3, 1).runs(t).reserve(1000)
		time.Sleep(maxStall - time.Second)
		other.waits(t)
		time.Sleep(2 * time.Second)
		other.runs(t).trickle(t)

		own := admit(t, b, 3, 1).runs(t).reserve(1000)
		time.Sleep(2 * maxStall)
		own.waits(t)
		if bytes, waiting := b.Usage(); bytes != 7 || waiting != 1 {
			t.Errorf("%d bytes are used, and %d requests wait", bytes, waiting)
		}
	})
}
