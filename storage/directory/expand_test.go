package directory_test

import (
	"fmt"
	"testing"

	"trivet/storage/directory"
	"trivet/storage/storagetest"
)

func TestNoMemberIsLeftOut(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	if _, err := f.CreateDomain(ctx, "example.org"); err != nil {
		t.Fatal(err)
	}
	far := []string{"x@far.example", "y@far.example"}
	last := "deep@far.example"
	for i := range 2 * directory.MaxAliasDepth {
		alias := fmt.Sprint("link", i, "@example.org")
		if _, err := f.CreateAlias(ctx, alias, append(far, last)); err != nil {
			t.Fatal(err)
		}
		last = alias
	}
	members := []string{last}
	for i := range directory.MaxGroupMembers - 2 {
		members = append(members, fmt.Sprint("m", i, "@far.example"))
	}
	for _, g := range []directory.Group{
		{Address: "inner@example.org", Members: []string{"outer@example.org", "z@far.example"}},
		{Address: "outer@example.org", Members: append(members, "inner@example.org")},
	} {
		g.Owner = "postmaster@example.org"
		if err := f.CreateGroup(ctx, g); err != nil {
			t.Fatal(err)
		}
	}
	to, err := f.Resolve(ctx, "outer@example.org")
	if err != nil {
		t.Fatal(err)
	}
	direct := directory.MaxGroupMembers - 2 + 1
	if g := to.Groups[0]; len(g.Remote) != direct+3 || len(g.Subscribed) != direct {
		t.Errorf("%d addresses, of which %d are members", len(g.Remote), len(g.Subscribed))
	}
}

func TestWildcardMakesMembers(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	all := directory.Group{Address: "all@example.org", Owner: ann.Address, Members: []string{"*@example.org"}}
	f.Must(f.CreateGroup(t.Context(), all))

	for address, want := range map[string]bool{ann.Address: true, "nobody@example.org": false, "ann@example.net": false} {
		if _, err := f.MemberOf(t.Context(), all.Address, address); (err == nil) != want {
			t.Errorf("MemberOf(%s): %v, want a member: %v", address, err, want)
		}
	}
}
