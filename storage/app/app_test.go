package app_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/app"
	"trivet/storage/storagetest"
)

func TestSettings(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.Must(f.Sites.Create(ctx, "club", []string{"club.example"}, ""))
	site, err := f.Sites.ByName(ctx, "club")
	f.Must(err)
	of := app.Environment{Site: site.ID, Name: storage.Production}
	settings := func() *app.Settings {
		s, err := f.Apps.Settings(ctx, of)
		f.Must(err)
		return s
	}
	daily := app.Change{Of: of, Schedules: &[]string{"@daily"},
		Secrets: map[string]string{"A": "a"}}
	f.Must(f.Apps.Change(ctx, daily))
	due := settings().Schedules["@daily"].Add(time.Hour)
	for _, want := range []bool{true, false} {
		if won, err := f.Apps.Claim(ctx, of, "@daily", due); won != want || err != nil {
			t.Errorf("claimed: %v, %v", won, err)
		}
		f.Must(f.Apps.Change(ctx, daily))
	}

	many := app.Change{Of: of, Unset: []string{"A"}, Variables: map[string]string{}}
	for i := range 129 {
		many.Variables[fmt.Sprint("V", i)] = ""
	}
	if f.Apps.Change(ctx, many) == nil {
		t.Error("too many variables are taken")
	}
	f.Must(f.Apps.Change(ctx, app.Change{Of: of, Schedules: &[]string{}}))
	if s := settings(); len(s.Variables)+len(s.Schedules) > 0 || s.Secrets["A"] != "a" {
		t.Errorf("%+v", s)
	}
	f.Must(f.Sites.Remove(ctx, site.ID))
	if len(settings().Secrets) > 0 {
		t.Error("a secret outlives its site")
	}
}

func TestPendingSwitch(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	f.Must(f.Sites.Create(ctx, "club", []string{"club.example"}, ""))
	site, err := f.Sites.ByName(ctx, "club")
	f.Must(err)
	of := app.Environment{Site: site.ID, Name: storage.Production}
	for range 3 {
		draft := f.Sites.NewDraft()
		f.Must(draft.Add(ctx, "a", strings.NewReader("a")))
		number, err := draft.Commit(ctx, site.ID, "ann", false)
		f.Must(err)
		f.Must(f.Apps.Announce(ctx, of, number, "ann"))
	}
	for _, c := range []struct {
		number         int
		migrated       bool
		shown, pending int
	}{{1, false, 0, 2}, {1, true, 0, 2}, {2, true, 2, 0}, {3, true, 2, 0}} {
		f.Must(f.Apps.Settle(ctx, of, c.number, c.migrated))
		site, err := f.Sites.ByName(ctx, "club")
		f.Must(err)
		s, err := f.Apps.Settings(ctx, of)
		f.Must(err)
		shown := site.Environment(of.Name).Current().Deployment
		if shown != c.shown || len(s.Pending) != c.pending {
			t.Errorf("%+v: %d is shown, %v pending", c, shown, s.Pending)
		}
	}
	if f.Sound().Sum != f.Replayed(3).Sum {
		t.Error("the log replays differently")
	}
}

func TestErasureTakesTheAuthorOfASwitch(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org").Address
	f.Must(f.Sites.Create(ctx, "club", []string{"club.example"}, ""))
	site, err := f.Sites.ByName(ctx, "club")
	f.Must(err)
	f.Must(f.Apps.Announce(ctx, app.Environment{Site: site.ID, Name: storage.Production}, 1, ann))
	f.Must(storagetest.ErrorOf(f.Erasures.Erase(ctx, ann, "", false)))
	if f.Count("SELECT count(*) FROM app_switch WHERE author = 'erased'") != 1 {
		t.Error("the address is still there")
	}
}
