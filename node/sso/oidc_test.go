package sso

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/auth/openid"
	"trivet/internal/testkit/idptest"
	"trivet/node/control"
)

const (
	origin = "https://mail.example.org"
	annID  = "11111111-2222-3333-4444-555555555555"
)

func user(sub, name string) idptest.Claims {
	return idptest.Claims{"sub": sub, "email": name + "@example.org", "email_verified": true}
}

// withProvider starts a provider, and makes it the domain's in place of any other.
func (f fixture) withProvider(vendor idptest.Vendor) *idptest.Provider {
	p := idptest.NewProvider(f.t, vendor, "s3cret")
	f.must(f.set(kindOIDC, object{"issuer": p.Issuer, "client_id": "trivet",
		"client_secret": "s3cret", "create": true, "right": []string{"it=admin"}}))
	return p
}

func (f fixture) logIn(p *idptest.Provider, who idptest.Claims) (auth.Identity, error) {
	target, login, err := f.Begin(f.ctx, "", origin)
	f.must(err)
	return f.Finish(f.ctx, login, origin, p.Authorize(target, who), "192.0.2.1:1")
}

// enters checks which account a login opens; "" stands for a refusal.
func (f fixture) enters(p *idptest.Provider, who idptest.Claims, want string) {
	f.t.Helper()
	id, err := f.logIn(p, who)
	if want == "" && !errors.Is(err, auth.ErrCredentials) ||
		want != "" && (err != nil || id.Address != want+"@example.org") {
		f.t.Errorf("%v: %q, %v; want %q", who, id.Address, err, want)
	}
}

func TestGroupsOverageKeepsRights(t *testing.T) {
	f := newFixture(t)
	var log bytes.Buffer
	f.Log = slog.New(slog.NewTextHandler(&log, nil)) // the store and the log keep their own
	p, ann := f.withProvider(idptest.Entra), user("s-ann", "ann")
	f.enters(p, user("s-bob", "bob").With(idptest.Claims{"groups": []string{"it"}}), "bob") // another administrator
	for _, c := range []struct {
		claims idptest.Claims
		admin  bool
	}{
		{idptest.Claims{"groups": []string{"it"}}, true},
		{idptest.Claims{"hasgroups": true}, true},
		{idptest.Claims{"_claim_names": object{"groups": "src1"},
			"_claim_sources": object{"src1": object{"endpoint": p.URL + "/groups"}}}, true},
		{nil, false},
		{idptest.Claims{"hasgroups": true}, false},
	} {
		f.enters(p, ann.With(c.claims), "ann")
		if f.account("ann").Admin != c.admin {
			t.Errorf("%v: want admin: %t", c.claims, c.admin)
		}
	}
	f.has(log.String(), "rights stay as they are")
}

func TestChangedIssuer(t *testing.T) {
	f := newFixture(t)
	p := f.withProvider(idptest.Keycloak)
	for sub, name := range map[string]string{annID: "ann", "2": "bob", "3": "cy"} {
		f.enters(p, user(sub, name), name)
	}
	p = f.withProvider(idptest.Keycloak)
	f.reports("former issuer (2)", "trivet sso relink example.org")
	f.enters(p, user("9", "bob"), "")     // a later holder of the address
	f.enters(p, user("3", "cyrus"), "")   // renamed, or somebody else at another provider
	f.enters(p, user(annID, "jo"), "ann") // renamed
	f.enters(p, user("2", "bob"), "bob")
	f.enters(p, user("4", "di"), "di")
	f.reports("former issuer (1)")
	out, err := f.relink(f.ctx, control.Named{Name: "example.org"})
	f.has([]any{out, err}, "[{1} <nil>]")
	f.reports()
	f.enters(p, user("3", "cyrus"), "cy")
}

func TestEntraLinksSurviveAnotherClient(t *testing.T) {
	f := newFixture(t)
	p, ann := f.withProvider(idptest.Entra), user("for-one", "ann")
	f.enters(p, ann, "ann")
	link, err := f.Store.Identities.LinkOf(f.ctx, kindOIDC, "ann@example.org")
	f.has([]any{link.Subject, err}, " for-one <nil>") // as earlier releases stored it

	ann = ann.With(idptest.Claims{"oid": annID})
	f.enters(p, ann, "ann")
	f.must(f.set(kindOIDC, object{"client_id": "two"}))
	f.enters(p, ann.With(idptest.Claims{"sub": "for-two"}), "ann")
	f.enters(p, ann.With(idptest.Claims{"sub": "x", "oid": idptest.Tenant}), "")
}

func TestExpiredSecretIsReported(t *testing.T) {
	f := newFixture(t)
	p := f.withProvider(idptest.Entra)
	p.SetSecret("next")
	f.checkAll(f.ctx, true) // before anybody logs in
	f.reports("AADSTS7000222", "--client-secret-stdin")
	f.has(f.set(kindOIDC, object{"client_secret": "typo"}), "nothing was changed")
	f.must(f.set(kindOIDC, object{"client_secret": "next"}))
	f.reports()

	p.SetSecret("third")
	if _, err := f.logIn(p, user("1", "ann")); !errors.Is(err, openid.ErrSetup) {
		t.Errorf("login: %v", err)
	}
	f.reports("secret has expired")
	p.SetSecret("next")
	f.enters(p, user("1", "ann"), "ann")
	f.reports()
}

func TestAudienceOfAllClientsIsReported(t *testing.T) {
	f := newFixture(t)
	f.withProvider(idptest.Keycloak)
	f.must(f.set(kindOIDC, object{"audience": []string{"account"}}))
	f.reports("every Keycloak client")
}

func TestRightsFromGooglesGroupsAreRefused(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // nothing is contacted
	settings := OIDC{Policy{Rights: []string{"it=admin"}},
		openid.Settings{Issuer: "https://accounts.google.com", ClientID: "trivet"}}
	if err := settings.try(ctx, origin); !strings.Contains(fmt.Sprint(err), "list no groups") {
		t.Error(err)
	}
}
