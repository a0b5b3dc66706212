package admin

import (
	"strings"
	"testing"
)

func TestCommandOfAFindingIsFoldedAway(t *testing.T) {
	b := newBench(t)
	found := `[{"status":"warn","paste":["sudo mkdir /srv"],"texts":{"advice":{"key":"finding.member-foreign"}}}]`
	b.answers["domain.check"] = found

	for address, hasShell := range map[string]bool{"root@example.org": true, "dora@example.org": false} {
		_, page := b.as(address).get("/admin/domains/example.org?check=1")
		open, folded, _ := strings.Cut(page, "data-shell>")
		if strings.Contains(open, "trivet cluster") || strings.Contains(open, "sudo") || !strings.Contains(open, "each cluster may store mail") {
			t.Errorf("%s: want the advice without its commands in:\n%s", address, open)
		}
		if got := strings.Contains(folded, "trivet cluster recover") && strings.Contains(folded, "sudo mkdir"); got != hasShell {
			t.Errorf("%s: the commands are folded away: %t, want %t", address, got, hasShell)
		}
	}
}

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
