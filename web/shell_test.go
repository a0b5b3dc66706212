package web

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"trivet/auth"
	"trivet/storage"
)

// fakeStore keeps sessions in memory.
type fakeStore struct {
	language string
	sessions map[[32]byte]storage.WebSession
	touched  int
	password storage.Verifier
	err      error // of every change
	factors  fakeFactors
}

func newFakeStore() *fakeStore {
	return &fakeStore{sessions: map[[32]byte]storage.WebSession{}, factors: fakeFactors{pending: map[string]storage.Pending{}}}
}

func (f *fakeStore) SetAccountName(context.Context, string, string) error { return f.err }

func (f *fakeStore) CreateWebSession(_ context.Context, hash [sha256.Size]byte, w storage.WebSession, life time.Duration) error {
	w.ID, w.Created, w.Used, w.Expires = int64(len(f.sessions)+1), time.Now(), time.Now(), time.Now().Add(life)
	if f.err == nil {
		f.sessions[hash] = w
	}
	return f.err
}

func (f *fakeStore) WebSession(_ context.Context, hash [sha256.Size]byte) (storage.WebSession, storage.Account, error) {
	w, ok := f.sessions[hash]
	if !ok {
		return w, storage.Account{}, &storage.Error{Op: "web session", Kind: storage.KindNotFound}
	}
	return w, storage.Account{ID: w.Account, Address: map[int64]string{1: "ann@example.org", 2: "root@example.org"}[w.Account], Admin: w.Account == 2, QuotaBytes: 10_000, UsedBytes: 1500}, nil
}

func (f *fakeStore) WebSessions(_ context.Context, account int64) (list []storage.WebSession, _ error) {
	for _, w := range f.sessions {
		if w.Account == account {
			list = append(list, w)
		}
	}
	return list, nil
}

func (f *fakeStore) TouchWebSession(context.Context, [sha256.Size]byte, string, time.Duration) error {
	f.touched++
	return f.err
}

func (f *fakeStore) EndWebSession(_ context.Context, account, id int64) error {
	for hash, w := range f.sessions {
		if w.Account == account && w.ID == id && f.err == nil {
			delete(f.sessions, hash)
		}
	}
	return f.err
}

func (f *fakeStore) EndWebSessions(_ context.Context, account, except int64) error {
	for hash, w := range f.sessions {
		if w.Account == account && w.ID != except && f.err == nil {
			delete(f.sessions, hash)
		}
	}
	return f.err
}

func (f *fakeStore) SetPassword(_ context.Context, _ string, v storage.Verifier) error {
	f.password = v
	return f.err
}

// fakeAuth knows ann and root, whose password is right.
type fakeAuth struct{ err error }

func (f fakeAuth) Password(_ context.Context, c auth.Channel, user, password string) (auth.Identity, error) {
	id := map[string]int64{"ann@example.org": 1, "root@example.org": 2}[user]
	switch {
	case f.err != nil:
		return auth.Identity{}, f.err
	case !c.Secure || c.Service != auth.ServiceWeb || id == 0:
		return auth.Identity{}, auth.ErrCredentials
	case password == "of a program":
		return auth.Identity{AccountID: id, Address: user, AppPassword: "phone"}, nil
	case password != "right":
		return auth.Identity{}, auth.ErrCredentials
	}

	return auth.Identity{AccountID: id, Address: user, Admin: id == 2}, nil
}

// testShell serves pages over TLS, with one of the test's own for each role.
type testShell struct {
	t      *testing.T
	store  *fakeStore
	shell  *Shell
	server *httptest.Server
	client *http.Client // follows no redirects
	cookie *http.Cookie
	login  *http.Cookie // of one that waits for the second factor
	ready  error
}

func newTestShell(t *testing.T) *testShell {
	t.Helper()
	return newTestShellWith(t, fstest.MapFS{
		"quickstart.md": {Data: []byte("# Quick start\n\nSee [more](howto/x.md#top) and [this](../raft/DESIGN.md).\n")},
		"howto/x.md":    {Data: []byte("# How to x\n")},
		"reference.md":  {Data: []byte("# Reference\n")},
	})
}

