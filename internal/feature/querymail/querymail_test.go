package querymail

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"trivet/internal/base/tz"
	"trivet/internal/mail/inbound"
	"trivet/internal/mail/submit"
	"trivet/pgwire"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web/sql"
)

func TestNext(t *testing.T) {
	for _, c := range []struct{ cron, zone, times string }{
		{"0 7 * * MON", "Asia/Kolkata", "2026-11-22T12:00:00Z 2026-11-23T07:00:00+05:30 2026-11-30T07:00:00+05:30"},
		{"30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z 2026-03-29T03:30:00+02:00 2026-03-30T02:30:00+02:00"},
		{"30 2 * * *", "America/New_York", "2026-03-07T12:00:00Z 2026-03-08T03:30:00-04:00 2026-03-09T02:30:00-04:00"},
		{"30 1 * * *", "America/New_York", "2026-10-31T12:00:00Z 2026-11-01T01:30:00-04:00 2026-11-02T01:30:00-05:00"},
		{"@hourly", "Europe/Berlin", "2026-10-25T02:00:00+02:00 2026-10-25T02:00:00+01:00 2026-10-25T03:00:00+01:00"},
	} {
		var last time.Time
		for i, text := range strings.Fields(c.times) {
			want, _ := time.Parse(time.RFC3339, text)
			if got, err := next(c.cron, c.zone, last); i > 0 && !got.Equal(want) {
				t.Errorf("%s in %s after %v: %v, %v", c.cron, c.zone, last, got, err)
			}
			last = want
		}
	}
	for _, cron := range []string{"", "@every 1s", "0 0 30 2 *", "TZ=UTC", "* * * * * *"} {
		if _, err := next(cron, "UTC", time.Now()); err == nil {
			t.Errorf("%q is accepted", cron)
		}
	}
}

// fixture has ann's hourly query on bob's database, which is mailed to cy if it has rows.
type fixture struct {
	*storagetest.Fixture
	service  *Service
	schedule Schedule
	bob, cy  storage.Account
	notices  []string
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{Fixture: storagetest.NewFixture(t)}
	submitter := submit.New(submit.Config{Hostname: "mail.example.org",
		Store: f.Store, Scripts: f.Store.Scripts(), Preferences: f.Store, Clock: f.Clock.Now,
		Logger: slog.New(slog.DiscardHandler)})
	f.service = &Service{Store: f.Store, Now: f.Clock.Now, Query: sql.RunSaved,
		Submitter: func() *submit.Service { return submitter },
		Language: func(context.Context, int64) Language {
			return Language{"en", func(key string, args ...any) string { return fmt.Sprint(key, args) }}
		},
		Notify: func(_ context.Context, s Schedule) error {
			f.notices = append(f.notices, s.Problem)
			return nil
		}}
	ann := f.AddAccount("ann@example.org")
	f.bob, f.cy = f.AddAccount("bob@example.org"), f.AddAccount("cy@example.org")
	f.Must(storagetest.ErrorOf(f.CreateDatabase(t.Context(), "shop", f.bob.Address, 0)))
	f.Must(storagetest.ErrorOf(f.GrantDatabase(t.Context(), "shop", ann.Address, "write")))
	f.MustSQL(f.bob, "shop", "CREATE TABLE item (name, price); INSERT INTO item VALUES ('=1+<b>', -2.5), ('hidden', 0)")
	query := storage.TeamQuery{Account: ann.ID}
	query.Name, query.View = "Stock", "but=hidden"
	query.SQL = "SELECT item.*, address FROM item, mail.account WHERE item.name <> :but"
	f.Must(f.SaveTeamQuery(t.Context(), "shop", query))
	f.schedule = Schedule{Address: ann.Address, Key: Key{Account: ann.ID, Database: "shop", Name: "Stock"},
		Cron: "@hourly", To: []string{f.cy.Address}, IfRows: true}
	f.Must(f.service.Set(t.Context(), f.schedule, "", false))
	return f
}

