package antispam

import (
	"testing"

	"trivet/node/replica"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestWhichLessonsTrainWeights(t *testing.T) {
	t.Parallel()
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	verdict := storage.SpamVerdict{Account: ann.ID, Action: "accept",
		Reasons: []storage.SpamReason{{Name: "sign.lure", Points: 1.6}}}
	_, err := f.Deliver(t.Context(), storage.Delivery{Transaction: [32]byte{1}, Received: f.Clock.Now(),
		Content: f.Content([]byte("Subject: a\r\n\r\n")), Recipients: []int64{ann.ID},
		Verdicts: []storage.SpamVerdict{verdict}})
	f.Must(err)
	inbox, err := f.Mailbox(t.Context(), ann.ID, storage.Inbox)
	f.Must(err)
	f.TeachSpam(inbox, 1)
	lessons, err := f.Lessons(t.Context(), 1)
	f.Must(err)

	for _, test := range []struct {
		source   storage.LessonSource
		unwanted bool
		want     int
	}{
		{storage.LessonMoved, true, 1},
		{storage.LessonKept, false, 1},
		{storage.LessonKeyword, true, 1},
		{storage.LessonKeyword, false, 0},
		{storage.LessonDeleted, true, 0},
	} {
		s := &Service{Replica: &replica.Replica{Store: f.Store}}
		lessons[0].Source = test.source
		lessons[0].Unwanted = test.unwanted
		if got := s.reasonsToWeigh(t.Context(), lessons[0]); len(got) != test.want {
			t.Errorf("%+v: %v", test, got)
		}
	}
}
