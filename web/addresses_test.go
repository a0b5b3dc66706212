package web

import (
	"strings"
	"testing"
)

func TestAddressesAsPasted(t *testing.T) {
	for typed, want := range map[string]string{
		"":                           "",
		"a@x.example, b@x.example;c": "a@x.example|b@x.example|c",
		"Bob Tanaka <Bob@x.example>\r\n@y.example":  "Bob@x.example|@y.example",
		`"Bauer, Ann" <ann@x.example>; b@x.example`: "ann@x.example|b@x.example",
		"mailto:ann@x.example":                      "ann@x.example",
		"Ann <ann@x.example>, Bob":                  "Ann|<ann@x.example>|Bob", // refused later, so that Bob is not dropped
	} {
		if got := strings.Join(Addresses(typed), "|"); got != want {
			t.Errorf("%q: got %q, want %q", typed, got, want)
		}
	}
}
