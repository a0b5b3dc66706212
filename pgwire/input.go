package pgwire

import (
	"bufio"
	"bytes"

	"github.com/jackc/pgx/v5/pgproto3"
)

// openBackend starts to read messages from the session's connection.
func (n *session) openBackend() {
	n.input = &input{buffer: bufio.NewReaderSize(arrivals{n}, inputBytes)}
	n.back = pgproto3.NewBackend(n.input, n.conn)
	n.back.SetMaxBodyLen(maxLoginMessage)
}

// arrivals reads a session's connection, and numbers what arrives; see [database.Statement.Arrival].
type arrivals struct{ n *session }

func (a arrivals) Read(p []byte) (int, error) {
	a.n.arrival++
	return a.n.conn.Read(p)
}

// expireArrival makes the next read catch up, as if it had only just arrived.
func (n *session) expireArrival() { n.arrival++ }

const (
	inputBytes  = 16 << 10 // a TLS record
	headerBytes = 5        // of a message: its type and its length
)

// input gives its reader one message at a time, so that the session can look at those behind it.
type input struct {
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
// Describe or Execute. It does not wait.
func (in *input) arrived() (messages []pgproto3.FrontendMessage) {
	rest, _ := in.buffer.Peek(in.buffer.Buffered()) // cannot fail
	rest = bytes.Clone(rest)                        // parameters may refer to it

	for len(rest) >= headerBytes && int64(len(rest)) >= messageSize(rest) {
		size := messageSize(rest)
		message := newPipelineMessage(rest[0])
		if message == nil || message.Decode(rest[headerBytes:size]) != nil {
			break
		}

		messages = append(messages, message)
		rest = rest[size:]
	}
	return messages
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
