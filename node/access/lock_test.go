package access

import (
	"context"
	"errors"
	"reflect"
	"testing"
	"time"

	"trivet/auth"
	"trivet/internal/feature"
	"trivet/node/control"
	"trivet/node/nodetest"
	"trivet/node/sites"
	"trivet/storage"
	"trivet/storage/storagetest"
)

var errStuck = errors.New("cannot be revoked")

// The first of these kinds fails for one account, and the second lists one item for each.
var _ = feature.Declare(
	feature.Data{Lock: func(_ context.Context, l *feature.Lockout, _ feature.Data) error {
		if l.Account.Address == "stuck@example.org" {
			return errStuck
		}
		return nil
	}},
	feature.Data{Kind: "toy", Lock: feature.Review, List: feature.Select("SELECT address FROM account WHERE id = ?")},
)

type fixture struct {
	*storagetest.Fixture
	service *Service
}

func newFixture(t *testing.T) fixture {
	r := nodetest.Replica(t)
	connections := auth.NewConnections(auth.ConnectionsConfig{Store: r.Store, Logger: r.Log, Now: r.Now})
	return fixture{&storagetest.Fixture{T: t, Store: r.Store, Clock: storagetest.NewClock()},
		New(&sites.Service{Replica: r}, connections)}
}

// addUser adds an account with a session, an app password, a token and a queued message.
func (f fixture) addUser(address string) storage.Account {
	ctx := f.T.Context()
	a := f.AddAccount(address)
	credentials, err := f.Credentials(ctx, address)
	f.Must(err)
	f.Must(f.AddAppPassword(ctx, address, "phone", "", credentials.Verifier))
	f.Must(f.CreateWebSession(ctx, [32]byte{address[0]}, storage.WebSession{Account: a.ID}, time.Hour))
	f.Must(storagetest.ErrorOf(f.AddToken(ctx, address, "script", time.Hour)))
	mail := f.Outbound(int(address[0]), "cy@far.test")
	mail.Outbound.Account = a.ID
	f.Must(storagetest.ErrorOf(f.Deliver(ctx, mail)))
	return a
}

// wantAccess checks that each way of using an account is open, or that each is closed.
func (f fixture) wantAccess(a storage.Account, want bool) {
	f.T.Helper()
	ctx := f.T.Context()
	credentials, err := f.Credentials(ctx, a.Address)
	f.Must(err)
	sessions, err := f.WebSessions(ctx, a.ID)
	f.Must(err)
	tokens, err := f.Tokens(ctx, a.Address)
	f.Must(err)
	for way, open := range map[string]bool{
		"account":      !credentials.Disabled,
		"password":     string(credentials.Verifier.StoredKey) == "k",
		"app password": len(credentials.AppPasswords) > 0,
		"session":      len(sessions) > 0,
		"token":        len(tokens) > 0,
		"queued mail":  f.Queued(storage.QueueFilter{Account: a.ID})[0].State == storage.StateDue,
	} {
		if open != want {
			f.T.Errorf("%s of %s: open is %v", way, a.Address, open)
		}
	}
}

func TestLockClosesOneAccount(t *testing.T) {
	f := newFixture(t)
	ann, bob := f.addUser("ann@example.org"), f.addUser("bob@example.org")
	review := []Leftover{{Kind: "toy", Name: ann.Address}}
	for _, want := range []Locked{
		{Address: ann.Address, Sessions: 1, AppPasswords: 1, Tokens: 1, Held: 1, Review: review},
		{Address: ann.Address, Held: 1, Review: review},
	} {
		got, err := f.service.Lock(t.Context(), control.Named{Name: ann.Address})
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, %v\nwant %+v", got, err, want)
		}
		f.wantAccess(ann, false)
		f.wantAccess(bob, true)
	}
}

func TestLockGoesOnAfterAFailureAndWithoutItsCaller(t *testing.T) {
	f := newFixture(t)
	stuck := f.addUser("stuck@example.org")
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	got, err := f.service.Lock(gone, control.Named{Name: stuck.Address})
	if !errors.Is(err, errStuck) || len(got.Review) != 1 {
		t.Errorf("got %+v, %v", got, err)
	}
	f.wantAccess(stuck, false)
}

func TestUnknownIDIsNoSuccess(t *testing.T) {
	f := newFixture(t)
	for _, id := range []string{"", "0", "7", "phone"} {
		in := Disconnect{"admin@example.org", id}
		if _, err := f.service.endOf(t.Context(), in); storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("connection %q: %v", id, err)
		}
		if _, err := f.service.revokeDevice(t.Context(), in); storage.KindOf(err) != storage.KindNotFound {
			t.Errorf("device %q: %v", id, err)
		}
	}
}
