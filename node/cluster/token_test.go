package cluster

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"trivet/node/config"
)

func testToken(t testing.TB) Token {
	t.Helper()
	a, err := newAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	secret, err := a.newSecret()
	if err != nil {
		t.Fatal(err)
	}
	return Token{
		addresses: []string{"192.0.2.1:7000", "[2001:db8::1]:7000", "mx.example.org:7000"},
		authority: a.hash(),
		secret:    secret,
		expires:   time.Unix(1_800_000_000, 0),
	}
}

func TestTokenIsReadBack(t *testing.T) {
	want := testToken(t)
	text := want.String()
	if strings.ContainsAny(text, " \t\n'\"\\$&|;<>*?()[]{}~#!%=`") || text[0] == '-' {
		t.Errorf("not for a shell: %s", text)
	}
	got, err := ParseToken(" " + text + "\n")
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestTokenMistakes(t *testing.T) {
	text := testToken(t).String()
	mistyped := []byte(text)
	mistyped[40] = 'x'
	if text[40] == 'x' { // the token is random
		mistyped[40] = 'y'
	}
	tests := map[string]string{
		"":                         "this is not a token",
		"nonsense":                 "this is not a token",
		text[:len(text)-1]:         "damaged",
		text[:len(text)/2]:         "damaged",
		text + "A":                 "damaged",
		tokenPrefix:                "damaged",
		tokenPrefix + "!" + text:   "damaged",
		strings.ToUpper(text[20:]): "this is not a token",
		Token{}.String():           "damaged", // it leads nowhere
		string(mistyped):           "damaged",
		Token{addresses: []string{"nowhere"}}.String(): "damaged",
		tokenPrefix + strings.Repeat("A",
			maxToken+1): "damaged",
		Token{addresses: strings.Fields(strings.Repeat("h:1 ",
			maxAddresses+1))}.String(): "damaged",
	}
	for text, want := range tests {
		if _, err := ParseToken(text); err == nil || !strings.Contains(err.Error(), want) ||
			!config.IsUsage(err) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

func TestSecretsAreOfTheirAuthority(t *testing.T) {
	ours, theirs := testAuthority(t), testAuthority(t)
	secret, err := ours.newSecret()
	if err != nil || !ours.issuedSecret(secret[:]) {
		t.Fatalf("our own: %v", err)
	}
	another, _ := ours.newSecret()
	if another == secret {
		t.Error("two secrets are the same")
	}
	if theirs.issuedSecret(secret[:]) || ours.issuedSecret(secret[:secretBytes-1]) || ours.issuedSecret(nil) {
		t.Error("a secret of somebody else")
	}
	secret[0]++
	if ours.issuedSecret(secret[:]) {
		t.Error("a secret that was changed")
	}
}

func FuzzToken(f *testing.F) {
	f.Add(testToken(f).String())
	f.Add(tokenPrefix)
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := ParseToken(text)
		if err != nil {
			return
		}
		if again, err := ParseToken(parsed.String()); err != nil ||
			!reflect.DeepEqual(again, parsed) {
			t.Errorf("%q: read back as %+v, %v", text, again, err)
		}
	})
}
