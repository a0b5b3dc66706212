package pgwire

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/jackc/pgx/v5/pgproto3"
)

// psycopg writes each statement of a pipeline by itself. Looking ahead finds them all, and consumes none.
func TestPipelineInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer server.Close()
		s := &session{conn: server}
		s.openBackend()

		execute, _ := (&pgproto3.Execute{Portal: "p"}).Encode(nil)
		go func() {
			for _, piece := range [][]byte{execute, execute[:3], execute[3:], execute, execute[:7]} {
				client.Write(piece)
			}
		}()
		if got := len(s.input.arrived()); got != 3 {
			t.Errorf("%d messages have arrived, want 3", got)
		}

		go client.Write(execute[7:])
		for i := range 4 {
			got, err := s.backend.Receive()
			if m, ok := got.(*pgproto3.Execute); !ok || m.Portal != "p" {
				t.Fatalf("message %d is %v (%v), want the Execute of p", i, got, err)
			}
		}
	})
}

// COPY reads on its own goroutine. A catch-up while that waits does not cover what arrives later.
func TestInputIsNumberedWhenItArrives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, client := net.Pipe()
		defer server.Close()
		s := &session{conn: server}

		go arrivals{s}.Read(make([]byte, 1))
		synctest.Wait()
		waiting := s.arrival.Load()

		client.Write([]byte{0})
		synctest.Wait()
		if got := s.arrival.Load(); got <= waiting {
			t.Errorf("the input has the number %d, want more than %d", got, waiting)
		}
	})
}
