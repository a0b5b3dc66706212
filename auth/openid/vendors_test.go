package openid

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"trivet/auth"
	"trivet/internal/testkit/idptest"
)

type mockClaims = idptest.Claims

const callback = "https://mail.example.org/login/sso/example.org"

var ann = mockClaims{"sub": "s-ann", "email": "ann@example.org", "email_verified": true}

func discover(t *testing.T, vendor idptest.Vendor, s Settings) (*idptest.Provider, *Provider) {
	t.Helper()
	remote := idptest.NewProvider(t, vendor, "s3cret")
	s.Issuer, s.ClientID, s.ClientSecret = remote.Issuer, "trivet", "s3cret"
	p, err := Discover(t.Context(), s)
	if err != nil {
		t.Fatal(err)
	}
	return remote, p
}

func logIn(t *testing.T, remote *idptest.Provider, p *Provider, user mockClaims) (auth.Person, error) {
	target, flow := p.Begin(callback)
	return p.Finish(t.Context(), callback, flow, remote.Authorize(target, user))
}

func TestAudiences(t *testing.T) {
	keycloak, atKeycloak := discover(t, idptest.Keycloak, Settings{Audiences: []string{"phone"}})
	entra, atEntra := discover(t, idptest.Entra, Settings{})
	first := entraFirstIssuer + idptest.Tenant + "/"
	for _, c := range []struct {
		entra, accepted bool
		claims          mockClaims
	}{
		{false, true, mockClaims{"typ": "Bearer", "aud": "account", "azp": "trivet"}},
		{false, true, mockClaims{"typ": "Bearer", "aud": "account", "azp": "phone"}},
		{false, true, mockClaims{"typ": "Bearer", "azp": "trivet"}},
		{false, true, mockClaims{"aud": []string{"realm-management", "account"}, "azp": "trivet"}},
		{false, true, mockClaims{"aud": []string{"trivet", "account"}, "azp": "mapped"}},
		{false, false, mockClaims{"typ": "Bearer", "aud": "account", "azp": "wiki"}},
		{false, false, mockClaims{"typ": "Bearer", "aud": "account"}},
		{false, false, mockClaims{"typ": "Bearer", "aud": "wiki", "azp": "trivet"}},
		{false, false, mockClaims{"typ": "ID", "aud": "trivet", "azp": "trivet"}},
		{false, false, mockClaims{"typ": "Refresh", "azp": "trivet"}},
		{false, false, mockClaims{"aud": "api://trivet"}},
		{false, false, mockClaims{"aud": "trivet", "iss": first}},
		{false, false, mockClaims{"aud": "trivet", "iss": ""}},
		{true, true, mockClaims{"aud": "trivet", "azp": "phone"}},
		{true, true, mockClaims{"aud": "api://trivet", "iss": first}},
		{true, false, mockClaims{"aud": "trivet", "iss": strings.Replace(first, "aaaa", "ffff", 1)}},
		{true, false, mockClaims{"aud": "https://graph.microsoft.com", "azp": "trivet"}},
	} {
		remote, p := keycloak, atKeycloak
		if c.entra {
			remote, p = entra, atEntra
		}
		_, err := p.Token(t.Context(), remote.Sign(ann.With(c.claims)))
		if c.accepted && err != nil || !c.accepted && !errors.Is(err, auth.ErrCredentials) {
			t.Errorf("%v: %v", c.claims, err)
		}
	}
}

func TestGroups(t *testing.T) {
	overage := claims{"_claim_names": map[string]any{"groups": "src1"}}
	for _, c := range []struct {
		settings Settings
		claims   claims
		want     string
	}{
		{Settings{}, claims{}, "[]"},
		{Settings{}, overage, "unknown"},
		{Settings{}, claims{"hasgroups": true}, "unknown"},
		{Settings{}, claims{"hasgroups": true, "groups": []any{"it"}}, "[it]"},
		{Settings{}, claims{"_claim_names": map[string]any{"address": "src1"}}, "[]"},
		{Settings{GroupsClaim: "roles"}, overage, "[]"},
		{Settings{Issuer: googleIssuer}, claims{}, "unknown"},
		{Settings{Issuer: googleIssuer, GroupsClaim: "email"}, claims{"email": "a@b"}, "[a@b]"},
		{Settings{}, claims{"groups": []any{"/it", "/sales/hr"}}, "[/it /sales/hr it sales/hr]"},
		{Settings{NestedGroups: true}, claims{"groups": []any{"/a/b", "/c~/d", "e/f"}},
			"[/a /a/b /c~/d a a/b c~/d e/f]"},
		{Settings{GroupsClaim: "realm_access.roles"},
			claims{"realm_access": map[string]any{"roles": []any{"it"}}}, "[it]"},
		{Settings{GroupsClaim: "https://a.example/g"}, claims{"https://a.example/g": "it"}, "[it]"},
	} {
		groups, unknown := (&Provider{settings: c.settings}).groups(c.claims)
		if got := fmt.Sprint(groups); unknown != (c.want == "unknown") || !unknown && got != c.want {
			t.Errorf("%v: %s, unknown: %t", c.claims, got, unknown)
		}
	}
}

