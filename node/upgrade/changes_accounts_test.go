package upgrade

import (
	"slices"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestTrialNamesLeaversWithAWayToTheMail(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	for _, address := range []string{"kim@example.org", "max@example.org"} {
		f.AddAccount(address)
		f.Must(f.SetDisabled(ctx, address, true))
	}
	f.Must(f.SetForward(ctx, storage.Forward{Address: "kim@example.org", Targets: []string{"kim@home.test"}}))
	f.Must(f.SetForward(ctx, storage.Forward{Address: "max@example.org", Targets: []string{"kim@example.org"}}))

	_, err := f.CreateAccount(ctx, storage.NewAccount{Address: "info@example.org", Verifier: auth.NoPassword()})
	f.Must(err)
	f.Must(f.AddAppPassword(ctx, "info@example.org", "phone", "", auth.NoPassword()))

	f.Must(storagetest.ErrorOf(f.CreateDomain(ctx, "example.net")))
	f.Must(f.Identities.SetSource(ctx, storage.IdentitySource{Domain: "example.net", Kind: "ldap", Settings: []byte("{}")}))

	check := &trial{store: f.Store}
	f.Must(check.accounts(ctx))
	want := []string{"kim@example.org (kim@home.test) is disabled", `info@example.org has no password, but still the app passwords "phone"`,
		"a person whom the LDAP directory of example.net disables"}
	if !slices.EqualFunc(check.lines, want, strings.HasPrefix) {
		t.Errorf("got %q, want %q", check.lines, want)
	}
}
