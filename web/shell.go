package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"html/template"
	"io/fs"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"trivet/auth"
	"trivet/internal/base/footprint"
	"trivet/internal/base/sidebar"
	"trivet/storage"
)

// Store is the part of [storage.Store] that the shell uses.
type Store interface {
	CreateWebSession(ctx context.Context, hash [sha256.Size]byte, w storage.WebSession, life time.Duration) error
	WebSession(ctx context.Context, hash [sha256.Size]byte) (storage.WebSession, storage.Account, error)
	WebSessions(ctx context.Context, account int64) ([]storage.WebSession, error)
	TouchWebSession(ctx context.Context, hash [sha256.Size]byte, address string, life time.Duration) error
	EndWebSession(ctx context.Context, account, id int64) error
	EndWebSessions(ctx context.Context, account, except int64) error
	SetPassword(ctx context.Context, address string, v storage.Verifier) error
	Account(ctx context.Context, id int64) (storage.Account, error)

	SecondFactor(ctx context.Context, account int64) (storage.SecondFactor, error)
	AddFactor(ctx context.Context, f storage.Factor, codes [][sha256.Size]byte) error
	RemoveFactor(ctx context.Context, account, id int64) error
	SetRecoveryCodes(ctx context.Context, account int64, codes [][sha256.Size]byte) error
	SetOpenPassword(ctx context.Context, account int64, open bool) error
	UseFactor(ctx context.Context, u storage.FactorUse) error
	PutPending(ctx context.Context, p storage.Pending, life time.Duration) error
	Pending(ctx context.Context, hash [sha256.Size]byte, purpose storage.PendingPurpose) (storage.Pending, error)
	EndPending(ctx context.Context, hash [sha256.Size]byte, purpose storage.PendingPurpose) error

	Credentials(ctx context.Context, address string) (storage.Credentials, error)
	AddAppPassword(ctx context.Context, address, name, scope string, v storage.Verifier) error
	RemoveAppPassword(ctx context.Context, address, name string) error
	Note(e storage.JournalEntry)
	Preferences(ctx context.Context, account int64) (map[string]string, error)
	SetPreference(ctx context.Context, account int64, name, value string) error
	SetAccountName(ctx context.Context, address, name string) error
}

// Authenticator checks passwords and second factors. [auth.Authenticator] implements it.
type Authenticator interface {
	Password(ctx context.Context, c auth.Channel, user, password string) (auth.Identity, error)
	SecondFactor(ctx context.Context, c auth.Channel, who auth.Identity, check func() bool) error
}

// Role is the privilege that a page requires.
type Role int

// The roles. Each includes those before it.
const (
	Anyone        Role = iota
	User               // any logged-in account
	Administrator      // an administrator of the whole system
)

// Access sets the role that a page requires and the limits of its requests.
type Access struct {
	Role Role
	Body int64 // maximum request size in bytes; 0: DefaultBody
	// Time limits how long reading the request may take; 0 means ReadTimeout. Large uploads need
	// more.
	Time time.Duration
	// Edits makes the shell parse a posted form, and refuse it if it would overwrite a change that its
	// user has not seen. This covers the forms that have data-save or data-edits.
	Edits bool
}

// DefaultBody is the default size limit of a request body, in bytes.
const DefaultBody = 1 << 20

// Visit describes the user who makes a request.
type Visit struct {
	Account  storage.Account // its ID is 0 when nobody is logged in
	Session  storage.WebSession
	Language string
	Theme    string // light, dark, or empty for the system's theme
	Zone     *time.Location
	Problem  string // why the node currently refuses changes, or empty

	host   string            // see PublicHost
	single bool              // the installation has one node
	shell  *Shell            // nil in a visit that only translates
	secret [sha256.Size]byte // hash of the session's secret
	who    auth.Identity
	// untrusted is the reason why this node cannot currently accept the browser's session, or nil.
	untrusted error
	banners   *func(*Visit) []Banner
}

// LoggedIn reports whether the visitor is logged in.
func (v *Visit) LoggedIn() bool { return v.Account.ID != 0 }

// May reports whether the visitor has role r.
func (v *Visit) May(r Role) bool {
	switch r {
	case Anyone:
		return true
	case User:
		return v.LoggedIn()
	}
	return v.LoggedIn() && v.Account.Admin
}

// T formats the catalogue text for key in the visitor's language.
func (v *Visit) T(key string, args ...any) string {
	return translate(v.Language, v.variant(key), args...)
}

