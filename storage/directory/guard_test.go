package directory_test

import (
	"testing"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestGuardPrivileged(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	dora := f.AddAccount("dora@example.org")
	for _, address := range []string{"ann@example.org", "deputy@example.org", "aud@example.org",
		"nell@example.org", "member@example.org"} {
		f.AddAccount(address)
	}
	f.Must(storagetest.ErrorOf(f.CreateAccount(ctx,
		storage.NewAccount{Address: "old@example.org", Admin: true})))
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(ctx, "old@example.org", "admin@example.org")))
	for _, domain := range []string{"alias.example", "customer.example", "vanity.example"} {
		f.Must(storagetest.ErrorOf(f.CreateDomain(ctx, domain)))
	}
	for alias, targets := range map[string][]string{
		"postmaster@example.org": {"admin@example.org"}, "me@vanity.example": {"admin@example.org"},
		"postmaster@customer.example": {"admin@example.org"}, "hop@example.org": {"deputy@example.org"},
		"team@example.org": {"admin@example.org", "ann@example.org"},
	} {
		f.Must(storagetest.ErrorOf(f.CreateAlias(ctx, alias, targets)))
	}
	f.Must(f.CreateGroup(ctx, storage.Group{Address: "desk@example.org", Owner: "ann@example.org",
		Members: []string{"member@example.org"}}))
	f.Must(f.SetForward(ctx, storage.Forward{Address: "admin@example.org", Keep: true,
		Targets: []string{"hop@example.org", "desk@example.org", "home@private.example"}}))
	f.Must(f.SetDomainPolicy(ctx, storage.Domain{Name: "alias.example", AliasOf: "example.org"}))
	f.Must(f.SetDomainPolicy(ctx, storage.Domain{Name: "example.org", Delimiter: "+",
		CatchAll: "admin@example.org"}))
	f.Must(f.SetDomainAdministrator(ctx, "example.org", dora.Address, false))
	f.Must(f.SetDomainAdministrator(ctx, "customer.example", "nell@example.org", false))
	f.Exec("INSERT INTO archive_auditor SELECT id, domain_id FROM account WHERE address LIKE 'aud@%'")

	for name, guarded := range map[string]bool{
		"admin@example.org": true, "Admin+shop@Example.org": true, "admin+a+b@alias.example": true,
		" mailto:admin+shop@example.org": true, `"admin+shop"@example.org`: true,
		"old@example.org": true, "old+shop@example.org": true, "postmaster@example.org": true,
		"me@vanity.example": true, "aud+x@example.org": true, "nell+x@example.org": true,
		"hop@example.org": true, "deputy@example.org": true, "desk@example.org": true,
		"member@example.org": true, "example.org": true, "alias.example": true,
		"vanity.example": true, "private.example": true,

		"ann@example.org": false, "ann+x@alias.example": false, "new@example.org": false,
		"team@example.org": false, "postmaster@customer.example": false, "dora+x@example.org": false,
		"customer.example": false, "new.example": false, "": false,
	} {
		err := f.GuardPrivileged(ctx, dora.ID, name)
		if guarded != (err != nil) || guarded && storage.KindOf(err) != storage.KindDenied {
			t.Errorf("%q: %v", name, err)
		}
	}
	if f.GuardPrivileged(ctx, 0, "ann@example.org", "dora+x@example.org") == nil {
		t.Error("a token may divert the mail of a domain administrator")
	}
}
