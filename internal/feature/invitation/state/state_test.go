package state_test

import (
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestSingleSignOnExcludesInvitations(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, never := f.AddAccount("ann@example.org"), time.Now().AddDate(100, 0, 0)
	token, err := f.PasswordLinks.Invite(ctx, ann.Address, "", never)
	f.Must(err)
	f.Must(storagetest.ErrorOf(f.PasswordLinks.Invited(ctx, token, time.Now())))

	f.Must(f.Identities.SetLink(ctx, storage.IdentityLink{Address: ann.Address, Kind: "oidc", Subject: "1"}))
	if err := f.PasswordLinks.Redeem(ctx, token, storage.Verifier{}); storage.KindOf(err) != storage.KindNotFound {
		t.Errorf("the earlier link: %v, want it not found", err)
	}
	if _, err := f.PasswordLinks.Invite(ctx, ann.Address, "", never); storage.KindOf(err) != storage.KindInvalid {
		t.Errorf("a new link: %v, want a refusal", err)
	}
}
