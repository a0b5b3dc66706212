package automation

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"testing"

	"trivet/internal/feature/querymail"
	"trivet/internal/mail/submit"
	"trivet/storage/storagetest"
	"trivet/web"
	"trivet/web/sql"
)

func TestScheduleSavedForANewDatabaseRuns(t *testing.T) {
	f, ctx := storagetest.NewFixture(t), t.Context()
	submitter := submit.New(submit.Config{Hostname: "mail.example.org",
		Store: f.Store, Scripts: f.Store.Scripts(), Preferences: f.Store, Clock: f.Clock.Now,
		Logger: slog.New(slog.DiscardHandler)})
	service := &querymail.Service{Store: f.Store, Now: f.Clock.Now, Query: sql.RunSaved,
		Language: func(context.Context, int64) querymail.Language {
			return querymail.Language{Tag: "en", T: new(web.Visit).T}
		},
		Submitter: func() *submit.Service { return submitter }}
	ann := f.AddAccount("ann@example.org")
	key := querymail.Key{Account: ann.ID, Database: "crm", Name: "Leads"}
	f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "crm", ann.Address, 0)))
	f.Must(service.Set(ctx, querymail.Schedule{Address: ann.Address, Key: key, Cron: "@daily"}, "SELECT 1", false))
	f.Must(f.DropDatabase(ctx, "crm"))
	f.Must(storagetest.ErrorOf(f.CreateDatabase(ctx, "crm", ann.Address, 0)))

	page := schedulesPage{Database: "crm", request: &request{
		cfg:   &Config{Store: f.Store, Schedules: service, NoteChange: func(_, _, _ string, _ error) {}},
		http:  &http.Request{PostForm: url.Values{"do": {"save"}, "name": {"Leads"}, "cron": {"@daily"}}},
		visit: &web.Visit{Account: ann},
	}}
	f.Must(storagetest.ErrorOf(page.post()))
	if s, err := f.Schedules.Get(ctx, key); err != nil || s.Due == 0 {
		t.Errorf("the schedule is paused: %+v, %v", s, err)
	}
}
