// Package automation has the pages on which users manage their webhooks and scheduled queries.
package automation

import (
	"embed"
	"net/http"
	"strings"

	"trivet/internal/base/sidebar"
	"trivet/internal/feature/querymail"
	"trivet/internal/feature/webhook"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var files embed.FS

// Config holds the dependencies of the pages.
type Config struct {
	Shell     *web.Shell
	Store     *storage.Store
	Webhooks  *webhook.Service
	Schedules *querymail.Service
	// NoteChange writes to the audit log.
	NoteChange func(by, operation, subject string, err error)
}

// Mount adds the pages.
func Mount(cfg Config) {
	cfg.Shell.AddSettings(sidebar.Advanced, sidebar.Link{Path: hooksPath, Label: "webhook.title"})
	cfg.mount(hooksPath, "webhooks.html", "webhook.title", func(r *request) page { return &hooksPage{request: r} })
	cfg.mount(hooksPath+"/{name}", "webhook.html", "webhook.title",
		func(r *request) page { return &hookPage{request: r} })
	cfg.mount("/sql/{database}/schedules", "schedules.html", "schedule.title",
		func(r *request) page { return &schedulesPage{request: r} })
}

// page is the data of a template.
type page interface {
	load() error
	// post handles a form after load. It returns where to go next, or "" to show the page.
	post() (next string, err error)
}

func (cfg *Config) mount(path, file, title string, newPage func(*request) page) {
	t := cfg.Shell.LazyPage(files, "templates/common.html", "templates/"+file)
	serve := func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		in := &request{cfg: cfg, http: r, visit: v}
		p := newPage(in)
		if err := p.load(); err != nil {
			return err
		}
		view := web.View{Page: t, Data: p, Title: title}
		if r.Method == http.MethodPost {
			if next, err := p.post(); err != nil {
				view.Status = http.StatusUnprocessableEntity
				view.Refusal = err
				in.Refusal, in.Detail = v.Wrong(err)
			} else if next != "" {
				http.Redirect(w, r, next, http.StatusSeeOther)
				return nil
			}
		}
		return cfg.Shell.Render(w, r, v, view)
	}
	cfg.Shell.Mount("GET "+path, web.Access{Role: web.User}, serve)
	cfg.Shell.Mount("POST "+path, web.Access{Role: web.User, Edits: true}, serve)
}

// request holds what all pages share.
type request struct {
	cfg   *Config
	http  *http.Request
	visit *web.Visit

	Refusal, Detail string
	Secret          string // of a webhook, just made
}

func (r *request) text(name string) string { return strings.TrimSpace(r.http.PostFormValue(name)) }

// list returns the items of a field that commas separate.
func (r *request) list(name string) (items []string) {
	for item := range strings.SplitSeq(r.text(name), ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// Join is the reverse of list.
func (*request) Join(items []string) string { return strings.Join(items, ", ") }

// note records an operation in the audit log, and returns its error.
func (r *request) note(operation string, err error) error {
	r.cfg.NoteChange(r.visit.Account.Address, operation, r.visit.Account.Address, err)
	return err
}
