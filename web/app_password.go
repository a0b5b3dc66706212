package web

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"trivet/auth"
	"trivet/internal/auth/oauth"
	"trivet/storage"
)

// mountAppPasswords mounts the routes that manage an account's app passwords.
func (s *Shell) mountAppPasswords() {
	user := Access{Role: User, Body: maxLoginBody}
	s.Mount("POST /account/app-passwords", user, s.addAppPassword)
	s.Mount("POST /account/app-passwords/remove", user, s.removeAppPassword)
	s.Mount("GET /account/apple.png", user, s.applePicture)
}

// appleScopes lists the app password scopes that suit the profile for Apple devices.
var appleScopes = []auth.Service{"", auth.ServiceIMAP, auth.ServiceSubmission, auth.ServiceDAV}

// addAppPassword generates an app password and shows it once.
func (s *Shell) addAppPassword(w http.ResponseWriter, r *http.Request, v *Visit) error {
	refuse := func(status int, problem string) error {
		return s.renderAccount(w, r, v, accountPage{Problem: problem}, status)
	}

	if status, problem := s.confirmPassword(r, v); status != 0 {
		return refuse(status, problem)
	}

	name := strings.TrimSpace(r.PostFormValue("name"))
	scope := auth.Service(r.PostFormValue("scope"))
	if scope != "" && !slices.Contains(auth.Scopes(), scope) {
		return refuse(http.StatusBadRequest, "security.name-wrong")
	}

	credentials, err := s.store.Credentials(r.Context(), v.Account.Address)
	if err != nil {
		return err
	}

	password := auth.NewPassword()
	verifier, err := auth.NewVerifierLike(password, credentials.Verifier)
	if err != nil {
		return err
	}

	err = s.store.AddAppPassword(r.Context(), v.Account.Address, name, string(scope), verifier)
	if err != nil {
		switch storage.KindOf(err) {
		case storage.KindExists:
			return refuse(http.StatusBadRequest, "security.exists")
		case storage.KindInvalid:
			return refuse(http.StatusBadRequest, "security.name-wrong")
		case storage.KindTooLarge:
			return refuse(http.StatusBadRequest, "app.too-many")
		}
		return err
	}

	s.auditChange(r, v, "password.add", name)
	page := secretsPage{Title: "app.made", About: "app.made-about", Secret: password, Back: "/account", Apple: slices.Contains(appleScopes, scope)}
	if scope == auth.ServiceJMAP {
		page.Token = oauth.APIToken(v.Account.Address, password)
	}
	return s.showOnce(w, r, v, page)
}

func (s *Shell) removeAppPassword(w http.ResponseWriter, r *http.Request, v *Visit) error {
	name := r.PostFormValue("name")
	if err := Ask(r, Question{Text: v.T("app.remove-sure", name), Back: "/account"}); err != nil {
		return err
	}
	if err := s.store.RemoveAppPassword(r.Context(), v.Account.Address, name); err != nil {
		return err
	}

	s.auditChange(r, v, "password.remove", name)
	http.Redirect(w, r, "/account?done=app", http.StatusSeeOther)
	return nil
}

// applePicture serves a QR code of the URL of the account's Apple profile. It contains no password.
func (s *Shell) applePicture(w http.ResponseWriter, r *http.Request, v *Visit) error {
	return QR(w, s.AppleURL(r, v.Account.Address))
}

// AppleURL returns the URL of the Apple configuration profile for address.
func (s *Shell) AppleURL(r *http.Request, address string) string {
	u := url.URL{Scheme: "https", Host: r.Host, Path: mobileConfigPath, RawQuery: url.Values{"email": {address}}.Encode()}
	if s.hasHost() {
		u.Host = s.host()
	} else if r.TLS == nil {
		u.Scheme = "http"
	}
	return u.String()
}
