package web

import (
	"bytes"
	"context"
	"crypto/sha256"
	"image/png"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/pquerna/otp/totp"

	"trivet/auth"
	"trivet/storage"
)

// fakeFactors keeps second factors in memory, by the rules of storage.
type fakeFactors struct {
	have     storage.SecondFactor
	pending  map[string]storage.Pending
	programs []storage.AppPassword
	notes    []string
}

func (f *fakeStore) Account(_ context.Context, id int64) (storage.Account, error) {
	return storage.Account{ID: id, Address: map[int64]string{1: "ann@example.org", 2: "root@example.org"}[id]}, nil
}

func (f *fakeStore) SecondFactor(_ context.Context, account int64) (storage.SecondFactor, error) {
	if account != 1 {
		return storage.SecondFactor{}, nil
	}
	return f.factors.have, nil
}

func (f *fakeStore) AddFactor(_ context.Context, added storage.Factor, codes [][sha256.Size]byte) error {
	if added.Name == "taken" {
		return &storage.Error{Kind: storage.KindExists}
	}

	added.ID = int64(len(f.factors.have.Factors) + 1)
	f.factors.have.Factors = append(f.factors.have.Factors, added)
	if len(codes) > 0 {
		f.factors.have.Codes = codes
	}
	return f.err
}

func (f *fakeStore) RemoveFactor(_ context.Context, _, id int64) error {
	f.factors.have.Factors = slices.DeleteFunc(f.factors.have.Factors, func(one storage.Factor) bool { return one.ID == id })
	return f.err
}

func (f *fakeStore) SetRecoveryCodes(_ context.Context, _ int64, codes [][sha256.Size]byte) error {
	f.factors.have.Codes = codes
	return f.err
}

func (f *fakeStore) SetOpenPassword(_ context.Context, _ int64, open bool) error {
	f.factors.have.OpenPassword = open
	return f.err
}

func pendingKey(hash [sha256.Size]byte, purpose storage.PendingPurpose) string {
	return string(hash[:]) + string(rune(purpose))
}

func (f *fakeStore) PutPending(_ context.Context, p storage.Pending, _ time.Duration) error {
	f.factors.pending[pendingKey(p.Hash, p.Purpose)] = p
	return f.err
}

func (f *fakeStore) Pending(_ context.Context, hash [sha256.Size]byte, purpose storage.PendingPurpose) (storage.Pending, error) {
	p, ok := f.factors.pending[pendingKey(hash, purpose)]
	if !ok {
		return p, &storage.Error{Kind: storage.KindNotFound}
	}
	return p, nil
}

func (f *fakeStore) EndPending(ctx context.Context, hash [sha256.Size]byte, purpose storage.PendingPurpose) error {
	_, err := f.Pending(ctx, hash, purpose)
	delete(f.factors.pending, pendingKey(hash, purpose))
	return err
}

func (f *fakeStore) UseFactor(_ context.Context, u storage.FactorUse) error {
	if u.Factor == 0 {
		f.factors.have.Codes = slices.DeleteFunc(f.factors.have.Codes, func(c [sha256.Size]byte) bool { return c == u.Code })
	} else if one := &f.factors.have.Factors[u.Factor-1]; u.Counter <= one.Counter && u.Counter != 0 {
		return &storage.Error{Kind: storage.KindExists}
	} else {
		one.Counter = u.Counter
	}

	delete(f.factors.pending, pendingKey(u.Login, storage.PendingLogin))
	return f.err
}

func (f *fakeStore) Credentials(context.Context, string) (storage.Credentials, error) {
	return storage.Credentials{Verifier: storage.Verifier{Salt: []byte("0123456789abcdef"), Iterations: auth.Iterations, StoredKey: f.password.StoredKey}, AppPasswords: f.factors.programs}, nil
}

func (f *fakeStore) AddAppPassword(_ context.Context, _, name, scope string, v storage.Verifier) error {
	f.factors.programs = append(f.factors.programs, storage.AppPassword{Name: name, Scope: scope, Verifier: v})
	return f.err
}

func (f *fakeStore) RemoveAppPassword(_ context.Context, _, name string) error {
	f.factors.programs = slices.DeleteFunc(f.factors.programs, func(p storage.AppPassword) bool { return p.Name == name })
	return f.err
}

