package identity_test

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/storage"
	"trivet/storage/identity"
	"trivet/storage/storagetest"
)

type deviceFixture struct {
	*storagetest.Fixture
	ctx      context.Context
	ann, bob storage.Account
}

func newDeviceFixture(t *testing.T) deviceFixture {
	f := storagetest.NewFixture(t)
	f.Must(f.Identities.SetOpenClient(t.Context(), true))
	return deviceFixture{f, t.Context(), f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")}
}

// consent stores a code, and returns a function that exchanges it for a refresh token.
func (f deviceFixture) consent(a storage.Account) func() (string, error) {
	hash := sha256.Sum256([]byte(rand.Text()))
	f.Must(f.CreateWebSession(f.ctx, hash, storage.WebSession{Account: a.ID}, time.Hour))
	f.Must(f.PutPending(f.ctx,
		storage.Pending{Hash: hash, Purpose: storage.PendingGrant, Account: a.ID}, time.Hour))
	session, _, err := f.WebSession(f.ctx, hash)
	f.Must(err)
	client, err := f.Identities.Client(f.ctx, oauth.OpenClient)
	f.Must(err)
	return func() (string, error) {
		_, token, err := f.Identities.AddDevice(f.ctx,
			identity.Device{Account: a.ID, Name: "laptop", Registration: client.ID}, hash, session.ID)
		return token, err
	}
}

func (f deviceFixture) device(a storage.Account) string {
	token, err := f.consent(a)()
	f.Must(err)
	return token
}

func (f deviceFixture) exists(token string) bool {
	d, err := f.Identities.DeviceOf(f.ctx, token)
	f.Must(err)
	return d.ID != 0
}

func TestRefreshTokenRotation(t *testing.T) {
	f := newDeviceFixture(t)
	other := f.device(f.ann)
	for name, c := range map[string]struct {
		uses    []int // tokens, by the order in which they were issued
		revokes bool  // the last use does
	}{
		"in turn":                 {uses: []int{0, 1, 2, 3}},
		"lost responses":          {uses: []int{0, 1, 1, 1, 4, 5}},
		"an overtaken request":    {uses: []int{0, 0, 1, 3}},
		"very many lost":          {uses: append(make([]int, 40), 40)},
		"a replaced token":        {uses: []int{0, 1, 0}, revokes: true},
		"an old token":            {uses: []int{0, 1, 2, 3, 4, 1}, revokes: true},
		"two holders in lockstep": {uses: []int{0, 0, 1, 2}, revokes: true},
	} {
		tokens := []string{f.device(f.ann)}
		for i, use := range c.uses {
			f.Clock.Advance(100 * 24 * time.Hour)
			next, err := f.Identities.Refresh(f.ctx, tokens[use], "192.0.2.1")
			revoked := c.revokes && i == len(c.uses)-1
			if (err != nil) != revoked || f.exists(tokens[0]) == revoked {
				t.Fatalf("%s, use %d: %v", name, i, err)
			}
			tokens = append(tokens, next)
		}
	}
	if !f.exists(other) || f.Count("SELECT max(length(successors)) FROM oauth_device") > 16*sha256.Size {
		t.Error("another device was revoked, or a row grows")
	}
	if f.Replayed(3).Sum != f.Sound().Sum {
		t.Error("the log replays differently")
	}
}

func TestWhatRevokesDevices(t *testing.T) {
	f := newDeviceFixture(t)
	factor := func(name string) error {
		return f.AddFactor(f.ctx, storage.Factor{Account: f.ann.ID, Kind: storage.FactorTOTP, Name: name}, nil)
	}
	for _, c := range []struct {
		name               string
		do                 func() error
		device, code, bobs bool // which survive
	}{
		{"logout", func() error { return f.EndWebSessions(f.ctx, f.ann.ID, 0) }, true, false, true},
		{"password", func() error { return f.SetPassword(f.ctx, f.ann.Address, auth.NoPassword()) }, false, false, true},
		{"first factor", func() error { return factor("a") }, false, false, true},
		{"another factor", func() error { return factor("b") }, true, true, true},
		{"lost factors", func() error { return f.RemoveFactors(f.ctx, f.ann.ID) }, false, false, true},
		{"restore", func() error { return storagetest.ErrorOf(f.StandAlone(f.ctx)) }, false, false, false},
		{"client", func() error { return f.Identities.RemoveClient(f.ctx, oauth.OpenClient) }, false, false, false},
		{"disabling", func() error { return f.SetDisabled(f.ctx, f.ann.Address, true) }, true, false, true},
	} {
		f.Must(f.Identities.SetOpenClient(f.ctx, true))
		anns, bobs, redeem := f.device(f.ann), f.device(f.bob), f.consent(f.ann)
		f.Must(c.do())
		if _, err := redeem(); (err == nil) != c.code || f.exists(anns) != c.device || f.exists(bobs) != c.bobs {
			t.Errorf("%s: code: %v; devices: %t, %t", c.name, err, f.exists(anns), f.exists(bobs))
		}
	}
}

func TestDeviceLimitAndExport(t *testing.T) {
	f := newDeviceFixture(t)
	for range identity.MaxDevices {
		f.device(f.ann)
	}
	if _, err := f.consent(f.ann)(); storage.KindOf(err) != storage.KindTooLarge {
		t.Errorf("one more: %v", err)
	}
	f.device(f.bob)
	data, err := f.Engine().AccountData(f.ctx, f.bob.ID)
	f.Must(err)
	if text := fmt.Sprint(data); strings.Count(text, "laptop") != 1 || strings.Contains(text, "family") {
		t.Errorf("the export: %s", text)
	}
}
