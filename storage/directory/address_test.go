package directory_test

import (
	"strings"
	"testing"

	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/storagetest"
)

// What people copy and type becomes the address that they mean, or is refused: never one that no
// mail reaches.
func TestWrittenAddress(t *testing.T) {
	for written, want := range map[string]string{
		" Ann@Example.org\n":          "ann@example.org",
		"mailto:ann@example.org":      "ann@example.org",
		"MAILTO: ann@example.org ":    "ann@example.org",
		"ann+lists@example.org":       "ann+lists@example.org",
		"o'neil@example.org":          "o'neil@example.org",
		"jörg@example.org":            "jörg@example.org",
		`"ann lee"@example.org`:       `"ann lee"@example.org`,
		`"ann"@example.org`:           "ann@example.org",
		"ann,bob@example.org":         "",
		"ann@example.org,":            "",
		"ann@a.example,bob@b.example": "",
		"ann bob@example.org":         "",
		"ann @example.org":            "",
		"ann\u00a0@example.org":       "",
		"Ann <ann@example.org>":       "",
		"<ann@example.org":            "",
		`"ann" lee@example.org`:       "",
		"ann;bob@example.org":         "",
		"mailto:mailto:a@example.org": "",
		"ann":                         "",
		"":                            "",
	} {
		got, err := directory.WrittenAddress(written)
		if want == "" && storage.KindOf(err) != storage.KindInvalid ||
			want != "" && (err != nil || got != want) {
			t.Errorf("%q is %q, %v; want %q", written, got, err, want)
		}
	}
}

// All that keep an address go through the same check.
func TestAddressesThatAreKept(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	ann := f.AddAccount("ann@example.org")
	const bad = "ann,bob@example.org"
	_, aliased := f.CreateAlias(ctx, "info@example.org", []string{bad})
	_, alias := f.CreateAlias(ctx, bad, []string{ann.Address})
	_, account := f.CreateAccount(ctx, directory.NewAccount{Address: bad})
	group := directory.Group{Address: "all@example.org", Owner: ann.Address}
	member, owner, listed := group, group, group
	member.Members, owner.Owner, listed.Listed = []string{bad}, bad, []string{bad}
	for name, err := range map[string]error{
		"an account": account, "an alias": alias, "a target": aliased,
		"a member": f.CreateGroup(ctx, member), "an owner": f.CreateGroup(ctx, owner),
		"a listed sender": f.CreateGroup(ctx, listed),
		"a forward": f.SetForward(ctx,
			directory.Forward{Address: ann.Address, Targets: []string{bad}}),
		"a catch-all": f.SetDomainPolicy(ctx,
			directory.Domain{Name: "example.org", CatchAll: bad}),
		"a filter": f.SetFilters(ctx, ann.ID, []storage.Filter{{From: "x", Forward: bad}}),
	} {
		if storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	made, err := f.CreateAlias(ctx, "mailto:info@example.org",
		[]string{" ann@example.org", "ann@example.org "})
	if err != nil || made.Address != "info@example.org" || len(made.Targets) != 1 {
		t.Errorf("%+v, %v", made, err)
	}
}

// Names of letters and digits skip IDNA, and in capitals go through it: both must end alike.
func FuzzCanonicalDomain(f *testing.F) {
	for _, name := range []string{"example.org.", "1.2", "a..b", ".a", "", "xn--bcher-kva.example",
		strings.Repeat("a", 64) + ".org", strings.Repeat("a.", 127) + "a"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, name string) {
		got, err := directory.CanonicalDomain(name)
		want, wantErr := directory.CanonicalDomain(strings.ReplaceAll(name, "a", "A"))
		if got != want || (err == nil) != (wantErr == nil) {
			t.Errorf("%q is %q, %v; with capitals %q, %v", name, got, err, want, wantErr)
		}
	})
}
