package sso

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"testing"
	"time"

	"trivet/auth"
	"trivet/internal/testkit/idptest"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/identity"
)

var annDN, bobDN, cyDN = idptest.Staff("Smith, Ann (IT)"), idptest.Staff("Bob"), idptest.Staff("Cy")

// withDirectory sets up LDAP, and has the users log in.
func (f fixture) withDirectory(users ...string) *idptest.Directory {
	d := idptest.NewDirectory(f.t)
	f.must(f.set(kindLDAP, object{"url": d.URL, "ca": d.CA, "base": idptest.Base, "create": true,
		"bind_dn": idptest.BindDN, "bind_password": idptest.Password,
		"right": []string{"Helpdesk=admin"}}))
	for _, user := range users {
		f.must(f.bind(user))
	}
	return d
}

func (f fixture) bind(user string) error {
	_, err := f.Password(f.ctx, user+"@example.org", idptest.Password)
	return err
}

// syncs checks whom a synchronization disables and enables.
func (f fixture) syncs(want string) {
	f.t.Helper()
	out, err := f.sync(f.ctx, control.Nothing{})
	if got := fmt.Sprint(out.Disabled, out.Enabled); err != nil || got != want {
		f.t.Errorf("sync: %s, %v; want %s", got, err, want)
	}
}

// equip gives an account a session, a device and an app password.
func (f fixture) equip(user string) {
	a := f.account(user)
	f.must(f.Store.CreateWebSession(f.ctx, sha256.Sum256([]byte(user)),
		storage.WebSession{Account: a.ID}, time.Hour))
	f.must(f.Store.AddAppPassword(f.ctx, a.Address, "phone", "", auth.NoPassword()))
	hash := sha256.Sum256([]byte(user))
	f.must(f.Store.Identities.SetOpenClient(f.ctx, true))
	f.must(f.Store.PutPending(f.ctx,
		storage.Pending{Hash: hash, Purpose: storage.PendingGrant, Account: a.ID}, time.Hour))
	session, _, err := f.Store.WebSession(f.ctx, hash)
	clients, unreadable := f.Store.Identities.Clients(f.ctx)
	f.must(errors.Join(err, unreadable))
	_, _, err = f.Store.Identities.AddDevice(f.ctx,
		identity.Device{Account: a.ID, Registration: clients[0].ID}, hash, session.ID)
	f.must(err)
}

func (f fixture) credentials(user string) int {
	a := f.account(user)
	sessions, err := f.Store.WebSessions(f.ctx, a.ID)
	have, unreadable := f.Store.Credentials(f.ctx, a.Address)
	f.must(errors.Join(err, unreadable))
	devices, err := f.Store.Identities.Devices(f.ctx, a.ID)
	f.must(err)
	return len(sessions) + len(have.AppPasswords) + len(devices)
}

func TestLeaversAndTheirReturn(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory("ann", "bob", "cy")
	f.equip("ann")
	for _, c := range []struct {
		attribute  string
		away, back []string
	}{
		{"userAccountControl", []string{"514"}, []string{"512"}},
		{"accountExpires", []string{"132000000000000000"}, []string{"0"}},
		{"nsAccountLock", []string{"true"}, nil},
		{"mail", nil, []string{"ann@example.org"}},
	} {
		d.Set(annDN, c.attribute, c.away...)
		if err := f.bind("ann"); !errors.Is(err, auth.ErrCredentials) {
			t.Errorf("%s: login: %v", c.attribute, err)
		}
		f.syncs("[ann@example.org] []")
		f.syncs("[] []")
		if ann := f.account("ann"); !ann.Disabled || ann.Admin {
			t.Errorf("%s: away: %+v", c.attribute, ann)
		}
		d.Set(annDN, c.attribute, c.back...)
		f.syncs("[] [ann@example.org]")
		if ann := f.account("ann"); ann.Disabled || !ann.Admin || f.credentials("ann") != 3 {
			t.Errorf("%s: back with %d credentials: %+v", c.attribute, f.credentials("ann"), ann)
		}
	}
	d.Set(annDN, "lockoutTime", "134247000000000000")
	d.Set(bobDN, "pwdLastSet", "0")
	f.syncs("[] []")
	f.reports()
}

func TestDirectoryLeavesTheLastAdministrator(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory("ann", "bob", "cy")

	f.must(f.set(kindLDAP, object{"right": []string{"Nobody=admin"}}))
	f.must(f.bind("ann"))
	if !f.account("ann").Admin {
		t.Error("the last administrator has lost the role with the group")
	}

	verifier, err := auth.NewVerifier("her own password")
	f.must(err)
	f.must(f.Store.SetPassword(f.ctx, "ann@example.org", verifier))
	d.Set(annDN, "userAccountControl", "514")

	out, err := f.sync(f.ctx, control.Nothing{})
	f.has(fmt.Sprint(out, err), "last administrator")
	if ann := f.account("ann"); ann.Disabled || !ann.Admin {
		t.Errorf("got %+v, want an enabled administrator", ann)
	}
}

