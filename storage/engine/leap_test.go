package engine_test

import (
	"bytes"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/storagetest"
)

func TestLeapAdvancesIDs(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.Must(f.RaiseLevel(t.Context(), storage.Level))
	ann := f.AddAccount("ann@example.org")
	f.QueueMail(5, "bob@example.net")

	last := int64(0)
	for i, size := range []int{1000, 3 * engine.ChunkSize, 1000} {
		f.Must(f.Engine().Leap(t.Context(), 0))
		if i == 2 {
			f.Reload()
		}

		raw := storagetest.RawMessage(i, size)
		f.MustDeliver(raw, ann)
		id := f.Count("SELECT max(id) FROM message")
		if id-last < engine.FirstID(1<<30) || !bytes.Equal(f.Body(id), raw) {
			t.Errorf("message %d has the ID %d after %d, or another body", i, id, last)
		}
		last = id
	}

	if queued := f.Queued(storage.QueueFilter{}); queued[0].State != storage.StateDue {
		t.Errorf("the queue has %+v, want it due", queued)
	}
	for _, batch := range []int{1, 100} {
		if got, want := f.Replayed(batch), f.Sound(); got.Sum != want.Sum {
			t.Errorf("in batches of %d, the state is %v, want %v", batch, got, want)
		}
	}
}

func TestSecondRestoreFromCopyAdvancesUIDsAtLevel19(t *testing.T) {
	// putBack returns the highest UID and ID that a copy assigns when it starts at some age.
	putBack := func(age time.Duration, messages int) (uid, id int64) {
		f := storagetest.NewFixture(t)
		f.SetLevel(engine.LeapLevel)
		ann := f.AddAccount("ann@example.org")
		f.Clock.Advance(age)
		f.Must(f.Engine().Leap(t.Context(), 0))

		for i := range messages {
			f.MustDeliver(storagetest.RawMessage(i, 1000), ann)
		}
		return f.Count("SELECT max(uid) FROM mailbox_message"), f.Count("SELECT max(id) FROM message")
	}

	seenUID, seenID := putBack(8*time.Hour, 5)
	if uid, id := putBack(8*time.Hour+time.Minute, 1); uid <= seenUID || id <= seenID {
		t.Errorf("the second time gives the UID %d and the ID %d; clients have seen %d and %d", uid, id, seenUID, seenID)
	}

	const restoredUID = 1 << 20
	if uid, _ := putBack(365*24*time.Hour, 1); uid >= restoredUID {
		t.Errorf("an old copy gives the UID %d, which a restore would reuse", uid)
	}
}

func TestSearchBacklogKeepsItsAgeAcrossLeaps(t *testing.T) {
	for leapsBefore := range 2 {
		f := storagetest.NewFixture(t)
		ann := f.AddAccount("ann@example.org")
		for range leapsBefore {
			f.Must(f.Engine().Leap(t.Context(), 0))
		}

		f.Clock.Advance(time.Minute)
		arrived := f.Clock.Now()
		f.MustDeliver(storagetest.RawMessage(1, 1000), ann)
		f.Clock.Advance(time.Minute)
		f.Must(f.Engine().Leap(t.Context(), 0))

		status, err := f.SearchStatus(t.Context())
		f.Must(err)
		if status.Waiting != 1 || status.Since.Sub(arrived).Abs() > time.Second {
			t.Errorf("after %d earlier leaps, %d messages wait since %v, want 1 since %v",
				leapsBefore, status.Waiting, status.Since, arrived)
		}
	}
}

func TestFirstLeapIsMadeOnce(t *testing.T) {
	f := storagetest.NewFixture(t)
	hasLeapt := func() bool {
		leapt, err := f.Engine().HasLeapt(t.Context())
		f.Must(err)
		return leapt
	}
	const idGap = "SELECT CAST(value AS INTEGER) FROM setting WHERE name = 'cluster.id-gap'"

	before := hasLeapt()
	f.Must(f.Engine().FirstLeap(t.Context(), 0))
	if after := hasLeapt(); before || !after {
		t.Errorf("HasLeapt is %t before the leap and %t after it", before, after)
	}

	first := f.Count(idGap)
	f.Must(f.Engine().FirstLeap(t.Context(), 0))
	if second := f.Count(idGap); first == 0 || second != first {
		t.Errorf("the gap of IDs is %d after one call and %d after two, want one leap", first, second)
	}
}
