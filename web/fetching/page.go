// Package fetching is the settings page for fetching mail from other accounts. It also completes the
// OAuth sign-ins of this page and of the import page.
package fetching

import (
	"cmp"
	"embed"
	"errors"
	"fmt"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/auth/remoteauth"
	"trivet/internal/base/sidebar"
	"trivet/internal/feature/fetch"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var files embed.FS

const path = "/mail/fetching"

// Config holds the dependencies of the page.
type Config struct {
	Shell   *web.Shell
	Service *fetch.Service
	// Import starts an import with OAuth credentials, below the source's Mailbox.
	Import func(who storage.Account, from fetch.Source, again bool) error
	// NoteChange writes to the audit log.
	NoteChange func(by, operation, subject string, err error)
}

// Mount adds the page.
func Mount(cfg Config) {
	t := cfg.Shell.LazyPage(files, "templates/*.html")
	cfg.Shell.AddSettings(sidebar.Import, sidebar.Link{Path: path, Label: "fetch.title"})
	for pattern, act := range map[string]func(*page) (next string, err error){
		"GET " + path:               (*page).show,
		"POST " + path:              (*page).add,
		"POST " + path + "/{id}":    (*page).change,
		"GET " + fetch.CallbackPath: (*page).signedIn,
	} {
		cfg.Shell.Mount(pattern, web.Access{Role: web.User, Time: time.Minute, Edits: true},
			func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
				p := &page{cfg: &cfg, request: r, visit: v}
				next, err := act(p)
				if err != nil || next == "" {
					return p.render(w, t, err)
				}
				http.Redirect(w, r, next, http.StatusSeeOther)
				return nil
			})
	}
}

// page is one request, and what its template shows.
type page struct {
	cfg     *Config
	request *http.Request
	visit   *web.Visit

	Sources []fetch.Source
	Hosts   string // at which users can sign in
	Form    fetch.Request
	Renew   bool   // the form is for a source that exists
	Pin     string // a fingerprint that the user may trust
	Pinned  bool   // the user has done so
	SignIn  string // the provider's page

	Refusal, Detail string
}

// Time converts a time of a source.
func (*page) Time(milliseconds int64) time.Time { return time.UnixMilli(milliseconds) }

// Intervals returns the choices for the minutes between two passes.
func (*page) Intervals(current int64) []int64 {
	return slices.Compact(slices.Sorted(slices.Values([]int64{5, fetch.DefaultMinutes, 30, 60, current})))
}

func (p *page) text(name string) string { return strings.TrimSpace(p.request.FormValue(name)) }

func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64) // 0 is no id and no interval
	return n
}

func (p *page) render(w http.ResponseWriter, t *template.Template, refused error) (err error) {
	ctx := p.request.Context()
	view := web.View{Page: t, Data: p, Title: "fetch.title"}
	if refused != nil {
		view.Status = http.StatusUnprocessableEntity
		view.Refusal = refused
		if f, ok := errors.AsType[*fetch.Failure](refused); ok {
			view.Refusal = web.NewPhrase("fetch.problem-" + f.Problem)
		}
		p.explain(refused)
	}
	if p.Sources, err = p.cfg.Service.Sources(ctx, p.visit.Account.ID); err != nil {
		return err
	}
	hosts, err := p.cfg.Service.SignInHosts(ctx)
	if err != nil {
		return err
	}
	p.Hosts, p.Form.Minutes = strings.Join(hosts, ", "), cmp.Or(p.Form.Minutes, fetch.DefaultMinutes)
	return p.cfg.Shell.Render(w, p.request, p.visit, view)
}

func (p *page) explain(err error) {
	if f, ok := errors.AsType[*fetch.Failure](err); ok {
		p.Refusal, p.Detail = p.visit.T("fetch.problem-"+f.Problem), fmt.Sprintf("%.600s", web.PlainError(err))
	} else {
		p.Refusal, p.Detail = p.visit.Wrong(err)
	}
	if fingerprint := remoteauth.Untrusted(err); fingerprint != "" {
		p.Pin, p.Pinned = fingerprint, false
	}
}

// show fills the form if the user wants to renew the login of a source.
func (p *page) show() (string, error) {
	sources, err := p.cfg.Service.Sources(p.request.Context(), p.visit.Account.ID)
	for _, s := range sources {
		if s.ID == number(p.text("renew")) {
			p.Form = fetch.Request{Server: s.Server, User: s.User, Mailbox: s.Mailbox,
				Minutes: s.Minutes, Delete: s.Delete}
			p.Renew, p.Pin, p.Pinned = true, s.Pin, true
		}
	}
	return "", err
}

func (p *page) add() (_ string, err error) {
	p.Form = fetch.Request{Server: p.text("server"), User: p.text("user"), Mailbox: p.text("mailbox"),
		Minutes: number(p.text("minutes")), Delete: p.text("delete") != "", NewOnly: p.text("new") != ""}
	p.Renew, p.Pin, p.Pinned = p.text("renew") != "", p.text("pin"), true
	source := p.Form.Source(p.visit.Account.ID)
	source.Pin, source.Password = p.Pin, p.request.PostFormValue("password")
	if source.Password == "" {
		p.SignIn, err = p.cfg.Service.BeginSignIn(p.request.Context(), source.Account, p.Form)
		return "", err
	}
	return path, p.save(source)
}

func (p *page) save(source fetch.Source) error {
	if err := p.cfg.Service.CountTry(source.Account); err != nil {
		return err
	}
	_, err := p.cfg.Service.Add(p.request.Context(), source, p.Form.NewOnly)
	return p.note("fetch.add", err)
}

func (p *page) note(operation string, err error) error {
	p.cfg.NoteChange(p.visit.Account.Address, operation, p.visit.Account.Address, err)
	return err
}

func (p *page) signedIn() (_ string, err error) {
	var credentials string
	p.Form, credentials, err = p.cfg.Service.FinishSignIn(p.request.Context(), p.visit.Account.ID,
		p.text("state"), p.text("code"))
	if reason := p.text("error"); reason != "" && errors.Is(err, remoteauth.ErrDenied) {
		err = fmt.Errorf("%w: %s %s", err, reason, p.text("error_description"))
	}
	if err != nil {
		return "", err
	}
	source := p.Form.Source(p.visit.Account.ID)
	source.OAuth = credentials
	if p.Form.Import {
		return "/mail/settings/moving", p.cfg.Import(p.visit.Account, source, p.Form.Again)
	}
	return path, p.save(source)
}

func (p *page) change() (string, error) {
	ctx, service := p.request.Context(), p.cfg.Service
	c := fetch.Change{Ref: fetch.Ref{Account: p.visit.Account.ID, ID: number(p.request.PathValue("id"))}}
	switch p.text("do") {
	case "remove":
		return path, p.note("fetch.remove", service.Remove(ctx, c.Ref))
	case "pause":
		c.Paused = new(true)
		return path, p.note("fetch.set", service.Change(ctx, c))
	case "save":
		c.Minutes, c.Delete = new(number(p.text("minutes"))), new(p.text("delete") != "")
	case "run":
		c.Paused = new(false)
	default:
		return "", web.ErrNotFound
	}
	if err := service.CountTry(c.Account); err != nil {
		return "", err
	}
	return path, p.note("fetch.set", service.Change(ctx, c))
}