func TestLoginEndsASuspension(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory("cy")
	d.Set(cyDN, "userAccountControl", "514")
	f.syncs("[cy@example.org] []")
	d.Set(cyDN, "userAccountControl", "512")
	f.must(f.bind("cy"))
	if f.account("cy").Disabled {
		t.Error("still disabled")
	}
}

func TestAdministratorsDecisionStays(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory("ann", "bob", "cy", "di", "trivet")
	f.must(f.Store.SetDisabled(f.ctx, "ann@example.org", true)) // before the directory
	for _, dn := range []string{annDN, bobDN, cyDN} {
		d.Set(dn, "userAccountControl", "514")
	}
	f.syncs("[bob@example.org cy@example.org] []")
	f.must(f.Store.SetDisabled(f.ctx, "bob@example.org", true)) // and after it
	f.must(f.Store.People.Provision(f.ctx,
		storage.AccountChange{Address: "cy@example.org", Disabled: new(true)}))
	for _, dn := range []string{annDN, bobDN, cyDN} {
		d.Set(dn, "userAccountControl", "512")
	}
	f.syncs("[] []")
	for _, user := range []string{"ann", "bob", "cy"} {
		f.must(f.bind(user))
		if !f.account(user).Disabled {
			t.Errorf("%s is enabled", user)
		}
	}
}

func TestDirectorySuspendsAForwardUntilTheReturn(t *testing.T) {
	const ann = "ann@example.org"
	f := newFixture(t)
	d := f.withDirectory("ann", "bob", "cy")
	f.must(f.Store.SetForward(f.ctx, storage.Forward{Address: ann, Targets: []string{"ann@home.test"}}))

	for _, c := range []struct {
		control, synced string
		outside, kept   int
	}{{"514", "[ann@example.org] []", 0, 1}, {"512", "[] [ann@example.org]", 1, 0}} {
		d.Set(annDN, "userAccountControl", c.control)
		f.syncs(c.synced)
		if to, err := f.Store.Resolve(f.ctx, ann); err != nil || len(to.Remote) != c.outside || len(to.Accounts) != c.kept {
			t.Errorf("with %s, mail goes to %v and %v (%v), want %d and %d", c.control, to.Remote, to.Accounts, err, c.outside, c.kept)
		}
	}
}

func TestAccountsThatNeverLoggedInByLDAP(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory()
	for _, user := range []string{"bob", "cy", "local", "off", "old"} {
		_, err := f.Store.CreateAccount(f.ctx, storage.NewAccount{Address: user + "@example.org",
			Admin: true, Verifier: auth.NoPassword()})
		f.must(err)
	}
	d.Set(idptest.Staff("Off"), "msExchRecipientTypeDetails", "4") // a shared mailbox
	f.syncs("[old@example.org] []")
	if !f.account("bob").Admin || !f.account("local").Admin {
		t.Error("an unlinked account has lost its rights")
	}
	d.Set(idptest.Staff("Old"), "accountExpires", "0")
	f.syncs("[] [old@example.org]")
}

func TestSyncStopsBeforeItDisablesMostAccounts(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory("ann", "bob", "cy", "di")
	d.Set(annDN, "mail")
	d.Set(bobDN, "mail")
	d.Set(cyDN, "userAccountControl", "514")
	_, err := f.sync(f.ctx, control.Nothing{})
	f.has(err, "3 of 4", "ann@example.org, bob@example.org, cy@", "trivet sso confirm example.org 3")
	f.reports("3 of 4", "trivet sso confirm example.org 3")
	_, err = f.confirm(f.ctx, Confirmation{"example.org", 2})
	f.has(err, "nobody is disabled")
	if ann := f.account("ann"); ann.Disabled || !ann.Admin {
		t.Errorf("%+v", ann)
	}
	out, err := f.confirm(f.ctx, Confirmation{"example.org", 3})
	f.has([]any{len(out.Disabled), err}, "[3 <nil>]")
	f.reports()

	d.Set(idptest.Staff("Di"), "userAccountControl")
	f.syncs("[] []")
	f.reports("does not show whether people are disabled")
	_, err = f.confirm(f.ctx, Confirmation{"other.example", 1})
	f.has(err, "has no provider")
}

func TestOutageIsReportedUntilItEnds(t *testing.T) {
	f := newFixture(t)
	d := f.withDirectory("ann")
	d.Set(idptest.Staff("trivet"), "pwdLastSet", "0")
	f.has(f.Findings(f.ctx, true)[0].Found, "must be changed")
	f.reports()
	if err := f.bind("ann"); err == nil || errors.Is(err, auth.ErrCredentials) {
		t.Errorf("login: %v", err)
	}
	f.checkAll(f.ctx, false)
	f.reports("must be changed", "trivet sso ldap example.org")
	d.Set(idptest.Staff("trivet"), "pwdLastSet", "1")
	f.checkAll(f.ctx, false)
	f.reports()
	if f.account("ann").Disabled {
		t.Error("an outage has disabled an account")
	}
}
