// Package dbmail serves the console's pages for the mail of databases, and the mail API.
package dbmail

import (
	"embed"
	"html/template"
	"net/http"
	"strconv"
	"strings"

	"trivet/auth"
	"trivet/internal/base/memory"
	"trivet/internal/feature/sqlmail"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

// Config configures [Mount].
type Config struct {
	Shell      *web.Shell
	Store      *storage.Store
	Service    *sqlmail.Service
	Memory     *memory.Budget             // nil: no limit
	Auth       func() *auth.Authenticator // returns nil while the node starts
	NoteChange func(by, operation, subject string, err error)
}

type pages struct {
	Config
	database, suppressions *template.Template
}

// Mount adds the pages and the API to the shell.
func Mount(cfg Config) {
	p := pages{cfg, cfg.Shell.LazyPage(templates, "templates/database.html"),
		cfg.Shell.LazyPage(templates, "templates/suppressions.html")}
	for _, method := range []string{"GET", "POST"} {
		cfg.Shell.Mount(method+" /sql/{database}/mail", web.Access{Role: web.User, Edits: true}, p.serveDatabase)
		cfg.Shell.Mount(method+" /sql/mail/suppressions", web.Access{Role: web.User}, p.serveSuppressions)
	}
	api{cfg}.mount()
}

type page struct {
	sqlmail.Status
	Counts           map[string]int64 // rows of the outbox by state
	Account          string
	Typed            string // the address of a refused form
	Suppressions     []sqlmail.Suppression
	Refusal, Details string
}

// show renders a page. After a POST it redirects to the page, or shows it with the refusal.
func (p pages) show(w http.ResponseWriter, r *http.Request, v *web.Visit, view web.View, data page, refusal error) error {
	if refusal != nil {
		data.Refusal, data.Details = v.T("dbmail.refused"), v.Plain(sqlmail.Explain(refusal))
		if translation, english := v.Wrong(refusal); v.Language != "en" && english == "" {
			data.Refusal, data.Details = translation, ""
		}
		view.Refusal = refusal
		view.Status = web.StatusOf(refusal)
	} else if r.Method == http.MethodPost {
		http.Redirect(w, r, r.URL.RequestURI(), http.StatusSeeOther)
		return nil
	}
	view.Data = data
	return p.Shell.Render(w, r, v, view)
}

func (p pages) serveDatabase(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	status, err := p.Service.Status(r.Context(), v.Account, r.PathValue("database"))
	if err != nil {
		return err
	}
	// Without counts the page must still work: sending is stopped here.
	counts, _ := p.Service.OutboxCounts(r.Context(), v.Account, status.Database)
	if r.Method == http.MethodPost {
		err = p.change(r, v, &status)
	}
	return p.show(w, r, v, web.View{Title: "dbmail.title", Page: p.database}, page{Status: status, Counts: counts}, err)
}

// change does what a form asks for, and leaves the typed addresses in status.
func (p pages) change(r *http.Request, v *web.Visit, status *sqlmail.Status) (err error) {
	action, name := r.PostFormValue("do"), status.Database
	addresses := strings.Fields(strings.ReplaceAll(r.PostFormValue("addresses"), ",", " "))
	switch action {
	case "outbox":
		status.Senders, err = addresses, p.Service.Connect(r.Context(), v.Account, name, sqlmail.Send, addresses)
	case "inbox":
		status.Inboxes, err = addresses, p.Service.Connect(r.Context(), v.Account, name, sqlmail.Receive, addresses)
	case "rows":
		action, err = "retry", p.Service.RetryRows(r.Context(), v.Account, name)
	default:
		discard, _ := strconv.ParseInt(r.PostFormValue("discard"), 10, 64) // 0 retries all
		action, err = "retry", p.Service.Retry(r.Context(), v.Account, name, discard)
	}
	p.NoteChange(v.Account.Address, "database."+action, strings.Join(append([]string{name}, addresses...), " "), err)
	return err
}

// serveSuppressions serves the visitor's own list. An administrator can name another sender.
func (p pages) serveSuppressions(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	account := v.Account
	if sender := r.URL.Query().Get("sender"); sender != "" && account.Admin {
		to, err := p.Store.Resolve(r.Context(), sender)
		if err == nil && len(to.Owners) > 0 {
			account, err = p.Store.Account(r.Context(), to.Owners[0])
		}
		if err != nil {
			return err
		}
	}
	all, err := p.Service.Suppressions(r.Context(), account.ID)
	if err != nil {
		return err
	}
	if r.Method == http.MethodPost {
		operation, adds := "suppression.remove", r.PostFormValue("do") == "add"
		if adds {
			operation = "suppression.add"
		}
		err = p.Service.SetSuppressed(r.Context(), sqlmail.Suppression{Account: account.ID,
			Address: r.PostFormValue("address"), List: r.PostFormValue("list"), Reason: "manual"}, adds)
		p.NoteChange(v.Account.Address, operation, account.Address, err)
	}
	return p.show(w, r, v, web.View{Title: "dbmail.suppressions", Page: p.suppressions},
		page{Account: account.Address, Suppressions: all, Typed: r.PostFormValue("address")}, err)
}
