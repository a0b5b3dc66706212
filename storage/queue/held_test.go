package queue_test

import (
	"testing"
	"time"

	"trivet/internal/mail/held"
	"trivet/storage/engine"
	"trivet/storage/queue"
	"trivet/storage/storagetest"
)

// holdCopy delivers the nth message, whose only copy is held.
func holdCopy(f *storagetest.Fixture, n int, spare bool) error {
	d := f.Outbound(n, "ann@far.example")
	d.Outbound.Recipients[0].Hold = held.Hold{For: "ann@example.org", Spare: spare}
	return storagetest.ErrorOf(f.Deliver(f.T.Context(), d))
}

func TestOnlySpareHeldCopiesAreDropped(t *testing.T) {
	f := storagetest.NewFixture(t)
	expect := func(when string, want int) {
		if got, err := f.HeldCopies(t.Context(), held.Filter{Within: "example.org"}); len(got) != want || err != nil {
			t.Errorf("%s: %d copies, %v; want %d", when, len(got), err, want)
		}
	}
	f.Must(holdCopy(f, 1, false))
	f.Must(holdCopy(f, 2, true))
	f.Exec("UPDATE held_copy SET size = ?", held.MaxBytes)

	if err := holdCopy(f, 3, false); engine.KindOf(err) != engine.KindOverQuota {
		t.Errorf("an only copy beyond the limit gave %v, want over quota", err)
	}
	f.Must(holdCopy(f, 4, true))
	expect("at the limit", 2)

	f.Clock.Advance(held.SpareTime + time.Hour)
	f.Must(f.Housekeep(t.Context()))
	expect("after a month", 1)

	if got, err := f.HeldCopies(t.Context(), held.Filter{Within: "ample.org far.example"}); len(got) > 0 || err != nil {
		t.Errorf("other domains see %+v, %v; want nothing", got, err)
	}
	f.Sound()
}

func heldCopies(f *storagetest.Fixture) []held.Copy {
	all, err := f.HeldCopies(f.T.Context(), held.Filter{})
	f.Must(err)
	return all
}

func TestCopyThatOutlastsItsTraceIsReleasedIntoCustody(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.Must(holdCopy(f, 1, false))
	f.Clock.Advance(queue.TrailAge + time.Hour)
	f.Must(f.Housekeep(t.Context()))

	f.Must(f.ReleaseHeld(t.Context(), heldCopies(f)[0], nil))

	m, err := f.QueueMessage(t.Context(), f.Queued(queue.QueueFilter{})[0].QueueID)
	if err != nil || m.Custody.Trace != "t1" || m.Custody.For != "ann@example.org" {
		t.Errorf("the custody is %+v, %v; want the trace t1, for ann", m.Custody, err)
	}
	f.Sound()
}

func TestHeldCopyFollowsRenamingAndErasure(t *testing.T) {
	const renamed = "anna@example.org"
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(holdCopy(f, 1, false))

	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), ann.Address, renamed)))
	if got := heldCopies(f); len(got) != 1 || got[0].For != renamed {
		t.Errorf("after renaming: got %+v, want a copy for %s", got, renamed)
	}

	f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), renamed, "", false)))
	if got := heldCopies(f); len(got) > 0 {
		t.Errorf("after erasure: got %+v, want nothing", got)
	}
	f.Sound()
}

func TestFullRoomKeepsJunkFromNoMailbox(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.Must(holdCopy(f, 1, false))
	f.Exec("UPDATE held_copy SET size = ?", held.MaxBytes)

	d := f.Outbound(2, "ann@far.example")
	d.Recipients = []int64{f.AddAccount("bob@example.org").ID}
	d.Outbound.Recipients[0].Hold = held.Hold{For: "ann@example.org", Stored: true}
	f.Must(storagetest.ErrorOf(f.Deliver(t.Context(), d)))

	if got := heldCopies(f); len(got) != 2 || !got[0].Spare || got[1].Spare {
		t.Errorf("got %+v, want a spare copy beside the first", got)
	}
}
