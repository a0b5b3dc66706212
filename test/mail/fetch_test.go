package mail

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/chromedp"
	"golang.org/x/oauth2"

	"trivet/internal/auth/remoteauth"
	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

const fetchingPage = "/mail/fetching"

// otherProvider is a Dovecot with a self-signed certificate, which asks a mock of an OAuth provider
// about tokens. All tokens are for the user "old", and each can be used once.
type otherProvider struct {
	t               *testing.T
	plain, tls, pin string
	oauth           string // a credential file
	inbox           *harness.RawIMAP
	valid           sync.Map // tokens
}

func newOtherProvider(t *testing.T, mechanism string) *otherProvider {
	need.Program(t, "dovecot")
	need.Root(t)
	p := &otherProvider{t: t, tls: freeport.Addr(t)}
	idp, web := httptest.NewServer(p), httptest.NewTLSServer(nil) // the latter for its certificate
	t.Cleanup(idp.Close)
	web.Close()
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	p.pin = remoteauth.Fingerprint(web.Certificate())
	p.oauth = p.file(`{"tenant":"t","client_id":"id","client_secret":"canary-secret",
		"token_uri":"%s/token","auth_uri":"%[1]s/authorize"}`, idp.URL)
	address, _ := harness.RunDovecot(t, "ssl = yes", "auth_mechanisms = plain "+mechanism, "auth_failure_delay = 0",
		"ssl_cert = <"+p.file("%s", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})),
		"ssl_key = <"+p.file("%s", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"service imap-login {\ninet_listener imaps {\nport = "+harness.Port(p.tls)+"\n}\n}",
		"passdb {\ndriver = oauth2\nmechanisms = "+mechanism+"\nargs = "+
			p.file("tokeninfo_url = %s/info?token=\n", idp.URL)+"\n}")
	p.plain, p.inbox = "imap://"+address, harness.DialRaw(t, address)
	p.inbox.Want("LOGIN old bench", "OK")
	return p
}

func (p *otherProvider) file(format string, args ...any) string {
	path := filepath.Join(p.t.TempDir(), "file")
	if err := os.WriteFile(path, fmt.Appendf(nil, format, args...), 0o644); err != nil {
		p.t.Fatal(err)
	}
	return path
}

func (p *otherProvider) issue() string {
	token := "canary-" + rand.Text()
	p.valid.Store(token, true)
	return token
}

// ServeHTTP takes the PKCE challenge for the authorization code.
func (p *otherProvider) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_, valid := p.valid.LoadAndDelete(r.FormValue("token") + r.FormValue("refresh_token"))
	switch {
	case r.URL.Path == "/info" && valid:
		fmt.Fprint(w, `{"email":"old"}`)
	case r.FormValue("client_secret") == "canary-secret" && (valid || r.FormValue("grant_type") == "client_credentials" ||
		r.FormValue("code") == oauth2.S256ChallengeFromVerifier(r.FormValue("code_verifier"))):
		fmt.Fprintf(w, `{"access_token":%q,"refresh_token":%q}`, p.issue(), p.issue())
	default:
		w.WriteHeader(http.StatusUnauthorized)
		fmt.Fprint(w, `{"error":"invalid_grant"}`)
	}
}

func (p *otherProvider) receive(subject string) {
	p.append(harness.PlainMessage("cat@far.example", "old@other.example", subject))
}

func (p *otherProvider) append(text []byte) {
	p.inbox.Want(fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(text), text), "OK")
}

func TestImportWithOAuthFromDovecot(t *testing.T) {
	t.Parallel()
	p, n := newOtherProvider(t, "oauthbearer"), harness.NewNode(t, "ann", "bob")
	p.receive("first")
	run := func(args ...string) string { return n.Outcome(append([]string{"import", "imap"}, args...)...) }
	harness.WantAll(t, run(p.tls, "--oauth", p.oauth, "--account", "ann@"+domain), "add --pin "+p.pin)
	harness.WantAll(t, run(p.plain, "--pin", p.pin, "--account", "ann@"+domain, "--user", "old", "--token-command",
		`test "$TRIVET_IMPORT_USER" = old && cat `+p.file("%s\n", p.issue())), `"messages":1`, "<nil>")
	list := p.file("\ufeff# here;there\r\nann@%s\r\n\r\nbob@%[1]s;old\r\n", domain)
	harness.WantAll(t, run(p.tls, "--pin", p.pin, "--oauth", p.oauth, "--accounts", list),
		"1 of 2 accounts are incomplete: ann@", "OAuth client may open this mailbox")
	n.Arrives("bob@"+domain, "first")

	// Without egress-allow, nobody fetches from a private address.
	harness.WantAll(t, n.Outcome("fetch", "add", "ann@"+domain, p.plain, "--password-stdin"), "egress-allow")
}

