package sqlmail

import (
	"testing"
	"time"

	"trivet/internal/mail/later"
	"trivet/internal/storage/removal"
	"trivet/storage/storagetest"
)

// post schedules a request of orders, and returns its id.
func (f *shop) post(key string, in time.Duration, m Message) string {
	f.T.Helper()
	m.SendAt = f.Clock.Now().Add(in).Truncate(time.Minute)
	receipt, err := f.service.Post(f.T.Context(), f.orders.ID, key, m)
	f.Must(err)
	return receipt.ID
}

func (f *shop) sendAfter(d time.Duration) {
	f.Clock.Advance(d)
	f.Must(f.service.sendDue(f.T.Context()))
}

func (f *shop) wantReceipt(id, state string) {
	f.T.Helper()
	if r, err := f.service.Receipt(f.T.Context(), f.orders.ID, id); err != nil || r.State != state {
		f.T.Errorf("got %+v, %v; want %s", r, err, state)
	}
}

func TestRepeatDoesNotReviveCanceledRequest(t *testing.T) {
	f := newShop(t, "sqlite")
	id := f.post("key", time.Hour, Message{Recipient: f.cy.Address})
	f.Must(later.New(f.Store).Cancel(t.Context(), f.orders.ID, id))
	f.post("key", time.Hour, Message{Recipient: f.cy.Address})
	f.sendAfter(time.Hour)
	f.wantReceipt(id, "failed")
	f.want("")
}

func TestRequestsReturnWithTheirAccount(t *testing.T) {
	f := newShop(t, "sqlite")
	overdue := f.post("", time.Hour, Message{Recipient: f.cy.Address})
	timely := f.post("", 3*time.Hour, Message{Recipient: f.cy.Address})
	f.Must(f.RemoveAccount(t.Context(), f.orders.Address))
	f.sendAfter(2 * time.Hour)
	f.Sound()
	f.Must(storagetest.ErrorOf(removal.New(f.Engine()).Restore(t.Context(), f.orders.ID, "")))
	f.wantReceipt(timely, "pending")
	f.sendAfter(time.Hour)
	f.sendAfter(time.Hour)
	f.wantReceipt(overdue, "held")
	f.want("", f.orders.Address)

	f.Must(f.RemoveAccount(t.Context(), f.orders.Address))
	f.ExpireRemovals()
	if f.Count("SELECT count(*) FROM sqlmail_scheduled") != 0 {
		t.Error("a request outlives the removal")
	}
}

func TestErasureClearsRequests(t *testing.T) {
	f := newShop(t, "sqlite")
	dee, other := f.AddAccount("dee@example.org"), f.AddAccount("a.dee@example.org")
	alone := f.post("", time.Hour, Message{Recipient: "Secret <DEE@example.org>", List: "news"})
	f.post("", time.Hour, Message{Recipient: dee.Address, Cc: other.Address, ReplyTo: "dee@example.org (Secret, D)"})
	f.post("", time.Hour, Message{Recipient: f.cy.Address,
		Bcc: `Team: "Secret, D" <dee@example.org>, "Other; A" <a.dee@example.org>;`})
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), dee.Address, "", false)))
	if n := f.Count(`SELECT count(*) FROM sqlmail_scheduled
		WHERE replace(request, 'a.dee@', '') LIKE '%dee@%' OR request LIKE '%Secret%'`); n != 0 {
		t.Errorf("%d requests name the erased person", n)
	}
	f.sendAfter(time.Hour)
	f.wantReceipt(alone, "failed")
	f.wantNotice(f.orders, alone)
	f.want("", f.orders.Address)
	if n := len(f.AllItems(f.Inbox(other), 0)); n != 2 {
		t.Errorf("another recipient has %d messages, want 2", n)
	}
}

func TestRequestsAtLevel10(t *testing.T) {
	f := newShop(t, "sqlite")
	f.SetLevel(10)
	f.post("", time.Hour, Message{Recipient: f.cy.Address})
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), f.cy.Address, "", false)))
	if f.Count("SELECT count(*) FROM sqlmail_scheduled WHERE request LIKE '%cy@%'") != 1 {
		t.Error("an older node would not have changed the request")
	}
	f.Must(f.RemoveAccount(t.Context(), f.orders.Address))
	f.Must(storagetest.ErrorOf(removal.New(f.Engine()).Restore(t.Context(), f.orders.ID, "")))
	if f.Count("SELECT count(*) FROM sqlmail_scheduled") != 0 {
		t.Error("an older node would not have kept the request")
	}
}

func TestHeldRequestIsReleased(t *testing.T) {
	f := newShop(t, "sqlite")
	id := f.post("", time.Hour, Message{Recipient: "Smith, Cy <" + f.cy.Address + ".>"})
	f.Must(storagetest.ErrorOf(f.StandAlone(t.Context())))
	if list, err := later.New(f.Store).List(t.Context(), f.orders.ID); err != nil || len(list[0].Recipients) != 1 {
		t.Errorf("the list is %+v, %v", list, err)
	}
	if _, err := f.service.Release(t.Context(), f.chief.ID, id); err == nil {
		t.Error("another account has released it")
	}
	f.wantReceipt(id, "held")
	for _, want := range []string{"pending", "delivered", "delivered"} {
		f.Must(storagetest.ErrorOf(f.service.Release(t.Context(), f.orders.ID, id)))
		f.sendAfter(40 * time.Minute)
		f.wantReceipt(id, want)
	}
	f.want("", f.orders.Address)
}
