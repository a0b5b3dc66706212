package spam_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"trivet/storage"
	"trivet/storage/spam"
	"trivet/storage/storagetest"
)

// What somebody teaches of a message counts for its author, if that is proven, and within the
// account's share.
func TestLessonsCountForReputation(t *testing.T) {
	f := storagetest.NewFixture(t)
	a := f.AddAccount("alice@example.org")
	raw := func(n int) []byte {
		return fmt.Appendf(nil, "From: Bea <Bea@mail.example.net>\r\nSubject: %d\r\n\r\nx\r\n", n)
	}
	action := "accept"
	teach := func(n int, proven, charged, unwanted bool) string {
		t.Helper()
		d := storage.Delivery{Content: f.Content(raw(n)),
			Transaction: sha256.Sum256([]byte{byte(n)}), Recipients: []int64{a.ID},
			Received: f.Clock.Now(), Trail: &storage.Trail{}}
		d.Verdicts = []spam.SpamVerdict{{Account: a.ID, Points: -1, Action: action,
			Reasons: []spam.SpamReason{{Name: "spf.none", Points: 1, Text: "x"}}}}
		if proven {
			d.Verdicts[0].Reasons = append(d.Verdicts[0].Reasons,
				spam.SpamReason{Name: spam.ReasonProven, Points: -1,
					Text: "it is from example.net"})
		}
		_, err := f.Deliver(t.Context(), d)
		f.Must(err)
		hash := sha256.Sum256(raw(n))
		f.Must(
			f.Train(t.Context(),
				spam.Training{
					Labels: []spam.LearnedItem{{Account: a.ID, Hash: hash[:spam.SpamHashSize],
						Unwanted: unwanted, Shared: charged, Charged: charged}}}))
		list, err := f.ListReputations(t.Context(), "", 10)
		f.Must(err)
		text := ""
		for _, r := range list {
			text += fmt.Sprintf("%s %s %.0f/%.0f ", r.Kind, r.Name, r.Wanted, r.Unwanted)
		}
		return text
	}
	for _, step := range []struct {
		proven, charged, unwanted bool
		want                      string
	}{
		{false, true, true, ""}, {true, false, true, ""},
		{true, true, true, "address bea@mail.example.net 0/1 domain example.net 0/1 "},
		{true, true, true, "address bea@mail.example.net 0/2 domain example.net 0/2 "},
		{true, true, false, "address bea@mail.example.net 1/1 domain example.net 1/1 "},
	} {
		if got := teach(int(f.Machine().Applied()%200), step.proven, step.charged,
			step.unwanted); got != step.want {
			t.Errorf("%+v: %s", step, got)
		}
	}
	action = "junk"
	if got := teach(201, true, true, true); got != "address bea@mail.example.net 1/1 domain example.net 1/1 " {
		t.Error("a lesson that repeats the verdict:", got)
	}
	if sum := f.Sound(); f.Replayed(3).Sum != sum.Sum {
		t.Error("a replay differs")
	}
}
