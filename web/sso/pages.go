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
	"trivet/internal/auth/oauth"
	"trivet/internal/base/sidebar"
	"trivet/storage"
	"trivet/web"
)

//go:embed templates
var templates embed.FS

// Providers performs logins through the identity providers of hosted domains.
type Providers interface {
	web.Federation
	// Begin starts a login at the provider of an address or, without an address, at the only
	// provider. It fails with [auth.ErrCredentials] if there is none.
	Begin(ctx context.Context, address, origin string) (url string, l Login, err error)
	// Finish completes a login with the provider's code. remote is the client's address.
	Finish(ctx context.Context, l Login, origin, code, remote string) (auth.Identity, error)
}

// Login is the state of a login in progress.
type Login struct {
	openid.Flow
	Domain string
	Next   string
	Err    error `json:"-"` // the error that the provider has sent in place of a code
}

// Host describes this installation to mail programs.
type Host interface {
	// OpenIssuer returns the URL at which any program may ask for tokens, or "".
	OpenIssuer(ctx context.Context) string
	// Names lists the host names that mail programs are told.
	Names(ctx context.Context) ([]string, error)
	// HasName reports whether tokens that are sent to a host reach only this installation.
	HasName(ctx context.Context, host string) bool
}

// Config holds the dependencies of the pages.
type Config struct {
	Providers Providers
	Host      Host // nil: programs cannot register themselves
	Issuer    *issuer.Issuer
	Store     *storage.Store
	Now       func() time.Time
	// Barrier waits until this node has applied every acknowledged write, because the browser and
	// the client program may talk to different nodes.
	Barrier func(context.Context) error
	// Assistants, if set, lets assistants sign in.
	Assistants chooser
}

type pages struct {
	Config
	shell *web.Shell
	enter func(http.ResponseWriter, *http.Request, auth.Identity, string) error

	page, consentPage, devicesPage *template.Template
}

const maxForm = 16 << 10 // bytes

// Mount adds the pages to a shell.
func Mount(shell *web.Shell, c Config) error {
	p := &pages{Config: c, shell: shell, enter: shell.Federate(c.Providers),
		page:        shell.LazyPage(templates, "templates/sso.html"),
		consentPage: shell.LazyPage(templates, "templates/consent.html"),
		devicesPage: shell.LazyPage(templates, "templates/devices.html")}
	discovery, resource := endpoint(http.StatusOK, p.discovery), endpoint(http.StatusOK, p.resource)
	register := endpoint(http.StatusCreated, p.register)
	for pattern, handler := range map[string]web.Handler{
		"GET /login/sso":                   p.begin,
		"GET " + CallbackPath + "{domain}": p.finish,

		"GET " + oauth.DiscoveryPath:                  discovery,
		"GET /.well-known/oauth-authorization-server": discovery,
		"GET " + oauth.ResourceMetadataPath:           resource,
		"GET " + oauth.ResourceMetadataPath + "/":     resource,

		"GET " + oauth.AuthorizePath:  p.authorize,
		"POST " + oauth.AuthorizePath: p.authorize,
		"GET /oauth/continue":         p.resume,
		"GET /oauth/thunderbird.xpi":  p.thunderbirdAddOn,
		"GET /oauth/keys":             endpoint(http.StatusOK, p.keys),
		"POST " + oauth.TokenPath:     endpoint(http.StatusOK, p.token),
		"POST /oauth/revoke":          endpoint(http.StatusOK, p.revoke),
		"/oauth/userinfo":             endpoint(http.StatusOK, p.userInfo),
		"POST /oauth/register":        register,
		"OPTIONS /oauth/register":     register,
	} {
		shell.Mount(pattern, web.Access{Body: maxForm}, handler)
	}
	user := web.Access{Role: web.User, Body: maxForm}
	shell.AddSettings(sidebar.Device, sidebar.Link{Path: devicesPath, Label: "oauth.devices"})
	shell.Mount("GET "+devicesPath, user, p.showDevices)
	shell.Mount("POST "+devicesPath, user, p.revokeDevice)
	return nil
}

// view holds a link to follow. Without a link, the page asks for an address.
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

// forward redirects the browser by way of a page, because the CSP's form-action forbids a form to
// end in a redirect to another site.
func (p *pages) forward(w http.ResponseWriter, r *http.Request, v *web.Visit, url string) error {
	w.Header().Set("Refresh", "0; url="+url)
	return p.show(w, r, v, view{Link: url})
}