func newTestShellWith(t *testing.T, manual fs.FS) *testShell {
	t.Helper()
	ts := &testShell{t: t, store: newFakeStore()}

	s, err := NewServer(Config{Store: ts.store, Ready: func() error { return ts.ready }, Host: func() string { return "mail.example.org" },
		Directory: oneDomain, Manual: manual})
	if err != nil {
		t.Fatal(err)
	}

	ts.shell = s.Shell()
	ts.shell.SetAuth(fakeAuth{})
	for path, role := range map[string]Role{"/any": Anyone, "/user": User, "/admin": Administrator} {
		ts.shell.Mount(path, Access{Role: role, Body: 100}, func(w http.ResponseWriter, r *http.Request, v *Visit) error {
			if err := r.ParseForm(); err != nil {
				return err
			}
			answer(w, http.StatusOK, v.Account.Address)
			return nil
		})
	}

	ts.server = httptest.NewTLSServer(s.http.Handler)
	t.Cleanup(ts.server.Close)

	ts.client = ts.server.Client()
	ts.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return ts
}

// do sends a request with the saved cookie, and saves the cookie of the response.
func (ts *testShell) do(method, path string, form url.Values, header ...string) (*http.Response, string) {
	ts.t.Helper()
	r, err := http.NewRequest(method, ts.server.URL+path, strings.NewReader(form.Encode()))
	if err != nil {
		ts.t.Fatal(err)
	}
	if form != nil {
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}

	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	if ts.cookie != nil {
		r.AddCookie(ts.cookie)
	}

	response, err := ts.client.Do(r)
	if err != nil {
		ts.t.Fatal(err)
	}
	defer response.Body.Close()

	body, err := io.ReadAll(response.Body)
	if err != nil {
		ts.t.Fatal(err)
	}

	for _, c := range response.Cookies() {
		if c.Name == sessionCookie {
			ts.cookie = c
		}
	}
	return response, string(body)
}

func (ts *testShell) logIn(user string) {
	ts.t.Helper()
	if r, body := ts.do("POST", "/login", url.Values{"address": {user}, "password": {"right"}}); r.StatusCode != http.StatusSeeOther {
		ts.t.Fatalf("log in: %d %s, want %v", r.StatusCode, body, http.StatusSeeOther)
	}
}

