package mail

import (
	"testing"
	"time"

	"trivet/storage"
)

func (h *house) sendTo(address string) {
	h.t.Helper()
	h.submit(200, "/mail/compose", "do", "send", "to", address)
}

func TestDeferredMessagesHoldUpNoOthers(t *testing.T) {
	h := newHouse(t)
	h.refuse = &Refused{Text: "Over the limit", Temporary: true}
	for range outboxPiece {
		h.sendTo("deferred@x.example")
	}
	h.later(UndoTime)
	h.refuse = nil
	h.sendTo("next@x.example")
	h.has(h.later(UndoTime), "-> next@x.example")
}

func TestOutageDoesNotCountAsTrying(t *testing.T) {
	h := newHouse(t)
	h.sendTo("bob@example.org")
	h.refuse = &Refused{Text: "Starting", Temporary: true}
	h.later(2 * outboxGiveUp)
	waiting, err := h.store.Outbox(t.Context(), h.ann.ID)
	if err != nil || len(waiting) != 1 || waiting[0].Problem != "" {
		t.Errorf("given up at the first attempt: %+v, %v", waiting, err)
	}
}

// A message that cannot leave the outbox would be sent again every hour.
func TestSentFolderWithoutItsUse(t *testing.T) {
	h := newHouse(t)
	h.must(h.store.DeleteMailbox(t.Context(), h.ann.ID, "Sent"))
	_, err := h.store.CreateMailbox(t.Context(), h.ann.ID, "Sent", storage.UseNone)
	h.must(err)
	h.sendTo("bob@example.org")
	h.later(time.Minute)
	h.items("Sent", 1)
}

func TestAuthorIsToldOfAMovedDraft(t *testing.T) {
	h := newHouse(t)
	h.submit(200, "/mail/compose", "do", "later:later", "to", "bob@example.org")
	_, err := h.store.Move(t.Context(), h.boxes["Drafts"].ID, []storage.Range{{First: 1, Last: 1}},
		h.boxes["Archive"].ID)
	h.must(err)
	h.hasNot(h.later(5*time.Hour), "bob@")
	h.later(time.Hour)
	h.items("INBOX", 1)
	h.has(h.page(h.box("INBOX")), "A scheduled message was not sent")
}

// A node died after it had sent the message and moved it.
func TestDraftThatIsGoneAfterAnAttempt(t *testing.T) {
	h := newHouse(t)
	h.sendTo("bob@example.org")
	waiting, err := h.store.Outbox(t.Context(), h.ann.ID)
	h.must(err)
	h.must(h.store.ClaimOutbox(t.Context(), waiting[0].ID, 0))
	_, err = h.store.Move(t.Context(), h.boxes["Drafts"].ID, []storage.Range{{First: 1, Last: 1}},
		h.boxes["Sent"].ID)
	h.must(err)
	waiting, err = h.store.DueOutbox(t.Context(), h.clock().Add(time.Hour), 1)
	h.must(err)
	h.must(h.room.outbox.sendOne(t.Context(), waiting[0]))
	h.has(h.page(h.box("INBOX")), "A scheduled message may not have been sent")
}