func (f *fakeStore) Note(e storage.JournalEntry) {
	f.factors.notes = append(f.factors.notes, e.Service)
}

func (f fakeAuth) SecondFactor(_ context.Context, c auth.Channel, _ auth.Identity, check func() bool) error {
	switch {
	case f.err != nil:
		return f.err
	case !c.Secure || c.Service != auth.ServiceWeb || !check():
		return auth.ErrCredentials
	}
	return nil
}

// submit sends a form, and keeps the cookies that come back.
func (ts *testShell) submit(path string, form url.Values) (int, string, string) {
	ts.t.Helper()
	var header []string
	if ts.login != nil {
		header = []string{"Cookie", ts.login.Name + "=" + ts.login.Value}
	}

	r, body := ts.do("POST", path, form, header...)
	for _, c := range r.Cookies() {
		if c.Name == secondCookie {
			ts.login = c
		}
	}
	return r.StatusCode, r.Header.Get("Location"), body
}

var secretOnPage = regexp.MustCompile(`id="totp-secret">([A-Z2-7 ]+)<`)

// addTOTP switches the second factor of ann on, and returns its key and the recovery codes.
func (ts *testShell) addTOTP() (key string, codes []string) {
	ts.t.Helper()
	if status, where, _ := ts.submit("/account/security/totp/new", url.Values{"name": {"phone"}, "current": {"right"}}); status != http.StatusSeeOther || where != "/account/security/totp" {
		ts.t.Fatalf("begin: %d %s, want 303 to /account/security/totp", status, where)
	}

	_, page := ts.do("GET", "/account/security/totp", nil)
	found := secretOnPage.FindStringSubmatch(page)
	if found == nil {
		ts.t.Fatalf("no key on the page:\n%s", page)
	}

	key = strings.ReplaceAll(found[1], " ", "")
	status, _, page := ts.submit("/account/security/totp", url.Values{"code": {ts.code(key)}})
	for _, found := range regexp.MustCompile(`<li><code>([^<]+)<`).FindAllStringSubmatch(page, -1) {
		codes = append(codes, found[1])
	}

	if status != http.StatusOK {
		ts.t.Fatalf("the first code: %d %s, want %v", status, page, http.StatusOK)
	}
	return key, codes
}

// code returns the TOTP code that an authenticator app would show.
func (ts *testShell) code(key string) string {
	code, err := totp.GenerateCode(key, ts.shell.now())
	if err != nil {
		ts.t.Fatal(err)
	}
	return code
}

func TestPasswordChangeEndsAWaitingLogin(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	_, codes := ts.addTOTP()

	ts.cookie = nil
	ts.submit("/login", url.Values{"address": {"ann@example.org"}, "password": {"right"}})
	ts.store.password.StoredKey = []byte("another")

	if _, where, _ := ts.submit("/login/second", url.Values{"code": {codes[0]}}); ts.cookie != nil || !strings.HasPrefix(where, "/login") {
		t.Errorf("got the session %v and the page %q, want none and the login", ts.cookie, where)
	}
}

func TestUsedRecoveryCodeIsNotBlamedOnTheClock(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	_, codes := ts.addTOTP()

	var page string
	for range 2 {
		ts.cookie, ts.login = nil, nil
		ts.submit("/login", url.Values{"address": {"ann@example.org"}, "password": {"right"}})
		_, _, page = ts.submit("/login/second", url.Values{"code": {codes[0]}})
	}
	if !strings.Contains(page, "works only once") || strings.Contains(page, "clock") || strings.Contains(page, codes[0]) {
		t.Errorf("want the reason, and neither the clock nor the code, in:\n%s", page)
	}
}

func TestFurtherAuthenticatorGetsAFreeName(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	for range 2 {
		ts.submit("/account/security/totp/new", url.Values{"current": {"right"}})
		_, page := ts.do("GET", "/account/security/totp", nil)
		key := strings.ReplaceAll(secretOnPage.FindStringSubmatch(page)[1], " ", "")
		ts.submit("/account/security/totp", url.Values{"code": {ts.code(key)}})
	}

	have := ts.store.factors.have.Factors
	if len(have) != 2 || have[1].Name != have[0].Name+" 2" {
		t.Fatalf("got %+v, want two factors, the second with a number", have)
	}

	status, _, page := ts.submit("/account/security/totp/new", url.Values{"name": {have[1].Name}, "current": {"right"}})
	if status != http.StatusBadRequest || !strings.Contains(page, `value="`+have[1].Name+`"`) {
		t.Errorf("a name that is taken: %d, want a refusal before the scan that keeps it:\n%s", status, page)
	}
}

