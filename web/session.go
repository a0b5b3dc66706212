package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"trivet/auth"
	"trivet/internal/base/plaintext"
	"trivet/internal/mail/notice"
	"trivet/storage"
)

const (
	// SessionLife is how long a browser stays logged in after it was last used.
	SessionLife = 14 * 24 * time.Hour
	// sessionTouch is how often a session's last use is recorded.
	sessionTouch = time.Hour
	// maxLoginBody limits forms that contain passwords, in bytes.
	maxLoginBody = 16 << 10
	secretBytes  = 32
)

// Cookie names. With the __Host- prefix, browsers accept only a cookie that this exact host set
// over TLS. Plaintext connections on loopback cannot use the prefix.
const (
	sessionCookie      = "__Host-trivet-session"
	plainSessionCookie = "trivet-session"
	themeCookie        = "trivet-theme"
	languageCookie     = "trivet-language"
	zoneCookie         = "trivet-zone" // set by app.js
)

func cookieName(r *http.Request) string {
	if r.TLS != nil {
		return sessionCookie
	}
	return plainSessionCookie
}

// sessionCookieOf returns the request's session cookie. Behind a proxy on loopback, earlier releases
// set the plain one over HTTPS too.
func sessionCookieOf(r *http.Request) (*http.Cookie, error) {
	c, err := r.Cookie(cookieName(r))
	if err != nil && plaintext.FromLocalProxy(r) {
		return r.Cookie(plainSessionCookie)
	}
	return c, err
}

// visit identifies the request's user, language and time zone.
func (s *Shell) visit(r *http.Request) (*Visit, error) {
	v := &Visit{Language: languageOfRequest(r), Zone: zoneOf(r), single: s.single != nil && s.single(),
		host: s.publicHost(r)}
	v.banners = s.banners.Load()

	if c, err := r.Cookie(themeCookie); err == nil && (c.Value == "light" || c.Value == "dark") {
		v.Theme = c.Value
	}
	if s.ready != nil {
		if err := s.ready(); err != nil {
			v.Problem = err.Error()
		}
	}

	c, err := sessionCookieOf(r)
	if err != nil {
		return v, nil
	}

	secret, err := base64.RawURLEncoding.DecodeString(c.Value)
	if err != nil || len(secret) != secretBytes {
		return v, nil
	}

	hash := sha256.Sum256(secret)
	session, account, err := s.store.WebSession(r.Context(), hash)
	if err != nil {
		if storage.KindOf(err) == storage.KindNotFound {
			err = nil
		}
		return v, err
	}

	channel := auth.Channel{Remote: remoteAddr(r), Service: auth.ServiceWeb}
	if v.who, err = s.connections.Session(account, channel, session); err != nil {
		v.untrusted = &storage.Error{Op: "check the session", Kind: storage.KindNoQuorum, Err: err}
		return v, nil
	}

	v.Session = session
	v.Account = account
	v.secret = hash

	if s.now().Sub(session.Used) > sessionTouch {
		// If the write fails, the session stays valid and the next request retries.
		if err := s.store.TouchWebSession(r.Context(), hash, remoteIP(r).String(), SessionLife); err != nil {
			s.log.Debug("cannot record the use of a web session", "error", err)
		}
	}
	return v, nil
}

// whileLoggedIn runs h and cancels the request if its session ends. A short form is watched only
// until it has been read, because it may end its own session and must still be answered.
func whileLoggedIn(w http.ResponseWriter, r *http.Request, v *Visit, a Access, h Handler) error {
	short := r.Method != http.MethodGet && a.Time == 0
	if a.Role == Anyone || short && r.ContentLength == 0 {
		return h(w, r, v)
	}

	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)

	watch := v.who.Watch(http.NewResponseController(w), cancel)
	defer watch.Release()

	r = r.WithContext(ctx)
	if short {
		r.Body = watchedBody{r.Body, watch}
	}
	defer removeUploads(r)

	err := h(w, r, v)
	if err != nil && watch.Err() != nil {
		closeAfter(w, r)
		return errLoggedOut
	}
	return err
}

// closeAfter keeps an HTTP/1 connection from being reused. Ending a session interrupts the socket,
// after which net/http cancels every later request on it.
func closeAfter(w http.ResponseWriter, r *http.Request) {
	if r.ProtoMajor == 1 {
		w.Header().Set("Connection", "close")
	}
}

// removeUploads deletes the temporary files of a form, which net/http does only for its own request.
func removeUploads(r *http.Request) {
	if r.MultipartForm != nil {
		_ = r.MultipartForm.RemoveAll() // nothing else can be done about a file that stays
	}
}

// watchedBody stops watching the session once the request body has been read.
type watchedBody struct {
	io.ReadCloser
	watch *auth.Connection
}

func (b watchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.watch.Release()
	}
	return n, err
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

	zone, err := time.LoadLocation(name)
	if err != nil {
		return time.Local
	}
	return zone
}

// loginForm holds the data of the login page.
type loginForm struct {
	Address string
	Next    string
	Problem string // a key of the catalogue; empty: none
	Seconds int    // seconds to wait
}

func (s *Shell) showLogin(w http.ResponseWriter, r *http.Request, v *Visit) error {
	next := localPath(r.URL.Query().Get("next"))
	if v.LoggedIn() && !r.URL.Query().Has("again") {
		http.Redirect(w, r, next, http.StatusSeeOther)
		return nil
	}

	form := loginForm{Address: r.URL.Query().Get("address"), Next: next}
	return s.Render(w, r, v, View{Title: "login.title", Page: s.pages.login, Data: form, Narrow: true})
}

