package automation

import (
	"context"
	"log/slog"
	"slices"
	"testing"

	"trivet/internal/feature/querymail"
	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/storage/storagetest"
	"trivet/web"
	"trivet/web/internal/formtest"
	"trivet/web/sql"
)

type consoleStore struct{ *storage.Store }

func (consoleStore) SQLAddress() (string, int) { return "example.org", 0 }

// reporting is a console in which Ann's shared query Sales is mailed to Bob, and Cy may read her database.
type reporting struct {
	*formtest.Site
	ann *formtest.Visitor
	bob storage.Account
}

const schedulesPath = "/sql/shop/schedules"

func newReporting(t *testing.T) reporting {
	site := formtest.NewSite(t, func(f *storagetest.Fixture, shell *web.Shell) {
		submitter := submit.New(submit.Config{Hostname: "mail.example.org", Store: f.Store, Scripts: f.Store.Scripts(),
			Preferences: f.Store, Clock: f.Clock.Now, Logger: slog.New(slog.DiscardHandler)})
		service := &querymail.Service{Store: f.Store, Now: f.Clock.Now, Query: sql.RunSaved,
			Language: func(context.Context, int64) querymail.Language {
				return querymail.Language{Tag: "en", T: new(web.Visit).T}
			},
			Submitter: func() *submit.Service { return submitter }}

		console, err := sql.NewConsole(shell, consoleStore{f.Store}, nil, func() sql.Freshness { return sql.Freshness{Alone: true} }, nil)
		f.Must(err)
		console.ScheduleBy(service)
		Mount(Config{Shell: shell, Store: f.Store, Schedules: service, NoteChange: func(_, _, _ string, _ error) {}})
	})

	r := reporting{site, site.LogIn("ann@example.org"), site.AddAccount("bob@example.org")}
	r.Must(storagetest.ErrorOf(r.CreateDatabase(t.Context(), "shop", "ann@example.org", 0)))
	r.Must(storagetest.ErrorOf(r.GrantDatabase(t.Context(), "shop", r.AddAccount("cy@example.org").Address, "read")))
	r.ann.Open("/sql/shop?sql=SELECT+111").Type("name", "Sales", "shared", "on").Click("Save")
	r.ann.Open(schedulesPath).Type("to", "bob@example.org", "if_rows", "on").Click("save")
	return r
}

// saved checks Ann's queries, each as its name, its statement, and "shared" if it is.
func (r reporting) saved(want ...string) {
	r.T.Helper()
	all, err := r.TeamQueries(r.T.Context(), r.ann.Account.ID, "shop")
	r.Must(err)

	var got []string
	for _, q := range all {
		got = append(got, q.Name+" "+q.SQL+map[bool]string{true: " shared"}[q.Shared])
	}
	if slices.Sort(got); !slices.Equal(got, want) {
		r.T.Errorf("got %q, want %q", got, want)
	}
}

func TestSaveAsksBeforeOthersGetAnotherResult(t *testing.T) {
	r := newReporting(t)
	r.ann.Open("/sql/shop?sql=SELECT+111&_saved=Sales").Click("Save").Says("!Nothing is saved")

	typed := func() *formtest.Page { return r.ann.Open("/sql/shop?sql=SELECT+222&_saved=Sales") }
	question := typed().Click("Save").Says("mailed to bob@example.org", "shared with cy@example.org")
	typed().Type("name", "Secret").Click("Save")
	question.Type("name", "Other").Click("Save")
	r.saved("Other SELECT 222", "Sales SELECT 111 shared", "Secret SELECT 222")

	r.ann.Open(schedulesPath+"?edit=Sales").Type("to", "cy@example.org").Click("save")
	question.Click("Replace it").Says("mailed to cy@example.org").Click("Replace it")
	r.saved("Other SELECT 222", "Sales SELECT 222 shared", "Secret SELECT 222")
}

func TestRefusedSaveKeepsTheStatement(t *testing.T) {
	r := newReporting(t)
	r.ann.Open("/sql/shop?sql=SELECT+333").Type("name", " ").Click("Save").Says("SELECT 333</textarea>").Type("name", "Third").Click("Save")
	r.saved("Sales SELECT 111 shared", "Third SELECT 333")
}

func TestSendNowSendsWhatIsShown(t *testing.T) {
	r := newReporting(t)
	p := r.ann.Open(schedulesPath).Says("SELECT 111")
	r.ann.Open("/sql/shop?sql=SELECT+222&_saved=Sales").Click("Save").Click("Replace it")
	p.Click("run").Says("changed elsewhere", "SELECT 222").Click("run")
	if got := len(r.AllItems(r.Inbox(r.bob), 0)); got != 1 {
		t.Errorf("Bob has %d messages, want 1", got)
	}
}

func TestScheduleIsNotLostByOneClick(t *testing.T) {
	r := newReporting(t)
	whole := []string{"Every day, 07:00", "Only when it has rows<br><bdi>bob@example.org", "Next:"}
	r.ann.Open(schedulesPath).Click("remove").Says("no longer mailed to bob", "!Send now").Click("Undo").Says(whole...)
	r.ann.Open("/sql/shop").Click("Remove Sales").Click("Undo")

	p := r.ann.Open(schedulesPath).Says(whole...).Type("to", "cy@example.org").Click("save").Says("already mailed to bob@example.org")
	p.Click("Replace it").Says("<bdi>cy@example.org", "!bob@")
}