func TestSecondFactorLogin(t *testing.T) {
	ts := newTestShell(t)
	at := time.Unix(1_800_000_000, 0)
	ts.shell.now = func() time.Time { return at }
	ts.logIn("ann@example.org")
	other := *ts.cookie
	ts.logIn("ann@example.org")

	key, codes := ts.addTOTP()
	if len(codes) != storage.MaxRecoveryCodes || len(ts.store.factors.have.Codes) != len(codes) || ts.store.factors.notes[0] != "factor.add" {
		t.Fatalf("codes %v, notes %v, want %d stored codes and the note factor.add", codes, ts.store.factors.notes, storage.MaxRecoveryCodes)
	}

	for _, hash := range ts.store.factors.have.Codes {
		if slices.Contains(codes, string(hash[:])) {
			t.Error("the store has a recovery code, want only its hash")
		}
	}

	mine := ts.cookie
	ts.cookie = &other
	if r, _ := ts.do("GET", "/user", nil); r.StatusCode != http.StatusSeeOther {
		t.Error("a session from before the second factor still works, want it ended")
	}

	password := url.Values{"address": {"ann@example.org"}, "password": {"right"}, "next": {"/user"}}
	ask := func() {
		t.Helper()
		ts.cookie, ts.login = nil, nil
		status, where, _ := ts.submit("/login", password)
		if status != http.StatusSeeOther || where != "/login/second?next=%2Fuser" || ts.cookie != nil || ts.login == nil {
			t.Fatalf("the password: %d to %s, session %v", status, where, ts.cookie)
		}
	}

	ask()
	if c := ts.login; !c.Secure || !c.HttpOnly || c.SameSite != http.SameSiteStrictMode || c.Path != "/" {
		t.Errorf("cookie %+v, want Secure, HttpOnly, SameSite=Strict and Path=/", c)
	}
	if r, _ := ts.do("GET", "/user", nil, "Cookie", ts.login.Name+"="+ts.login.Value); r.StatusCode != http.StatusSeeOther {
		t.Error("the password alone gave access, want a second factor required")
	}

	for _, wrong := range []string{"", "000000", "12345", strings.Repeat("9", 100), "aaaaa-aaaaa-aaaaa-aaaaa"} {
		if status, _, page := ts.submit("/login/second", url.Values{"code": {wrong}}); status != http.StatusForbidden || ts.cookie != nil || !strings.Contains(page, "This code is wrong") {
			t.Errorf("%q: %d %s, want 403, \"This code is wrong\" and no session", wrong, status, page)
		}
	}

	if status, _, page := ts.submit("/login/second", url.Values{"code": {ts.code(key)}}); status != http.StatusForbidden || !strings.Contains(page, "used before") {
		t.Errorf("the code it was switched on with: %d", status)
	}

	at = at.Add(time.Minute)
	if status, where, _ := ts.submit("/login/second", url.Values{"code": {ts.code(key)}, "next": {"/user"}}); status != http.StatusSeeOther || where != "/user" || ts.cookie == nil {
		t.Fatalf("the right code: %d to %s", status, where)
	}
	if r, body := ts.do("GET", "/user", nil); r.StatusCode != http.StatusOK || body != "ann@example.org\n" {
		t.Errorf("after that: %d %s, want 200 and ann@example.org", r.StatusCode, body)
	}

	ask()
	if status, where, _ := ts.submit("/login/second", url.Values{"code": {strings.ToUpper(strings.ReplaceAll(codes[3], "-", " "))}}); status != http.StatusSeeOther || where != "/" {
		t.Errorf("a recovery code: %d to %s", status, where)
	}

	ask()
	if status, _, _ := ts.submit("/login/second", url.Values{"code": {codes[3]}}); status != http.StatusForbidden {
		t.Errorf("a recovery code for the second time: %d, want %v", status, http.StatusForbidden)
	}

	ts.shell.SetAuth(fakeAuth{&auth.ThrottledError{RetryAfter: time.Minute}})
	if status, _, page := ts.submit("/login/second", url.Values{"code": {codes[4]}}); status != http.StatusTooManyRequests || !strings.Contains(page, "61 seconds") {
		t.Errorf("throttled: %d, want 429 and \"61 seconds\"", status)
	}

	ts.shell.SetAuth(fakeAuth{})
	ts.login = nil
	for _, path := range []string{"/login/second", "/login/second?next=//evil.example"} {
		if status, where, _ := ts.submit(path, url.Values{"code": {codes[4]}}); status != http.StatusSeeOther || !strings.HasPrefix(where, "/login?next=%2F") {
			t.Errorf("without the password: %d to %s", status, where)
		}
	}

	ts.cookie = mine
}