// N formats a text with the count n in the visitor's language. It uses the plural form key+".zero",
// ".one", ".two", ".few" or ".many" that fits n, or else key itself.
func (v *Visit) N(key string, n int) string { return catalogues().For(v.Language, key).Count(key, n) }

// Handler answers a request. If it returns an error, it must not have written a response. A storage
// error is shown according to its kind; any other is logged and shown as an internal error.
type Handler func(w http.ResponseWriter, r *http.Request, v *Visit) error

// Shell provides what all pages share: sessions, layout, assets and security. Packages such as
// web/mail, web/admin and web/sql mount their pages on it.
//
// One goroutine mounts the pages before they are served; requests then use the shell concurrently.
// SetAuth, SetBanners and AddNav may be called later too, AddNav by one goroutine at a time.
type Shell struct {
	log       *slog.Logger
	store     Store
	ready     func() error
	single    func() bool
	hostNames func(string) string
	names     Names         // may be nil
	host      func() string // see Config.Host
	mux       *http.ServeMux
	assets    *assets
	layout    *template.Template
	nav       atomic.Pointer[[]NavItem]
	auth      atomic.Pointer[Authenticator]
	banners   atomic.Pointer[func(*Visit) []Banner]
	pages     pages
	now       func() time.Time
	sources   []SearchSource
	settings  [len(settingsEntries)][]sidebar.Link
	sides     []sideBar
	patterns  []string // patterns that a browser can navigate to

	closing chan struct{} // closed when the server stops: streams end
	streams atomic.Int64

	federation Federation // nil: none
	directory  Directory  // may be nil
	localized  templateCache
	saving     formLocks
	applied    func() uint64 // may be nil

	connections *auth.Connections
}

// NavItem is a link in the main navigation.
type NavItem struct {
	Path  string
	Label string // a key of the catalogue
	Role  Role
	First bool // listed first, and opened after login
	// Unless, if set, hides the item from some visitors who have the role. It is called for each
	// page.
	Unless func(v *Visit) bool
}

// visibleTo reports whether the item is shown to v.
func (i NavItem) visibleTo(v *Visit) bool { return v.May(i.Role) && (i.Unless == nil || !i.Unless(v)) }

// newShell returns a shell with its own pages mounted. Nobody can log in before SetAuth.
func newShell(cfg Config, mux *http.ServeMux) (*Shell, error) {
	s := &Shell{
		log:         cfg.Logger,
		store:       cfg.Store,
		ready:       cfg.Ready,
		single:      cfg.Single,
		hostNames:   cfg.HostNames,
		names:       cfg.Names,
		host:        cfg.Host,
		directory:   cfg.Directory,
		mux:         mux,
		assets:      newAssets(),
		now:         cfg.Now,
		closing:     make(chan struct{}),
		applied:     cfg.Applied,
		connections: cfg.Connections,
	}
	if s.now == nil {
		s.now = time.Now
	}

	s.nav.Store(&[]NavItem{})
	if err := s.assets.add(ownAssets, "assets"); err != nil {
		return nil, err
	}

	functions := template.FuncMap{"asset": s.assets.url, "sign": s.sign, "otpauth": otpauth}
	layout, err := template.New(layoutName).Funcs(functions).ParseFS(ownTemplates, "templates/layout.html")
	if err != nil {
		return nil, err
	}
	s.layout = layout
	s.pages = s.ownPages()

	mux.Handle("GET "+assetPath, s.assets)
	s.Mount("GET /login", Access{}, s.showLogin)
	s.Mount("POST /login", Access{Body: maxLoginBody}, s.login)
	s.Mount("POST /logout", Access{}, s.logout)
	s.Mount("POST /theme", Access{}, s.setTheme)
	s.Mount("POST /language", Access{}, s.setLanguage)
	s.mountWebApp()
	s.mountSecond()
	s.mountAccount()
	s.mountSearch()

	if cfg.Directory != nil {
		s.mountConnect(cfg.Directory)
	}

	s.Mount("GET /{$}", Access{}, s.home)
	s.Mount("/", Access{}, func(http.ResponseWriter, *http.Request, *Visit) error { return errNoPage })
	if cfg.Manual != nil {
		s.mountManual(cfg.Manual)
	}
	return s, nil
}

// SetAuth sets the authenticator, which enables logins.
func (s *Shell) SetAuth(a Authenticator) { s.auth.Store(&a) }

// AddNav adds links to the main navigation. It may be called while pages are served.
func (s *Shell) AddNav(items ...NavItem) {
	all := append(append([]NavItem{}, *s.nav.Load()...), items...)
	slices.SortStableFunc(all, firstItemsFirst)
	s.nav.Store(&all)
}

