package calendar

import (
	"context"
	"embed"
	"fmt"
	"hash/fnv"
	"html/template"
	"time"

	"trivet/groupware"
	"trivet/internal/mail"
	"trivet/storage"
	"trivet/storage/collection"
	"trivet/web"
	"trivet/web/collections"
	"trivet/web/contacts"
)

//go:embed templates assets
var files embed.FS

// Config holds the dependencies of the calendar pages.
type Config struct {
	Shell    *web.Shell
	Service  *groupware.Service
	Watch    func(account, collection int64) *storage.Watch
	Now      func() time.Time
	Mail     *mail.Service   // nil: events cannot be made from messages
	Contacts *contacts.Index // nil: no birthdays
}

type handlers struct {
	Config
	template *template.Template
}

// Mount adds the pages below /calendar. Package collections provides their settings pages.
func Mount(cfg Config) error {
	t := cfg.Shell.LazyPage(files, "templates/*.html")
	m, user := &handlers{cfg, t}, web.Access{Role: web.User}
	for pattern, h := range map[string]func(*page) error{
		"GET /calendar":         (*page).show,
		"POST /calendar/hide":   (*page).toggleHidden,
		"POST /calendar/week":   (*page).setWeekStart,
		"GET /calendar/event":   (*page).showEvent,
		"GET /calendar/edit":    (*page).showEditor,
		"POST /calendar/edit":   (*page).saveEvent,
		"POST /calendar/move":   onEvent((*page).moveEvent),
		"POST /calendar/delete": onEvent((*page).deleteEvent),
		"POST /calendar/answer": onEvent((*page).answer),
		"POST /calendar/undo":   (*page).undo,
		"GET /calendar/guests":  (*page).completeGuests,
		"GET /calendar/task":    (*page).showTask,
		"POST /calendar/task":   (*page).changeTask,
	} {
		serve := func(q *collections.Request) error { return h(m.newPage(q)) }
		cfg.Shell.Mount(pattern, user,
			collections.Handler(cfg.Service, serve, collection.Events, collection.Tasks))
	}
	cfg.Shell.MountEvents("/calendar/changes", user, m.watch, m.tell)
	cfg.Shell.AddNav(web.NavItem{Path: "/calendar", Label: "calendar.title", Role: web.User, First: true})
	cfg.Shell.AddSearch(m.searchSource())
	return cfg.Shell.AddAssets(files, "assets")
}

func (m *handlers) watch(v *web.Visit) (<-chan struct{}, func()) {
	w := m.Watch(v.Account.ID, 0)
	return w.C, w.Close
}

func (m *handlers) tell(v *web.Visit) func(context.Context, *web.Stream) error {
	return func(ctx context.Context, s *web.Stream) error {
		state, err := stateOf(ctx, m.Service.For(v.Account))
		if err != nil {
			return err
		}
		return s.Send("state", state)
	}
}

// stateOf returns a value that changes whenever an object changes, so a page can tell that it is
// stale.
func stateOf(ctx context.Context, u *groupware.User) (string, error) {
	all, err := u.Collections(ctx)
	sum := fnv.New64a()
	for _, c := range all {
		fmt.Fprintln(sum, c.ID, c.ModSeq)
	}
	return fmt.Sprint(sum.Sum64()), err
}
