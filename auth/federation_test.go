package auth

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

// vouching knows the password "remote" of everybody, and fails with err for others.
type vouching struct {
	Federation
	err error
}

func (vouching) Offers(context.Context) (bool, bool)      { return true, true }
func (vouching) HasPassword(context.Context, string) bool { return true }

func (v vouching) Password(_ context.Context, user, password string) (Voucher, error) {
	if password != "remote" {
		return Voucher{}, v.err
	}
	return Voucher{Address: user}, nil
}

func TestFederationKeepsLocalRules(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	c := Channel{Remote: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, Service: ServiceIMAP}
	var a *Authenticator
	try := func(password string, want error) {
		t.Helper()
		if _, err := a.Password(ctx, c, ann.Address, password); !errors.Is(err, want) {
			t.Errorf("%s for %s: %v, want %v", password, c.Service, err, want)
		}
	}
	for _, failure := range []error{ErrCredentials, ErrUnavailable} {
		a = NewAuthenticator(f.Store, Config{Federation: vouching{err: failure}, Now: f.Clock.Now})
		try("remote", nil)
		try("guess", failure)
		for range 10 {
			a.Password(ctx, c, ann.Address, NewPassword())
		}
		try("remote", ErrThrottled)
	}
	f.Clock.Advance(2 * time.Hour)
	f.Must(f.AddFactor(ctx,
		storage.Factor{Account: ann.ID, Kind: storage.FactorTOTP, Name: "a"}, nil))
	try("remote", ErrCredentials)
	c.Service = ServiceWeb
	try("remote", nil)
	f.Must(f.SetDisabled(ctx, ann.Address, true))
	try("remote", ErrDisabled)

	e, err := a.Start(ctx, MechanismXOAuth2, c)
	f.Must(err)
	_, _, err = e.Next(nil)
	if !errors.Is(err, ErrInsecure) || slices.Contains(a.Mechanisms(ctx, c), MechanismXOAuth2) {
		t.Errorf("tokens are taken without TLS: %v", err)
	}
}

func TestHangingServerHoldsUpOnlyItsDomain(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	a := NewAuthenticator(f.Store, Config{Federation: vouching{}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	for range maxFederated {
		f.Must(storagetest.ErrorOf(a.waiting.take(ctx, "bob@hangs.example")))
	}
	f.Must(storagetest.ErrorOf(a.Password(ctx, Channel{}, ann.Address, "remote")))
	cancel()
	if _, err := a.waiting.take(ctx, "cy@hangs.example"); err == nil || len(a.waiting.inUse) != 1 {
		t.Errorf("one more: %v, with %v", err, a.waiting.inUse)
	}
}

func FuzzBearer(f *testing.F) {
	for _, seed := range []string{"n,a=a=2Cb@c,\x01host=h\x01auth=Bearer t\x01\x01", "\x01", "n,",
		"user=a@b\x01auth=bearer t\x01\x01", "n,,\x01auth=\x01\x01"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, message string) {
		user, token, ok := parseBearer(message)
		if ok &&
			(strings.Contains(user+token, "\x01") || !strings.Contains(message, token+"\x01")) {
			t.Errorf("%q: %q with %q", message, user, token)
		}
	})
}
