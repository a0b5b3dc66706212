package web

import (
	"context"
	"html/template"
	"net/http"

	"trivet/storage"
)

// BlockLists provides the DNS block lists that the setup wizard offers.
type BlockLists interface {
	Offered(ctx context.Context) ([]OfferedList, error)
	// Use switches an offered list on or off.
	Use(ctx context.Context, by storage.Account, zone string, on bool) error
}

// OfferedList describes a block list and its terms, so that an administrator can decide on it.
type OfferedList struct {
	Name, Zone string
	Kind       string // what is looked up: ip or domain
	Terms      string // URL
	Restricted bool   // free only for small, non-commercial use
	On         bool
	Problem    string // why an enabled list does not work, in English
}

type listOffer struct {
	shell *Shell
	lists BlockLists
	page  *template.Template
}

// MountBlockLists mounts the wizard's page of block lists.
func (s *Shell) MountBlockLists(lists BlockLists) error {
	page := s.LazyPage(ownTemplates, "templates/setup_lists.html")
	o := listOffer{s, lists, page}
	admin := Access{Role: Administrator, Body: maxLoginBody}
	s.Mount("GET /setup/lists", admin, o.show)
	s.Mount("POST /setup/lists", admin, o.use)
	return nil
}

func (o listOffer) show(w http.ResponseWriter, r *http.Request, v *Visit) error {
	ctx, cancel := context.WithTimeout(r.Context(), setupTimeout)
	defer cancel()

	offered, err := o.lists.Offered(ctx)
	if err != nil {
		return err
	}

	return o.shell.Render(w, r, v,
		View{Title: "blocklists.title", Page: o.page, Data: offered, Narrow: true})
}

func (o listOffer) use(w http.ResponseWriter, r *http.Request, v *Visit) error {
	err := o.lists.Use(r.Context(), v.Account, r.PostFormValue("zone"), r.PostFormValue("on") != "")
	if err != nil {
		return err
	}

	http.Redirect(w, r, "/setup/lists", http.StatusSeeOther)
	return nil
}
