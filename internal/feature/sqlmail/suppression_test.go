package sqlmail

import (
	"fmt"
	"testing"
	"time"

	"trivet/internal/mail/bounce"
	"trivet/storage"
	"trivet/storage/storagetest"
)

const day = 24 * time.Hour

// answer posts a message for dee after some time, and gives it a result in the queue.
func (f *shop) answer(after time.Duration, result storage.QueueResult) {
	f.T.Helper()
	ctx := f.T.Context()
	f.Clock.Advance(after)
	f.wantReceipt(f.post("", 0, Message{Recipient: "dee@far.test"}), "queued")
	token, _, err := f.LeaseQueue(ctx, "n", []storage.QueueWant{{Domain: "far.test", Max: 1}}, time.Minute)
	f.Must(err)
	leased, err := f.LeasedRecipients(ctx, token, "far.test")
	if len(leased) != 1 {
		f.T.Fatalf("leased %v, %v", leased, err)
	}
	result.Recipient, result.Token = leased[0].ID, token
	f.Must(storagetest.ErrorOf(f.RecordQueue(ctx, nil, "n", []storage.QueueResult{result})))
}

func (f *shop) wantView(viewer storage.Account, columns, want string) {
	f.T.Helper()
	if rows, err := f.SQL(viewer, "mail", "SELECT "+columns+" FROM suppression"); err != nil || fmt.Sprint(rows) != want {
		f.T.Errorf("%s sees %v, %v; want %s", viewer.Address, rows, err, want)
	}
}

func TestDoubtfulRefusalNeedsARepeatAndExpires(t *testing.T) {
	f := newShop(t, "sqlite")
	doubtful := storage.QueueResult{Outcome: storage.OutcomeFailed, Verdict: bounce.Doubtful}
	f.answer(0, doubtful)
	f.answer(day, storage.QueueResult{Outcome: storage.OutcomeSent}) // ends the doubt
	f.answer(day, doubtful)
	f.answer(100*day, doubtful)   // too late
	f.answer(time.Hour, doubtful) // too early
	f.answer(day, doubtful)
	f.wantReceipt(f.post("", 0, Message{Recipient: "dee@far.test"}), "suppressed")
	f.wantView(f.orders, "address, julianday(expires) - julianday(created)", "[[dee@far.test 30]]")
	f.Clock.Advance(31 * day)
	f.wantView(f.orders, "address", "[]")
	f.answer(0, storage.QueueResult{Outcome: storage.OutcomeFailed, Verdict: bounce.Dead})
	f.wantView(f.orders, "reason, expires", "[[bounce <nil>]]")
	f.Sound()
}

// The results in a log of level 11 have no verdict, so apply judges their replies.
func TestSuppressionAtLevel11(t *testing.T) {
	f := newShop(t, "sqlite")
	f.SetLevel(11)
	f.answer(0, storage.QueueResult{Outcome: storage.OutcomeFailed, Reply: "550 5.4.1 no"})
	f.answer(0, storage.QueueResult{Outcome: storage.OutcomeFailed, Reply: "550 5.1.1 no"})
	f.wantView(f.orders, "detail", "[[550 5.1.1 no]]")
}

func TestListNamesIgnoreCase(t *testing.T) {
	f := newShop(t, "sqlite")
	entry := Suppression{Account: f.orders.ID, Address: f.cy.Address, List: "Öl-News", Reason: "unsubscribe"}
	f.Must(f.service.SetSuppressed(t.Context(), entry, true))
	f.sql(insertWith("list", "'öl-news '", "'Offers'"))
	f.want("suppressed delivered", f.orders.Address)
	entry.List = "ÖL-NEWS"
	f.Must(f.service.SetSuppressed(t.Context(), entry, false))
	f.wantView(f.orders, "list", "[]")
}

func TestFullListStillTakesUnsubscribes(t *testing.T) {
	f := newShop(t, "sqlite")
	f.service.maxSuppressions = 260 // more than a page of the view
	add := func(n int, reason string) error {
		return f.service.SetSuppressed(t.Context(),
			Suppression{Account: f.orders.ID, Address: fmt.Sprint(n, "@far.test"), Reason: reason}, true)
	}
	for n := range 260 {
		f.Must(add(n, "manual"))
	}
	if err := add(260, "manual"); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("beyond the limit: %v", err)
	}
	f.Must(add(260, "unsubscribe"))
	f.wantView(f.orders, "count(*), count(DISTINCT address)", "[[261 261]]")
	f.wantView(f.ann, "*", "[]")
	f.wantView(f.chief, "*", "[]")
}