func TestLogin(t *testing.T) {
	ts := newTestShell(t)
	if r, _ := ts.do("GET", "/user?a=b", nil); r.StatusCode != http.StatusSeeOther || r.Header.Get("Location") != "/login?next=%2Fuser%3Fa%3Db" {
		t.Errorf("without a login: %d, %s, want 303 to the login page with next", r.StatusCode, r.Header.Get("Location"))
	}

	wrong, wrongBody := ts.do("POST", "/login", url.Values{"address": {"ann@example.org"}, "password": {"no"}})
	nobody, nobodyBody := ts.do("POST", "/login", url.Values{"address": {"eve@example.org"}, "password": {"no"}})
	if wrong.StatusCode != http.StatusForbidden || nobody.StatusCode != wrong.StatusCode ||
		strings.ReplaceAll(wrongBody, "ann@", "eve@") != nobodyBody || ts.cookie != nil {
		t.Errorf("a page tells who has an account: %d %d\n%s\n%s", wrong.StatusCode, nobody.StatusCode, wrongBody, nobodyBody)
	}
	if r, _ := ts.do("POST", "/login", url.Values{"address": {"ann@example.org"}, "password": {"of a program"}}); r.StatusCode != http.StatusForbidden {
		t.Errorf("the password of a program opens the web: %d, want %v", r.StatusCode, http.StatusForbidden)
	}

	r, _ := ts.do("POST", "/login", url.Values{"address": {" ann@example.org "}, "password": {"right"}, "next": {"/user?a=b"}})
	if r.StatusCode != http.StatusSeeOther || r.Header.Get("Location") != "/user?a=b" {
		t.Fatalf("%d to %s, want 303 to /user?a=b", r.StatusCode, r.Header.Get("Location"))
	}
	if c := ts.cookie; c == nil || !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteLaxMode || c.Path != "/" || c.Domain != "" || len(c.Value) < 40 {
		t.Errorf("cookie %+v, want a long secret, host-only, Secure, HttpOnly, SameSite=Lax and Path=/", ts.cookie)
	}

	for hash := range ts.store.sessions {
		if strings.Contains(ts.cookie.Value, string(hash[:])) {
			t.Error("the store has the session's secret, want only its hash")
		}
	}

	if r, body := ts.do("GET", "/user", nil); r.StatusCode != http.StatusOK || body != "ann@example.org\n" {
		t.Errorf("logged in: %d %s, want 200 and ann@example.org", r.StatusCode, body)
	}
	if r, _ := ts.do("GET", "/admin", nil); r.StatusCode != http.StatusForbidden {
		t.Errorf("a page for administrators: %d, want %v", r.StatusCode, http.StatusForbidden)
	}

	before := *ts.cookie
	if r, _ := ts.do("POST", "/logout", url.Values{}); r.StatusCode != http.StatusSeeOther || ts.cookie.MaxAge >= 0 {
		t.Errorf("log out: %d, %+v, want 303 and a deleted cookie", r.StatusCode, ts.cookie)
	}

	ts.cookie = &before
	if r, _ := ts.do("GET", "/user", nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("a session that was ended: %d, want %v", r.StatusCode, http.StatusSeeOther)
	}
}

func TestLoginRefusals(t *testing.T) {
	form := url.Values{"address": {"ann@example.org"}, "password": {"right"}}
	for _, test := range []struct {
		err    error
		status int
		says   string
	}{
		{&auth.ThrottledError{RetryAfter: 90 * time.Second}, 429, "Try again in 91 seconds"},
		{auth.ErrUnavailable, 503, "not possible at the moment"},
		{auth.ErrDisabled, 403, "may not log in"},
	} {
		ts := newTestShell(t)
		ts.shell.SetAuth(fakeAuth{test.err})
		if r, body := ts.do("POST", "/login", form); r.StatusCode != test.status || !strings.Contains(body, test.says) || ts.cookie != nil {
			t.Errorf("%v: %d %s, want %d, %q and no session", test.err, r.StatusCode, body, test.status, test.says)
		}
	}

	ts := newTestShell(t)
	ts.shell.auth.Store(nil)
	if r, _ := ts.do("POST", "/login", form); r.StatusCode != 503 {
		t.Errorf("before anybody can log in: %d, want 503", r.StatusCode)
	}

	ts.shell.SetAuth(fakeAuth{})
	ts.store.err = &storage.Error{Op: "write", Kind: storage.KindNoQuorum, Hint: "wait"}
	if r, body := ts.do("POST", "/login", form); r.StatusCode != 503 || !strings.Contains(body, "Too few nodes are reachable") {
		t.Errorf("without a majority: %d %s", r.StatusCode, body)
	}
	if r, _ := ts.do("POST", "/login", url.Values{"address": {strings.Repeat("a", maxLoginBody)}}); r.StatusCode < 400 {
		t.Errorf("a form that is too large: %d, want at least 400", r.StatusCode)
	}
}

// The redirect after a login stays on this server, whatever the parameter next says.
func TestNextIsLocal(t *testing.T) {
	for target, want := range map[string]string{"/user?x=1": "/user?x=1", "": "/", "https://evil.example/": "/", "//evil.example": "/", "/\\evil.example": "/",
		"user": "/", "/a\nb": "/", "javascript:alert(1)": "/", "/%2f/evil": "/%2f/evil", "http:/x": "/"} {
		if got := localPath(target); got != want {
			t.Errorf("%q: %q, want %q", target, got, want)
		}
	}
}