// later runs what is due some hours later, and checks the total of cy's messages.
func (f *fixture) later(hours time.Duration, messages int) []Schedule {
	f.T.Helper()
	f.Clock.Advance(hours * time.Hour)
	due, err := f.service.Due(f.T.Context())
	f.Must(err)
	for _, s := range due {
		f.Must(f.service.RunDue(f.T.Context(), s))
	}
	if got := len(f.AllItems(f.Inbox(f.cy), 0)); got != messages {
		f.T.Fatalf("%d messages, want %d; notices %q", got, messages, f.notices)
	}
	return due
}

func TestMailedOnce(t *testing.T) {
	f := newFixture(t)
	f.later(0, 0)
	f.Must(f.service.RunDue(t.Context(), f.later(5, 1)[0])) // as a second leader would
	f.later(0, 1)
	f.later(1, 2)
	f.MustSQL(f.bob, "shop", "DELETE FROM item")
	f.later(1, 2)
	f.schedule.IfRows = false
	f.Must(f.service.Set(t.Context(), f.schedule, "", false))
	f.later(1, 3)
	f.Must(storagetest.ErrorOf(f.StandAlone(t.Context())))
	f.later(1, 3)
	f.Must(f.RemoveSavedQuery(t.Context(), f.schedule.Account, "shop", "Stock"))
	f.Sound()
	if f.Count("SELECT count(*) FROM query_schedule") != 0 || f.notices != nil {
		t.Errorf("the schedule outlives its query, or has notices %q", f.notices)
	}
}

func TestNextRunFollowsNewZoneRules(t *testing.T) {
	for _, c := range []struct{ name, cron, ran, stored, want string }{
		{"same rules", "0 7 * * MON", "", "2027-01-11 07:00", "2027-01-11 07:00"},
		{"clocks ahead", "0 7 * * MON", "", "2027-01-11 08:00", "2027-01-11 07:00"},
		{"clocks back", "0 7 * * MON", "", "2027-01-11 06:00", "2027-01-11 07:00"},
		{"half an hour", "0 7 * * MON", "", "2027-01-11 07:30", "2027-01-11 07:00"},
		{"across midnight", "0 0 1 * *", "", "2027-01-31 23:00", "2027-02-01 00:00"},
		{"an hour before half an hour", "0,30 7 * * *", "", "2027-01-11 08:00", "2027-01-11 07:00"},
		{"first of two", "0 7,9 * * *", "2027-01-10 10:00", "2027-01-11 08:00", "2027-01-11 07:00"},
		{"second of two", "0 7,9 * * *", "2027-01-11 06:00", "2027-01-11 08:00", "2027-01-11 09:00"},
		{"skipped by the clocks", "30 1,2 * * *", "2027-03-28 01:30", "2027-03-28 03:30", "2027-03-28 03:30"},
		{"no time is near", "0 7 * * MON", "", "2027-01-12 07:00", "2027-01-12 07:00"},
		{"paused", "0 2 * * *", "", "", ""},
	} {
		zone, err := tz.Load("Europe/Berlin")
		if err != nil {
			t.Fatal(err)
		}
		milliseconds := func(text string) int64 {
			if text == "" {
				return 0
			}
			at, err := time.ParseInLocation("2006-01-02 15:04", text, zone)
			if err != nil {
				t.Fatal(err)
			}
			return at.UnixMilli()
		}

		s := Schedule{Cron: c.cron, Zone: zone.String(), Due: milliseconds(c.stored), Ran: milliseconds(c.ran)}
		if got := NextRun(s); got != milliseconds(c.want) {
			t.Errorf("%s: got %v, want %q", c.name, s.InZone(got), c.want)
		}
	}
}

func TestTimeOfOtherZoneRulesIsMailedOnceAtTheNewTime(t *testing.T) {
	for name, shift := range map[string]time.Duration{"stored early": -time.Hour, "stored late": time.Hour} {
		// It is 12:00, and the query is due at 14:00.
		start := func(t *testing.T) *fixture {
			f := newFixture(t)
			f.schedule.Cron = "0 14 * * *"
			f.Must(f.service.Set(t.Context(), f.schedule, "", false))

			stored, err := f.Schedules.Get(t.Context(), f.schedule.Key)
			f.Must(err)
			stored.Due += shift.Milliseconds()
			f.Must(f.Schedules.Set(t.Context(), stored))
			return f
		}

		t.Run(name, func(t *testing.T) {
			f := start(t)
			f.later(1, 0)
			f.Must(f.service.RunDue(t.Context(), f.later(1, 1)[0])) // as a leader with the other rules would
			f.later(1, 1)
			f.later(22, 1)
			f.later(1, 2)
		})

		t.Run(name+" and missed", func(t *testing.T) {
			f := start(t)
			f.later(9, 1)
			f.later(16, 1)
			f.later(1, 2)
		})
	}
}

