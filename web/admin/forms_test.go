package admin

import (
	"regexp"
	"strings"
	"testing"

	"trivet/storage"
)

func TestEveryDeletionAsks(t *testing.T) {
	for name, act := range allActions() {
		if regexp.MustCompile(`-(remove|drop|erase|forget|revoke|unlist|lift)$`).MatchString(name) && act.sure == "" {
			t.Errorf("%s deletes without a question", name)
		}
	}
}

func TestRefusalKeepsWhatWasTyped(t *testing.T) {
	b := newBench(t)
	b.fail["account.offboard"] = &storage.Error{Kind: storage.KindNoQuorum}
	b.fail["account.add"] = &storage.Error{Kind: storage.KindExists}

	for _, c := range []struct {
		user, path, want string
		form             []string
	}{
		{"root", "/admin/accounts/ann@example.org", "Ann has left.</textarea>", []string{"do", "account-offboard", "sure", "1",
			"address", "ann@example.org", "successor", "dora@example.org", "reply", "Ann has left."}},
		{"root", "/admin/accounts", `name="admin" value="1" checked`, []string{"do", "account-add", "address", "a@example.org",
			"admin", "1", "invite_to", "a@example.com"}},
		{"dora", "/admin/addresses", "x@example.com</textarea>", []string{"do", "alias-add", "address", "a@example.net",
			"targets", "x@example.com"}},
	} {
		status, page := b.as(c.user+"@example.org").post(c.path+"?done=account-name&about=earlier", c.form...)
		if status < 400 || !strings.Contains(page, c.want) || strings.Contains(page, "notice ok") {
			t.Errorf("%s: got %d, want a refusal with %s and no success in:\n%s", c.form[1], status, c.want, page)
		}
	}
}

func TestAliasOfAnotherDomainStopsARemoval(t *testing.T) {
	b := newBench(t).as("dora@example.org")
	b.answers["alias.dependent.list"] = `{"id":"p","aliases":[{"address":"info@example.net"}]}`

	status, page := b.post("/admin/accounts/ann@example.org", "do", "account-remove", "address", "ann@example.org", "aliases", "p", "sure", "1")
	if status != 403 || b.last("account.remove") != "" || strings.Contains(page, "info@example.net") {
		t.Errorf("got %d and the removal %q, want 403, none, and a page that does not name the alias", status, b.last("account.remove"))
	}
}

func TestAddressesAreTakenAsPasted(t *testing.T) {
	const pasted = "Bob Tanaka <Bob@example.org>\r\n\"Bauer, Ann\" <ann@example.org>; nell@example.org"
	for _, form := range [][]string{
		{"/admin/accounts", "do", "account-add-shared", "colleagues", pasted, "level", "edit"},
		{"/admin/addresses", "do", "alias-add", "targets", pasted},
	} {
		b := newBench(t)
		b.as("root@example.org").post(form[0], append(form[1:], "address", "info@example.org")...)
		if got, want := strings.Join(*b.asked, "\n"), `["Bob@example.org","ann@example.org","nell@example.org"]`; !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", form[2], got, want)
		}
	}
}

func TestAccountWithoutPasswordIsNotAskedForOne(t *testing.T) {
	b := newBench(t)
	b.answers["factor.list"], b.answers["account.show"] = `{}`, `{"no_password":true}`
	_, page := b.as("root@example.org").get("/admin/accounts/ann@example.org")
	if !strings.Contains(page, "has no password") || strings.Contains(page, "Only the password") {
		t.Errorf("want no password to be asked for in:\n%s", page)
	}
}
