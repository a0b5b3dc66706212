package rule

import (
	"errors"
	"io"

	"trivet/internal/mail/filter"
	"trivet/storage/message"
)

// Message is the input to rules. It is not safe for concurrent use.
type Message struct {
	Envelope *message.Envelope
	Size     int64
	// Header is called at most once, and only for a field that the envelope lacks; nil: there is
	// only the envelope.
	Header func() []byte

	decoded *filter.Message // shared by all conditions
}

func (m *Message) forFilter() *filter.Message {
	if m.decoded == nil {
		m.decoded = &filter.Message{Size: m.Size, Content: headerOnly{m}}
	}
	return m.decoded
}

// headerOnly implements [filter.Content] for a message of which only the header is known.
type headerOnly struct{ message *Message }

func (h headerOnly) Envelope() (*message.Envelope, error) { return h.message.Envelope, nil }
func (headerOnly) Structure() (*message.Part, error)      { return &message.Part{}, nil }
func (headerOnly) Open() (io.ReaderAt, error)             { return nil, errors.ErrUnsupported }

func (h headerOnly) Header(*message.Part) ([]byte, error) {
	if h.message.Header == nil {
		return nil, nil
	}
	return h.message.Header(), nil
}
