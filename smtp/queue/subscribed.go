package queue

import (
	"bytes"
	"context"
	"errors"
	"io"

	"trivet/storage"
)

// recipientLimit returns the maximum number of recipients per transaction for r's message. It is 1 for
// list mail, because each member gets a personal unsubscribe link.
func (w *worker) recipientLimit(r storage.QueueRecipient) int {
	if m, err := w.message(r.QueueID); err == nil && m.Subscribed {
		return 1
	}
	return w.q.cfg.Limits.RecipientsPerMessage
}

// addUnsubscribeFields prepends a list member's unsubscribe fields to a message. List mail is stored once, so
// the fields are added when sending, and signed with the body hash of the first signature.
func (q *Queue) addUnsubscribeFields(ctx context.Context, o *outgoing, member string) (*outgoing, error) {
	header, err := o.wholeHeader()
	if err != nil {
		return nil, err
	}

	fields, err := q.cfg.LeaveFields(ctx, header, member)
	if err != nil {
		return nil, err
	}
	return &outgoing{source: &prefixedMessage{[]byte(fields), o}}, nil
}

// wholeHeader reads the header, however long it is.
func (o *outgoing) wholeHeader() ([]byte, error) {
	for most := int64(maxReturnedHeader); ; most *= 4 {
		head := make([]byte, min(o.size(), most))
		n, err := o.ReadAt(head, o.skip)
		if err != nil && !errors.Is(err, io.EOF) {
			return nil, err
		}
		if bytes.Contains(head[:n], []byte("\r\n\r\n")) || int64(n) == o.size() {
			return headerOf(head[:n]), nil
		}
	}
}

// prefixedMessage is a message with prepended header fields.
type prefixedMessage struct {
	fields []byte
	*outgoing
}

func (a *prefixedMessage) Size() int64 { return int64(len(a.fields)) + a.size() }

// ReadAt implements [io.ReaderAt].
func (a *prefixedMessage) ReadAt(p []byte, off int64) (int, error) {
	front := int64(len(a.fields))
	if off >= front {
		return a.outgoing.ReadAt(p, a.skip+off-front)
	}

	n := copy(p, a.fields[off:])
	if n == len(p) {
		return n, nil
	}

	more, err := a.outgoing.ReadAt(p[n:], a.skip)
	return n + more, err
}

// WriteRange implements source.
func (a *prefixedMessage) WriteRange(w io.Writer, off, n int64) error {
	front := int64(len(a.fields))
	if off < front {
		fields := a.fields[off:min(front, off+n)]
		if _, err := w.Write(fields); err != nil {
			return err
		}
		off += int64(len(fields))
		n -= int64(len(fields))
	}

	if n == 0 {
		return nil
	}
	return a.writeRange(w, off-front, n)
}
