package queue_test

import (
	"fmt"
	"testing"

	"trivet/storage"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

func TestJunkGoesToItsMailbox(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := f.AddAccount("alice@example.org")
	deliver := func(n byte) {
		t.Helper()
		_, err := f.Deliver(t.Context(),
			queue.Delivery{Transaction: [32]byte{n},
				Content:  f.Content([]byte("Subject: " + fmt.Sprint(n) + "\r\n\r\n")),
				Received: f.Clock.Now(), Recipients: []int64{a.ID}, Junk: true})
		f.Must(err)
	}

	boxes, err := f.Mailboxes(t.Context(), a.ID)
	f.Must(err)

	var junk storage.Mailbox
	for _, m := range boxes {
		if m.SpecialUse == storage.UseJunk {
			junk = m
		}
	}

	deliver(1)
	if len(f.AllItems(junk, 0)) != 1 || len(f.AllItems(f.Inbox(a), 0)) != 0 {
		t.Error("it is not in Junk")
	}

	f.Must(f.DeleteMailbox(t.Context(), a.ID, "Junk"))
	deliver(2)
	if len(f.AllItems(f.Inbox(a), 0)) != 1 {
		t.Error("without Junk it is not in INBOX")
	}
	f.Sound()
}
