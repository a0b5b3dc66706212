package imported_test

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"trivet/internal/feature/imported"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// items returns n items, of which the first has a given number.
func items(first, n int) (all []imported.Item) {
	for i := range n {
		all = append(all, imported.Item{Digest: imported.Sum(fmt.Append(nil, first+i)), Copies: 1})
	}
	return all
}

func TestAccountLearnsNothingOfAnother(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	text, item := storagetest.RawMessage(1, 500), items(0, 1)
	f.MustDeliver(text, ann)
	f.Must(f.Imported.Record(t.Context(), ann.ID, item))

	for account, want := range map[int64]imported.Answer{ann.ID: {Recorded: 1, Present: 1}, bob.ID: {}} {
		got, err := f.Imported.Ask(t.Context(), account, []imported.Question{{Digest: item[0].Digest, Hash: sha256.Sum256(text)}})
		f.Must(err)
		if got[0] != want {
			t.Errorf("account %d: got %+v, want %+v", account, got[0], want)
		}
	}
}

func TestQuotaLimitsTheRecord(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(f.Imported.Record(t.Context(), ann.ID, items(0, 1)))
	f.Exec("UPDATE imported_count SET items = 199999")
	f.Must(f.SetQuota(t.Context(), ann.Address, 200_000*256, 0))

	f.Must(f.Imported.Record(t.Context(), ann.ID, items(1, 1)))
	if err := f.Imported.Record(t.Context(), ann.ID, items(2, 1)); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("an item beyond the limit: got %v", err)
	}

	f.Must(f.SetQuota(t.Context(), ann.Address, 1000, 0))
	f.Must(f.Imported.Record(t.Context(), ann.ID, items(0, 2))) // nothing new
}
