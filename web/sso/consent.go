package sso

import (
	"cmp"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/auth/oauth"
	"trivet/storage/identity"
	"trivet/web"
)

// consentWindow is how long after a login its user can authorize a device. Like an app password, a
// device outlasts the session, so a browser left open must not be enough.
const consentWindow = 10 * time.Minute

// consentView holds the data of the consent page.
type consentView struct {
	Program    string
	Unverified bool     // the program has named itself
	Scopes     []string // short names
	Hint       string   // the address that the program expects, if it is not the visitor's
	Login      string   // URL of the login form
	Limit      int      // the limit of devices, if the account has reached it
	Problem    string   // a key of the catalogue
}

func (p *pages) mayConsent(v *web.Visit) bool {
	return v.LoggedIn() && p.Now().Sub(v.Session.Created) <= consentWindow
}

func (p *pages) askConsent(
	w http.ResponseWriter, r *http.Request, v *web.Visit, q request, problem string,
) error {
	data := consentView{Program: q.programFor(v), Unverified: q.client.open(),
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
	status := http.StatusOK
	if problem != "" {
		status = http.StatusBadRequest
	}
	// The form ends in a redirect to the program, and a policy cannot name every loopback address.
	const policy = "Content-Security-Policy"
	w.Header().Set(policy, strings.Replace(w.Header().Get(policy), "form-action 'self'; ", "", 1))
	return p.shell.Render(w, r, v,
		web.View{Title: "oauth.consent", Page: p.consentPage, Data: data, Narrow: true, Status: status})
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
	return p.grant(w, r, v, q, name)
}
