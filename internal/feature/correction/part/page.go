package part

import (
	"embed"
	"errors"
	"html/template"
	"net/http"

	"trivet/internal/base/sidebar"
	"trivet/internal/feature/correction"
	"trivet/internal/feature/correction/state"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var files embed.FS

const path = "/mail/settings/senders"

// sendersPage is a user's list of allowed and blocked senders.
type sendersPage struct {
	corrections
	shell *web.Shell
	page  *template.Template
}

func (c corrections) mount(shell *web.Shell) error {
	p := sendersPage{c, shell, shell.LazyPage(files, "templates/*.html")}
	shell.AddSettings(sidebar.Incoming, sidebar.Link{Path: path, Label: "correction.title"})
	shell.Mount("GET "+path, web.Access{Role: web.User}, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		return p.show(w, r, v, "")
	})
	shell.Mount("POST "+path, web.Access{Role: web.User}, p.change)
	return nil
}

// show renders the list. problem is the key of the text that refuses the posted sender, or "".
func (p sendersPage) show(w http.ResponseWriter, r *http.Request, v *web.Visit, problem string) error {
	lines, err := p.Senders(r.Context(), v.Account.Address)
	if err != nil {
		return err
	}

	status := http.StatusOK
	if problem != "" {
		status = http.StatusUnprocessableEntity
	}
	data := struct {
		Lines                   []correction.Listed
		Sender, Action, Problem string
	}{lines, r.PostFormValue("sender"), r.PostFormValue("treat"), problem}
	return p.shell.Render(w, r, v, web.View{Page: p.page, Data: data, Title: "correction.title", Status: status})
}

func (p sendersPage) change(w http.ResponseWriter, r *http.Request, v *web.Visit) (err error) {
	rule := state.Rule{Scope: v.Account.Address, Sender: r.FormValue("sender"), Action: state.Action(r.FormValue("treat"))}
	if rule.Action == "" {
		err = p.Remove(r.Context(), rule.Scope, rule.Sender, state.Cause(r.FormValue("cause")))
	} else {
		_, err = p.Set(r.Context(), rule)
	}

	switch {
	case err == nil, storage.KindOf(err) == storage.KindNotFound: // another tab may have been first
		http.Redirect(w, r, path, http.StatusSeeOther)
		return nil
	case errors.Is(err, correction.ErrLocalSender):
		return p.show(w, r, v, "correction.local")
	case storage.KindOf(err) == storage.KindInvalid:
		return p.show(w, r, v, "correction.invalid")
	}
	return err
}
