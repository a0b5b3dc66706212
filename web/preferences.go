package web

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"trivet/internal/base/tz"
	"trivet/internal/mail/notice"
)

// PreferenceLanguage names the preference that stores the language that an account has chosen, or first used. Mail
// that the server writes to the account uses that language.
const PreferenceLanguage = notice.LanguagePreference

// learnLanguage stores the language of a login if the user has chosen it, or if none is known yet. One login on a
// borrowed phone must not change the mail that the server writes.
func (s *Shell) learnLanguage(r *http.Request, account int64) {
	known, err := s.store.Preferences(r.Context(), account)
	if _, notChosen := r.Cookie(languageCookie); notChosen == nil || err == nil && known[PreferenceLanguage] == "" {
		s.saveLanguage(r.Context(), account, languageOfRequest(r))
	}
}

// saveLanguage stores the language in which the server writes to an account. A failure is only logged.
func (s *Shell) saveLanguage(ctx context.Context, account int64, language string) {
	known, err := s.store.Preferences(ctx, account)
	if err == nil && known[PreferenceLanguage] != language {
		err = s.store.SetPreference(ctx, account, PreferenceLanguage, language)
	}
	if err != nil {
		s.log.Debug("cannot store the account's language", "error", err)
	}
}

// maxZone limits the length of a time zone name, in bytes.
const maxZone = 64

// zoneOf returns the time zone from the browser's cookie, or else the node's.
func zoneOf(r *http.Request) *time.Location {
	c, err := r.Cookie(zoneCookie)
	if err != nil || len(c.Value) > maxZone {
		return time.Local
	}

	name, err := url.QueryUnescape(c.Value)
	if err != nil {
		return time.Local
	}

	zone, err := tz.Load(name)
	if err != nil {
		return time.Local
	}
	return zone
}

// choiceAge is the lifetime of the theme and language cookies.
const choiceAge = 365 * 24 * time.Hour

// setTheme stores the chosen colour theme in a cookie.
func (s *Shell) setTheme(w http.ResponseWriter, r *http.Request, _ *Visit) error {
	theme := r.PostFormValue("theme")
	if theme != "light" && theme != "dark" {
		theme = ""
	}
	setChoiceCookie(w, r, themeCookie, theme)
	return nil
}

// setChoiceCookie sets a cookie, or deletes it if value is empty, and redirects to the form's page.
func setChoiceCookie(w http.ResponseWriter, r *http.Request, name, value string) {
	c := &http.Cookie{Name: name, Path: "/", Value: value, MaxAge: int(choiceAge.Seconds()),
		Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if value == "" {
		c.MaxAge = -1
	}

	http.SetCookie(w, c)
	http.Redirect(w, r, localPath(r.PostFormValue("back")), http.StatusSeeOther)
}