func TestOtherSitesCannotPost(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	for _, header := range [][]string{{"Sec-Fetch-Site", "cross-site"}, {"Sec-Fetch-Site", "same-site"}, {"Origin", "https://evil.example"}, {"Origin", "null"}} {
		if r, _ := ts.do("POST", "/user", url.Values{"a": {"b"}}, header...); r.StatusCode != http.StatusForbidden {
			t.Errorf("%v: %d, want %v", header, r.StatusCode, http.StatusForbidden)
		}
	}

	if r, _ := ts.do("POST", "/user", url.Values{"a": {"b"}}, "Sec-Fetch-Site", "same-origin"); r.StatusCode != http.StatusOK {
		t.Errorf("our own page: %d, want %v", r.StatusCode, http.StatusOK)
	}

	ts.cookie = nil
	if r, _ := ts.do("POST", "/user", url.Values{}); r.StatusCode != http.StatusUnauthorized {
		t.Errorf("a form after the session ended: %d, want %v", r.StatusCode, http.StatusUnauthorized)
	}

	ts.logIn("ann@example.org")
	if r, _ := ts.do("POST", "/user", url.Values{"a": {strings.Repeat("b", 200)}}); r.StatusCode != http.StatusRequestEntityTooLarge {
		t.Errorf("more than the page takes: %d, want %v", r.StatusCode, http.StatusRequestEntityTooLarge)
	}
}

func TestEveryPageHasTheHeaders(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("root@example.org")
	for _, path := range []string{"/login", "/account", "/docs", "/nothing", "/any", "/admin", "/"} {
		r, body := ts.do("GET", path, nil)
		for name, want := range map[string]string{"Content-Security-Policy": "default-src 'none'", "X-Content-Type-Options": "nosniff", "Referrer-Policy": "same-origin",
			"Strict-Transport-Security": "max-age=", "Cache-Control": "no-store", "Cross-Origin-Opener-Policy": "same-origin"} {
			if !strings.Contains(r.Header.Get(name), want) {
				t.Errorf("%s: %s is %q, want it to contain %v", path, name, r.Header.Get(name), want)
			}
		}

		if regexp.MustCompile(`<script[^>]*>[^<]`).MatchString(body) || strings.Contains(body, "<style") || strings.Contains(body, " style=") || regexp.MustCompile(`<[^>]* on[a-z]+=`).MatchString(body) {
			t.Errorf("%s has something inline", path)
		}
	}

	if strings.Contains(contentSecurityPolicy, "unsafe") {
		t.Error("the policy allows what is unsafe")
	}
}

// Plaintext requests get pages only on loopback. Others are redirected to HTTPS.
func TestPagesWithoutTLS(t *testing.T) {
	ts := newTestShell(t)
	ask := func(method, from string) *httptest.ResponseRecorder {
		r := httptest.NewRequest(method, "http://evil.example/login?next=%2Fuser", nil)
		r.RemoteAddr = from
		w := httptest.NewRecorder()
		ts.shell.mux.ServeHTTP(w, r)
		return w
	}

	if w := ask("GET", "192.0.2.1:1234"); w.Code != http.StatusMovedPermanently || w.Header().Get("Location") != "https://mail.example.org/login?next=%2Fuser" {
		t.Errorf("from elsewhere: %d to %s", w.Code, w.Header().Get("Location"))
	}
	if w := ask("POST", "192.0.2.1:1234"); w.Code != http.StatusForbidden {
		t.Errorf("a form from elsewhere: %d, want %v", w.Code, http.StatusForbidden)
	}
	if w := ask("GET", "127.0.0.1:1234"); w.Code != http.StatusOK || w.Header().Get("Strict-Transport-Security") != "" {
		t.Errorf("from this machine: %d", w.Code)
	}

	ts.shell.host = nil
	if w := ask("GET", "192.0.2.1:1234"); w.Code != http.StatusForbidden {
		t.Errorf("where there is no TLS: %d, want %v", w.Code, http.StatusForbidden)
	}
}

