package directory_test

import (
	"fmt"
	"net/netip"
	"testing"

	"trivet/storage"
	"trivet/storage/directory"
	"trivet/storage/storagetest"
)

func TestLoginSecrets(t *testing.T) {
	f := storagetest.NewFixture(t)
	ctx := t.Context()
	a := f.AddAccount("alice@example.org")
	v := directory.Verifier{Salt: []byte("salt"), Iterations: 4096, StoredKey: []byte("stored"),
		ServerKey: []byte("server")}
	holders := func() string {
		all, err := f.CRAMHolders(ctx)
		f.Must(err)
		return fmt.Sprint(all)
	}
	f.Must(f.SetPasswordCRAM(ctx, a.Address, v, []byte("first"), netip.MustParsePrefix("192.0.2.0/24")))
	f.Must(f.SetPasswordCRAM(ctx, a.Address, v, []byte("secret")))
	f.Must(f.AddAppPassword(ctx, a.Address, "phone", "", v))
	f.Must(f.AddAppPassword(ctx, a.Address, "printer", "smtp", v))
	cr, err := f.Credentials(ctx, "ALICE@example.org")
	f.Must(err)
	if string(cr.CRAM) != "secret" || len(cr.AppPasswords) != 2 ||
		cr.AppPasswords[1].Scope != "smtp" || string(cr.AppPasswords[0].Verifier.Salt) != "salt" {
		t.Fatalf("credentials: %+v", cr)
	}
	if got, want := holders(), fmt.Sprintf("[{%d alice@example.org [192.0.2.0/24]}]", a.ID); got != want {
		t.Fatalf("after a second password, CRAM-MD5 is on for %s, want %s", got, want)
	}
	f.Must(f.SetPassword(ctx, a.Address, v))
	if cr, err = f.Credentials(ctx, a.Address); err != nil || cr.CRAM != nil ||
		len(cr.AppPasswords) != 2 || holders() != "[]" {
		t.Fatalf("after another password: %+v, %v", cr, err)
	}
	for _, refusal := range []struct {
		err  error
		want storage.Kind
	}{
		{f.AddAppPassword(ctx, a.Address, "phone", "", v), storage.KindExists},
		{f.AddAppPassword(ctx, "eve@example.org", "phone", "", v), storage.KindNotFound},
		{f.AddAppPassword(ctx, a.Address, "", "", v), storage.KindInvalid},
		{f.RemoveAppPassword(ctx, a.Address, "tablet"), storage.KindNotFound},
		{f.RemoveAppPassword(ctx, "eve@example.org", "phone"), storage.KindNotFound},
	} {
		if storage.KindOf(refusal.err) != refusal.want {
			t.Errorf("%v, want %v", refusal.err, refusal.want)
		}
	}
	for i := range directory.MaxAppPasswords - 2 {
		f.Must(f.AddAppPassword(ctx, a.Address, fmt.Sprint(i), "", v))
	}
	if err := f.AddAppPassword(ctx, a.Address, "one too many", "",
		v); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("over the limit: %v", err)
	}
	f.Must(f.RemoveAppPassword(ctx, a.Address, "phone"))
	f.Must(f.AddAppPassword(ctx, a.Address, "the last", "", v))
	f.Must(f.RemoveAccount(ctx, a.Address))
	b := f.AddAccount("alice@example.org")
	if cr, err = f.Credentials(ctx, b.Address); err != nil || len(cr.AppPasswords) != 0 {
		t.Errorf("a new account of the name has %+v, %v", cr, err)
	}
	f.Sound()
}
