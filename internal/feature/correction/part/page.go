package part

import (
	"embed"
	"net/http"

	"trivet/internal/base/sidebar"
	"trivet/internal/feature/correction/state"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var files embed.FS

const path = "/mail/settings/senders"

func (c corrections) mount(shell *web.Shell) error {
	page := shell.LazyPage(files, "templates/*.html")
	shell.AddSettings(sidebar.Mail, sidebar.Link{Path: path, Label: "correction.title", Icon: "junk"})
	shell.Mount("GET "+path, web.Access{Role: web.User}, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		entries, err := c.List(r.Context(), v.Account.ID)
		if err != nil {
			return err
		}
		return shell.Render(w, r, v, web.View{Page: page, Data: entries, Title: "correction.title"})
	})
	shell.Mount("POST "+path, web.Access{Role: web.User}, c.undo)
	return nil
}

func (c corrections) undo(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	err := c.Undo(r.Context(), v.Account.ID, r.FormValue("sender"), state.Cause(r.FormValue("cause")))
	if err != nil && storage.KindOf(err) != storage.KindNotFound { // another tab may have been first
		return err
	}
	http.Redirect(w, r, path, http.StatusSeeOther)
	return nil
}