func TestQueryOnMailKeepsItsDialect(t *testing.T) {
	f := newFixture(t)
	f.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.Store}).Translate)
	query := storage.TeamQuery{Account: f.schedule.Account}
	query.Name, query.View = "Stock", "_dialect=postgresql"
	query.SQL = "SELECT date_trunc('day', created) FROM account WHERE address ILIKE 'ANN@%'"
	f.Must(f.SaveTeamQuery(t.Context(), "mail", query))
	f.schedule.Database = "mail"
	f.Must(f.service.Set(t.Context(), f.schedule, "", false))
	f.later(1, 2)
}

func TestNewQueryOnMailIgnoresCaseAtEveryLevel(t *testing.T) {
	const like = "SELECT 1 / count(*), 'LIKE' FROM account WHERE address LIKE 'ANN@%' AND address !~~ 'x'"
	for level, want := range map[int]string{
		20: "_default=1&_dialect=postgresql&_zone=UTC " + strings.NewReplacer(" LIKE ", " ILIKE ", "~~", "~~*").Replace(like),
		21: "_dialect=mail&_zone=UTC " + like,
	} {
		f := newFixture(t)
		f.SetLevel(level)
		f.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.Store}).Translate)
		f.schedule.Database = "mail"

		for range 2 { // a script sets it again
			warning, err := f.service.SetWithQuery(t.Context(), f.schedule, QueryChange{SQL: like}, false)
			f.Must(err)
			saved, err := f.service.saved(t.Context(), f.schedule.Key)
			if got := saved.View + " " + saved.SQL; err != nil || got != want || warning != "" {
				t.Errorf("level %d: got %q, %q and %v, want %q", level, got, warning, err, want)
			}
		}
	}
}

func TestOwnerLearnsOnceThatTheShellAnswersDifferently(t *testing.T) {
	f := newFixture(t)
	f.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.Store}).Translate)
	notices := 0
	f.service.NotifyOfReadings = func(context.Context, Schedule) error { notices++; return nil }

	old := storage.TeamQuery{Account: f.schedule.Account} // as an earlier release saved it: without a dialect
	old.Name, old.SQL = "Stock", "SELECT lower('Ü')"
	f.Must(f.SaveTeamQuery(t.Context(), "mail", old))
	f.schedule.Database = "mail"
	f.Must(f.service.Set(t.Context(), f.schedule, "", false))

	for range 2 {
		saved, err := f.service.saved(t.Context(), f.schedule.Key)
		f.Must(err)
		f.Must(f.service.review(t.Context(), f.schedule, saved))
	}
	if saved, err := f.service.saved(t.Context(), f.schedule.Key); err != nil || notices != 1 || saved.View != "_dialect=sqlite" {
		t.Errorf("got %d notices, the view %q and %v, want one notice and the dialect sqlite", notices, saved.View, err)
	}
}

