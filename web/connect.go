package web

import (
	"net/http"

	"trivet/internal/base/sidebar"
	"trivet/internal/base/textutil"
)

const connectPath = "/account/connect"

// connectPage holds what a user enters into a mail program.
type connectPage struct {
	Domain   string
	Services Services
	Apple    string // the URL of the profile
	Apart    bool   // the account password works only for the web
}

func (s *Shell) mountConnect(directory Directory) {
	page := s.LazyPage(ownTemplates, "templates/connect.html", "templates/programs.html")
	s.AddSettings(sidebar.Device, sidebar.Link{Path: connectPath, Label: "settings.connect", First: true})
	s.Mount("GET "+connectPath, Access{Role: User}, func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		domain := textutil.DomainOf(v.Account.Address)
		services, _, err := directory(r.Context(), domain)
		if err != nil {
			return err
		}

		credentials, err := s.store.Credentials(r.Context(), v.Account.Address)
		if err != nil {
			return err
		}

		data := connectPage{domain, services, s.AppleURL(r, v.Account.Address), credentials.Apart}
		return s.Render(w, r, v, View{Title: "settings.connect", Page: page, Data: data})
	})
}
