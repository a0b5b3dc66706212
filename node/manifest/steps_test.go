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
		steps, err := stepsBetween(settingsText{Aliases: map[string][]string{}}, wanted, "ann@example.org", setAliasLevel)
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

func TestAliasIsReplacedBesideAnOlderRelease(t *testing.T) {
	to := func(target string) settingsText {
		return settingsText{Aliases: map[string][]string{"info@example.org": {target}}}
	}
	steps, err := stepsBetween(to("ann@example.org"), to("bob@example.org"), "", setAliasLevel-1)
	if err != nil || len(steps) != 2 || steps[0].Operation != "alias.remove" || steps[1].Operation != "alias.add" {
		t.Errorf("steps %s, %v", steps, err)
	}
}

func TestGroupPrecedesTheAliasThatOwnsIt(t *testing.T) {
	const team, owner = "team@example.org", "owner@example.org"
	steps, err := stepsBetween(settingsText{}, settingsText{
		Aliases: map[string][]string{"info@example.org": {team}, owner: {team}},
		Groups:  map[string]settingsGroup{team: {Owner: owner}},
	}, "", setAliasLevel)
	if err != nil || len(steps) != 3 || steps[0].Operation != "group.add" {
		t.Errorf("steps %s, %v", steps, err)
	}
}
