package sites

import (
	"context"
	"embed"
	"encoding/json"
	"html/template"
	"io"
	"net/http"
	"slices"
	"time"

	"trivet/hosting/archive"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates assets
var files embed.FS

// uploadTime is how long a ZIP may take to arrive.
const uploadTime = 30 * time.Minute

// Backend is the part of the node that the pages use.
type Backend interface {
	// Operate runs an operation of the control socket in an account's name.
	Operate(ctx context.Context, by storage.Account, name string, in, out any) error
	Deploy(ctx context.Context, by storage.Account, site, environment string, keepClosed bool, zip io.Reader) (
		result json.RawMessage, err error)
	// WithToken validates a site's token and returns the context and account under which it acts.
	WithToken(ctx context.Context, site, secret string) (context.Context, storage.Account, error)
	Catalogue(ctx context.Context) (*storage.SiteCatalogue, error)
	URL(host string) string
}

type pages struct {
	shell     *web.Shell
	backend   Backend
	templates map[string]*template.Template
}

// Mount mounts the pages and the HTTP interface.
func Mount(shell *web.Shell, backend Backend) error {
	p := &pages{shell, backend, map[string]*template.Template{}}
	for _, name := range append([]string{listPage, serverPage}, tabs...) {
		p.templates[name] = shell.LazyPage(files,
			"templates/frame.html", "templates/"+name+".html")
	}
	user := web.Access{Role: web.User, Edits: true}
	upload := web.Access{Role: web.User, Body: archive.MaxBytes + web.DefaultBody, Time: uploadTime}
	for _, path := range []string{"/sites", "/sites/{site}", "/sites/{site}/{tab}"} {
		shell.Mount("GET "+path, user, p.show)
	}
	shell.Mount("GET "+serverPath, web.Access{Role: web.Administrator}, p.show)
	shell.Mount("POST "+serverPath, web.Access{Role: web.Administrator, Edits: true}, p.changeServer)
	shell.Mount("POST /sites", user, p.act)
	shell.Mount("POST /sites/{site}/{tab}", user, p.act)
	shell.Mount("POST /sites/{site}", upload, p.upload)
	upload.Role = web.Anyone
	shell.Mount("POST /api/sites/{site}/{action}", upload, p.serveAPI)
	shell.AddNav(web.NavItem{Path: "/sites", Label: "sites.title", Role: web.User,
		Unless: p.hasNone})
	return shell.AddAssets(files, "assets")
}

func (p *pages) hasNone(v *web.Visit) bool {
	all, err := p.backend.Catalogue(context.Background())
	return err != nil || !slices.ContainsFunc(all.Sites, func(s *storage.Site) bool {
		return s.RoleOf(v.Account) != ""
	})
}

func (p *pages) show(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	return p.render(w, r, v, outcome{Done: r.URL.Query().Has("done")}, nil)
}
