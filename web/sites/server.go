package sites

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"trivet/web"
)

// The page for server-wide settings and the forward proxy. Its path is not a valid site name.
const (
	serverPage = "server"
	serverPath = "/sites/_server"

	proxyLogLines = 100
)

type server struct {
	WebmailNames   []string `json:"webmail_names"`
	TrustedProxies []string `json:"trusted_proxies"`
	LoginNames     []string `json:"login_names"`
	Proxy          struct {
		On      bool
		Rules   string
		LogDays int `json:"log_days"`
		Listens []string
	}
	Log struct {
		Entries []struct {
			Time                        time.Time
			User, Method, Host, Problem string
			Status                      int
		}
		Silent []string
	}
}

func (p *pages) loadServer(r *http.Request, v *web.Visit, data *view) error {
	ctx, s := r.Context(), &data.Server
	err := cmp.Or(p.backend.Operate(ctx, v.Account, "site.settings.show", input{}, s),
		p.backend.Operate(ctx, v.Account, "proxy.show", input{}, &s.Proxy),
		p.backend.Operate(ctx, v.Account, "proxy.log", input{"limit": proxyLogLines}, &s.Log))
	slices.Reverse(s.Log.Entries)
	data.Tab, data.Log.Silent = serverPage, s.Log.Silent
	return err
}

func (p *pages) changeServer(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	operation := r.PostFormValue("do")
	in := serverInput(operation, r.PostForm)
	if in == nil {
		return web.ErrNotFound
	}
	var o outcome
	err := p.backend.Operate(r.Context(), v.Account, operation, in, &o)
	return p.conclude(w, r, v, serverPath, o, err)
}

// serverInput builds the input of a server-wide operation from a form. It returns nil if the
// operation or form is invalid.
func serverInput(operation string, form url.Values) input {
	switch operation {
	case "site.settings":
		return input{"webmail_names": words(form.Get("names")),
			"trusted_proxies": words(form.Get("proxies")), "login_names": words(form.Get("logins"))}
	case "proxy.set":
		if days, err := strconv.Atoi(form.Get("days")); err == nil {
			return input{"on": form.Has("on"), "rules": rulesOf(form), "log_days": days}
		}
	}
	return nil
}
