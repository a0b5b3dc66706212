package cluster

import "testing"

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