// A redirect would lead back to the proxy without end.
func TestUntrustedProxyIsNamed(t *testing.T) {
	ts := newTestShell(t)
	ask := func(host string) *httptest.ResponseRecorder {
		r := httptest.NewRequest("GET", "http://"+host+"/login", nil)
		r.RemoteAddr = "172.30.0.2:1234"
		r.Header.Set("X-Forwarded-Proto", "https")

		w := httptest.NewRecorder()
		ts.shell.mux.ServeHTTP(w, r)
		return w
	}
	wantAdvice := func(w *httptest.ResponseRecorder) {
		t.Helper()
		if got := w.Body.String(); w.Code != http.StatusForbidden || !strings.Contains(got, "172.30.0.2 is a reverse proxy") {
			t.Errorf("got %d %q, want a refusal with the proxy's address", w.Code, got)
		}
	}

	wantAdvice(ask("mail.example.org"))
	if w := ask("other.example"); w.Code != http.StatusMovedPermanently {
		t.Errorf("under another name: %d, want a redirect", w.Code)
	}

	ts.shell.host = nil
	wantAdvice(ask("other.example"))
}

func TestAccountPage(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	other := ts.cookie
	ts.cookie = nil
	ts.logIn("ann@example.org")

	_, body := ts.do("GET", "/account", nil, "User-Agent", "Mozilla/5.0 (X11; Linux x86_64) Firefox/140.0")
	for _, want := range []string{"ann@example.org", "1.5 kB", "of 10.0 kB", "this browser", "Log out everywhere else"} {
		if !strings.Contains(body, want) {
			t.Errorf("no %q in %s", want, body)
		}
	}

	change := func(current, next, again string) (int, string) {
		r, body := ts.do("POST", "/account/password", url.Values{"current": {current}, "new": {next}, "again": {again}})
		return r.StatusCode, body
	}

	for _, test := range []struct {
		current, next, again string
		status               int
		says                 string
	}{
		{"wrong", "new password", "new password", 403, "current password is wrong"},
		{"right", "new password", "other", 400, "differ"},
		{"right", "", "", 400, "1 to 1,024"},
		{"right", "bad\x00", "bad\x00", 400, "characters"},
		{"of a program", "new password", "new password", 403, "current password is wrong"},
	} {
		if status, body := change(test.current, test.next, test.again); status != test.status || !strings.Contains(body, test.says) || ts.store.password.StoredKey != nil {
			t.Errorf("%+v: %d %s, want that refusal and an unchanged password", test, status, body)
		}
	}

	if status, _ := change("right", "new password", "new password"); status != http.StatusSeeOther || ts.store.password.StoredKey == nil {
		t.Errorf("changed: %d, want 303 and a stored password", status)
	}

	mine := ts.cookie
	ts.cookie = other
	if r, _ := ts.do("GET", "/user", nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("another browser after that: %d, want %v", r.StatusCode, http.StatusSeeOther)
	}

	ts.cookie = mine
	if r, _ := ts.do("POST", "/account/sessions/end", url.Values{"id": {"x"}}); r.StatusCode != http.StatusBadRequest {
		t.Errorf("no session: %d, want %v", r.StatusCode, http.StatusBadRequest)
	}

	var id string
	for _, w := range ts.store.sessions {
		id = string('0' + byte(w.ID))
	}

	ts.do("POST", "/account/sessions/end", url.Values{"id": {id}})
	if r, _ := ts.do("GET", "/user", nil); r.StatusCode != http.StatusSeeOther {
		t.Errorf("after it was ended: %d, want %v", r.StatusCode, http.StatusSeeOther)
	}
}

