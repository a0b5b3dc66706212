package hosting

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/auth"
	"trivet/hosting/rules"
	"trivet/internal/base/lazyregexp"
	"trivet/storage"
)

// A password is never typed on a site, whose scripts could read it. The browser gets a nonce and is
// sent to the webmail, logs in and consents there, and comes back with a ticket for that nonce,
// which becomes a cookie of the site.

// HandoffPath is the page of the webmail that calls [Server.Handoff].
const HandoffPath = "/login/site"

const (
	ownPaths   = "/.trivet/"
	loginPath  = ownPaths + "login"
	ticketPath = ownPaths + "ticket"
	logoutPath = ownPaths + "logout"

	passCookie  = "trivet-site"
	nonceCookie = "trivet-site-nonce"

	ticketLife = 5 * time.Minute
	passLife   = 14 * 24 * time.Hour
)

var (
	// cookieDomain matches the Domain attribute, which is removed from all cookies so that they
	// cannot reach the webmail.
	cookieDomain = lazyregexp.New(`(?i);\s*domain\s*=[^;]*`)
	ownCookie    = lazyregexp.New(`^(__Host-)?trivet-(site|site-nonce|session)\s*=`)
	localPath    = lazyregexp.New(`^/([^/\\\s][^\\\s]*)?$`)
	sameOrigin   http.CrossOriginProtection

	errBanned   = refuse(http.StatusForbidden, "your address is banned here, and cannot log in; ask the administrator")
	errInsecure = refuse(http.StatusForbidden, "logging in needs https")
	errUnlisted = refuse(http.StatusForbidden, "logging in is not enabled for this host name; "+
		"an administrator can list it with 'trivet site settings --login-names'")
)

func (v *Visit) cookieName(name string) string {
	if v.Scheme == "https" {
		return "__Host-" + name // sibling host names cannot set a __Host- cookie
	}
	return name
}

func (v *Visit) cookie(r *http.Request, name string) string {
	if c, err := r.Cookie(v.cookieName(name)); err == nil {
		return c.Value
	}
	return ""
}

func (v *Visit) setCookie(w http.ResponseWriter, name, value string, life time.Duration) {
	http.SetCookie(w, &http.Cookie{Name: v.cookieName(name), Value: value, Path: "/",
		MaxAge: int(life.Seconds()), Secure: v.Scheme == "https", HttpOnly: true,
		SameSite: http.SameSiteLaxMode})
}

// identify logs in the user named by the site's login cookie, and removes the cookie from the
// request.
func (v *Visit) identify(r *http.Request) error {
	sealed := v.cookie(r, passCookie)
	dropOwnCookies(r.Header)
	if sealed == "" || v.banned || !v.takesTickets(v.host) {
		return nil
	}
	p, err := v.unseal(r.Context(), sealed, passCookie)
	if err == nil && p.account != 0 && !crossOrigin(r) {
		err = v.enterByPass(r.Context(), p)
	}
	return err
}

// dropOwnCookies removes Trivet's cookies from a request, including the webmail's, which a host has
// if it once served the webmail.
func dropOwnCookies(h http.Header) {
	if h["Cookie"] == nil {
		return
	}
	var others []string
	for c := range strings.SplitSeq(strings.Join(h["Cookie"], ";"), ";") {
		if c = strings.TrimSpace(c); !ownCookie.MatchString(c) {
			others = append(others, c)
		}
	}
	h.Del("Cookie")
	if others != nil {
		h.Set("Cookie", strings.Join(others, "; "))
	}
}

// crossOrigin reports whether a request comes from another site's page and could act as the user.
func crossOrigin(r *http.Request) bool {
	if origin := r.Header.Get("Origin"); origin != "" && r.Header["Upgrade"] != nil {
		return !strings.HasSuffix(origin, "://"+r.Host)
	}
	return sameOrigin.Check(r) != nil
}

// requireUser ensures that a user is logged in. It accepts HTTP Basic for clients without cookies.
func (v *Visit) requireUser(r *http.Request) error {
	if v.User.ID != 0 {
		return nil
	}
	if v.banned {
		return errBanned
	}
	if !v.private() {
		return errInsecure
	}
	account, who, err := v.server.Login(r, v.Client, auth.ServiceSite)
	if err == nil && account.ID == 0 {
		if wantsPage(r) && !v.takesTickets(v.host) {
			return errUnlisted
		}
		return errLogin
	}
	v.enter(account, who)
	r.Header.Del("Authorization")
	return err
}

// withholdPassword removes HTTP Basic credentials that name a local account, since a logged-in
// client sends them for every path. The password is not checked: that would count an upstream's own
// logins as failures, or allow guessing. The credentials are passed only to an administrator's
// upstream on a site that never requires a login.
func (v *Visit) withholdPassword(r *http.Request, to *rules.Rule) {
	user, _, given := r.BasicAuth()
	if !given || to != nil && v.release.trusts(to) && !v.hasLogin() {
		return
	}
	store := v.server.cfg.Store
	address, err := store.People.CurrentName(r.Context(), user)
	if err == nil {
		_, err = store.AccountByAddress(r.Context(), address)
	}
	if kind := storage.KindOf(err); kind != storage.KindNotFound && kind != storage.KindInvalid {
		r.Header.Del("Authorization")
		v.note = "the Authorization header names an account and was not passed on"
	}
}

func (v *Visit) hasLogin() bool { return !v.Public || hasAudience(v.release.rules) }

