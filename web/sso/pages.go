package sso

import (
	"context"
	"embed"
	"html/template"
	"net/http"
	"time"

	"trivet/auth"
	"trivet/auth/issuer"
	"trivet/auth/openid"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

// Providers are those of the hosted domains.
type Providers interface {
	web.Federation
	// Begin starts a login at the provider of an address or, without one, at the only provider.
	// [auth.ErrCredentials]: there is none.
	Begin(ctx context.Context, address, origin string) (url string, l Login, err error)
	// Finish ends it, for a client at a remote address.
	Finish(ctx context.Context, l Login, origin, code, remote string) (auth.Identity, error)
}

// Login is one that is under way.
type Login struct {
	openid.Flow
	Domain string
	Next   string
}

// Config is what the pages work with.
type Config struct {
	Providers Providers
	Issuer    *issuer.Issuer
	Store     *storage.Store
	Now       func() time.Time
	// Barrier waits for what other nodes have acknowledged: a browser and the program that it logs
	// in to need not talk to the same one.
	Barrier func(context.Context) error
}

type pages struct {
	Config
	shell *web.Shell
	page  *template.Template
	enter func(http.ResponseWriter, *http.Request, auth.Identity, string) error
}

const maxForm = 16 << 10 // bytes

// Mount adds the pages to a shell.
func Mount(shell *web.Shell, c Config) error {
	page := shell.LazyPage(templates, "templates/sso.html")
	p := &pages{c, shell, page, shell.Federate(c.Providers)}
	for pattern, handler := range map[string]web.Handler{
		"GET /login/sso":                        p.begin,
		"GET " + CallbackPath + "{domain}":      p.finish,
		"GET /.well-known/openid-configuration": endpoint(p.discovery),
		"GET /oauth/authorize":                  p.authorize,
		"GET /oauth/continue":                   p.resume,
		"GET /oauth/keys":                       endpoint(p.keys),
		"POST /oauth/token":                     endpoint(p.token),
		"/oauth/userinfo":                       endpoint(p.userInfo),
	} {
		shell.Mount(pattern, web.Access{Body: maxForm}, handler)
	}
	return nil
}

// view is a link to follow or, without one, the question for an address.
type view struct {
	Link, Next string
	Problem    string // a key of the catalogue
}

func (p *pages) show(w http.ResponseWriter, r *http.Request, v *web.Visit, data view) error {
	status := http.StatusOK
	if data.Problem != "" {
		status = http.StatusForbidden
	}
	return p.shell.Render(w, r, v,
		web.View{Title: "sso.title", Page: p.page, Data: data, Narrow: true, Status: status})
}

// forward sends a browser on by a page: form-action forbids that a form ends in a redirect to
// another site.
func (p *pages) forward(w http.ResponseWriter, r *http.Request, v *web.Visit, url string) error {
	w.Header().Set("Refresh", "0; url="+url)
	return p.show(w, r, v, view{Link: url})
}
