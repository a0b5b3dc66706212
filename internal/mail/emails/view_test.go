package emails

import (
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// 8620 5.3: ifInState holds when the change is applied, as do rights and the rest of a plan.
func TestEditsOnOldViews(t *testing.T) {
	f := newFixture(t)
	id, all := f.add("INBOX", 1), []storage.Range{{First: 1, Last: 9}}
	f.share("INBOX", storage.RightsAll)
	only := Update{id, func(e *Email) (Labels, error) { return Labels{e.Mailboxes(), []string{"x"}}, nil }}

	old := f.view(f.ann)
	f.add("Junk", 2)
	f.want("ifInState", old.Edit(Emails, true).Update(f.ctx, only)[0], ErrStateMismatch)
	deletion := &MailboxEdit{Op: DeleteMailbox, ID: f.box("Junk").ID}
	old.Edit(Mailboxes, false).EditMailboxes(f.ctx, []*MailboxEdit{deletion})
	f.want("a mailbox that was empty", deletion.Err, ErrHasEmail)
	f.want("a duplicate", storagetest.ErrorOf(old.Edit(Emails, false).
		Add(f.ctx, f.message(2), Labels{Mailboxes: []int64{f.box("Sent").ID}}, time.Now())), ErrExists)

	old = f.view(f.bob)
	f.share("INBOX", "lr")
	f.want("a withdrawn right", old.Edit(Emails, false).Update(f.ctx, only)[0], ErrDenied)

	ed := f.view(f.ann).Edit(Emails, false)
	f.flag("INBOX", 1, storage.FlagSeen)
	f.Must(ed.Update(f.ctx, only)[0])
	f.want("replaced keywords", ed.View.Email(id).Keywords(), []string{"x"})
	must(f.Move(f.ctx, f.box("INBOX").ID, all, f.box("Sent").ID))
	f.Must(ed.Update(f.ctx, Update{ID: id})[0])
	f.want("deleted after a move", f.box("Sent").Messages, 0)
	before, _ := ed.States()
	f.want("the old state, with another's change between", before, "")
}

// 8621 1.5: the EmailDelivery state changes with new emails only.
func TestDeliveryState(t *testing.T) {
	f := newFixture(t)
	f.share("Archive", "lr")
	state := func(user int64) string { return must(f.views.State(f.ctx, user, f.ann, Deliveries)) }
	first, bobs := state(f.ann), state(f.bob)
	f.add("INBOX", 1)
	second := state(f.ann)
	f.want("changed for ann, and for bob", []bool{second != first, state(f.bob) != bobs}, "[true false]")
	f.flag("INBOX", 1, storage.FlagSeen)
	must(f.Move(f.ctx, f.box("INBOX").ID, []storage.Range{{First: 1, Last: 1}}, f.box("Archive").ID))
	f.want("after a move", []bool{state(f.ann) != second, state(f.bob) != bobs}, "[false true]")
}

func TestEviction(t *testing.T) {
	f := newFixture(t)
	f.share("INBOX", "lr")
	f.views.limit = 1
	since := f.view(f.ann).State(Emails)
	f.add("INBOX", 1)
	f.view(f.bob)
	f.want("views", len(f.views.slots), 1)
	f.want("changes", len(must(f.view(f.ann).Changes(f.ctx, Emails, since, 9)).Objects), 1)
}

// TestSyncDoesNotGrow counts allocations, of which each row read makes several, and the candidates
// scanned. TestCostDoesNotGrow in storage/engine counts the steps of the SQL.
func TestSyncDoesNotGrow(t *testing.T) {
	cost := func(size int) float64 {
		f := newFixture(t)
		inbox, n := f.box("INBOX").ID, 0
		f.Exec(`WITH RECURSIVE n(i) AS (SELECT 1000 UNION ALL SELECT i + 1 FROM n LIMIT ?)
			INSERT INTO mailbox_message SELECT ?, i, i, 0, '', 1, 1, i, 0, 0, CAST(printf('a%012d', i) AS BLOB) FROM n`,
			size, inbox)
		v := f.view(f.ann)
		return testing.AllocsPerRun(10, func() {
			since := v.State(Emails)
			n += 4
			f.add("INBOX", n) // at the far end of the list
			v = f.view(f.ann)
			for of := range Deliveries {
				f.want("changes", len(must(v.Changes(f.ctx, of, since, 9)).Objects), 1)
			}
			r := must(v.Query(f.ctx, Query{Condition: All(v.InMailbox(inbox)), Collapse: true}))
			_, added, err := r.Changes(f.ctx, since, 0)
			f.Must(err)
			f.want("index and total", []int{added[0].Index, must(r.Total(f.ctx))}, []int{size, size + n/4})
			f.want("scanned", r.scanned, 0)
		})
	}
	if small, large := cost(100), cost(10_000); large > small+5000 {
		t.Errorf("a sync allocates %.0f times among 100 emails, and %.0f times among 10,000", small, large)
	}
}
