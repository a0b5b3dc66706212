package auth

import (
	"fmt"
	"testing"

	"trivet/storage"
)

func TestWhatOpensWhichService(t *testing.T) {
	const all, programs = "imap smtp pop3 sieve jmap dav sql site proxy web", "imap smtp pop3 sieve jmap dav sql site proxy"
	app, err := NewVerifierLike("app", verifierOfWord())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name, password, scope string
		account               storage.Credentials
		want                  string
	}{
		{name: "the password", password: word, want: all},
		{"with a second factor", word, "", storage.Credentials{Apart: true}, "web"},
		{"after the opt-out", word, "", storage.Credentials{OptedOut: true}, "imap smtp pop3 sieve jmap dav sql web"},
		{"of a service account", word, "", storage.Credentials{Service: true}, "sql"},
		{"an app password", "app", "", storage.Credentials{Apart: true}, programs},
		{name: "for sites", password: "app", scope: "site", want: "site"},
		{name: "stored with the scope web", password: "app", scope: "web", want: "site"},
		{name: "for the proxy", password: "app", scope: "proxy", want: "proxy"},
		{name: "of an unknown scope", password: "app", scope: "fax"},
	} {
		c.account.AccountID, c.account.Address, c.account.Verifier = 1, ann, verifierOfWord()
		c.account.AppPasswords = []storage.AppPassword{{Name: "app", Scope: c.scope, Verifier: app}}
		var opened []Service
		for _, service := range Services() {
			a := NewAuthenticator(&directory{accounts: map[string]storage.Credentials{ann: c.account}}, Config{})
			if _, err := a.Password(t.Context(), Channel{Service: service}, ann, c.password); err == nil {
				opened = append(opened, service)
			}
		}
		if got := fmt.Sprint(opened); got != "["+c.want+"]" {
			t.Errorf("%s opens %s, want [%s]", c.name, got, c.want)
		}
	}
}

func TestParseScope(t *testing.T) {
	for scope, want := range map[string]Service{
		"": "", "imap": ServiceIMAP, "submission": ServiceSubmission, "web": ServiceSite,
	} {
		if got, err := ParseScope(scope); got != want || err != nil {
			t.Errorf("%q is %q, %v", scope, got, err)
		}
	}
	const refusal = "the scope must be one of imap, smtp, pop3, sieve, jmap, dav, sql, site, proxy"
	if _, err := ParseScope("fax"); fmt.Sprint(err) != refusal {
		t.Errorf("fax: %v", err)
	}
}