func TestSecurityPages(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	for _, path := range []string{"totp/new", "passkey/new", "codes", "remove", "choice"} {
		if status, _, page := ts.submit("/account/security/"+path, url.Values{"current": {"wrong"}, "id": {"1"}}); status != http.StatusForbidden || !strings.Contains(page, "current password is wrong") {
			t.Errorf("%s without the password: %d", path, status)
		}
	}

	if status, where, _ := ts.submit("/account/security/totp", url.Values{"code": {"1"}}); status != http.StatusSeeOther || where != "/account/security?expired" {
		t.Errorf("a code before there is a key: %d %s", status, where)
	}

	ts.addTOTP()
	ts.submit("/account/security/totp/new", url.Values{"name": {"taken"}, "current": {"right"}})

	r, body := ts.do("GET", "/account/security/totp.png", nil)
	if picture, err := png.Decode(bytes.NewReader([]byte(body))); err != nil || picture.Bounds().Dx() < 200 || r.Header.Get("Content-Type") != "image/png" || r.Header.Get("Cache-Control") != "no-store" {
		t.Errorf("the picture: %v, %v, want an uncached PNG at least 200 wide", err, r.Header)
	}
	if status, _, page := ts.submit("/account/security/totp", url.Values{"code": {"000000"}}); status != http.StatusForbidden || !secretOnPage.MatchString(page) {
		t.Errorf("a wrong code of a new key: %d", status)
	}
	if _, body := ts.do("GET", "/account/security", nil); !strings.Contains(body, "phone") || !strings.Contains(body, "10 recovery codes") {
		t.Errorf("the page:\n%s\nwant \"phone\" and \"10 recovery codes\"", body)
	}

	if status, _, page := ts.submit("/account/security/codes", url.Values{"current": {"right"}}); status != http.StatusOK || strings.Count(page, "<li><code>") != 10 {
		t.Errorf("new codes: %d, want 200 and ten codes", status)
	}
	if status, _, _ := ts.submit("/account/security/choice", url.Values{"current": {"right"}, "open": {"1"}}); status != http.StatusSeeOther || !ts.store.factors.have.OpenPassword {
		t.Errorf("the choice: %d, want 303 and OpenPassword set", status)
	}

	for _, id := range []string{"", "-1", "0", "x"} {
		if status, _, _ := ts.submit("/account/security/remove", url.Values{"current": {"right"}, "id": {id}}); status != http.StatusBadRequest {
			t.Errorf("remove %q: %d, want %v", id, status, http.StatusBadRequest)
		}
	}

	if status, where, _ := ts.submit("/account/security/remove", url.Values{"current": {"right"}, "id": {"1"}}); status != http.StatusSeeOther || where != "/account/security?done=removed" {
		t.Errorf("remove: %d %s, want 303 to /account/security?done=removed", status, where)
	}
	if len(ts.store.factors.have.Factors) != 0 {
		t.Error("the factor is still stored, want it removed")
	}
}

