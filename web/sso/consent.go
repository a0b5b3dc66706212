package sso

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/auth/oauth"
	"trivet/storage/identity"
	"trivet/web"
)

func (p *pages) mayConsent(v *web.Visit) bool {
	return v.LoggedIn() && p.Now().Sub(v.Session.Created) <= oauth.ConsentWindow
}

func (p *pages) askConsent(
	w http.ResponseWriter, r *http.Request, v *web.Visit, q request, problem string,
) error {
	data := oauth.Consent{Program: q.programFor(v), Unverified: q.client.open(), Host: oauth.HostOfRedirect(q.Get("redirect_uri")),
		Scopes: oauth.Data(q.scope), Login: q.loginURL(), Problem: problem}
	if oauth.Within(q.scope, "email profile groups") != "" {
		data.Scopes = append(data.Scopes, "profile")
	}
	if hint := q.Get("login_hint"); !strings.EqualFold(hint, v.Account.Address) &&
		oauth.ValidName(hint) && !strings.Contains(hint, " ") {
		data.Hint = hint
	}
	devices, err := p.Store.Identities.Devices(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	if len(devices) >= identity.MaxDevices && !slices.ContainsFunc(devices, p.abandoned) {
		data.Limit = identity.MaxDevices
	}

	view := web.View{Title: "oauth.consent", Page: p.consentPage, Data: data, Narrow: true}
	if q.scope == oauth.MCP {
		view, err = p.Assistants.View(r, v, data)
		if err != nil {
			return err
		}
	}
	if problem != "" {
		view.Status = http.StatusBadRequest
	}

	// The form ends in a redirect to the program, and a policy cannot name every loopback address.
	const policy = "Content-Security-Policy"
	w.Header().Set(policy, strings.Replace(w.Header().Get(policy), "form-action 'self'; ", "", 1))
	return p.shell.Render(w, r, v, view)
}

func (q request) programFor(v *web.Visit) string {
	return cmp.Or(strings.TrimSpace(q.client.program), v.T("oauth.unnamed"))
}

// allow handles the consent form.
func (p *pages) allow(w http.ResponseWriter, r *http.Request, v *web.Visit, q request) error {
	name := cmp.Or(strings.TrimSpace(r.PostFormValue("name")), q.programFor(v))
	switch {
	case r.PostFormValue("account") != strconv.FormatInt(v.Account.ID, 10):
		return p.askConsent(w, r, v, q, "oauth.account-changed")
	case !oauth.ValidName(name):
		return p.askConsent(w, r, v, q, "security.name-wrong")
	}

	if q.scope == oauth.MCP {
		chosen, err := p.Assistants.Scope(r, v)
		if err != nil {
			return err
		}
		if chosen == "" {
			return p.askConsent(w, r, v, q, "assistant.choose")
		}
		q.scope = chosen
	}
	return p.grant(w, r, v, q, name)
}
