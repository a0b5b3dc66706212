package state_test

import (
	"testing"

	"trivet/internal/feature/sqlmail/state"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// A stalled former leader sends nothing twice, even after the ledger has forgotten the row.
func TestLedgerRefusesStaleWorkers(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	a := f.AddAccount("ann@example.org")
	d, err := f.CreateDatabase(ctx, "shop", a.Address, 0)
	f.Must(err)
	f.Must(f.SQLMail.Grant(ctx, d.ID, state.Send, []state.Grant{{Account: a.ID, Address: a.Address}}))
	link, err := f.SQLMail.Link(ctx, d.ID)
	f.Must(err)
	send := func(n int) error {
		return f.SQLMail.Send(ctx, link, []state.Sent{{Token: "row", Account: a.ID,
			Deliveries: []storage.Delivery{f.Outbound(n, "bob@example.net")}}})
	}
	f.Must(send(1))
	if err := send(2); storage.KindOf(err) != storage.KindExists {
		t.Errorf("a known row: %v", err)
	}
	f.Must(f.SQLMail.Forget(ctx, d.ID, []string{"row"}))
	if err := send(3); storage.KindOf(err) != storage.KindUnavailable {
		t.Errorf("a forgotten row: %v", err)
	}
	if n := f.Count("SELECT count(*) FROM queue_message"); n != 1 {
		t.Errorf("%d messages are queued", n)
	}
	f.Sound()
}

func TestPurgeLeavesNothing(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	a := f.AddAccount("ann@example.org")
	const purged = 7
	f.Must(f.SQLMail.Grant(ctx, purged, state.Receive, []state.Grant{{Account: a.ID, Address: a.Address}}))
	d := f.Outbound(1, "bob@example.net")
	d.Recipients = []int64{a.ID}
	f.Must(storagetest.ErrorOf(f.Deliver(ctx, d)))
	for _, want := range []int64{2, 0} {
		if n := f.Count("SELECT (SELECT count(*) FROM sqlmail_arrival) + count(*) FROM sqlmail_grant"); n != want {
			t.Errorf("%d rows, want %d", n, want)
		}
		f.Sound()
		f.Must(f.Housekeep(ctx))
	}
}

func TestErasureKeepsTheResultsOfOthers(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, shop := f.AddAccount("ann@example.org"), f.AddAccount("shop@example.org")
	var results []state.Result
	for _, address := range []string{ann.Address, "jo" + ann.Address} {
		results = append(results, state.Result{Address: address, State: state.Bounced, Reply: "550 " + address})
	}
	f.Must(f.SQLMail.Send(ctx, state.Link{}, []state.Sent{{Token: "a", Account: shop.ID, Results: results}}))
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(ctx, ann.Address, "", false)))
	if f.Count("SELECT count(*) FROM sqlmail_result") != 1 ||
		f.Count("SELECT count(*) FROM sqlmail_result WHERE address LIKE 'jo%' AND state = 'bounced'") != 1 {
		t.Error("the results should be exactly the other recipient's")
	}
}
