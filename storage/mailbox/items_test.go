package mailbox_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/mailbox"
	"trivet/storage/storagetest"
)

func TestItemsAreReadInBoundedPieces(t *testing.T) {
	f := storagetest.NewFixture(t)
	box := f.Inbox(f.AddAccount("alice@example.org"))
	var subject strings.Builder
	for range 1000 {
		subject.WriteString(strings.Repeat("wide ", 20) + "\r\n ")
	}
	const messages = 90
	for i := range messages {
		f.MustAppend(box, fmt.Appendf(nil, "Subject: %d %s\r\n\r\n", i, subject.String()), 0)
	}
	envelope := len(f.AllItems(box, mailbox.FieldEnvelope)[0].Envelope)
	if envelope < mailbox.MaxItemsBytes/messages*2 {
		t.Fatalf("an envelope has only %d bytes", envelope)
	}
	read, pieces := 0, 0
	for next := uint32(1); ; pieces++ {
		items, err := f.Items(context.Background(), box.ID,
			[]mailbox.Range{{next, next}, {next + 1, 1<<32 - 1}}, mailbox.FieldEnvelope, 1000)
		f.Must(err)
		if len(items) == 0 {
			break
		}
		if n := len(items) * envelope; n > mailbox.MaxItemsBytes+2*envelope {
			t.Fatalf("a call read %d bytes", n)
		}
		read += len(items)
		next = items[len(items)-1].UID + 1
	}
	if read != messages || pieces < 2 {
		t.Fatalf("%d messages in %d pieces", read, pieces)
	}
}

// TestStoreKeepsCounters runs each operation with each combination of the counted flags, with and
// without keywords, on messages that have all combinations. Verify recounts them.
func TestStoreKeepsCounters(t *testing.T) {
	f := storagetest.NewFixture(t)
	box := f.Inbox(f.AddAccount("ann@example.org"))
	combinations := []storage.Flags{0, storage.FlagSeen, storage.FlagDeleted,
		storage.FlagSeen | storage.FlagDeleted, storage.FlagSeen | storage.FlagFlagged}
	first := uint32(1)
	for op := range storage.FlagsRemove + 1 {
		for _, flags := range combinations {
			for _, keywords := range [][]string{nil, {"a"}} {
				for i, had := range combinations {
					f.MustAppend(box, storagetest.RawMessage(0, 0), had, []string{"a", "b"}[:i%3]...)
				}
				last := first + uint32(len(combinations)) - 1
				f.Must(storagetest.ErrorOf(f.Select(t.Context(), box.ID))) // so that a cache follows
				f.Must(storagetest.ErrorOf(f.StoreFlags(t.Context(), box.ID, storage.FlagChange{
					UIDs: []storage.Range{{First: first, Last: last}},
					Op:   op, Flags: flags, Keywords: keywords})))
				first = last + 1
				f.Sound()
			}
		}
	}
}
