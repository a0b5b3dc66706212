package directory_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"trivet/rule"
	"trivet/storage"
	"trivet/storage/storagetest"
)

// mentioned is a state in which every kind of place names kim@example.org, in several spellings.
func mentioned(t *testing.T) (f *storagetest.Fixture, bob, cy storage.Account) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.AddAccount("kimberly@example.org")
	f.AddAccount("kim+other@example.org")
	bob, cy = f.AddAccount("bob@example.org"), f.AddAccount("cy@example.org")
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(ctx, "kimberly@example.org", "kim@example.org")))
	f.Must(storagetest.ErrorOf(f.CreateDomain(ctx, "example.net")))
	f.Must(f.SetDomainPolicy(ctx, storage.Domain{Name: "example.net", AliasOf: "example.org",
		CatchAll: "kim@example.org"}))
	f.Must(f.CreateGroup(ctx, storage.Group{Address: "board@example.org", Owner: "kim@example.org",
		Members: []string{"kim@example.org", "kim+board@example.org", "kim@example.net",
			"kimberly@example.org", "kim+other@example.org", "kim@elsewhere.test"},
		Listed: []string{"kim@example.org"}}))
	f.Must(f.SetForward(ctx, storage.Forward{Address: bob.Address,
		Targets: []string{"kim@example.org"}}))
	f.Must(f.SetFilters(ctx, bob.ID, []storage.Filter{{Subject: "x", Forward: "Kim@example.org"}}))
	f.Must(f.SetRules(ctx, cy.ID, []rule.Rule{{If: rule.Condition{Test: rule.Over, Size: 1},
		Then: []rule.Action{{Do: rule.Forward, Value: "kim@example.org"}, {Do: rule.Flag},
			{Do: rule.Forward, Value: "KIM@example.org"},
			{Do: rule.Forward, Value: "nokim@example.org"}}}}))
	f.Must(f.Sites.Create(ctx, "home", []string{"home.example"},
		`allow = ["Kim@example.org", "group:board@example.org"]`))
	f.Must(f.Sites.SetSetting(ctx, "forward-proxy", `{"rules":"allow = [\"kim@example.org\"]"}`))
	return f, bob, cy
}

func mentions(f *storagetest.Fixture, name string) string {
	found, err := f.People.Mentions(f.T.Context(), name)
	f.Must(err)
	var all []string
	for _, m := range found {
		all = append(all, fmt.Sprint(m.Name, ": ", m.Place, " ", m.Cleared))
	}
	slices.Sort(all)
	return strings.Join(slices.Compact(all), "\n")
}

const mentionsOfKim = `kim+board@example.org: member of the group board@example.org true
kim@example.net: member of the group board@example.org true
kim@example.org: catch-all of example.net true
kim@example.org: forward of bob@example.org true
kim@example.org: mail rule of bob@example.org true
kim@example.org: mail rule of cy@example.org true
kim@example.org: member of the group board@example.org true
kim@example.org: owner of the group board@example.org true
kim@example.org: rules of the forward proxy true
kim@example.org: rules of the site home true
kim@example.org: sender to the group board@example.org true
kimberly@example.org: member of the group board@example.org true`

func TestRemovalClearsMentions(t *testing.T) {
	f, bob, cy := mentioned(t)
	ctx := t.Context()
	if got := mentions(f, "KIM@example.org"); got != mentionsOfKim {
		t.Errorf("before:\n%s", got)
	}
	f.Must(f.RemoveAccount(ctx, "kim@example.org"))
	for _, address := range []string{"kim@example.org", "kimberly@example.org"} {
		f.AddAccount(address)
		if got := mentions(f, address); got != "" {
			t.Errorf("the next %s inherits:\n%s", address, got)
		}
	}
	board, err := f.Group(ctx, "board@example.org")
	f.Must(err)
	rules, err := f.Rules(ctx, cy.ID)
	f.Must(err)
	to, err := f.Resolve(ctx, bob.Address)
	f.Must(err)
	home, err := f.Sites.ByName(ctx, "home")
	f.Must(err)
	const want = "[kim+other@example.org kim@elsewhere.test] postmaster@example.org " +
		"[{flag 0 } {forward 0 nokim@example.org}] bob@example.org " +
		`allow = ["removed@removed.invalid", "group:board@example.org"]` + "\n"
	if got := fmt.Sprintln(board.Members, board.Owner, rules[0].Then, to.Accounts[0].Address,
		home.Rules); got != want {
		t.Errorf("what stays: %s", got)
	}
	f.Must(f.RemoveGroup(ctx, board.Address))
	if home, _ = f.Sites.ByName(ctx, "home"); strings.Contains(home.Rules, "board") {
		t.Errorf("the next group inherits %s", home.Rules)
	}
	f.Sound()
}

// TestRemovalAtLevel7 may clear nothing, because an older release would not.
func TestRemovalAtLevel7(t *testing.T) {
	f, _, _ := mentioned(t)
	f.SetLevel(7)
	f.Must(f.RemoveAccount(t.Context(), "kim@example.org"))
	if f.Count("SELECT count(*) FROM mail_group_member") != 6 ||
		f.Count("SELECT count(*) FROM vacated_name") != 0 {
		t.Error("the removal did more than before")
	}
}

func TestMentionsOfAliasesAndDomainsStay(t *testing.T) {
	f, _, _ := mentioned(t)
	for name, want := range map[string]string{
		"example.net":          "kim@example.net: member of the group board@example.org false",
		"kimberly@example.org": "kimberly@example.org: member of the group board@example.org false",
	} {
		if got := mentions(f, name); got != want {
			t.Errorf("%s:\n%s", name, got)
		}
	}
}

// TestTablesWithNamesHaveMentions makes whoever stores an address decide what its removal does.
func TestTablesWithNamesHaveMentions(t *testing.T) {
	exempt := []string{
		"account", "alias", // the holders themselves
		"acl", "spam_policy", "sender_rule", "preference", "snippet", // deleted with the account
		"sqlmail_arrival", "sqlmail_expected", // likewise, and valid only for that account
		"keeper_note",                                   // likewise, and only the text of its next notice
		"site_deployment", "site_release", "app_switch", // authors, which give no right
	}
	for _, table := range storagetest.NewFixture(t).Engine().Tables() {
		if len(table.Names) > 0 && table.Mentions.Find == nil && !slices.Contains(exempt, table.Name) {
			t.Errorf("%s stores addresses, but declares no Mentions", table.Name)
		}
	}
}
