package match

import (
	"strings"
	"testing"
)

func TestBest(t *testing.T) {
	names := []string{"Joanna Lee", "Ann Müller", "Bob"}
	for query, want := range map[string]string{
		"": "Joanna Lee,Ann Müller,Bob", "ANN": "Ann Müller,Joanna Lee", "muller ann": "Ann Müller",
		"lée": "Joanna Lee", "ann bob": "",
	} {
		if got := strings.Join(Best(New(query), names, strings.TrimSpace), ","); got != want {
			t.Errorf("%q finds %q, want %q", query, got, want)
		}
	}
}
