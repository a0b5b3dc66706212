package sqlmail

import (
	"fmt"
	"slices"
	"strings"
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

func (f *shop) wantNotice(to storage.Account, about string) {
	f.T.Helper()
	if all := fmt.Sprint(f.notices); len(f.notices) != 1 || !strings.Contains(all, to.Address+": ") || !strings.Contains(all, about) {
		f.T.Errorf("want one notice to %s about %s, got %s", to.Address, about, all)
	}
}

func TestFailedRowIsReportedAndRetried(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		f.sql("ALTER TABLE mail_outbox DROP CONSTRAINT sender_is_permitted")
		f.insert(f.ann.Address, f.ann.Address, f.cy.Address)
		f.want("failed failed failed")
		f.wantTrouble(true)
		f.wantNotice(f.ann, "not a permitted sender")
		if status, err := f.service.Status(t.Context(), f.ann, "shop"); status.Failed != 3 || len(status.Failures) != 3 {
			f.T.Errorf("the status is %+v, %v", status, err)
		}
		f.sql("UPDATE mail_outbox SET sender = NULL, state = 'pending' WHERE id = 1")
		f.want("delivered failed failed", f.orders.Address)
		f.connect(Send, f.ann.Address)
		f.Must(f.service.Retry(t.Context(), f.ann, "shop", 0))
		f.want("delivered failed failed", f.orders.Address)
		f.Must(f.service.RetryRows(t.Context(), f.ann, "shop"))
		f.want("delivered delivered failed", f.orders.Address, f.ann.Address)
		f.sql("DELETE FROM mail_outbox WHERE state = 'failed'")
		f.wantTrouble(false)
	})
}

func TestStateNeverGoesBack(t *testing.T) {
	inEachDialect(t, func(f *shop) {
		f.insert("")
		token := text(f.sql("SELECT token FROM mail_outbox")[0][0])
		states := []string{"failed", "queued", "deferred", "delivered", "bounced", "complained"}
		for i, newest := range states {
			for _, written := range slices.Backward(states[:i+1]) { // as by former leaders
				update := resultUpdate([]state.Sent{{Token: token, Results: []state.Result{{State: written}}}})
				f.sql(update.SQL, update.Args...)
				f.wantColumn("SELECT state FROM mail_outbox", newest)
			}
		}
	})
}

func TestListsComeLastAndLeaveRoom(t *testing.T) {
	const sent = "SELECT count(*) FROM mail_outbox WHERE state = 'delivered' GROUP BY list ORDER BY list"
	for _, limit := range []storage.SubmissionLimit{{Messages: 10}, {Recipients: 10}} {
		f := newShop(t, "sqlite")
		f.Must(f.SetSubmissionLimit(t.Context(), f.orders.Address, limit))
		f.sql(insertWith("list", slices.Repeat([]string{"'News'"}, 150)...))
		f.run()
		f.wantColumn(sent, "8")
		_, err := f.service.Post(t.Context(), f.orders.ID, "", Message{Recipient: f.cy.Address, List: "News"})
		if storage.KindOf(err) != storage.KindLimited {
			t.Errorf("a request with a list: %v", err)
		}
		f.post("", time.Minute, Message{Recipient: f.cy.Address, List: "News"})
		reset := f.post("", 2*time.Minute, Message{Recipient: f.cy.Address})
		f.sendAfter(2 * time.Minute)
		f.wantReceipt(reset, "delivered")
		f.insert("", "", "", "", "", "")
		f.run()
		f.wantColumn(sent, "1 8")
		f.Clock.Advance(time.Hour)
		f.run("bulk", "write back")
		f.wantColumn(sent, "6 11")
	}
}
