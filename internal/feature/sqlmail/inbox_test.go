package sqlmail

import (
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

const subjects = "SELECT subject FROM mail_inbox ORDER BY id"

func (f *shop) receive(to storage.Account, subject string, junk bool) {
	raw := "From: cy@customer.example\r\nAuto-Submitted: auto-replied\r\nSubject: " + subject + "\r\n\r\n"
	f.Must(storagetest.ErrorOf(f.Deliver(f.T.Context(), storage.Delivery{Content: f.Content([]byte(raw)), Junk: junk,
		Transaction: [32]byte{byte(len(f.Log.Entries))}, Recipients: []int64{to.ID}, Received: f.Clock.Now(),
		Trail: &storage.Trail{Sender: f.cy.Address}})))
}

func TestInboxTakesItsOwnMailOnce(t *testing.T) {
	f := newShop(t, "postgresql")
	f.connect(Receive, f.orders.Address)
	f.receive(f.orders, "spam", true)
	f.receive(f.chief, "private", false)
	f.receive(f.orders, "order", false)

	// A leader inserts the row and stalls before it settles the arrival; later it tries again.
	ctx, stalled := t.Context(), pass{worker: f.worker}
	link, err := f.SQLMail.Link(ctx, f.worker.database)
	f.Must(err)
	db, err := stalled.open(ctx, link, retryAfter)
	f.Must(err)
	defer db.Close()
	c, err := db.cursor(ctx)
	f.Must(err)
	arrival, err := f.SQLMail.NextArrival(ctx, link.Database, 0)
	f.Must(err)
	f.Must(stalled.store(ctx, db, c, arrival))
	f.run()
	f.wantColumn(subjects, "order")
	f.sql("DELETE FROM mail_inbox")
	if stalled.store(ctx, db, c, arrival) == nil {
		t.Error("the former leader has stored the message again")
	}
}

func TestRefusedMessageWaitsForRetry(t *testing.T) {
	f := newShop(t, "postgresql")
	f.connect(Receive, f.orders.Address)
	f.sql("ALTER TABLE mail_inbox ADD CONSTRAINT picky CHECK (subject <> 'first')")
	f.receive(f.orders, "first", false)
	f.receive(f.orders, "second", false)
	f.wantTrouble(true)
	f.sql("ALTER TABLE mail_inbox DROP CONSTRAINT picky")
	f.Must(f.service.Retry(t.Context(), f.ann, "shop", 0))
	f.wantTrouble(false)
	f.wantColumn(subjects, "second first")
}

func TestPersonalInboxEndsWithOwnership(t *testing.T) {
	f := newShop(t, "sqlite")
	f.Must(storagetest.ErrorOf(f.GrantDatabase(t.Context(), "shop", f.chief.Address, "own")))
	f.Must(f.service.Connect(t.Context(), f.chief, "shop", Receive, []string{f.chief.Address}))
	f.receive(f.chief, "shared", false)
	f.Must(storagetest.ErrorOf(f.GrantDatabase(t.Context(), "shop", f.chief.Address, "write")))
	f.receive(f.chief, "private", false)
	f.run()
	f.wantColumn(subjects, "shared")
}

func TestAnswersToARobotAreHeld(t *testing.T) {
	f := newShop(t, "sqlite")
	f.connect(Receive, f.orders.Address)
	f.sql(`CREATE TRIGGER answer AFTER INSERT ON mail_inbox BEGIN
		INSERT INTO mail_outbox (recipient, subject, text) VALUES (new.sender, 'Thanks', ''); END`)
	for range maxAutomatic + 1 {
		f.receive(f.orders, "away", false)
	}
	f.run("receive")
	f.wantColumn("SELECT state FROM mail_outbox ORDER BY id", "pending pending pending held")
}
