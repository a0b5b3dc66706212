package sites

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"time"

	"trivet/hosting/archive"
	"trivet/hosting/sitelog"
	"trivet/storage"
	"trivet/web"
)

const listPage = "list"

// tabs are the pages of a site, by the names of their templates.
var tabs = []string{"overview", "log", appTab, "settings"}

// view holds the data for the templates.
type view struct {
	outcome
	Problem, Detail string
	Form            url.Values // the submitted form values
	URL             func(host string) string
	Origin          string // of the HTTP interface

	Sites  []*storage.Site
	Server server

	Removed []removedSite

	Site          *describedSite
	Tab           string
	Deploys, Owns bool
	Recorded      struct{ Level int }
	App           application
	Log           struct {
		sitelog.Snapshot
		Silent []string
	}
}

// describedSite is the result of the operation site.show.
type describedSite struct {
	storage.Site
	Access map[string]string // by environment
}

// NeedsLogin reports whether every path of an environment requires a login.
func (s describedSite) NeedsLogin(e *storage.SiteEnvironment) bool {
	return !e.Public || s.Access[e.Name] == "login"
}

// removedSite describes a site that can be restored.
type removedSite struct {
	Name    string
	ID      int64
	Removed time.Time
}

func (view) Tabs() []string   { return tabs }
func (view) NewestLevel() int { return storage.Level }
func (view) Limit() int64     { return archive.MaxBytes }

func (view) Environments() []string {
	return []string{storage.Production, storage.Staging, storage.Development}
}

func (d view) Charts() []chart { return charts(d.Log.Counts, time.Now()) }

// render shows the requested page, with a form's outcome or error.
func (p *pages) render(
	w http.ResponseWriter, r *http.Request, v *web.Visit, o outcome, failure error,
) (err error) {
	data := &view{outcome: o, Form: r.URL.Query(), URL: p.backend.URL, Origin: "https://" + v.PublicHost()}
	page := web.View{Title: "sites.title", Data: data, Styles: []string{"admin.css", "sites.css"},
		Modules: []string{"save.js"}, Refusal: failure}
	if failure != nil {
		data.Problem, data.Detail = v.Wrong(failure)
		page.Status, data.Form = web.StatusOf(failure), r.PostForm
	}
	switch {
	case r.URL.Path == serverPath:
		err = p.loadServer(r, v, data)
	case r.PathValue("site") == "":
		data.Tab = listPage
		err = p.backend.Operate(r.Context(), v.Account, "site.list", input{}, &data.Sites)
		if err == nil && v.Account.Admin {
			err = p.backend.Operate(r.Context(), v.Account, "removal.list", input{"name": "site"}, &data.Removed)
		}
	default:
		page.Title, err = r.PathValue("site"), p.load(r, v, data)
	}
	if err != nil {
		return err
	}
	page.Page = p.templates[data.Tab]
	return p.shell.Render(w, r, v, page)
}

func (p *pages) load(r *http.Request, v *web.Visit, data *view) error {
	if data.Tab = cmp.Or(r.PathValue("tab"), tabs[0]); !slices.Contains(tabs, data.Tab) {
		return web.ErrNotFound
	}
	in := input{"name": r.PathValue("site"), "errors": r.URL.Query().Has("errors"),
		"environment": r.URL.Query().Get("on")}
	if err := p.backend.Operate(r.Context(), v.Account, "site.show", in, &data.Site); err != nil {
		return err
	}
	data.Deploys, data.Owns = v.Account.Admin, v.Account.Admin
	for _, m := range data.Site.Members {
		if m.Address == v.Account.Address && !v.Account.Admin {
			data.Deploys = m.Role.Includes(storage.SiteDeployer)
			data.Owns = m.Role.Includes(storage.SiteOwner)
		}
	}
	if data.Tab == appTab {
		return p.loadApp(r, v, data)
	}
	if err := p.backend.Operate(r.Context(), v.Account, "site.level.show", in, &data.Recorded); err != nil {
		return err
	}
	err := p.backend.Operate(r.Context(), v.Account, "site.log", in, &data.Log)
	slices.Reverse(data.Log.Entries)
	return err
}