func TestReadingOfAChangedQuery(t *testing.T) {
	f := newFixture(t)
	f.SetSQLTranslator(pgwire.New(pgwire.Config{Databases: f.Store}).Translate)
	old := storage.TeamQuery{Account: f.schedule.Account} // as an earlier release saved it: without a dialect
	old.Name, old.SQL, old.View = "Old", "SELECT 1", "_zone=UTC"
	f.Must(f.SaveTeamQuery(t.Context(), "shop", old))
	f.schedule.Name = old.Name
	f.Must(f.service.Set(t.Context(), f.schedule, "", false))

	const lastMonth = "SELECT current_date - 30"
	for _, step := range []struct {
		name, zone      string
		to              QueryChange
		view, complaint string
	}{
		{"Old", "UTC", QueryChange{SQL: "SELECT 1"}, "_zone=UTC", ""},
		{"Old", "UTC", QueryChange{SQL: "SELECT 2"}, "_dialect=sqlite&_zone=UTC", "in the dialect sqlite"},
		{"Old", "CET", QueryChange{SQL: lastMonth}, "_dialect=sqlite&_zone=UTC", "cannot calculate"},
		{"Old", "CET", QueryChange{SQL: lastMonth, Dialect: "auto"}, "_dialect=auto&_zone=CET", ""},
		{"New", "UTC", QueryChange{SQL: "SELECT 1", Dialect: "postgresql"}, "", "choose auto or sqlite"},
		{"New", "UTC", QueryChange{SQL: "SELECT @name"}, "_dialect=sqlite&_zone=UTC", "in the dialect sqlite"},
		{"Alike", "UTC", QueryChange{SQL: "SELECT 1"}, "_dialect=auto&_zone=UTC", "in the dialect auto"},
		{"Alike", "UTC", QueryChange{}, "_dialect=auto&_zone=UTC", ""},
		{"Chosen", "UTC", QueryChange{SQL: "SELECT 1", Dialect: "auto"}, "_dialect=auto&_zone=UTC", ""},
	} {
		f.schedule.Name, f.schedule.Zone = step.name, step.zone
		complaint, err := f.service.SetWithQuery(t.Context(), f.schedule, step.to, false)
		if err != nil {
			complaint = err.Error()
		}

		saved, err := f.service.saved(t.Context(), f.schedule.Key)
		f.Must(err)
		if saved.View != step.view || !strings.Contains(complaint, step.complaint) || step.complaint == "" && complaint != "" {
			t.Errorf("got the view %q and %q, want %+v", saved.View, complaint, step)
		}
	}
}

func TestZoneOfARemovedScheduleIsReplaced(t *testing.T) {
	f := newFixture(t)
	for _, step := range []struct {
		zone string
		to   QueryChange
	}{{"CET", QueryChange{SQL: "SELECT 1"}}, {"UTC", QueryChange{SQL: "SELECT 1"}}, {"EET", QueryChange{Zone: "EET"}}} {
		f.Must(f.Schedules.Remove(t.Context(), f.schedule.Key))
		f.schedule.Zone = step.zone
		f.Must(storagetest.ErrorOf(f.service.SetWithQuery(t.Context(), f.schedule, step.to, false)))

		saved, err := f.service.saved(t.Context(), f.schedule.Key)
		if err != nil || !strings.Contains(saved.View, "_zone="+step.zone) {
			t.Errorf("got the view %q and %v, want the zone %s", saved.View, err, step.zone)
		}
	}
}

func TestDoubtfulFilterOnlyWarns(t *testing.T) {
	f := newFixture(t)
	query, err := f.service.saved(t.Context(), f.schedule.Key)
	f.Must(err)
	query.View += "&_has.price=!%3D1x"
	f.Must(f.SaveTeamQuery(t.Context(), "shop", query))
	f.later(1, 1)

	if warning, err := f.service.try(t.Context(), f.schedule, query); !strings.Contains(warning, "is no number") {
		t.Errorf("got %q and %v, want a warning about the filter", warning, err)
	}
}

func TestTableAndFile(t *testing.T) {
	f := newFixture(t)
	f.MustSQL(f.bob, "shop", "INSERT INTO item SELECT 'more', 1 FROM mail.help LIMIT 120")
	f.later(1, 1)
	raw := f.Body(f.AllItems(f.Inbox(f.cy), 0)[0].MessageID)
	m, err := inbound.Read(bytes.NewReader(raw), int64(len(raw)))
	f.Must(err)
	file := string(m.Attachments[0].Content)
	if !strings.Contains(file, `"'=1+<b>",-2.5,"ann@example.org"`) || strings.Count(file, "\n") != 122 ||
		m.Attachments[0].Filename != "Stock-2026-11-22.csv" {
		t.Errorf("file %s: %.200s", m.Attachments[0].Filename, file)
	}
	if !strings.Contains(m.HTML, "&lt;b&gt;") || strings.Count(m.HTML, "<tr>") != 1+tableRows ||
		!strings.Contains(m.Text, "schedule.shortened[100]") || !m.Automatic {
		t.Errorf("message %.1000s", raw)
	}
}

