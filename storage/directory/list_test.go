package directory_test

import (
	"slices"
	"strings"
	"testing"

	"trivet/paging"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// SQLite finds and cuts what package paging does in memory.
func TestListsAgreeWithPaging(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.AddAccount("a_b@example.org")
	verifier := storage.Verifier{Salt: []byte("s"), Iterations: 4096, StoredKey: []byte("k"),
		ServerKey: []byte("v")}
	for local, name := range map[string]string{"ann": "Ann MÜLLER", "bob": "İlker [*] 100%",
		"cy": "Ольга O'Neil"} {
		_, err := f.CreateAccount(ctx, storage.NewAccount{Address: local + "@example.org",
			Name: name, Verifier: verifier})
		f.Must(err)
	}
	all, err := f.Accounts(ctx)
	f.Must(err)
	for _, search := range []string{"", "müller", "ANN mÜl", "ann bob", "İL", "ольга", "*", "?",
		"[", "]", "%", "_", "'", "\x00", "\xff", "organn", "example"} {
		for _, r := range []paging.Request{{}, {Limit: 2}, {Offset: 1}, {Offset: 3, Limit: 2}} {
			r.Search = search
			s := storage.ListSelection{Request: r, Domains: []string{"example.org"}}
			got, err := f.Lists.Accounts(ctx, s)
			if want := paging.Apply(r, all); err != nil || !slices.Equal(got, want) {
				t.Errorf("%+v: %v, %v, want %v", r, got, err, want)
			}
			totals, err := f.Lists.Totals(ctx, s)
			want := len(paging.Apply(paging.Request{Search: search}, all))
			if err != nil || totals.Accounts != want || totals.ByDomain["example.org"] != want {
				t.Errorf("%+v: %+v, %v, want %d", r, totals, err, want)
			}
		}
	}
	s := storage.ListSelection{Domains: []string{"example.net"}}
	if got, err := f.Lists.Accounts(ctx, s); err != nil || got != nil {
		t.Errorf("another domain has %v, %v", got, err)
	}
	s.Search = strings.Repeat("long", 1000)
	if _, err := f.Lists.Accounts(ctx, s); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("a search without end: %v", err)
	}
}