// The leader dies in the middle of a pass.
func TestFetchSurvivesFailover(t *testing.T) {
	t.Parallel()
	p, c := newOtherProvider(t, "xoauth2"), harness.StartCluster(t, 3, harness.ClusterOptions{Flags: harness.AllowLoopback}, "ann")
	const total = 100
	for i := range total {
		p.receive(fmt.Sprint("number", i))
	}
	n, ann := c.Leader(), "ann@"+domain
	inbox := n.RawIMAP("ann")
	n.Command("", "fetch", "add", ann, p.tls, "--pin", p.pin, "--user", "old", "--oauth", p.oauth, "--delete")
	n.Wait("fetching", func() bool { return strings.Contains(string(inbox.Command("NOOP")), "EXISTS") })
	n.Kill()
	p.append([]byte("From: PayPal <service@paypa1.example>\r\nSubject: Invoice\r\n" +
		"Content-Type: application/octet-stream; name=invoice.pdf.exe\r\n\r\nMZ\r\n"))
	n.Start()
	c.Settle()
	harness.WantAll(t, n.Outcome("fetch", "run", ann, n.FirstSource()), fmt.Sprintf(`"fetched":%d,`, total+1), "<nil>")
	all := strings.Join(n.InboxOf(ann), "")
	for i := range total {
		if copies := strings.Count(all, fmt.Sprintf("Subject: number%d\r\n", i)); copies != 1 {
			t.Errorf("message %d arrived %d times", i, copies)
		}
	}
	n.RawIMAP("ann").Want("STATUS Junk (MESSAGES)", "MESSAGES 1)")
	p.inbox.Want("STATUS INBOX (MESSAGES)", "MESSAGES 0")
	c.Agree()
}

var providerLink = regexp.MustCompile(`/authorize\?([^"]+)`)

// beginSignIn posts a form without a password, and returns where the provider sends the user back to.
func beginSignIn(v *harness.Caller, path, server string) string {
	v.T.Helper()
	_, page, _ := v.Ask(path, "server", server, "user", "old", "new", "on")
	harness.WantAll(v.T, page, "/authorize?")
	query, err := url.ParseQuery(providerLink.FindStringSubmatch(page)[1])
	if err != nil {
		v.T.Fatal(err)
	}
	harness.WantAll(v.T, query.Get("redirect_uri"), fetchingPage+"/signed-in")
	return fetchingPage + "/signed-in?code=" + query.Get("code_challenge") + "&state=" + query.Get("state")
}

func TestSignInToImportAndFetch(t *testing.T) {
	t.Parallel()
	p, n, admin := newOtherProvider(t, "xoauth2"), harness.FetchingNode(t), "admin@"+domain
	v := n.Caller(t).Enter("admin", password)
	text := func(_ int, page, _ string) string { return page }
	p.receive("imported")
	harness.WantAll(t, text(v.Ask("/mail/import/server", "server", p.plain, "user", "old")), "set up OAuth")
	harness.WantAll(t, n.Outcome("fetch", "client", "set", "127.0.0.1", p.oauth), `"hosts":["127.0.0.1"]`)
	harness.WantAll(t, text(v.Ask("/admin/sso", "do", "source-set", "host", "imap.other.example", "credentials",
		`{"tenant":"t","client_id":"id","client_secret":"canary"}`)), "<strong>imap.other.example", "/signed-in")
	v.Ask("/admin/sso", "do", "source-remove", "sure", "1", "host", "imap.other.example")
	harness.WantAll(t, n.Outcome("fetch", "client", "list"), `"hosts":["127.0.0.1"]`)
	v.Ask(beginSignIn(v, "/mail/import/server", p.plain))
	v.Moved(n, "Found 1: 1 imported")

	back := beginSignIn(v, fetchingPage, p.plain)
	harness.WantAll(t, text(n.Caller(t).Enter("ann", password).Ask(back)), "is another account's")
	harness.WantAll(t, text(v.Ask(strings.Replace(back, "code=", "error=access_denied&x=", 1))), "access_denied")
	harness.WantAll(t, text(v.Ask(back)), "Messages fetched: 0")
	id := n.FirstSource()
	harness.WantAll(t, n.Outcome("fetch", "run", admin, id), `"fetched":0`, "<nil>")
	n.Kill()
	n.Start()
	p.receive("fetched")
	harness.WantAll(t, n.Outcome("fetch", "run", admin, id), `"fetched":1`, "<nil>")

	p.valid.Clear() // the user has withdrawn the consent
	for range 3 {
		harness.WantAll(t, n.Outcome("fetch", "run", admin, id), "exit status 1", "invalid_grant")
	}
	n.Arrives(admin, "Subject: Problem fetching mail from old", "Log in again")
	harness.WantAll(t, text(v.Ask(fetchingPage)), "Log in again")
	harness.WantAll(t, n.Outcome("doctor", "--offline"), "1 of 1 with a problem")
	harness.WantAll(t, n.Last(1<<20), "ready")
}

func TestBrowserFetchWithPinnedCertificate(t *testing.T) {
	t.Parallel()
	script, p, n := browser.Checker(t), newOtherProvider(t, "xoauth2"), harness.FetchingNode(t)
	p.receive("first")
	b := browser.New(t, n)
	b.Open("/login")
	b.LogIn("admin@"+domain, password)
	b.Text("Inbox")
	connect := func(button, name string) {
		b.Do("fill the form", chromedp.SetValue("[name=server]", p.tls), chromedp.SetValue("[name=user]", "old"),
			chromedp.SetValue("[name=password]", "bench"))
		b.Follow(button)
		b.Text(p.pin)
		b.Accessible(script, name)
		b.Do("trust it", browser.Click("[name=pin]"), chromedp.SetValue("[name=password]", "bench"))
		b.Follow(button)
	}
	b.Open(harness.MovingPage)
	connect("Start import", "moving-certificate")
	b.Text("Found 1: 1 imported")
	p.receive("second") // fetching leaves out the first
	b.Follow("Mail from other accounts")
	b.Text("Add an account")
	connect("Connect", "fetching-certificate")
	b.Text("Messages fetched: 1.")
	b.Follow("Pause")
	b.Text("Paused")
	b.Do("open the options", browser.Click(".more summary"), browser.Click(".more [required]"))
	b.Accessible(script, "fetching-source")
	b.Follow("Remove")
	n.Wait("rid of the source", func() bool { return strings.HasPrefix(n.Outcome("fetch", "list"), "[]") })
}
