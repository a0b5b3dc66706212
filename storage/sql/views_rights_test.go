package sql_test

import (
	"fmt"
	"testing"

	"trivet/storage"
	"trivet/storage/sql"
	"trivet/storage/storagetest"
)

func TestNextHolderSeesNoDeliveries(t *testing.T) {
	f, alice, bob, _ := newViewFixture(t)
	ctx := t.Context()
	const ask = "SELECT (SELECT count(*) FROM delivery) + (SELECT count(*) FROM queue)"
	f.Must(f.RemoveAccount(ctx, alice.Address))

	if got := storagetest.Lines(f.MustSQL(f.AddAccount(alice.Address), sql.MailDatabase, ask)); got != "0" {
		t.Errorf("a new account sees %s rows, want 0", got)
	}

	// An account that is older than the deliveries takes the address.
	f.Must(f.RemoveAccount(ctx, alice.Address))
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(ctx, bob.Address, alice.Address)))
	if got := storagetest.Lines(f.MustSQL(bob, sql.MailDatabase,
		"SELECT id FROM delivery WHERE id IN ('first', 'trail0')")); got != "" {
		t.Errorf("a renamed account sees %s, want none", got)
	}
}

// TestSenderSeesWhomItNamed uses trails as this release writes them, and as older ones did.
func TestSenderSeesWhomItNamed(t *testing.T) {
	for _, written := range [][]string{
		{"info@example.org", "far@elsewhere.test"}, {"info@example.org"},
	} {
		f := storagetest.NewFixture(t)
		eve := f.AddAccount("eve@example.org")
		bob := f.AddAccount("bob@example.org")
		own := f.Outbound(1, "far@elsewhere.test", "home@private.test", "missing@example.org")
		own.Outbound.Recipients[1].For = "info@example.org"
		own.Trail.To = written
		own.Recipients = []int64{bob.ID}
		list := f.Outbound(2, "volunteer@private.test")
		list.Trail.For = "info@example.org"

		for _, d := range []storage.Delivery{own, list} {
			d.Outbound.Sender = eve.Address
			d.Outbound.Account = eve.ID
			d.Trail.Via = "ESMTPSA " + eve.Address
			f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), d)))
		}

		for _, r := range f.Queued(storage.QueueFilter{}) {
			f.Must(storagetest.ErrorOf(f.ChangeQueue(t.Context(), storage.QueueHold, []int64{r.ID})))
		}

		for view, want := range map[string]string{
			"delivery": "far@elsewhere.test\ninfo@example.org",
			"event":    "far@elsewhere.test",
			"queue":    "far@elsewhere.test",
		} {
			rows := f.MustSQL(eve, sql.MailDatabase, "SELECT recipient FROM "+view+" ORDER BY 1")
			if got := storagetest.Lines(rows); got != want {
				t.Errorf("%s of %v: got\n%s\nwant\n%s", view, written, got, want)
			}
		}
	}
}

func TestReadsOfAdministratorsAreAudited(t *testing.T) {
	f, alice, bob, admin := newViewFixture(t)
	audit := func(who storage.Account) string {
		f.Must(f.WriteJournal(t.Context()))
		return storagetest.Lines(f.MustSQL(who, sql.MailDatabase,
			"SELECT who, operation, subject FROM audit WHERE operation LIKE '%.read' ORDER BY 3"))
	}

	f.MustSQL(alice, sql.MailDatabase, "SELECT * FROM body")
	f.MustSQL(admin, sql.MailDatabase, "SELECT * FROM mailbox, account")
	if got := audit(admin); got != "" {
		t.Errorf("nobody has read the mail of others:\n%s", got)
	}

	const read = "admin@example.org mail.read bob@example.org"
	for _, from := range []string{"message", "body", "header", "attachment", "recipient", "thread",
		"spam_reason", "search('absent')"} {
		f.Exec("DELETE FROM journal")
		f.MustSQL(admin, sql.MailDatabase, "SELECT * FROM "+from+" WHERE account = ?", bob.Address)
		if audit(admin) != read || audit(bob) != read || audit(alice) != "" {
			t.Errorf("got %s:\n%s\nwant the read in the logs of the administrator and bob, but not of alice", from, audit(admin))
		}
	}

	for i := range 25 {
		f.MustDeliver(storagetest.RawMessage(100+i, 200), f.AddAccount(fmt.Sprint("u", i, "@example.org")))
	}

	f.Exec("DELETE FROM journal")
	f.MustSQL(admin, sql.MailDatabase, "SELECT subject FROM message")
	f.Must(f.WriteJournal(t.Context()))

	if f.Count("SELECT count(*) FROM journal") != 21 ||
		f.Count("SELECT count(*) FROM journal WHERE text = 'more than 20 accounts'") != 1 {
		t.Errorf("all accounts:\n%s\nwant 20 entries and one for the rest", audit(admin))
	}
}
