package migrate

import (
	"cmp"
	"context"
	"errors"
	"io"

	"trivet/internal/feature/imported"
)

// Batch sizes. Each batch costs one log command and one disk sync. Batches start small and double,
// so that an import shows progress at once.
const (
	firstBatch   = 100
	longestBatch = imported.MaxBatch
	batchBytes   = 2 << 20 // a larger batch would need a separate command for each message
)

// loaded is a message with its bytes, or why they cannot be read.
type loaded struct {
	Message
	payload []byte
	err     error
	uid     uint32 // UID of the existing copy in the target mailbox; 0: there is none

	id   imported.Question
	copy int // which of the source's copies of this text it is, from 1
	had  int // how many copies count as imported
}

// readAhead stages and commits messages in batches, in their order. While one is committed the next
// is read and staged. The source is not in use when it returns.
func readAhead(
	ctx context.Context, src Source, box *Mailbox, messages []Message,
	stage func([]loaded) (commit func() error, err error),
) error {
	stored := make(chan error, 1) // holds the result of the last batch once it is stored
	stored <- nil
	err := readBatches(ctx, src, box, messages, func(batch []loaded) error {
		commit, err := stage(batch)
		if err := cmp.Or(<-stored, err); err != nil {
			close(stored)
			return err
		}
		go func() { stored <- commit() }()
		return nil
	})
	return cmp.Or(<-stored, err)
}

func readBatches(
	ctx context.Context, src Source, box *Mailbox, messages []Message, emit func([]loaded) error,
) error {
	for most := firstBatch; len(messages) > 0; most = min(2*most, longestBatch) {
		if err := ctx.Err(); err != nil {
			return err
		}
		next := fitting(messages[:min(len(messages), most)])
		messages = messages[len(next):]
		if err := src.Prefetch(ctx, box, next); err != nil {
			return err
		}
		for len(next) > 0 {
			batch := load(next)
			if err := emit(batch); err != nil {
				return err
			}
			next = next[len(batch):]
		}
	}
	return nil
}

// fitting returns the first messages that fit into a batch, at least one.
func fitting(messages []Message) []Message {
	size := int64(0)
	for i, m := range messages {
		if size += m.Size; i > 0 && size > batchBytes {
			return messages[:i]
		}
	}
	return messages
}

// load reads messages into memory. It may stop early, because compressed files expand beyond their
// listed size.
func load(messages []Message) (batch []loaded) {
	size := 0
	for _, m := range messages {
		payload, err := m.read()
		batch = append(batch, loaded{Message: m, payload: payload, err: err})
		if size += len(payload); size > 2*batchBytes {
			break
		}
	}
	return batch
}

var errEmpty = errors.New("the message is empty")

func (m Message) read() ([]byte, error) {
	r, err := m.Open()
	if err != nil {
		return nil, err
	}
	defer r.Close()
	payload, err := io.ReadAll(r)
	if err == nil && len(payload) == 0 {
		err = errEmpty
	}
	return payload, err
}