func TestSessionUseIsRecordedHourly(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	ts.do("GET", "/user", nil)

	if ts.store.touched != 0 {
		t.Errorf("a new session was touched %d times, want 0", ts.store.touched)
	}

	ts.shell.now = func() time.Time { return time.Now().Add(sessionTouch + time.Minute) }
	ts.store.err = errors.New("no majority")
	if r, _ := ts.do("GET", "/user", nil); ts.store.touched != 1 || r.StatusCode != http.StatusOK {
		t.Errorf("touched %d times, %d, want once and 200", ts.store.touched, r.StatusCode)
	}
}

// A node without a quorum still serves pages, with a warning. Only administrators see the reason.
func TestProblemIsShown(t *testing.T) {
	for address, why := range map[string]bool{"ann@example.org": false, "root@example.org": true} {
		ts := newTestShell(t)
		ts.logIn(address)
		ts.ready = errors.New("no leader is known")
		r, body := ts.do("GET", "/account", nil)
		if r.StatusCode != http.StatusOK || !strings.Contains(body, "Nothing can be changed at the moment") || strings.Contains(body, "No leader is known") != why {
			t.Errorf("%s: %d %s, want 200 and the warning (with its reason: %v)", address, r.StatusCode, body, why)
		}
	}
}

func TestThemeIsKept(t *testing.T) {
	ts := newTestShell(t)
	r, _ := ts.do("POST", "/theme", url.Values{"theme": {"dark"}, "back": {"//evil.example"}})
	if c := r.Cookies(); len(c) != 1 || c[0].Value != "dark" || r.Header.Get("Location") != "/" {
		t.Errorf("%+v to %s, want the cookie dark and a redirect to /", c, r.Header.Get("Location"))
	}
	if _, body := ts.do("GET", "/login", nil, "Cookie", themeCookie+"=dark"); !strings.Contains(body, `data-theme="dark"`) {
		t.Errorf("dark: %s, want it to contain %q", body, `data-theme="dark"`)
	}
	if _, body := ts.do("GET", "/login", nil, "Cookie", themeCookie+`="><script>`); strings.Contains(body, "data-theme") {
		t.Errorf("after an unknown theme: %s, want no data-theme", body)
	}

	if r, _ := ts.do("POST", "/theme", url.Values{"theme": {""}}); r.Cookies()[0].MaxAge >= 0 {
		t.Error("the theme cookie was kept, want it deleted")
	}
}

func TestAssets(t *testing.T) {
	ts := newTestShell(t)
	_, body := ts.do("GET", "/login", nil)

	path := regexp.MustCompile(`/assets/style\.[0-9a-f]{16}\.css`).FindString(body)
	r, css := ts.do("GET", path, nil, "Accept-Encoding", "identity")
	if r.StatusCode != http.StatusOK || !strings.Contains(r.Header.Get("Cache-Control"), "immutable") || r.Header.Get("Content-Type") != "text/css; charset=utf-8" ||
		r.Header.Get("Content-Encoding") != "" || !strings.Contains(css, "--accent") {
		t.Errorf("%s: %d %v, want 200 and immutable, uncompressed CSS", path, r.StatusCode, r.Header)
	}
	if r, _ := ts.do("GET", path, nil, "Accept-Encoding", "br, gzip;q=0.5"); r.Header.Get("Content-Encoding") != "gzip" {
		t.Errorf("gzip: %v, want Content-Encoding: gzip", r.Header)
	}

	for _, path := range []string{"/assets/", "/assets/style.css", "/assets/../templates/login.html", "/assets/style.0000000000000000.css"} {
		if r, _ := ts.do("GET", path, nil); r.StatusCode == http.StatusOK {
			t.Errorf("%s is served", path)
		}
	}

	if err := ts.shell.AddAssets(fstest.MapFS{"a/style.css": {}}, "a"); err == nil {
		t.Error("a duplicate asset was accepted, want an error")
	}
	if acceptsGzip("gzip;q=0") || acceptsGzip("") || !acceptsGzip("GZIP") {
		t.Error(`acceptsGzip is wrong, want false for "gzip;q=0" and "", and true for "GZIP"`)
	}
}

