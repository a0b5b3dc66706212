package sites

import (
	"net/http"
	"net/url"

	"trivet/hosting"
	"trivet/web"
)

// handoff holds the data of the page that asks for consent to log in to a site, or leads back to
// the site afterwards.
type handoff struct {
	Host, Action string
	Back         *url.URL
}

// MountHandoff mounts the page that leads back to a site after a login. Any site can send a visitor
// there, so only a POST gets a ticket. It cannot return by redirect, because form-action 'self'
// forbids a form to end on another origin.
func MountHandoff(shell *web.Shell, server *hosting.Server) error {
	page := shell.LazyPage(files, "templates/handoff.html")
	serve := func(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
		back, err := server.Handoff(r, v.Session)
		if err != nil {
			return err
		}
		if back == nil {
			return web.ErrNotFound
		}
		title, data := "sites.consent", handoff{Host: back.Hostname(), Action: r.URL.RequestURI()}
		if r.Method == http.MethodPost {
			title, data.Back = "sites.logged-in", back
			w.Header().Set("Refresh", "0; url="+back.String())
		}
		return shell.Render(w, r, v, web.View{Title: title, Page: page, Data: data, Narrow: true})
	}
	shell.Mount("GET "+hosting.HandoffPath, web.Access{Role: web.User}, serve)
	shell.Mount("POST "+hosting.HandoffPath, web.Access{Role: web.User}, serve)
	return nil
}
