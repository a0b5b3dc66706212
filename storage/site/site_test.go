package site_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/storagetest"
)

type fixture struct{ *storagetest.Fixture }

func newFixture(t *testing.T) fixture {
	f := fixture{storagetest.NewFixture(t)}
	f.Must(f.Sites.Create(t.Context(), "club", []string{"club.example"}, ""))
	return f
}

func (f fixture) club() *storage.Site {
	site, err := f.Sites.ByName(f.T.Context(), "club")
	f.Must(err)
	return site
}

func (f fixture) draft(contents ...string) *storage.SiteDraft {
	draft := f.Sites.NewDraft()
	for i, content := range contents {
		f.Must(draft.Add(f.T.Context(), fmt.Sprint(i), strings.NewReader(content)))
	}
	return draft
}

func (f fixture) deploy(environment string, contents ...string) {
	number, err := f.draft(contents...).Commit(f.T.Context(), f.club().ID, "ann", false)
	f.Must(err)
	f.Must(f.Sites.Switch(f.T.Context(), f.club().ID, environment, number, "ann"))
}

var large = strings.Repeat("large\n", 50_000)

func TestFilesComeBackAsTheyWere(t *testing.T) {
	f := newFixture(t)
	contents := []string{"", "a\nb\r\x00", "twice", "twice", large, "Subject: mail\r\n\r\n"}
	f.deploy(storage.Production, contents...)
	files, err := f.Sites.Files(t.Context(), f.club().Deployments[0].ID)
	f.Must(err)
	for i, want := range contents {
		got, err := f.Sites.Read(t.Context(), files[fmt.Sprint(i)], 0, 1<<20)
		if err != nil || string(got) != want {
			t.Errorf("file %d has %d bytes, want %d: %v", i, len(got), len(want), err)
		}
	}
	if f.Sound().Sum != f.Replayed(3).Sum {
		t.Error("the log replays differently")
	}
}

func TestStagingDoesNotPushOutProduction(t *testing.T) {
	f := newFixture(t)
	f.Must(f.Sites.Configure(t.Context(), storage.SiteChange{Site: f.club().ID,
		Environment: storage.Staging, Hosts: []string{"staging.club.example"}}))
	f.deploy(storage.Production, "shared", "first")
	f.deploy(storage.Production, "shared", "second")
	for i := range 12 {
		f.deploy(storage.Staging, "shared", fmt.Sprint(i))
	}
	f.Must(f.Housekeep(t.Context()))
	var kept []int
	for _, d := range f.club().Deployments {
		kept = append(kept, d.Number)
	}
	if !slices.Equal(kept, []int{14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 2, 1}) {
		t.Errorf("kept: %v", kept)
	}
	f.Sound()
	f.Must(f.Sites.Remove(t.Context(), f.club().ID))
	f.ExpireRemovals()
	if n := f.Count("SELECT count(*) FROM message WHERE refs <> 0"); n != 0 {
		t.Errorf("%d files outlive their site", n)
	}
}

func TestDraftOutlastsAJumpOfTheClock(t *testing.T) {
	f := newFixture(t)
	draft := f.draft(large, "small")
	f.Must(f.Housekeep(t.Context()))
	f.Clock.Set(7 * time.Hour)
	f.Must(f.Housekeep(t.Context()))
	_, err := draft.Commit(t.Context(), f.club().ID, "ann", false)
	f.Must(err)
}

func TestCollectedDraftIsNotCommitted(t *testing.T) {
	f := newFixture(t)
	draft := f.draft(large, "small")
	f.Clock.Advance(7 * time.Hour)
	f.Must(f.Housekeep(t.Context()))
	if _, err := draft.Commit(t.Context(), f.club().ID, "ann", false); err == nil {
		t.Error("half a deployment was committed")
	}
	f.Sound()
}

func TestDatabaseFollowsOwners(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	ann := f.AddAccount("ann@example.org")
	f.Must(f.Sites.Grant(ctx, f.club().ID, ann.Address, storage.SiteOwner))
	name, err := f.Sites.Database(ctx, f.club(), storage.Production)
	f.Must(err)
	session, err := f.OpenSQL(ctx, storage.SQLUser{AccountID: ann.ID}, name, "")
	f.Must(err)
	session.Close()
	f.Must(f.Sites.Grant(ctx, f.club().ID, ann.Address, storage.SiteDeployer))
	if _, err := f.OpenSQL(ctx, storage.SQLUser{AccountID: ann.ID}, name, ""); err == nil {
		t.Error("a former owner opens the database")
	}
	f.Must(f.Sites.Remove(ctx, f.club().ID))
	if _, err := f.DatabaseByName(ctx, name); err == nil {
		t.Error("the database outlives its site")
	}
}

func (f fixture) opens(a storage.Account, name string) bool {
	session, err := f.OpenSQL(f.T.Context(), storage.SQLUser{AccountID: a.ID}, name, "")
	if err == nil {
		session.Close()
	}
	return err == nil
}

func TestAttachRevokesThePreviousDatabase(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	f.Must(f.Sites.Grant(ctx, f.club().ID, ann.Address, storage.SiteOwner))
	previous, err := f.Sites.Database(ctx, f.club(), storage.Production)
	f.Must(err)
	f.Must(storagetest.ErrorOf(f.GrantDatabase(ctx, previous, bob.Address, "own")))
	f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "next", bob.Address, 0)))
	f.Must(f.Sites.Attach(ctx, f.club().ID, storage.Production, "next"))
	if f.opens(ann, previous) || !f.opens(ann, "next") {
		t.Error("the access of the site's owner has not moved to the new database")
	}
	if !f.opens(bob, previous) {
		t.Error("a grant that came from no role was revoked")
	}
}

func TestAttachKeepsLegalHolds(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	ann, bob := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org")
	for name, owner := range map[string]string{"owned": ann.Address, "granted": bob.Address, "other": bob.Address} {
		f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, name, owner, 0)))
	}
	f.Must(storagetest.ErrorOf(f.GrantDatabase(ctx, "granted", ann.Address, "own")))
	f.Must(f.Archive.SetHold(ctx, ann.Address, "lawsuit"))
	refused := func(name string) {
		t.Helper()
		err := f.Sites.Attach(ctx, f.club().ID, storage.Production, name)
		if storage.KindOf(err) != storage.KindDenied || !f.opens(ann, "owned") || !f.opens(ann, "granted") {
			t.Errorf("attaching %s ends a hold: %v", name, err)
		}
	}
	refused("owned")
	refused("granted")
	f.Must(f.Sites.Grant(ctx, f.club().ID, ann.Address, storage.SiteOwner))
	f.Must(f.Sites.Attach(ctx, f.club().ID, storage.Production, "owned"))
	refused("other")
}
