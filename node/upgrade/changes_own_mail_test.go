package upgrade

import (
	"crypto/sha256"
	"slices"
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesRulesThatForwardMore(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.Must(f.SetFilters(ctx, ann.ID, []storage.Filter{{Subject: "Enquiry", Forward: "owner@far.example", Discard: true}}))
	f.Must(f.SetFilters(ctx, bob.ID, []storage.Filter{{Subject: "Enquiry", Flag: true}}))

	for level, want := range map[int][]string{18: {"automatic replies: ann@example.org (to owner@far.example); ask"}, 19: nil} {
		if got, err := tryStored(ctx, f.Store, level); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, want)
		}
	}
}

func TestTrialNamesNodesWithSendmail(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	for node, via := range map[string]string{"mx1": "sendmail", "mx2": "ESMTP"} {
		_, err := f.Store.Deliver(ctx, storage.Delivery{Transaction: sha256.Sum256([]byte(node)), Content: f.Content([]byte("Subject: x\r\n\r\n")),
			Received: f.Clock.Now(), Recipients: []int64{ann.ID}, Trail: &storage.Trail{ID: node, Node: node, Via: via}})
		f.Must(err)
	}

	for level, want := range map[int][]string{18: {"programs use sendmail on: mx1; if it exits with 67"}, 19: nil} {
		if got, err := tryStored(ctx, f.Store, level); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, want)
		}
	}
}
