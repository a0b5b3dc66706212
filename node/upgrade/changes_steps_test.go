package upgrade

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/backup"
	"trivet/node/backups"
	"trivet/node/config"
	"trivet/storage/collection"
	"trivet/storage/storagetest"
)

// wantLines checks that a state of level 18 has a line for each of want, and that a newer one has none.
func wantLines(t *testing.T, f *storagetest.Fixture, want ...string) {
	t.Helper()
	for level, want := range map[int][]string{18: want, 19: nil} {
		if got, err := tryStored(t.Context(), f.Store, level); err != nil || !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("level %d: got %q (%v), want lines with %q", level, got, err, want)
		}
	}
}

func TestTrialNamesViewsAndTriggersThatReadTheValueOfASeries(t *testing.T) {
	f := storagetest.NewFixture(t)
	ann := f.AddAccount("ann@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabaseIn(t.Context(), "sqlite", "shop", ann.Address, 0)))

	const series = " from json_each(pg_zip(pg_series(1, 3))) AS pg_set1"
	for _, sql := range []string{ // as 0.5.0 has stored them
		"CREATE VIEW listed as select value" + series,
		`CREATE VIEW summed as select sum("Value") s` + series,
		"CREATE VIEW renamed as select (pg_set1.value ->> 0) as value" + series,
		"CREATE VIEW own as select value from json_each('[1]')",
		"CREATE TABLE numbers (n)",
		"CREATE TABLE orders (n)",
		"CREATE TRIGGER fill after insert on orders begin insert into numbers select value" + series + "; end",
		"CREATE TRIGGER copy after delete on orders begin insert into numbers select value from json_each('[1]'); end",
	} {
		f.MustSQL(ann, "shop", sql)
	}

	wantLines(t, f, "database shop: view listed may read", "database shop: view summed may read",
		"database shop: trigger fill on orders may read")
}

func TestTrialNamesCalendarsThatDelegatesUse(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	ann, bob, eve := f.AddAccount("ann@example.org"), f.AddAccount("bob@example.org"), f.AddAccount("eve@example.org")
	f.Must(storagetest.ErrorOf(f.Collections.Create(ctx,
		collection.Creation{Owner: ann.ID, Kind: collection.Events, Slug: collection.MainCalendar})))
	f.Must(f.AddMailSender(ctx, ann.ID, eve.ID))
	f.Must(f.SetMailDelegate(ctx, eve.ID, bob.ID, true)) // eve has no calendar
	wantLines(t, f)

	f.Must(f.SetMailDelegate(ctx, ann.ID, bob.ID, true))
	wantLines(t, f, "none': bob@example.org for ann@example.org; ")
}

func setJSON(f *storagetest.Fixture, name string, value any) {
	text, err := json.Marshal(value)
	f.Must(err)
	f.Must(f.SetSetting(f.T.Context(), name, text))
}

// usualSchedule has the values that 0.5.0 stores for 'trivet backup schedule /backups'.
var usualSchedule = backups.Schedule{Where: "/backups", Every: config.Duration(24 * time.Hour),
	Keep: backup.Keep{Days: 7, Weeks: 4, Months: 12}, VerifyDays: backups.DefaultVerifyDays}

func TestTrialNamesARetentionThatARestoreMayHaveReset(t *testing.T) {
	f := storagetest.NewFixture(t)
	const line = "the backups to /backups have the default retention"

	setJSON(f, "backup.schedule", usualSchedule)
	for _, neverRestored := range []backup.Backup{{Lineage: "first"}, {Lineage: "first-branch", Origin: "first"}} {
		setJSON(f, "backup.last", backups.Note{Backup: neverRestored})
		wantLines(t, f)
	}

	setJSON(f, "backup.last", backups.Note{Backup: backup.Backup{Lineage: "second", Origin: "first"}})
	wantLines(t, f, line)

	setJSON(f, "backup.schedule", struct{}{}) // as in the copy that the check restores
	setJSON(f, "backup.paused", backups.Paused{Schedule: usualSchedule})
	wantLines(t, f, line)

	longer := usualSchedule
	longer.Keep.Months = 120
	setJSON(f, "backup.paused", backups.Paused{Schedule: longer})
	wantLines(t, f, "can delete older backups")
}

func TestTrialNamesAScheduleThatTheWayBackWouldReset(t *testing.T) {
	f := storagetest.NewFixture(t)
	for flags, change := range map[string]func(*backups.Schedule){
		"--every 24h0m0s --days 30 --weeks 4 --months 12": func(s *backups.Schedule) { s.Keep.Days = 30 },
		"--every 1h0m0s":   func(s *backups.Schedule) { s.Every /= 24 },
		"--continuous":     func(s *backups.Schedule) { s.Continuous = true },
		"--recipient age1": func(s *backups.Schedule) { s.Recipients = []string{"age1"} },
	} {
		schedule := usualSchedule
		change(&schedule)
		setJSON(f, "backup.schedule", schedule)
		wantLines(t, f, flags)
	}

	setJSON(f, "backup.paused", backups.Paused{Schedule: backups.Schedule{Where: "/former", Continuous: true}})
	setJSON(f, "backup.schedule", usualSchedule)
	wantLines(t, f)

	plain := usualSchedule
	plain.Plain = true
	setJSON(f, "backup.schedule", plain)
	wantLines(t, f)

	withKey := usualSchedule
	withKey.Continuous, withKey.Access = true, backup.Access{Secret: "the secret"}
	setJSON(f, "backup.schedule", withKey)
	if got, err := tryStored(t.Context(), f.Store, 18); err != nil || len(got) != 1 || strings.Contains(got[0], "the secret") {
		t.Errorf("got %q (%v), want a line without the secret", got, err)
	}
}

func TestTrialNamesDrillsThatTheWayBackWouldEnd(t *testing.T) {
	f := storagetest.NewFixture(t)
	drills := backups.DrillSchedule{Every: config.Duration(168 * time.Hour), Identity: "/my key", Work: "/work"}
	const command = "trivet backup restore-test --every 168h0m0s --identity '/my key' --work /work"

	setJSON(f, "backup.drills", backups.DrillSchedule{}) // turned off
	wantLines(t, f)

	setJSON(f, "backup.drills", drills)
	wantLines(t, f, command)

	setJSON(f, "backup.drills", struct{}{}) // as in the copy that the check restores
	continuous := usualSchedule
	continuous.Continuous = true
	setJSON(f, "backup.paused", backups.Paused{Schedule: continuous, Drills: drills})
	wantLines(t, f, "--continuous", command)
}