// login handles the login form. It does not reveal whether the address or the password was wrong.
func (s *Shell) login(w http.ResponseWriter, r *http.Request, v *Visit) error {
	form := loginForm{Address: strings.TrimSpace(r.PostFormValue("address")), Next: localPath(r.PostFormValue("next"))}
	identity, err := s.password(r, form.Address, r.PostFormValue("password"))
	if err == nil {
		return s.enter(w, r, identity, form.Next)
	}

	status := http.StatusForbidden
	var throttled *auth.ThrottledError
	switch {
	case errors.As(err, &throttled):
		status = http.StatusTooManyRequests
		form.Problem = "login.throttled"
		form.Seconds = int(throttled.RetryAfter.Seconds()) + 1
	case errors.Is(err, auth.ErrUnavailable):
		status = http.StatusServiceUnavailable
		form.Problem = "login.unavailable"
	case errors.Is(err, auth.ErrDisabled):
		form.Problem = "login.disabled"
	default:
		form.Problem = "login.wrong"
	}

	return s.Render(w, r, v, View{Title: "login.title", Page: s.pages.login, Data: form, Narrow: true, Status: status,
		Refusal: refusalOf(form.Problem)})
}

// password checks the account password. App passwords do not work for the web.
func (s *Shell) password(r *http.Request, user, password string) (auth.Identity, error) {
	authenticator := s.auth.Load()
	if authenticator == nil {
		return auth.Identity{}, auth.ErrUnavailable
	}

	identity, err := (*authenticator).Password(r.Context(), auth.Channel{Remote: remoteAddr(r), Secure: true, Service: auth.ServiceWeb}, user, password)
	if err == nil && identity.AppPassword != "" {
		err = auth.ErrCredentials
	}
	return identity, err
}

// begin creates a session and sets its cookie.
func (s *Shell) begin(w http.ResponseWriter, r *http.Request, who auth.Identity) error {
	secret := make([]byte, secretBytes)
	rand.Read(secret) // never fails, see crypto/rand

	session := storage.WebSession{Account: who.AccountID, Address: remoteIP(r).String(), Client: printable(r.UserAgent())}
	if err := s.store.CreateWebSession(r.Context(), sha256.Sum256(secret), session, SessionLife); err != nil {
		return err
	}

	http.SetCookie(w, &http.Cookie{Name: cookieName(r), Value: base64.RawURLEncoding.EncodeToString(secret), Path: "/",
		MaxAge: int(SessionLife.Seconds()), Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	s.keepLanguage(r.Context(), who.AccountID, languageOfRequest(r))
	return nil
}

// PreferenceLanguage names the preference that stores the language of an account's browser. Mail
// that the server writes to the account uses that language.
const PreferenceLanguage = notice.LanguagePreference

// preferenceStore is a [Store] that keeps preferences.
type preferenceStore interface {
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
}

var _ preferenceStore = (*storage.Store)(nil)

func (s *Shell) keepLanguage(ctx context.Context, account int64, language string) {
	if s.preferences == nil {
		return
	}

	known, err := s.preferences.Preferences(ctx, account)
	if err == nil && known[PreferenceLanguage] != language {
		err = s.preferences.SetPreference(ctx, account, PreferenceLanguage, language)
	}
	if err != nil { // perhaps a node runs an older release
		s.log.Debug("cannot store the account's language", "error", err)
	}
}

// printable returns s without control characters.
func printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' || r == 0x7f || r == 0xfffd {
			return -1
		}
		return r
	}, s)
}

func (s *Shell) logout(w http.ResponseWriter, r *http.Request, v *Visit) error {
	s.forget(w, r) // even without a quorum, to keep the browser's next user out
	if v.LoggedIn() {
		if err := s.store.EndWebSession(r.Context(), v.Account.ID, v.Session.ID); err != nil {
			return err
		}
	}

	http.Redirect(w, r, "/login", http.StatusSeeOther)
	return nil
}

// forget deletes the session cookie and the browser's cached data.
func (s *Shell) forget(w http.ResponseWriter, r *http.Request) {
	http.SetCookie(w, &http.Cookie{Name: cookieName(r), Path: "/", MaxAge: -1, Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	if r.TLS != nil && plaintext.FromLocalProxy(r) {
		http.SetCookie(w, &http.Cookie{Name: plainSessionCookie, Path: "/", MaxAge: -1})
	}

	w.Header().Set("Clear-Site-Data", `"cache", "storage"`)
}

// choiceAge is the lifetime of the theme and language cookies.
const choiceAge = 365 * 24 * time.Hour

// setTheme stores the chosen colour theme in a cookie.
func (s *Shell) setTheme(w http.ResponseWriter, r *http.Request, _ *Visit) error {
	theme := r.PostFormValue("theme")
	if theme != "light" && theme != "dark" {
		theme = ""
	}
	keepChoice(w, r, themeCookie, theme)
	return nil
}

// keepChoice sets a cookie, or deletes it if value is empty, and redirects to the form's page.
func keepChoice(w http.ResponseWriter, r *http.Request, name, value string) {
	c := &http.Cookie{Name: name, Path: "/", Value: value, MaxAge: int(choiceAge.Seconds()),
		Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteLaxMode}
	if value == "" {
		c.MaxAge = -1
	}

	http.SetCookie(w, c)
	http.Redirect(w, r, localPath(r.PostFormValue("back")), http.StatusSeeOther)
}