// A path never gives the name of a group that does not contain it.
func FuzzGroupNames(f *testing.F) {
	for _, seed := range []string{"it", "/it", "/a/b/c", "/a~/b", "//", "/"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, group string) {
		names := groupNames(group, true)
		for _, name := range names {
			if !strings.HasPrefix(group+"/", name+"/") && !strings.HasPrefix(group+"/", "/"+name+"/") {
				t.Errorf("%q gives %q", group, name)
			}
		}
		if !slices.Contains(names, group) {
			t.Errorf("%q gives %q", group, names)
		}
	})
}

func TestHostedDomain(t *testing.T) {
	for _, c := range []struct {
		issuer, hd, admitted string
		accepted             bool
	}{
		{googleIssuer, "example.org", "", true},
		{googleIssuer, "", "", false},
		{googleIssuer, "other.example", "", false},
		{googleIssuer, "corp.example", "a.example Corp.Example", true},
		{googleIssuer, "example.org", "corp.example", false},
		{googleIssuer, "", "example.org none", true},
		{"https://id.example.org", "", "", true},
		{"https://id.example.org", "other.example", "", false},
		{"https://id.example.org", "", "example.org", false},
	} {
		p := Provider{settings: Settings{Issuer: c.issuer, HostedDomains: strings.Fields(c.admitted)}}
		_, err := p.person(claims(ann.With(mockClaims{"hd": c.hd})))
		if c.accepted && err != nil || !c.accepted && !errors.Is(err, auth.ErrCredentials) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestEntraVerifiesTheDomainOfAnAddress(t *testing.T) {
	remote, p := discover(t, idptest.Entra, Settings{})
	for edov, want := range map[any]string{nil: "", false: "", true: "ann@example.org",
		"1": "ann@example.org"} {
		who, err := logIn(t, remote, p, ann.With(mockClaims{"email_verified": nil, "xms_edov": edov}))
		if err != nil || who.Address != want {
			t.Errorf("xms_edov %v: %q, %v", edov, who.Address, err)
		}
	}
}

func TestExpiredSecret(t *testing.T) {
	for _, vendor := range []idptest.Vendor{idptest.Entra, idptest.Google, idptest.Keycloak} {
		remote, p := discover(t, vendor, Settings{})
		if err := p.Check(t.Context(), callback); err != nil {
			t.Error(err)
		}
		if _, err := p.Finish(t.Context(), callback, Flow{}, "stale"); !errors.Is(err, auth.ErrCredentials) {
			t.Errorf("a stale code: %v", err)
		}
		remote.SetSecret("another")
		_, atLogin := logIn(t, remote, p, ann)
		for _, err := range []error{atLogin, p.Check(t.Context(), callback)} {
			if !errors.Is(err, ErrSetup) || errors.Is(err, auth.ErrCredentials) ||
				strings.Contains(err.Error(), "Trace ID") {
				t.Errorf("%s: %v", remote.Issuer, err)
			}
		}
	}
}

// A provider that takes the secret in only one way refuses the other as it would a wrong secret.
func TestOneWayToSendTheSecret(t *testing.T) {
	for _, inHeader := range []bool{true, false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			_, _, basic := r.BasicAuth()
			if r.Method == http.MethodGet {
				fmt.Fprintf(w, `{"issuer":"%s","token_endpoint":"%[1]s"}`, "http://"+r.Host)
			} else if basic == inHeader {
				fmt.Fprint(w, `{"error":"invalid_grant"}`)
			} else {
				fmt.Fprint(w, `{"error":"invalid_client"}`)
			}
		}))
		p, err := Discover(t.Context(), Settings{Issuer: server.URL, ClientID: "a", ClientSecret: "b"})
		if err == nil {
			err = p.Check(t.Context(), callback)
		}
		server.Close()
		if err != nil {
			t.Errorf("in the header: %t: %v", inHeader, err)
		}
	}
}

func TestFaultsOfTheProviderAreNotTheUsers(t *testing.T) {
	remote, p := discover(t, idptest.Keycloak, Settings{})
	_, err := logIn(t, remote, p, ann.With(mockClaims{"iss": "https://moved.example"}))
	if !errors.Is(err, ErrSetup) {
		t.Errorf("another issuer in the ID token: %v", err)
	}
	_, err = Discover(t.Context(), Settings{Issuer: remote.URL + "/auth", ClientID: "trivet"})
	if !errors.Is(err, ErrSetup) || !strings.Contains(err.Error(), remote.Issuer) {
		t.Errorf("another issuer in the discovery document: %v", err)
	}
	remote, p = discover(t, idptest.Keycloak, Settings{})
	remote.Close()
	_, err = p.Token(t.Context(), remote.Sign(ann.With(mockClaims{"aud": "trivet"})))
	if err == nil || errors.Is(err, auth.ErrCredentials) {
		t.Errorf("without the keys: %v", err)
	}
}
