package mailbox

import (
	"context"
	"fmt"
	"time"

	"trivet/internal/mail/guest"
	"trivet/storage/engine"
)

// Limits of [Store.AppendAll].
const (
	MaxAppend = 1000 // messages in one call
	// MaxAppendBytes limits the compressed bodies embedded in the command. Further bodies are
	// proposed separately before it.
	MaxAppendBytes = 2 << 20
	// maxAppendHead limits the message metadata in the command, in bytes, so that it fits in a log
	// entry together with the bodies.
	maxAppendHead = 3 << 19
)

// NewMessage is a message to append.
type NewMessage struct {
	Content  *engine.Content
	Flags    Flags
	Keywords []string
	Date     time.Time
}

type (
	appendAll struct {
		Mailbox  int64           `cbor:"1,keyasint"`
		Messages []appendMessage `cbor:"2,keyasint"` // the field Mailbox of these messages is ignored
		Replaced replaced        `cbor:"3,keyasint,omitempty"`
		Guest    int64           `cbor:"4,keyasint,omitempty"`
	}
	// replaced identifies the message that an append replaces. UID is 0 if there is none.
	replaced struct {
		Mailbox int64  `cbor:"1,keyasint"`
		UID     uint32 `cbor:"2,keyasint"`
	}
)

// AppendAll atomically adds messages to a mailbox, in order (RFC 3502). If replaceUID is not 0, it
// also removes that message from the mailbox replace (RFC 8508), or fails with KindNotFound if the
// message no longer exists.
func (s *Store) AppendAll(
	ctx context.Context, mailbox int64, messages []NewMessage, replace int64, replaceUID uint32,
) ([]Appended, error) {
	records, err := s.records(messages)
	if err != nil {
		return nil, err
	}

	var out []Appended
	b := appendAll{mailbox, records, replaced{replace, replaceUID}, guest.Of(ctx)}
	_, err = s.engine.Propose(ctx, kindAppendAll, nil, b, &out)
	return out, err
}

// records returns messages in the form in which one command carries them.
func (s *Store) records(messages []NewMessage) ([]appendMessage, error) {
	if len(messages) > MaxAppend {
		return nil, engine.Fail("append", engine.KindTooLarge,
			fmt.Sprintf("append at most %d messages at a time", MaxAppend))
	}
	records := make([]appendMessage, len(messages))
	inline, head := 0, 0
	for i, m := range messages {
		joined, err := canonicalKeywords(m.Keywords)
		if err != nil {
			return nil, err
		}
		seconds, zone := DateAndZone(m.Date)
		records[i] = appendMessage{s.engine.Record(m.Content), 0, m.Flags, joined, seconds, zone, 0}
		c := &records[i].Content
		if head += c.HeadSize() + len(joined); head > maxAppendHead {
			return nil,
				engine.Fail("append", engine.KindTooLarge, "the messages have too many parts and "+
					"addresses for one command: append fewer at a time")
		}
		if inline += len(c.Inline); inline > MaxAppendBytes {
			c.Inline, c.Parts = nil, 1
		}
	}
	return records, nil
}

func applyAppendAll(t *engine.Tx, b appendAll) (any, error) {
	out := make([]Appended, 0, len(b.Messages))
	// Remove first, so that an account at its quota can replace a message with a smaller one.
	if b.Replaced.UID != 0 {
		if err := removeReplaced(t, b.Replaced); err != nil {
			return nil, err
		}
	}
	for _, m := range b.Messages {
		m.Mailbox = b.Mailbox
		m.Guest = b.Guest
		done, err := applyAppend(t, m)
		if err != nil {
			return nil, err
		}
		out = append(out, done.(Appended))
	}
	return out, nil
}

// removeReplaced expunges one message regardless of its flags.
func removeReplaced(t *engine.Tx, r replaced) error {
	m, err := findMailbox(t, "replace", r.Mailbox)
	if err != nil {
		return err
	}
	items, size, err := itemsOf(t, r.Mailbox, []Range{{r.UID, r.UID}}, allItems)
	if err != nil {
		return err
	}
	if len(items) == 0 {
		return engine.Fail("replace", engine.KindNotFound, "the message no longer exists")
	}
	if err := removeItems(t, m.ID, m.AccountID, items); err != nil {
		return err
	}
	return Charge(t, "replace", m.AccountID, -size, -1)
}

// Carries implements [engine.Carrier].
func (b appendAll) Carries() (all []engine.Record) {
	for _, m := range b.Messages {
		all = append(all, m.Content)
	}
	return all
}
