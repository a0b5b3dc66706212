package admin

import (
	"strings"
	"testing"
)

func TestHintsFollowTheState(t *testing.T) {
	b := newBench(t).as("root@example.org")
	for _, c := range []struct{ path, operation, answer, hint string }{
		{"/admin/addresses", "alias.list", `[{"address":"shop-*@example.org"}]`, "set a catch-all address"},
		{"/admin/accounts/ann@example.org", "account.show", `{"address":"ann@example.org","no_password":true}`, "has no password"},
	} {
		for _, want := range []bool{false, true} {
			if status, body := b.get(c.path); status != 200 || strings.Contains(body, c.hint) != want {
				t.Errorf("%s: got %d %s, want %q in it: %t", c.path, status, body, c.hint, want)
			}
			b.answers[c.operation] = c.answer
		}
	}
}