// Passkeys work only under the node's own name, not under any Host that a client sends.
func TestPasskeysBelongToTheNode(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")
	if status, _, page := ts.submit("/account/security/passkey/new", url.Values{"current": {"right"}}); status != http.StatusBadRequest || !strings.Contains(page, "belong to the name") {
		t.Errorf("at another name: %d", status)
	}

	for host, want := range map[string]string{"mail.example.org": "mail.example.org", "MAIL.example.org:8443": "mail.example.org", "evil.example": "", "localhost:80": "localhost", "": ""} {
		r := &http.Request{Host: host, RemoteAddr: "127.0.0.1:1"}
		relyingParty, err := ts.shell.relyingParty(r)
		got := ""
		if relyingParty != nil {
			got = relyingParty.Config.RPID
		}
		if err != nil || got != want {
			t.Errorf("%s: %q, %v, want %v", host, got, err, want)
		}
	}

	if relyingParty, _ := ts.shell.relyingParty(&http.Request{Host: "localhost", RemoteAddr: "192.0.2.1:1"}); relyingParty != nil {
		t.Error("a remote client got a relying party for localhost, want none")
	}
}

func TestAppPasswordsOfAnAccount(t *testing.T) {
	ts := newTestShell(t)
	ts.logIn("ann@example.org")

	form := url.Values{"name": {" phone "}, "scope": {"imap"}, "current": {"wrong"}}
	if status, _, _ := ts.submit("/account/app-passwords", form); status != http.StatusForbidden || len(ts.store.factors.programs) != 0 {
		t.Errorf("without the password: %d", status)
	}

	form.Set("current", "right")
	form.Set("scope", "web")
	if status, _, _ := ts.submit("/account/app-passwords", form); status != http.StatusBadRequest {
		t.Errorf("for the web: %d, want %v", status, http.StatusBadRequest)
	}

	form.Set("scope", "imap")
	status, _, page := ts.submit("/account/app-passwords", form)
	found := regexp.MustCompile(`class="secret">([a-z2-7-]{23})<`).FindStringSubmatch(page)
	if status != http.StatusOK || found == nil || len(ts.store.factors.programs) != 1 || ts.store.factors.programs[0].Name != "phone" {
		t.Fatalf("%d %s, want 200 and one app password named phone", status, page)
	}

	want, err := auth.NewVerifierLike(found[1], ts.store.factors.programs[0].Verifier)
	if err != nil || !bytes.Equal(want.StoredKey, ts.store.factors.programs[0].Verifier.StoredKey) {
		t.Error("the password shown is not the one that is kept")
	}
	if _, body := ts.do("GET", "/account", nil); !strings.Contains(body, "phone") || strings.Contains(body, found[1]) {
		t.Errorf("got %s\nwant the app password's name without its secret", body)
	}
	if r, body := ts.do("GET", "/account/apple.png", nil); r.StatusCode != http.StatusOK || !strings.HasPrefix(body, "\x89PNG") {
		t.Errorf("the picture: %d, want 200 and a PNG", r.StatusCode)
	}

	if _, _, page := ts.submit("/account/app-passwords/remove", url.Values{"name": {"phone"}}); !strings.Contains(page, "data-question") || len(ts.store.factors.programs) == 0 {
		t.Errorf("want a question, and the app password still there:\n%s", page)
	}
	if status, where, _ := ts.submit("/account/app-passwords/remove", url.Values{"name": {"phone"}, "sure": {"1"}}); status != http.StatusSeeOther || where != "/account?done=app" || len(ts.store.factors.programs) != 0 {
		t.Errorf("remove: %d %s, want 303 to /account?done=app and no app password left", status, where)
	}
}

// renamed is a service that was called old.example.org.
type renamed struct{}

func (renamed) ServiceName() string      { return "mail.example.org" }
func (renamed) HasName(name string) bool { return name == "old.example.org" }

func TestFormerNamesOnlyLogIn(t *testing.T) {
	s := &Shell{names: renamed{}, host: renamed{}.ServiceName}
	for host, want := range map[string][2]bool{
		"mail.example.org": {true, true}, "old.example.org": {true, false}, "other.example": {},
	} {
		r := &http.Request{Host: host}
		logIn, _ := s.loginParty(r)
		register, _ := s.relyingParty(r)
		if got := [2]bool{logIn != nil, register != nil}; got != want || s.publicHost(r) != "mail.example.org" {
			t.Errorf("%s: log in and register: %v; URLs have %s", host, got, s.publicHost(r))
		}
	}
}