// Accept-Language selects the language of a page, with English as the fallback.
func TestLanguages(t *testing.T) {
	for field, want := range map[string]string{"": "en", "de-AT,de;q=0.9,en;q=0.8": "de", "zu, en;q=0.5, de;q=0.4": "en", "de;q=0": "en", "zu": "en", "de;q=x": "en", "*": "en"} {
		if got := languageOf(field); got != want {
			t.Errorf("%q: %s, want %v", field, got, want)
		}
	}

	ts := newTestShell(t)
	if _, body := ts.do("GET", "/login", nil, "Accept-Language", "de"); !strings.Contains(body, `lang="de"`) || !strings.Contains(body, "Passwort") {
		t.Errorf("German: %s, want lang=\"de\" and \"Passwort\"", body)
	}
}

func TestManual(t *testing.T) {
	ts := newTestShell(t)
	_, body := ts.do("GET", "/docs", nil)
	for _, want := range []string{`<h1 id="quick-start">Quick start</h1>`, `<a href="/docs/howto/x#top">more</a>`, "and this.", `href="/docs/reference"`, `href="/docs" aria-current="page"`} {
		if !strings.Contains(body, want) {
			t.Errorf("no %q in %s", want, body)
		}
	}

	if r, _ := ts.do("GET", "/docs/howto/x", nil); r.StatusCode != http.StatusOK {
		t.Errorf("a page: %d, want %v", r.StatusCode, http.StatusOK)
	}

	for _, path := range []string{"/docs/nothing", "/docs/", "/docs/../storage", "/docs/reference.md"} {
		if r, _ := ts.do("GET", path, nil); r.StatusCode == http.StatusOK {
			t.Errorf("%s is there", path)
		}
	}
}

func TestFormats(t *testing.T) {
	for n, want := range map[int64]string{0: "0 B", 999: "999 B", 1000: "1.0 kB", 1500: "1.5 kB", 123_456: "123 kB", 999_600: "1.0 MB", 5_000_000_000: "5.0 GB", 9e15: "9000 TB"} {
		if got := Octets(n); got != want {
			t.Errorf("%d: %s, want %s", n, got, want)
		}
	}

	for agent, want := range map[string]string{
		"Mozilla/5.0 (X11; Linux x86_64; rv:140.0) Gecko/20100101 Firefox/140.0":                                              "Firefox, Linux",
		"Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0 Safari/537.36 Edg/140": "Edge, Windows",
		"Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605 (KHTML, like Gecko) Version/18 Safari/604.1":  "Safari, iPhone",
		"curl/8.0": "curl", "something": "something",
	} {
		if got := browser(agent); got != want {
			t.Errorf("%s: %s, want %v", agent, got, want)
		}
	}
}

func (f *fakeStore) Preferences(context.Context, int64) (map[string]string, error) {
	return map[string]string{PreferenceLanguage: f.language}, f.err
}

func (f *fakeStore) SetPreference(_ context.Context, _ int64, _, value string) error {
	f.language = value
	return f.err
}

// noQuorum cannot end a session.
type noQuorum struct{ Store }

func (noQuorum) EndWebSession(context.Context, int64, int64) error {
	return &storage.Error{Kind: storage.KindNoQuorum}
}

func TestLogoutWithoutQuorumClearsTheBrowser(t *testing.T) {
	s, w := &Shell{store: noQuorum{}}, httptest.NewRecorder()
	v := &Visit{Account: storage.Account{ID: 1}}
	err := s.logout(w, httptest.NewRequest("POST", "/logout", nil), v)
	if err == nil || w.Header().Get("Clear-Site-Data") == "" || w.Header().Get("Set-Cookie") == "" {
		t.Errorf("%v, with %v, want an error, Clear-Site-Data and Set-Cookie", err, w.Header())
	}
}
