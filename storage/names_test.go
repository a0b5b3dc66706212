package storage_test

import (
	"net/netip"
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestNamesHaveNoControlCharacters(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	for kind, set := range map[string]func(name string) error{
		"account": func(name string) error {
			return storagetest.ErrorOf(f.CreateAccount(ctx,
				storage.NewAccount{Address: "bob@example.org", Name: name}))
		},
		"provisioned account": func(name string) error {
			return f.People.Provision(ctx, storage.AccountChange{Address: ann.Address, Name: &name})
		},
		"address": func(name string) error {
			return storagetest.ErrorOf(f.CreateAlias(ctx, name+"@example.org", []string{ann.Address}))
		},
		"group": func(name string) error {
			return f.CreateGroup(ctx,
				storage.Group{Address: "all@example.org", Owner: ann.Address, Name: name})
		},
		"app password": func(name string) error {
			return f.AddAppPassword(ctx, ann.Address, name, "", storage.Verifier{
				Salt: []byte{1}, StoredKey: []byte{1}, ServerKey: []byte{1}})
		},
		"token": func(name string) error {
			return storagetest.ErrorOf(f.AddToken(ctx, ann.Address, name, 0))
		},
		"contact": func(name string) error {
			return f.SetContacts(ctx, ann.ID,
				[]storage.AddressBookEntry{{Address: "a@b.test", Name: name}})
		},
		"template": func(name string) error {
			return f.SetSnippet(ctx, storage.Snippet{Account: ann.ID, Name: name, HTML: "x"})
		},
		"vacation": func(name string) error {
			return f.SetVacation(ctx, storage.Vacation{Address: ann.Address, Subject: name, Text: "x"})
		},
		"ban": func(name string) error {
			return f.AddBan(ctx,
				storage.Ban{Network: netip.MustParsePrefix("192.0.2.0/24"), Reason: name}, true)
		},
		"legal hold": func(name string) error { return f.Archive.SetHold(ctx, ann.Address, name) },
	} {
		for _, name := range []string{"a\r\nb", "a\x1bb", "a\u009bb", "a\u2028b", "a\xffb"} {
			if err := set(name); err == nil || storage.KindOf(err) != storage.KindInvalid {
				t.Errorf("%s %q: %v", kind, name, err)
			}
		}
		if err := set("jörg"); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}