func TestFailuresAreTold(t *testing.T) {
	f := newFixture(t)
	for _, text := range []string{"DELETE FROM item RETURNING *", "SELECT 1; DELETE FROM item", "SELECT missing",
		"SELECT zeroblob(3000000) FROM item"} {
		if err := f.service.Set(t.Context(), f.schedule, text, false); storage.KindOf(err) != storage.KindInvalid {
			t.Errorf("%s: %v", text, err)
		}
	}
	f.later(1, 1)
	f.Must(storagetest.ErrorOf(f.GrantDatabase(t.Context(), "shop", f.schedule.Address, "")))
	f.later(1, 1)
	f.later(1, 1)
	f.later(24, 1)
	if len(f.notices) != 2 || !strings.Contains(f.notices[0], "grant access") {
		t.Errorf("notices %q", f.notices)
	}
}

func TestRecipientsFollowAccounts(t *testing.T) {
	f := newFixture(t)
	f.Must(storagetest.ErrorOf(f.People.RenameAccount(t.Context(), f.cy.Address, "cyril@example.org")))
	if to := f.later(1, 1)[0].To; to[0] != "cyril@example.org" {
		t.Errorf("sent to %v", to)
	}
	f.Must(f.RemoveAccount(t.Context(), "cyril@example.org"))
	f.cy = f.AddAccount("cyril@example.org")
	f.later(1, 0)
	if len(f.notices) != 1 {
		t.Errorf("notices %q", f.notices)
	}
}

func TestScheduleStaysWithItsDatabase(t *testing.T) {
	for _, level := range []int{10, storage.Level} {
		f, ctx := newFixture(t), t.Context()
		f.SetLevel(level)
		f.Must(f.Schedules.Remove(ctx, f.schedule.Key))
		f.Must(f.service.Set(ctx, f.schedule, "", false))
		f.Must(f.RaiseLevel(ctx, storage.Level))
		stale := f.later(1, 1)[0]

		f.Must(f.DropDatabase(ctx, "shop"))
		f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "shop", f.bob.Address, 0)))
		f.Must(storagetest.ErrorOf(f.GrantDatabase(ctx, "shop", f.schedule.Address, "read")))
		f.MustSQL(f.bob, "shop", "CREATE TABLE item (name); INSERT INTO item VALUES ('a'), ('b'), ('c')")
		f.later(1, 1)
		waiting, err := f.Schedules.Get(ctx, f.schedule.Key)
		if waiting.Due != 0 || !strings.Contains(waiting.Problem, "dropped") {
			t.Errorf("level %d: listed as %+v, %v", level, waiting, err)
		}
		if f.service.RunNow(ctx, stale) == nil || f.service.Set(ctx, waiting, "", false) == nil {
			t.Errorf("level %d: the schedule runs or resumes on the new database", level)
		}

		f.Must(storagetest.ErrorOf(f.RestoreDatabase(ctx, "shop", "old")))
		f.later(1, 2)
		if all, err := f.Schedules.List(ctx, 0); len(all) != 1 || all[0].Database != "old" || all[0].Rows != 1 {
			t.Errorf("level %d: after the restore %+v, %v", level, all, err)
		}
	}
}

func TestScheduleContinuesAfterAClockAhead(t *testing.T) {
	f := newFixture(t)
	f.later(17520, 1)
	f.Clock.Set(-17520 * time.Hour)
	f.later(1, 2)
	f.later(0, 2)
	f.later(1, 3)
}

func TestEachColleagueGetsTheirLanguage(t *testing.T) {
	f := newFixture(t)
	f.Must(f.SetPreference(t.Context(), f.schedule.Account, "language", "de"))
	f.Must(f.SetPreference(t.Context(), f.cy.ID, "language", "en"))
	f.service.Language = func(_ context.Context, account int64) Language {
		tag := map[bool]string{true: "en", false: "de"}[account == f.cy.ID]
		return Language{tag, func(string, ...any) string { return "in " + tag }}
	}

	f.schedule.To = []string{f.bob.Address, f.cy.Address}
	f.Must(f.service.RunNow(t.Context(), f.schedule))
	for want, reader := range map[string]storage.Account{"in de": f.bob, "in en": f.cy} {
		items := f.AllItems(f.Inbox(reader), storage.FieldPreview)
		if len(items) != 1 || !strings.HasPrefix(items[0].Preview, want) {
			t.Errorf("%s got %+v, want one message %s", reader.Address, items, want)
		}
	}
}
