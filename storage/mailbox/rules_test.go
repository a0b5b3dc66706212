package mailbox_test

import (
	"slices"
	"testing"

	"trivet/rule"
	"trivet/storage"
	"trivet/storage/storagetest"
)

func TestSimpleRulesAreStoredAsFilters(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	filter := storage.Filter{From: "bob", Subject: "bill", Flag: true}
	rules := []rule.Rule{filter.Rule()}
	f.Must(f.SetRules(t.Context(), ann.ID, rules))
	if got, err := f.Filters(t.Context(), ann.ID); !slices.Equal(got, []storage.Filter{filter}) {
		t.Errorf("got %+v, %v; want %+v", got, err, filter)
	}
}

func TestPreferencesFollowRenames(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	f.Must(f.SetPreference(ctx, ann.ID, "mail.name:shop@example.org", "Shop"))
	_, err := f.People.RenameDomain(ctx, "example.org", "example.net")
	f.Must(err)
	prefs, err := f.Preferences(ctx, ann.ID)
	if prefs["mail.name:shop@example.net"] == "" {
		t.Errorf("%v, %v", prefs, err)
	}
}