func hasAudience(all []*rules.Rule) bool {
	return slices.ContainsFunc(all, func(r *rules.Rule) bool { return r.Allow != nil })
}

// takesTickets reports whether an administrator has listed a host name. One that only a wildcard
// covers may lead to somebody else's server, which could redeem the ticket here.
func (e *environment) takesTickets(host string) bool {
	if slices.Contains(e.Hosts, host) {
		return true
	}
	listed := List(e.table.catalogue, SettingLoginNames)
	return slices.Contains(listed, host) || slices.Contains(listed, wildcardOver(host))
}

// Login authenticates a request's HTTP Basic credentials. It returns zero values if they are
// missing or wrong. An account with a second factor must use an app password.
func (s *Server) Login(
	r *http.Request, client netip.Addr, service auth.Service,
) (account storage.Account, who auth.Identity, err error) {
	user, password, given := r.BasicAuth()
	if !given {
		return account, who, nil
	}
	authenticator := s.cfg.Auth()
	if authenticator == nil {
		return account, who, auth.ErrUnavailable
	}
	who, err = authenticator.Password(r.Context(), channel(client, service), user, password)
	switch _, throttled := errors.AsType[*auth.ThrottledError](err); {
	case err == nil:
		account, err = s.cfg.Store.Account(r.Context(), who.AccountID)
	case throttled:
		err = ErrRate
	case !errors.Is(err, auth.ErrUnavailable):
		err = nil
	}
	return account, who, err
}

func channel(client netip.Addr, service auth.Service) auth.Channel {
	return auth.Channel{Remote: &net.TCPAddr{IP: client.AsSlice()}, Secure: true, Service: service}
}

// askToLogIn redirects a browser to the webmail's login, or challenges another client for HTTP
// Basic. It reports whether it redirected.
func (v *Visit) askToLogIn(w http.ResponseWriter, r *http.Request) bool {
	if wantsPage(r) {
		v.sendToWebmail(w, r, v.asked.RequestURI())
		return true
	}
	if r.Header["Sec-Fetch-Site"] == nil { // a browser would ask for the password on the site
		w.Header().Set("WWW-Authenticate", `Basic realm="`+v.host+`", charset="UTF-8"`)
	}
	return false
}

func (v *Visit) sendToWebmail(w http.ResponseWriter, r *http.Request, next string) {
	nonce := cmp.Or(v.nonce, rand.Text()) // tabs that log in at once share it
	v.setCookie(w, nonceCookie, nonce, time.Hour)
	query := url.Values{"host": {v.host}, "nonce": {challenge(nonce)}, "next": {next}}
	to := v.server.webmailOrigin(v.table, r) + HandoffPath + "?" + query.Encode()
	http.Redirect(w, r, to, http.StatusSeeOther)
}

// challenge returns the hash that represents a nonce in URLs, as in PKCE, so that a ticket cannot
// be redeemed from a browser history or proxy log.
func challenge(nonce string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(nonce))) }

// Handoff returns the URL, with a login ticket, that leads from [HandoffPath] back to a site. It
// returns nil if there is no such site, or the host name gets no tickets.
func (s *Server) Handoff(r *http.Request, session storage.WebSession) (*url.URL, error) {
	query := r.URL.Query()
	host := query.Get("host")
	e := s.find(s.table(r.Context()), host)
	if e == nil || !e.takesTickets(host) {
		return nil, nil
	}
	p := pass{session.Account, session.ID, time.Now().Add(ticketLife).Unix()}
	ticket, err := e.seal(r.Context(), p, host, nonceCookie+query.Get("nonce"))
	return &url.URL{Host: withPort(host, r.Host), Path: ticketPath,
		RawQuery: url.Values{"ticket": {ticket}, "next": {query.Get("next")}}.Encode()}, err
}

// serveOwn serves the login and logout paths under /.trivet/, which every site has.
func (v *Visit) serveOwn(w http.ResponseWriter, r *http.Request) error {
	if !v.private() {
		return errInsecure
	}
	if !v.takesTickets(v.host) && r.URL.Path != logoutPath {
		return errUnlisted
	}
	w.Header().Set("Cache-Control", "no-store")
	next := r.URL.Query().Get("next")
	if !localPath.MatchString(next) {
		next = "/"
	}
	switch r.URL.Path {
	case loginPath:
		v.sendToWebmail(w, r, next)
		return nil
	case ticketPath:
		if err := v.redeem(w, r); err != nil {
			return err
		}
	case logoutPath:
		v.setCookie(w, passCookie, "", -time.Second)
	default:
		return refuse(http.StatusNotFound, "not found")
	}
	http.Redirect(w, r, next, http.StatusSeeOther)
	return nil
}

func (v *Visit) redeem(w http.ResponseWriter, r *http.Request) error {
	p, err := v.unseal(r.Context(), r.URL.Query().Get("ticket"), nonceCookie+challenge(v.nonce))
	if err != nil {
		return err
	}
	if p.account == 0 || v.nonce == "" {
		return refuse(http.StatusForbidden,
			"this login has expired, or cookies are blocked; open the site again")
	}
	v.server.cfg.Node.CatchUp(r.Context()) // the session may have begun on another node
	p.expires = time.Now().Add(passLife).Unix()
	sealed, err := v.seal(r.Context(), p, v.host, passCookie)
	v.setCookie(w, passCookie, sealed, passLife)
	return err
}
