package queue_test

import (
	"slices"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestRecipientsThatACopyHoldsTwiceStayInherited(t *testing.T) {
	f := storagetest.NewFixture(t)
	f.QueueMail(1, "ann@example.net", "bob@example.net")
	queued := f.Queued(storage.QueueFilter{})
	ann, bob := queued[0].ID, queued[1].ID
	f.Must(f.Gate.NoteCopy(t.Context(), f.Clock.Now().Add(time.Hour)))

	hold := func(when string, want ...int64) {
		t.Helper()
		_, err := f.HoldInherited(t.Context(), []int64{ann, bob})
		f.Must(err)

		got, err := f.InheritedRecipients(t.Context())
		f.Must(err)
		if !slices.Equal(got, want) {
			t.Errorf("%s: %v are inherited, want %v", when, got, want)
		}
	}

	hold("at first", ann, bob)
	hold("when another node holds them too", ann, bob)

	_, err := f.ChangeQueue(t.Context(), storage.QueueHold, []int64{ann})
	f.Must(err)
	hold("after a hold by hand", bob)

	_, err = f.ChangeQueue(t.Context(), storage.QueueRetry, []int64{bob})
	f.Must(err)
	hold("when the hold comes after the release", bob)
}
