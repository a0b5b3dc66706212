package sso

import (
	"context"
	"errors"
	"net"
	"testing"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/internal/auth/oauth"
)

func TestDeviceTokens(t *testing.T) {
	f := newFixture(t)
	f.withDirectory("ann")
	_, err := f.enableOAuth(f.ctx, OAuth{"https://mail.example.org"})
	f.must(err)
	f.equip("ann")
	ann := f.account("ann")
	devices, err := f.Store.Identities.Devices(f.ctx, ann.ID)
	f.must(err)
	tokens, err := f.Issuer.Issue(f.ctx, issuer.Grant{Account: ann.ID, Device: devices[0].ID, Scope: oauth.AllData}, "")
	f.must(err)
	a := auth.NewAuthenticator(f.Store, auth.Config{Federation: f.Service, Issuer: f.Service})
	c := auth.Channel{Remote: &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, Secure: true}
	logIn := func(want error) {
		t.Helper()
		e, err := a.Start(f.ctx, auth.MechanismXOAuth2, c)
		for done := false; !done && err == nil; {
			_, done, err = e.Next([]byte("user=" + ann.Address + "\x01auth=Bearer " + tokens.Access + "\x01\x01"))
		}
		if !errors.Is(err, want) {
			t.Fatalf("%s: %v, want %v", c.Service, err, want)
		}
	}
	for _, c.Service = range []auth.Service{auth.ServiceSQL, auth.ServiceWeb, auth.ServiceSite, auth.ServiceProxy} {
		logIn(auth.ErrCredentials)
	}
	for _, c.Service = range []auth.Service{auth.ServiceIMAP, auth.ServicePOP3, auth.ServiceSieve} {
		logIn(nil)
	}

	// A revoked device that keeps trying is not taken for somebody who guesses.
	_, err = f.Store.Identities.RevokeDevices(f.ctx, ann.ID, 0)
	f.must(err)
	for range 20 {
		logIn(auth.ErrCredentials)
	}
	// A node that cannot catch up does not know whether the device is new or revoked.
	f.Issuer.Barrier = func(context.Context) error { return errors.New("no majority") }
	logIn(auth.ErrUnavailable)
}
