package upgrade

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

func TestTrialNamesLeaversWhoseCalendarsWouldPassOn(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	colleague := f.AddAccount("bob@example.org")
	want := func(level int, lines ...string) {
		t.Helper()
		if got, err := tryStored(ctx, f.Store, level); err != nil || !slices.EqualFunc(got, lines, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, lines)
		}
	}
	share := func(owner, slug string, access collection.Access) {
		c, err := f.Collections.Create(ctx, collection.Creation{Owner: f.AddAccount(owner).ID, Kind: collection.Events, Slug: slug})
		f.Must(err)
		f.Must(f.Collections.SetShare(ctx, c.ID, collection.Share{Grantee: colleague.Address, Access: access}))
	}

	share("kim@example.org", "rota", collection.Read)
	share("personal@example.org", collection.MainCalendar, collection.Read)
	f.Must(f.SetDisabled(ctx, "personal@example.org", true))
	f.Must(f.SetDisabled(ctx, f.AddAccount("alone@example.org").Address, true))
	want(19)

	f.Must(f.SetDisabled(ctx, "kim@example.org", true))
	want(19, "disabled accounts that own a team's calendars or address books: kim@example.org; if")
	want(18)
	want(20)

	f.Must(f.Archive.SetHold(ctx, "kim@example.org", "a lawsuit"))
	want(19, "address books: kim@example.org; if")
}

func TestTrialAdvisesNoAccessForLeaversOfOlderReleases(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	kim, bob := f.AddAccount("kim@example.org"), f.AddAccount("bob@example.org")
	c, err := f.Collections.Create(ctx, collection.Creation{Owner: kim.ID, Kind: collection.Events, Slug: "rota"})
	f.Must(err)
	f.Must(f.Collections.SetShare(ctx, c.ID, collection.Share{Grantee: bob.Address, Access: collection.Read}))
	f.Must(f.SetDisabled(ctx, kim.Address, true))

	want := regexp.MustCompile("address books: kim@example.org; .*offboard.* with --no-access and --no-forward")
	if got, err := tryStored(ctx, f.Store, dataTrialLevel-1); err != nil || !slices.ContainsFunc(got, want.MatchString) {
		t.Errorf("got %q (%v), want a line with %q", got, err, want)
	}
}

func TestTrialNamesRemovedAccountsThatSharedCalendars(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	for _, share := range [][2]string{{"bob", ""}, {"kim", "bob"}, {"ann", "kim"}, {"lee", ""}} {
		owner := f.AddAccount(share[0] + "@example.org")
		c, err := f.Collections.Create(ctx, collection.Creation{Owner: owner.ID, Kind: collection.Events, Slug: "rota"})
		f.Must(err)
		if share[1] != "" {
			f.Must(f.Collections.SetShare(ctx, c.ID, collection.Share{Grantee: share[1] + "@example.org", Access: collection.Read}))
		}
	}
	f.Must(f.RemoveAccount(ctx, "lee@example.org"))
	f.Must(f.RemoveAccount(ctx, "bob@example.org")) // he read Kim's, and shared none
	if got, err := tryStored(ctx, f.Store, 19); err != nil || got != nil {
		t.Errorf("got %q (%v), want no line", got, err)
	}

	f.Must(f.RemoveAccount(ctx, "ann@example.org"))
	for level, want := range map[int][]string{19: {"with them: ann@example.org (until 2"}, 20: nil} {
		if got, err := tryStored(ctx, f.Store, level); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, want)
		}
	}
}