func firstItemsFirst(a, b NavItem) int {
	switch {
	case a.First == b.First:
		return 0
	case a.First:
		return -1
	}
	return 1
}

// AddAssets serves a directory's files under /assets, with hashed names. Templates get their URLs
// with {{asset "NAME"}}.
func (s *Shell) AddAssets(files fs.FS, folder string) error { return s.assets.add(files, folder) }

// sign returns the markup for an icon from icons.svg, hidden from screen readers.
func (s *Shell) sign(name string) (template.HTML, error) {
	file, err := s.assets.url("icons.svg")
	return template.HTML(`<svg class="sign" aria-hidden="true"><use href="` + file + "#" + template.HTMLEscapeString(name) + `"/></svg>`), err
}

// Page parses templates that define "content", within the layout.
func (s *Shell) Page(files fs.FS, names ...string) (*template.Template, error) {
	t, err := s.layout.Clone()
	if err != nil {
		return nil, err
	}
	return t.ParseFS(files, names...)
}

// LazyPage is like [Shell.Page] but returns a placeholder that [Shell.Render] parses on first use.
// Parsing all pages would add 10 MiB for every garbage collection to scan. It panics immediately if
// a name matches no file.
func (s *Shell) LazyPage(files fs.FS, names ...string) *template.Template {
	for _, name := range names {
		if found, _ := fs.Glob(files, name); len(found) == 0 {
			panic("web: no template " + name)
		}
	}

	placeholder := template.New(layoutName)
	s.localized.parsers.Store(placeholder, func() (*template.Template, error) {
		return s.Page(files, names...)
	})
	return placeholder
}

// ErrNotFound is returned by a handler when the requested page does not exist.
var ErrNotFound = errNoPage

// Mount registers h for an [http.ServeMux] pattern. A visitor without the required role is sent to
// the login page, or refused if already logged in.
func (s *Shell) Mount(pattern string, a Access, h Handler) {
	if a.Body == 0 {
		a.Body = DefaultBody
	}
	if a.Edits {
		h = s.guardEdits(h)
	}
	if path, get := strings.CutPrefix(pattern, "GET "); get || strings.HasPrefix(pattern, "/") {
		s.patterns = append(s.patterns, path)
	}

	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if s.requireTLS(w, r) {
			return
		}

		secureHeaders(w.Header(), r.TLS != nil)
		r.Body = http.MaxBytesReader(w, r.Body, a.Body)
		if a.Time > 0 {
			// If a deadline cannot be set, the server's default applies.
			_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(a.Time))
			_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(a.Time + WriteTimeout))
		}

		v, err := s.visit(r)
		if err == nil {
			err = s.admit(w, r, v, a, h)
		}
		if err != nil {
			s.fail(w, r, v, err)
		}
	})
}

// Patterns returns the patterns of all mounted pages, so that a test can check that each is
// covered. It must not run concurrently with Mount.
func (s *Shell) Patterns() []string { return slices.Clone(s.patterns) }

// admit runs h if the visitor has the required role, and otherwise refuses or redirects to the
// login page.
func (s *Shell) admit(w http.ResponseWriter, r *http.Request, v *Visit, a Access, h Handler) error {
	if v.LoggedIn() {
		w.Header().Set(accountHeader, strconv.FormatInt(v.Account.ID, 10))
	}

	var memory footprint.Buffer
	defer memory.Release()

	switch {
	case v.May(a.Role) && !v.LoggedIn() && !growForForm(&memory, r, a.Body):
		answerBusy(w)
		return nil
	case v.May(a.Role):
		return whileLoggedIn(w, r, v, a, h)
	case v.untrusted != nil:
		return v.untrusted
	case v.LoggedIn():
		return errForbidden
	case r.Method == http.MethodGet:
		http.Redirect(w, r, loginURL(r.URL), http.StatusSeeOther)
		return nil
	}
	return errLoggedOut
}

// home redirects to the first section that the visitor may see.
func (s *Shell) home(w http.ResponseWriter, r *http.Request, v *Visit) error {
	target := "/login"
	if v.LoggedIn() {
		target = "/account"
		for _, item := range *s.nav.Load() {
			if item.visibleTo(v) {
				target = item.Path
				break
			}
		}
	}

	http.Redirect(w, r, target, http.StatusSeeOther)
	return nil
}

// Errors that a handler may return besides storage errors.
var (
	errNoPage    = errors.New("no such page")
	errForbidden = errors.New("not for this account")
	errLoggedOut = errors.New("nobody is logged in")
)
