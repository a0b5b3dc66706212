package antispam

import (
	"testing"
	"time"

	"trivet/node/clock"
	"trivet/node/nodetest"
	"trivet/storage"
)

func TestSenderRecordsExpireOnlyByATrustedClock(t *testing.T) {
	t.Parallel()
	r, ctx := nodetest.Replica(t), t.Context()
	s := &Senders{Store: r.Store, service: &Service{Replica: r}}
	old := storage.GreylistContact{At: time.Now().AddDate(-1, 0, 0)}
	old.Network, old.Recipient = "192.0.2.0/24", "admin@example.org"
	if err := r.Store.NoteContacts(ctx, []storage.GreylistContact{old}); err != nil {
		t.Fatal(err)
	}
	for _, years := range []int{2, -2, 0} {
		r.Gate.Clock.Trust(time.Now().AddDate(-years, 0, 0))
		s.prune(ctx, r.Now())
		if left, err := r.Store.Greylist(ctx, 1); err != nil || (len(left) == 0) != (years == 0) {
			t.Errorf("after a jump of %d years: %v, %v", years, left, err)
		}
	}
}

func TestDigestsContinueAfterAClockAhead(t *testing.T) {
	t.Parallel()
	now := time.Now()
	today := now.Unix() / clock.SecondsOfDay
	for recorded, want := range map[int64]int64{today - 1: today - 1, today + 1: today + 1, today + 700: 0} {
		if got := lastDigest(storage.SpamChoice{Digested: recorded}, now); got != want {
			t.Errorf("day %d counts as %d", recorded, got)
		}
	}
}
