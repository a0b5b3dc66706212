package sender

import (
	"context"
	"slices"
	"strings"
	"testing"

	"trivet/spam"
	"trivet/storage"
	"trivet/storage/storagetest"
)

type countingStore struct {
	*storage.Store
	reads int
}

func (s *countingStore) KnownSenders(
	ctx context.Context, account int64, how storage.SenderKnown, limit int,
) ([]storage.KnownSender, error) {
	s.reads++
	return s.Store.KnownSenders(ctx, account, how, limit)
}

func TestContactsAreReadWhenTheyChange(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann, store := f.AddAccount("ann@example.org").ID, &countingStore{Store: f.Store}
	a := &Acquaintance{Host: host(DefaultSettings()), Store: store}
	expect := func(account int64, warned bool, reads int) {
		t.Helper()
		m := mailFrom(t, "bea@fr1ends.example", "", "")
		reasons, err := a.CheckFor(t.Context(), m, spam.Recipient{Account: account})
		f.Must(err)
		if strings.Contains(namesOf(reasons), "look-alike") != warned || store.reads != reads {
			t.Errorf("%v after %d reads", reasons, store.reads)
		}
	}
	remember := func(address string, how storage.SenderKnown) {
		f.Must(f.RememberSenders(t.Context(),
			[]storage.KnownSender{{Account: ann, Address: address, How: how}}))
	}
	expect(ann, false, 1)
	remember("bea@friends.example", storage.SenderWritten)
	expect(ann, true, 2)
	remember("news@shop.example", storage.SenderSeen)
	expect(ann, true, 2)
	expect(ann+cachedAccounts, false, 3) // another account at the same place
}

func TestAccountsDoNotEvictEachOthersContacts(t *testing.T) {
	f := storagetest.NewFixture(t)
	accounts := []int64{f.AddAccount("ann@example.org").ID, f.AddAccount("bob@example.org").ID}
	store := &countingStore{Store: f.Store}
	a := &Acquaintance{Host: host(DefaultSettings()), Store: store}
	for _, account := range slices.Repeat(accounts, 3) {
		m := mailFrom(t, "bea@friends.example", "", "")
		f.Must(storagetest.ErrorOf(a.CheckFor(t.Context(), m, spam.Recipient{Account: account})))
	}
	if store.reads != len(accounts) {
		t.Errorf("%d reads for %d accounts", store.reads, len(accounts))
	}
}
