package web

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"net/http"
	"strings"
	"time"

	"trivet/auth"
	"trivet/internal/base/plaintext"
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

// visit identifies the request's user, language and time zone. Without a valid session, the visitor is
// anonymous, which is no error. It also renews a session whose last recorded use is older than
// sessionTouch.
func (s *Shell) visit(r *http.Request) (*Visit, error) {
	v := &Visit{Language: languageOfRequest(r), Zone: zoneOf(r), single: s.single != nil && s.single(),
		host: s.publicHost(r), shell: s}
	v.banners = s.banners.Load()

	if c, err := r.Cookie(themeCookie); err == nil && (c.Value == "light" || c.Value == "dark") {
		v.Theme = c.Value
	}
	if s.ready != nil {
		if err := s.ready(); err != nil {
			v.Problem = PlainError(err)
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

// startSession creates a session and sets its cookie.
func (s *Shell) startSession(w http.ResponseWriter, r *http.Request, who auth.Identity) error {
	secret := make([]byte, secretBytes)
	rand.Read(secret) // never fails, see crypto/rand

	session := storage.WebSession{Account: who.AccountID, Address: remoteIP(r).String(), Client: printable(r.UserAgent())}
	if err := s.store.CreateWebSession(r.Context(), sha256.Sum256(secret), session, SessionLife); err != nil {
		return err
	}

	http.SetCookie(w, &http.Cookie{Name: cookieName(r), Value: base64.RawURLEncoding.EncodeToString(secret), Path: "/",
		MaxAge: int(SessionLife.Seconds()), Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteLaxMode})
	s.learnLanguage(r, who.AccountID)
	return nil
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
