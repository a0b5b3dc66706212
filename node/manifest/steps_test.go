package manifest

import (
	"slices"
	"testing"
)

func TestOperatorAliasesGiveWayInAnySpelling(t *testing.T) {
	for _, domain := range []string{"two.example", "Two.Example", "bücher.example"} {
		wanted := settingsText{
			Domains:  map[string]settingsDomain{domain: {Delimiter: "+"}},
			Accounts: map[string]settingsAccount{"postmaster@" + domain: {}},
			Groups:   map[string]settingsGroup{"abuse@" + domain: {Owner: "ann@example.org"}},
		}
		steps, err := stepsBetween(settingsText{Aliases: map[string][]string{}}, wanted, "ann@example.org")
		var got []string
		for _, s := range steps {
			got = append(got, s.Operation)
		}
		want := []string{"domain.add", "alias.remove", "alias.remove", "account.set", "group.add"}
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("%s: steps %q, %v; want %q", domain, got, err, want)
		}
	}
}

func TestGroupPrecedesTheAliasThatOwnsIt(t *testing.T) {
	const team, owner = "team@example.org", "owner@example.org"
	steps, err := stepsBetween(settingsText{}, settingsText{
		Aliases: map[string][]string{"info@example.org": {team}, owner: {team}},
		Groups:  map[string]settingsGroup{team: {Owner: owner}},
	}, "")
	if err != nil || len(steps) != 3 || steps[0].Operation != "group.add" {
		t.Errorf("steps %s, %v", steps, err)
	}
}
