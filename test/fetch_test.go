package test

import (
	"crypto/rand"
	"crypto/x509"
	"encoding/json"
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
	"trivet/internal/testkit/need"
)

const fetchingPage = "/mail/fetching"

var allowLoopback = []string{"--egress-allow", "127.0.0.1"}

// otherProvider is a Dovecot with a self-signed certificate, which asks a mock of an OAuth provider
// about tokens. All tokens are for the user "old", and each can be used once.
type otherProvider struct {
	t               *testing.T
	plain, tls, pin string
	oauth           string // a credential file
	inbox           *rawIMAP
	valid           sync.Map // tokens
}

func newOtherProvider(t *testing.T, mechanism string) *otherProvider {
	need.Program(t, "dovecot")
	need.Root(t)
	p := &otherProvider{t: t, tls: free(t)}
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
	address, _ := runDovecot(t, "ssl = yes", "auth_mechanisms = plain "+mechanism, "auth_failure_delay = 0",
		"ssl_cert = <"+p.file("%s", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: web.Certificate().Raw})),
		"ssl_key = <"+p.file("%s", pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})),
		"service imap-login {\ninet_listener imaps {\nport = "+port(p.tls)+"\n}\n}",
		"passdb {\ndriver = oauth2\nmechanisms = "+mechanism+"\nargs = "+
			p.file("tokeninfo_url = %s/info?token=\n", idp.URL)+"\n}")
	p.plain, p.inbox = "imap://"+address, dialRaw(t, address)
	p.inbox.want("LOGIN old bench", "OK")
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
	p.append(letter("cat@far.example", "old@other.example", subject))
}

func (p *otherProvider) append(text []byte) {
	p.inbox.want(fmt.Sprintf("APPEND INBOX {%d+}\r\n%s", len(text), text), "OK")
}

// wantAll checks that a text has all the parts, and no secret.
func wantAll(t testing.TB, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) || strings.Contains(text, "canary") {
			t.Fatalf("a secret, or no %q in\n%s", part, text)
		}
	}
}

// outcome runs a command with Dovecot's password as its input, and returns its output and its error.
func (n *node) outcome(args ...string) string {
	out, err := n.try("bench", args...)
	return fmt.Sprint(string(out), err)
}

func (n *node) firstSource() string {
	var list []struct{ ID json.Number }
	if err := json.Unmarshal(n.command("", "fetch", "list"), &list); err != nil || len(list) == 0 {
		n.t.Fatalf("sources: %v, %v", list, err)
	}
	return list[0].ID.String()
}

func fetchingNode(t *testing.T) *node {
	n := setUp(t, t.TempDir())
	n.flags, n.listen["https"] = allowLoopback, free(t)
	n.flags = append(n.flags, "--listen", n.listenFlag())
	n.start()
	t.Cleanup(n.stop)
	n.command(password, "account", "add", "ann@"+domain, "--password-stdin")
	return n
}

func TestImportWithOAuthFromDovecot(t *testing.T) {
	t.Parallel()
	p, n := newOtherProvider(t, "oauthbearer"), newNode(t, "ann", "bob")
	p.receive("first")
	run := func(args ...string) string { return n.outcome(append([]string{"import", "imap"}, args...)...) }
	wantAll(t, run(p.tls, "--oauth", p.oauth, "--account", "ann@"+domain), "add --pin "+p.pin)
	wantAll(t, run(p.plain, "--pin", p.pin, "--account", "ann@"+domain, "--user", "old", "--token-command",
		`test "$TRIVET_IMPORT_USER" = old && cat `+p.file("%s\n", p.issue())), `"messages":1`, "<nil>")
	list := p.file("\ufeff# here;there\r\nann@%s\r\n\r\nbob@%[1]s;old\r\n", domain)
	wantAll(t, run(p.tls, "--pin", p.pin, "--oauth", p.oauth, "--accounts", list),
		"1 of 2 accounts are incomplete: ann@", "OAuth client may open this mailbox")
	n.arrives("bob@"+domain, "first")

	// Without egress-allow, nobody fetches from a private address.
	wantAll(t, n.outcome("fetch", "add", "ann@"+domain, p.plain, "--password-stdin"), "egress-allow")
}

// The leader dies in the middle of a pass.
func TestFetchSurvivesFailover(t *testing.T) {
	t.Parallel()
	p, c := newOtherProvider(t, "xoauth2"), startCluster(t, 3, clusterOptions{flags: allowLoopback}, "ann")
	const total = 100
	for i := range total {
		p.receive(fmt.Sprint("number", i))
	}
	n, ann := c.leader(), "ann@"+domain
	inbox := n.rawIMAP("ann")
	n.command("", "fetch", "add", ann, p.tls, "--pin", p.pin, "--user", "old", "--oauth", p.oauth, "--delete")
	n.wait("fetching", func() bool { return strings.Contains(string(inbox.command("NOOP")), "EXISTS") })
	n.kill()
	p.append([]byte("From: PayPal <service@paypa1.example>\r\nSubject: Invoice\r\n" +
		"Content-Type: application/octet-stream; name=invoice.pdf.exe\r\n\r\nMZ\r\n"))
	n.start()
	c.settle()
	wantAll(t, n.outcome("fetch", "run", ann, n.firstSource()), fmt.Sprintf(`"fetched":%d,`, total+1), "<nil>")
	all := strings.Join(n.inboxOf(ann), "")
	for i := range total {
		if copies := strings.Count(all, fmt.Sprintf("Subject: number%d\r\n", i)); copies != 1 {
			t.Errorf("message %d arrived %d times", i, copies)
		}
	}
	n.rawIMAP("ann").want("STATUS Junk (MESSAGES)", "MESSAGES 1)")
	p.inbox.want("STATUS INBOX (MESSAGES)", "MESSAGES 0")
	c.agree()
}

