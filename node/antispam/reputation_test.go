package antispam

import (
	"testing"

	"trivet/node/metrics"
	"trivet/node/replica"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// A new leader may propose lessons that the former one has learned meanwhile. Then it must count nothing.
func TestRefusedTrainingCountsNoReputation(t *testing.T) {
	t.Parallel()
	f := storagetest.NewFixture(t)
	ctx, ann := t.Context(), f.AddAccount("ann@example.org")
	s := &Service{Replica: &replica.Replica{Store: f.Store}, metrics: &metrics.Metrics{}}
	s.Senders = newSpamSenders(s)

	f.Must(storagetest.ErrorOf(f.Deliver(ctx, storage.Delivery{Recipients: []int64{ann.ID},
		Content:  f.Content([]byte("Received: from a ([192.0.2.1]) by b with ESMTP id 1\r\n\r\n")),
		Verdicts: []storage.SpamVerdict{{Account: ann.ID, Points: 1, Action: "accept"}}})))
	f.TeachSpam(f.Inbox(ann), 1)
	lessons, err := f.Lessons(ctx, 1)
	f.Must(err)

	const learnedAlready = 1
	labels := []spam.Label{{Account: ann.ID, Hash: lessons[0].Hash, Unwanted: true, Charged: true}}
	for _, done := range [][]int64{{learnedAlready, lessons[0].ID}, {lessons[0].ID}} {
		f.Must(reputeLedger{ledger{f.Store}, s}.Train(ctx, spam.Training{Done: done, Labels: labels}))
	}
	s.Senders.flush(ctx)

	if got, err := f.ListReputations(ctx, "192.0.2", 1); len(got) != 1 || got[0].Unwanted != 1 {
		t.Errorf("the reputations are %+v, %v; want one unwanted message", got, err)
	}
}
