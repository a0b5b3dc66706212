package storage_test

import (
	"testing"
	"time"

	"trivet/storage"
	"trivet/storage/app"
	"trivet/storage/storagetest"
)

const twoYears = 2 * 365 * 24 * time.Hour

// withWrongClock runs a test for each direction. during calls a function while the clock is in doubt.
func withWrongClock(t *testing.T, test func(t *testing.T, f *storagetest.Fixture, during func(func()))) {
	for name, jump := range map[string]time.Duration{"ahead": twoYears, "behind": -twoYears} {
		t.Run(name, func(t *testing.T) {
			trusted := true
			f := storagetest.NewFixture(t, func(c *storage.Config) { c.MayExpire = func() bool { return trusted } })
			test(t, f, func(do func()) {
				trusted = false
				f.Clock.Set(jump)
				do()
				f.Must(f.Housekeep(t.Context()))
				trusted = true
				f.Clock.Set(-jump)
				f.Must(f.Housekeep(t.Context()))
			})
		})
	}
}

func TestSessionsAndInvitationsOutlastAWrongClock(t *testing.T) {
	withWrongClock(t, func(t *testing.T, f *storagetest.Fixture, during func(func())) {
		ctx, ann := t.Context(), f.AddAccount("ann@example.org")
		create := func(hash byte) {
			f.Must(f.CreateWebSession(ctx, [32]byte{hash}, storage.WebSession{Account: ann.ID}, time.Hour))
			f.Must(f.CreateInvitation(ctx, [32]byte{hash}, f.Clock.Now().Add(time.Hour), false))
		}
		create(1)
		during(func() { create(2) })
		_, _, err := f.WebSession(ctx, [32]byte{1})
		f.Must(err)
		f.Must(f.CheckInvitation(ctx, [32]byte{1}, f.Clock.Now()))

		f.Clock.Advance(2 * twoYears)
		create(3)
		if n := f.Count("SELECT count(*) FROM web_session, invitation"); n != 1 {
			t.Errorf("a trusted clock leaves %d pairs", n)
		}
	})
}

func TestCronContinuesAfterAWrongClock(t *testing.T) {
	withWrongClock(t, func(t *testing.T, f *storagetest.Fixture, during func(func())) {
		ctx := t.Context()
		f.Must(f.Sites.Create(ctx, "club", []string{"club.example"}, ""))
		site, err := f.Sites.ByName(ctx, "club")
		f.Must(err)
		of := app.Environment{Site: site.ID, Name: storage.Production}
		f.Must(f.Apps.Change(ctx, app.Change{Of: of, Schedules: &[]string{"@hourly"}}))
		claim := func(after time.Duration) bool {
			won, err := f.Apps.Claim(ctx, of, "@hourly", f.Clock.Now().Add(after))
			f.Must(err)
			return won
		}
		during(func() { claim(0) })
		if past, next := claim(-time.Hour), claim(time.Hour); past || !next {
			t.Errorf("a past run is claimed: %t; the next: %t", past, next)
		}
	})
}

func TestErasureEndsAfterAWrongClock(t *testing.T) {
	withWrongClock(t, func(t *testing.T, f *storagetest.Fixture, during func(func())) {
		ann := f.AddAccount("ann@example.org")
		f.MustDeliver(storagetest.RawMessage(1, 200), ann)
		during(func() { f.Must(storagetest.ErrorOf(f.Erasures.Erase(t.Context(), ann.Address, "", false))) })
		f.Clock.Advance(time.Hour)
		f.Must(f.Housekeep(t.Context()))
		if f.Count("SELECT count(*) FROM message") != 0 || f.Count("SELECT count(*) FROM erasure WHERE collected") != 1 {
			t.Error("the erasure still waits")
		}
	})
}
