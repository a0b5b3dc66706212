package access

import (
	"embed"
	"net/http"
	"slices"

	"trivet/auth"
	"trivet/internal/base/sidebar"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

const pagePath = "/account/connections"

// connectionsPage holds the template data of the page that lists connections.
type connectionsPage struct {
	Connections
	Ended bool // a connection was just closed
}

// Mount adds the page on which users see their connections and close one.
func (s *Service) Mount(shell *web.Shell) {
	page, user := shell.LazyPage(templates, "templates/connections.html"), web.Access{Role: web.User}
	shell.AddSettings(sidebar.Device, sidebar.Link{Path: pagePath, Label: "connection.title"})
	shell.Mount("GET "+pagePath, user, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		open := s.list(r.Context(), v.Account.ID)
		// Browsers are listed by their sessions at /account, and this request is one of theirs.
		open.Connections = slices.DeleteFunc(open.Connections,
			func(c auth.ConnectionInfo) bool { return c.Service == auth.ServiceWeb })
		return shell.Render(w, r, v, web.View{Title: "connection.title", Page: page,
			Data: connectionsPage{open, r.URL.Query().Has("done")}})
	})
	shell.Mount("POST "+pagePath, user, func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		_, err := s.endOne(r.Context(), v.Account, r.PostFormValue("id"))
		if err != nil && storage.KindOf(err) != storage.KindNotFound { // else it has closed by itself
			return err
		}
		http.Redirect(w, r, pagePath+"?done", http.StatusSeeOther)
		return nil
	})
}