var providerLink = regexp.MustCompile(`/authorize\?([^"]+)`)

// beginSignIn posts a form without a password, and returns where the provider sends the user back to.
func (v *caller) beginSignIn(path, server string) string {
	v.t.Helper()
	_, page, _ := v.ask(path, "server", server, "user", "old", "new", "on")
	wantAll(v.t, page, "/authorize?")
	query, err := url.ParseQuery(providerLink.FindStringSubmatch(page)[1])
	if err != nil {
		v.t.Fatal(err)
	}
	wantAll(v.t, query.Get("redirect_uri"), fetchingPage+"/signed-in")
	return fetchingPage + "/signed-in?code=" + query.Get("code_challenge") + "&state=" + query.Get("state")
}

func TestSignInToImportAndFetch(t *testing.T) {
	t.Parallel()
	p, n, admin := newOtherProvider(t, "xoauth2"), fetchingNode(t), "admin@"+domain
	v := n.caller(t).enter("admin", password)
	text := func(_ int, page, _ string) string { return page }
	p.receive("imported")
	wantAll(t, text(v.ask("/mail/import/server", "server", p.plain, "user", "old")), "set up OAuth")
	wantAll(t, n.outcome("fetch", "client", "set", "127.0.0.1", p.oauth), `"hosts":["127.0.0.1"]`)
	wantAll(t, text(v.ask("/admin/sso", "do", "source-set", "host", "imap.other.example", "credentials",
		`{"tenant":"t","client_id":"id","client_secret":"canary"}`)), "<strong>imap.other.example", "/signed-in")
	v.ask("/admin/sso", "do", "source-remove", "host", "imap.other.example")
	wantAll(t, n.outcome("fetch", "client", "list"), `"hosts":["127.0.0.1"]`)
	v.ask(v.beginSignIn("/mail/import/server", p.plain))
	v.moved(n, "Found 1: 1 imported")

	back := v.beginSignIn(fetchingPage, p.plain)
	wantAll(t, text(n.caller(t).enter("ann", password).ask(back)), "is another account's")
	wantAll(t, text(v.ask(strings.Replace(back, "code=", "error=access_denied&x=", 1))), "access_denied")
	wantAll(t, text(v.ask(back)), "Messages fetched: 0")
	id := n.firstSource()
	wantAll(t, n.outcome("fetch", "run", admin, id), `"fetched":0`, "<nil>")
	n.kill()
	n.start()
	p.receive("fetched")
	wantAll(t, n.outcome("fetch", "run", admin, id), `"fetched":1`, "<nil>")

	p.valid.Clear() // the user has withdrawn the consent
	for range 3 {
		wantAll(t, n.outcome("fetch", "run", admin, id), "exit status 1", "invalid_grant")
	}
	n.arrives(admin, "Subject: Problem fetching mail from old", "Sign in again")
	wantAll(t, text(v.ask(fetchingPage)), "Sign in again")
	wantAll(t, n.outcome("doctor", "--offline"), "1 of 1 with a problem")
	wantAll(t, n.last(1<<20), "ready")
}

func TestBrowserFetchWithPinnedCertificate(t *testing.T) {
	t.Parallel()
	script, p, n := checker(t), newOtherProvider(t, "xoauth2"), fetchingNode(t)
	p.receive("first")
	b := newBrowser(t, n)
	b.open("/login")
	b.logIn("admin@"+domain, password)
	b.text("Inbox")
	connect := func(button, name string) {
		b.do("fill the form", chromedp.SetValue("[name=server]", p.tls), chromedp.SetValue("[name=user]", "old"),
			chromedp.SetValue("[name=password]", "bench"))
		b.follow(button)
		b.text(p.pin)
		b.accessible(script, name)
		b.do("trust it", chromedp.Click("[name=pin]"), chromedp.SetValue("[name=password]", "bench"))
		b.follow(button)
	}
	b.open(movingPage)
	connect("Start import", "moving-certificate")
	b.text("Found 1: 1 imported")
	b.follow("Manage other accounts")
	b.text("Add an account")
	connect("Connect", "fetching-certificate")
	b.text("Messages fetched: 1.")
	b.follow("Pause")
	b.text("Paused")
	b.do("open the options", chromedp.Click(".more summary"), chromedp.Click(".more [required]"))
	b.accessible(script, "fetching-source")
	b.follow("Remove")
	n.wait("rid of the source", func() bool { return strings.HasPrefix(n.outcome("fetch", "list"), "[]") })
}
