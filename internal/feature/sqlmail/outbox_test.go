package sqlmail

import (
	"testing"
	"time"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestRowIsSentOnce(t *testing.T) {
	f := newShop(t, "postgresql")
	f.insert("")
	f.run("send")
	f.run("send") // as after a failover before the result is written back
	f.want("delivered", f.orders.Address)
	f.Clock.Advance(2 * state.Retention)
	f.run("prune")
	f.sql("UPDATE mail_outbox SET state = 'pending'")
	f.want("delivered", f.orders.Address)
}

func TestRowWaitsForItsTimeAndItsAccount(t *testing.T) {
	f := newShop(t, "sqlite")
	f.insert("")
	f.sql("UPDATE mail_outbox SET send_at = ?", f.Clock.Now().Add(time.Hour).Unix())
	f.want("pending")
	f.Clock.Advance(time.Hour)
	f.Must(f.SetDisabled(t.Context(), f.orders.Address, true))
	f.want("pending")
	f.Must(f.SetDisabled(t.Context(), f.orders.Address, false))
	f.want("delivered", f.orders.Address)
}

func TestGrantsDecideWithoutTheConstraint(t *testing.T) {
	f := newShop(t, "postgresql")
	f.sql("ALTER TABLE mail_outbox DROP CONSTRAINT sender_is_permitted")
	f.insert(f.ann.Address, f.chief.Address)
	f.want("failed delivered", f.chief.Address)
}

func TestOwnersConnectOnlyTheirOwnAddresses(t *testing.T) {
	f := newShop(t, "sqlite")
	f.Must(storagetest.ErrorOf(f.GrantDatabase(t.Context(), "shop", f.cy.Address, "write")))
	for _, role := range []Role{Send, Receive} {
		connect := func(actor storage.Account, address string) error {
			return f.service.Connect(t.Context(), actor, "shop", role, []string{address})
		}
		if err := connect(f.ann, f.cy.Address); storage.KindOf(err) != storage.KindDenied {
			t.Errorf("%s with another's address: %v", role, err)
		}
		if err := connect(f.cy, f.cy.Address); storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("%s in another's database: %v", role, err)
		}
		f.Must(connect(f.ann, f.ann.Address))
	}
}

func TestSuppressionHoldsForOneSender(t *testing.T) {
	f := newShop(t, "sqlite")
	f.Must(f.service.SetSuppressed(t.Context(),
		Suppression{Account: f.orders.ID, Address: "Cy@Customer.example", Reason: "bounce"}, true))
	f.insert("", f.chief.Address)
	f.want("suppressed delivered", f.chief.Address)
}

func TestRestoredServerHoldsPendingRows(t *testing.T) {
	f := newShop(t, "sqlite")
	f.insert("")
	f.Must(storagetest.ErrorOf(f.StandAlone(t.Context())))
	f.want("pending")
	f.connect(Send, f.orders.Address)
	f.insert("")
	f.want("held delivered", f.orders.Address)
}
