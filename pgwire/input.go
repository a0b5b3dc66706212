package pgwire

import (
	"bufio"
	"bytes"
	"net"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"
)

// openBackend starts to read messages from the session's connection.
func (s *session) openBackend() {
	s.input = &input{conn: s.conn, buffer: bufio.NewReaderSize(arrivals{s}, inputBytes)}
	s.backend = pgproto3.NewBackend(s.input, s.conn)
	s.backend.SetMaxBodyLen(maxLoginMessage)
}

// arrivals reads a session's connection, and numbers what arrives; see [database.Statement.Arrival].
type arrivals struct{ session *session }

func (a arrivals) Read(p []byte) (int, error) {
	defer a.session.arrival.Add(1) // afterwards: during COPY, another goroutine may catch up while this one waits
	return a.session.conn.Read(p)
}

// expireArrival makes the next read catch up, as if it had only just arrived.
func (s *session) expireArrival() { s.arrival.Add(1) }

const (
	inputBytes  = 16 << 10 // a TLS record
	headerBytes = 5        // of a message: its type and its length

	// pipelineGap is the wait for the rest of a pipeline that has no Sync or Flush yet. Some drivers write each
	// statement by itself, and a read returns only one TLS record.
	pipelineGap = time.Millisecond
)

// input gives its reader one message at a time, so that the session can look at those behind it.
type input struct {
	conn   net.Conn
	buffer *bufio.Reader
	left   int64 // bytes of the current message
}

func (in *input) Read(p []byte) (int, error) {
	if in.left == 0 {
		header, err := in.buffer.Peek(headerBytes)
		if err != nil {
			return 0, err
		}
		in.left = messageSize(header)
	}

	count, err := in.buffer.Read(p[:min(int64(len(p)), in.left)])
	in.left -= int64(count)
	return count, err
}

func messageSize(header []byte) int64 { return max(1+int64(wire.Uint32(header[1:])), headerBytes) }

// arrived returns the unread messages that are complete, up to the first that is not Parse, Bind,
// Describe or Execute. The session must not be idle, because others then set its deadline.
func (in *input) arrived() (messages []pgproto3.FrontendMessage) {
	for at := int64(0); ; {
		header := in.peek(at, headerBytes)
		if header == nil {
			return messages
		}
		message := newPipelineMessage(header[0])
		size := messageSize(header)
		if message == nil {
			return messages
		}

		body := bytes.Clone(in.peek(at+headerBytes, size-headerBytes)) // parameters may refer to it
		if body == nil || message.Decode(body) != nil {
			return messages
		}

		messages = append(messages, message)
		at += size
	}
}

// peek returns some unread bytes at an offset, or nil if they do not arrive within pipelineGap or exceed
// the buffer.
func (in *input) peek(at, count int64) []byte {
	end := at + count
	if end > inputBytes {
		return nil
	}
	if int(end) > in.buffer.Buffered() {
		in.conn.SetReadDeadline(time.Now().Add(pipelineGap))
		defer in.conn.SetReadDeadline(time.Time{})
	}

	unread, err := in.buffer.Peek(int(end))
	if err != nil { // the next Read meets it again, unless it is the deadline
		return nil
	}
	return unread[at:]
}

func newPipelineMessage(kind byte) pgproto3.FrontendMessage {
	switch kind {
	case 'P':
		return &pgproto3.Parse{}
	case 'B':
		return &pgproto3.Bind{}
	case 'D':
		return &pgproto3.Describe{}
	case 'E':
		return &pgproto3.Execute{}
	}
	return nil
}
