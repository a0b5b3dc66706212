// Package sieve serves the webmail's pages for Sieve scripts: their list, and an editor that checks a
// script and tries it on stored messages.
package sieve

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"html/template"
	"net/http"
	"net/url"

	"trivet/internal/base/sidebar"
	"trivet/internal/mail"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates assets
var files embed.FS

const (
	listPath   = "/mail/settings/sieve"
	editorPath = listPath + "/edit"
)

// Config holds the dependencies of the pages.
type Config struct {
	Shell *web.Shell
	Store *storage.Store
	Mail  *mail.Service
	// NoteChange writes to the audit log.
	NoteChange func(by, operation, subject string, err error)
}

// Mount adds the pages.
func Mount(cfg Config) error {
	t := cfg.Shell.LazyPage(files, "templates/*.html")
	access := web.Access{Role: web.User, Body: 8 * sieve.MaxScriptBytes, Edits: true} // a line end takes 6 bytes
	cfg.Shell.AddSettings(sidebar.Advanced, sidebar.Link{Path: listPath, Label: "sieve.title", First: true})
	for pattern, act := range map[string]func(*page) (next string, err error){
		"GET " + listPath:    func(*page) (string, error) { return "", nil },
		"POST " + listPath:   (*page).change,
		"GET " + editorPath:  (*page).open,
		"POST " + editorPath: (*page).submit,
	} {
		cfg.Shell.Mount(pattern, access, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
			if err := r.ParseForm(); err != nil {
				return err
			}
			p := &page{cfg: &cfg, request: r, ctx: r.Context(), form: r.Form, visit: v,
				store: cfg.Store.Sieve, account: v.Account.ID, user: cfg.Mail.For(v.Account)}
			next, err := act(p)
			if errors.As(err, new(*web.Question)) {
				return err
			}
			if err != nil || next == "" {
				return p.render(w, r, t, err)
			}
			http.Redirect(w, r, next, http.StatusSeeOther)
			return nil
		})
	}
	return cfg.Shell.AddAssets(files, "assets")
}

// page is one request, and the data of its template.
type page struct {
	cfg     *Config
	request *http.Request
	ctx     context.Context
	form    url.Values
	visit   *web.Visit
	store   *scripts.Store
	account int64
	user    *mail.User

	Refusal, Detail string
	Editor          *editor // nil: the list is shown

	Scripts  []scripts.Script
	Failure  string // the latest of the active script
	HasRules bool
}

func (p *page) render(w http.ResponseWriter, r *http.Request, t *template.Template, refused error) error {
	view := web.View{Page: t, Data: p, Title: "sieve.title"}
	if refused != nil {
		view.Status = http.StatusUnprocessableEntity
		p.explain(refused)
		if _, marksLine := errors.AsType[*sieve.Error](refused); !marksLine {
			view.Refusal = refused
		}
	}
	if p.Editor != nil {
		view.Styles, view.Modules = []string{"sieve.css"}, []string{"sieve.js"}
		if err := p.listSamples(); err != nil && refused == nil { // an error page would lose the text
			p.explain(err)
		}
	} else if err := p.listScripts(); err != nil {
		return err
	}
	return p.cfg.Shell.Render(w, r, p.visit, view)
}

func (p *page) explain(err error) {
	switch invalid, ok := errors.AsType[*sieve.Error](err); {
	case ok:
		p.Refusal, p.Detail, p.Editor.Line = p.visit.T("sieve.invalid", invalid.Line), invalid.Text, invalid.Line
	case errors.Is(err, errOutdated):
		p.Refusal = p.visit.T("sieve.outdated")
	case errors.Is(err, scripts.ErrExists):
		p.Refusal = p.visit.T("sieve.exists")
	default:
		p.Refusal, p.Detail = p.visit.Wrong(err)
	}
}

func (p *page) listScripts() error {
	list, listErr := p.store.List(p.ctx, p.account)
	failure, failureErr := p.store.LastFailure(p.ctx, p.account)
	rules, rulesErr := p.cfg.Store.Rules(p.ctx, p.account)
	p.Scripts, p.Failure, p.HasRules = list, failure, len(rules) > 0
	return cmp.Or(listErr, failureErr, rulesErr)
}

func (p *page) change() (string, error) {
	switch {
	case p.form.Has("activate"):
		return listPath, p.activate(p.form.Get("activate"))
	case p.form.Has("remove"):
		q := web.Question{Text: p.visit.T("sieve.remove-sure", p.form.Get("remove")), Button: "mail.remove", Back: listPath}
		if err := web.Ask(p.request, q); err != nil {
			return "", err
		}
		return listPath, p.note("sieve.remove", p.store.Delete(p.ctx, p.account, p.form.Get("remove")))
	}
	return "", web.ErrNotFound
}

func (p *page) activate(name string) error {
	return p.note("sieve.activate", p.store.Activate(p.ctx, p.account, name))
}

func (p *page) note(operation string, err error) error {
	p.cfg.NoteChange(p.visit.Account.Address, operation, p.visit.Account.Address, err)
	return err
}
