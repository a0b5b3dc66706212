package cluster

import (
	"slices"
	"testing"
)

func TestFirstNodeIsCheckedBeforeItsAddressIsRecorded(t *testing.T) {
	token := Token{addresses: []string{"127.0.0.1:7000"}}
	for member, want := range map[string]string{
		"n-1a2b":         "127.0.0.1:7000",
		"127.0.0.2:7000": "127.0.0.2:7000",
	} {
		got := offer{Members: []string{member}}.addresses(token)
		if !slices.Equal(got, []string{want}) {
			t.Errorf("member %s is checked at %v, want %s", member, got, want)
		}
	}
}

func TestInheritedListenersAreNoMorePublic(t *testing.T) {
	for _, c := range []struct{ theirs, from, want string }{
		{"[::]:993", "10.0.0.2", ":993"},
		{"11.0.0.1:25", "10.0.0.2", ":25"},
		{"127.0.0.1:5432", "10.0.0.2", "127.0.0.1:5432"},
		{"10.0.0.1:5432", "10.0.0.2", "10.0.0.2:5432"},
		{"10.0.0.1:5432", "11.0.0.2", "127.0.0.1:5432"},
	} {
		if got := (offer{From: c.from}).counterpart(c.theirs); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
