package cluster

import (
	"bufio"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

const (
	proxiedName  = "mail." + harness.Domain
	proxiedURL   = "https://" + proxiedName
	proxiedAdmin = "admin@" + harness.Domain
)

// proxied is a node on the first machine of an enclave, where a proxy has the ports 80 and 443. Its
// owner is on the second machine, and a stranger on the third.
type proxied struct {
	harness.Client
	net       *harness.Network
	node      *harness.Node
	authority *harness.Authority
}

func TestBehindAReverseProxy(t *testing.T) {
	t.Parallel()
	for program, start := range map[string]func(*proxied) *harness.Running{
		"caddy": (*proxied).startCaddy,
		"nginx": (*proxied).startNginx,
	} {
		t.Run(program, func(t *testing.T) {
			t.Parallel()
			need.Program(t, program)
			harness.Enclave(t, 3, func(w *harness.Network) {
				zone := harness.NewZoneAt(t, harness.EnclaveHost+":53", append(senderRecords(), proxiedName+". A "+w.Addr(0))...)
				p := &proxied{Client: harness.NewClient(t, program), net: w}
				p.authority = harness.NewAuthority(t, zone, w.Addr(0)+":80", w.Addr(0)+":443")
				p.authority.ServeIn(t, w.Namespace(0))

				start(p).Until("the proxy", func() bool { return p.ask("GET", "/", "").Status == http.StatusBadGateway })
				p.startNode().Until("a certificate for IMAP", func() bool {
					return p.authority.Shows(t, w.Addr(0)+":993", proxiedName)
				})

				p.checkStranger()
				p.checkWebmail()
				p.checkJMAP()
				p.checkWebSocket()
				p.checkCalDAV()
			})
		})
	}
}

// forwarding sets the fields of a proxy whose client has used this scheme. "" names no scheme.
type forwarding string

func (scheme forwarding) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("X-Forwarded-For", "198.51.100.7")
	if scheme != "" {
		r.Header.Set("X-Forwarded-Proto", string(scheme))
	}
	return http.DefaultTransport.RoundTrip(r)
}

// Releases took the clients of a proxy on loopback for local ones. Their sessions and plaintext still work.
func TestProxyOnLoopbackWorksAsReleased(t *testing.T) {
	t.Parallel()
	n := harness.NewNode(t)
	n.Command("", "site", "settings", "--trusted-proxies", "127.0.0.1")

	for _, proxy := range []forwarding{"", "http", "https"} {
		browser := n.Caller(t).Enter("admin", harness.Password)
		browser.Client.Transport = proxy
		browser.Client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

		if status, _, where := browser.Ask("/account"); status != http.StatusOK || where != "/account" {
			t.Errorf("scheme %q: an earlier session got %d at %s, want its account", proxy, status, where)
		}

		for path, method := range map[string]string{"/.well-known/jmap": "GET", "/status": "GET", "/dav/": "PROPFIND"} {
			got := harness.DAVAsk(proxy, proxiedAdmin, method, browser.URL+path, "", "Depth: 0")
			if got.Status/100 != 2 {
				t.Errorf("scheme %q: %s got %d, want success: %s", proxy, path, got.Status, got.Body)
			}
		}
	}
}

// recipe returns a configuration from the manual.
func (p *proxied) recipe(language string) string {
	page, err := os.ReadFile("../../docs/howto/containers.md")
	if err != nil {
		p.T.Fatal(err)
	}

	_, rest, _ := strings.Cut(string(page), "```"+language)
	block, _, _ := strings.Cut(rest, "```")
	return strings.ReplaceAll(block, "example.org", harness.Domain)
}

func (p *proxied) onServer(command ...string) *harness.Running {
	return p.Start("ip", append([]string{"netns", "exec", p.net.Namespace(0)}, command...)...)
}

// startCaddy starts a Caddy that orders its own certificate for the same name.
func (p *proxied) startCaddy() *harness.Running {
	directory, root := p.authority.Directory()
	p.Write("Caddyfile", fmt.Sprintf("{\nadmin off\nstorage file_system %s\ncert_issuer acme {\ndir %s\ntrusted_roots %s\n}\n}\n%s",
		p.Home, directory, root, p.recipe("caddyfile")))
	return p.onServer("caddy", "run")
}

func (p *proxied) startNginx() *harness.Running {
	certificate, _ := harness.SiteCertificate(p.T, proxiedName)
	server := strings.ReplaceAll(p.recipe("nginx"), "/etc/ssl/mail", filepath.Dir(certificate))
	file := p.Write("nginx.conf", "daemon off; master_process off; pid pid; events {} http { access_log off;"+server+"}")
	return p.onServer("nginx", "-p", p.Home, "-e", "stderr", "-c", file)
}

func (p *proxied) startNode() *harness.Running {
	directory, root := p.authority.Directory()
	settings := fmt.Sprintf("[web]\ntrusted_proxies = ['127.0.0.1']\n[acme]\nagree = true\ndirectory = %q\nroots = %q\n",
		directory, p.Run("cat", root))

	p.node = &harness.Node{T: p.T, Data: p.T.TempDir(), Netns: p.net.Namespace(0),
		Listen: map[string]string{"smtp": ":25", "imaps": ":993", "http": "127.0.0.1:8080"}}
	return p.onServer(harness.Binary, "start", "--data", p.node.Data, "--listen", p.node.ListenFlag(), "--admin", proxiedAdmin,
		"--greeting-delay=0s", "--connection-rate=0",
		"--admin-password-file", p.Write("password", harness.Password), "--settings-file", p.Write("settings.toml", settings))
}

// from returns a transport that connects to the proxy from a machine.
func (p *proxied) from(machine int) *http.Transport {
	return &http.Transport{
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true}, // the certificate is the proxy's
		ForceAttemptHTTP2: true,
		DialContext: func(_ context.Context, _, address string) (net.Conn, error) {
			return harness.Dial(p.net.Namespace(machine)+"!"+p.net.Addr(0)+":"+harness.Port(address), harness.Patience)
		},
	}
}

func (p *proxied) browser(machine int) *harness.Caller {
	browser := p.node.Caller(p.T)
	browser.URL = proxiedURL
	browser.Client.Transport = p.from(machine)
	return browser
}

// ask makes a request as the owner.
func (p *proxied) ask(method, path, body string, fields ...string) harness.DAVAnswer {
	return harness.DAVAsk(p.from(1), proxiedAdmin, method, proxiedURL+path, body, fields...)
}

func (p *proxied) want(got harness.DAVAnswer, status int, texts ...string) {
	p.T.Helper()
	if got.Status != status {
		p.T.Fatalf("got status %d, want %d: %s", got.Status, status, got.Body)
	}
	harness.WantAll(p.T, got.Body, texts...)
}

// checkStranger leaves the stranger locked out, which the owner's later logins must not notice.
func (p *proxied) checkStranger() {
	p.want(harness.DAVAsk(p.from(2), "", "GET", proxiedURL+"/metrics", "", "X-Forwarded-For: 127.0.0.1"), http.StatusForbidden)

	plain := harness.DAVAsk(p.from(2), "", "GET", "http://"+proxiedName+"/login", "")
	p.want(plain, http.StatusMovedPermanently)
	harness.WantAll(p.T, plain.Header.Get("Location"), proxiedURL+"/login")

	stranger := p.browser(2)
	await.True(p.T, "the stranger's lock-out", func() bool {
		status, _, _ := stranger.Ask("/login", "address", proxiedAdmin, "password", rand.Text())
		return status == http.StatusTooManyRequests
	})
}

func (p *proxied) checkWebmail() {
	owner := p.browser(1).Enter("admin", harness.Password)
	owner.Until("/account", p.net.Addr(1))
	owner.Showing(http.StatusOK, `"id":"`+proxiedName+`"`, "/account/security/passkey/new", "current", harness.Password)

	request, _ := http.NewRequest("GET", proxiedURL+"/mail/events", nil)
	p.wantLiveUpdate(&owner.Client, request, 1)
	owner.Until("/mail", "token-1-")
}

// wantLiveUpdate opens an event stream, and waits for the event of a new message.
func (p *proxied) wantLiveUpdate(client *http.Client, request *http.Request, seed uint64) {
	response, err := client.Do(request)
	if err != nil {
		p.T.Fatal(err)
	}
	defer response.Body.Close()

	lines := bufio.NewScanner(response.Body)
	next := func() (event string) {
		for lines.Scan() {
			if lines.Text() == "" {
				return event
			}
			event += lines.Text()
		}
		p.T.Fatalf("%s sent no event: %s, %v", request.URL, response.Status, lines.Err())
		return ""
	}

	before := next()
	harness.SendAll(p.T, p.net.Addr(0)+":25", 1, []harness.Mail{harness.NewMail(seed, 500, proxiedAdmin)})
	await.True(p.T, "another event", func() bool {
		event := next()
		return event != before && strings.Contains(event, "data:")
	})
}

func (p *proxied) checkJMAP() {
	var session struct {
		APIURL, EventSourceURL string
		PrimaryAccounts        map[string]string
	}
	answer := p.ask("GET", "/.well-known/jmap", "")
	p.want(answer, http.StatusOK, `"apiUrl":"`+proxiedURL+"/")
	if err := json.Unmarshal([]byte(answer.Body), &session); err != nil {
		p.T.Fatal(err)
	}

	events := strings.NewReplacer("{types}", "*", "{closeafter}", "no", "{ping}", "0").Replace(session.EventSourceURL)
	request, _ := http.NewRequest("GET", events, nil)
	request.SetBasicAuth(proxiedAdmin, harness.Password)
	p.wantLiveUpdate(&p.browser(1).Client, request, 2)

	const mail = "urn:ietf:params:jmap:mail"
	call := fmt.Sprintf(`{"using":["urn:ietf:params:jmap:core",%q],"methodCalls":[["Email/query",{"accountId":%q,"calculateTotal":true},"1"]]}`,
		mail, session.PrimaryAccounts[mail])
	p.want(p.ask("POST", strings.TrimPrefix(session.APIURL, proxiedURL), call, "Content-Type: application/json"), http.StatusOK, `"total":2`)
}

// checkWebSocket calls a method over JMAP's WebSocket.
func (p *proxied) checkWebSocket() {
	ctx := p.T.Context()
	login := http.Request{Header: http.Header{}}
	login.SetBasicAuth(proxiedAdmin, harness.Password)

	options := &websocket.DialOptions{HTTPClient: &p.browser(1).Client, HTTPHeader: login.Header, Subprotocols: []string{"jmap"}}
	socket, _, err := websocket.Dial(ctx, proxiedURL+"/jmap/ws", options)
	if err != nil {
		p.T.Fatal(err)
	}
	defer socket.CloseNow()

	const echo = `{"@type":"Request","using":["urn:ietf:params:jmap:core"],"methodCalls":[["Core/echo",{"said":"hello"},"1"]]}`
	if err := socket.Write(ctx, websocket.MessageText, []byte(echo)); err != nil {
		p.T.Fatal(err)
	}

	_, answer, err := socket.Read(ctx)
	if err != nil {
		p.T.Fatal(err)
	}
	harness.WantAll(p.T, string(answer), `"said":"hello"`)
}

func (p *proxied) checkCalDAV() {
	const calendar = "/dav/calendars/" + proxiedAdmin + "/work/"
	event := harness.DAVEvent("lunch", "DTSTART:20270104T120000Z")

	p.want(p.ask("MKCALENDAR", calendar, ""), http.StatusCreated)
	p.want(p.ask("PUT", calendar+"lunch.ics", event, "Content-Type: text/calendar"), http.StatusCreated)
	p.want(p.ask("REPORT", calendar, harness.DAVSync("")), http.StatusMultiStatus, "lunch.ics")

	harness.WantAll(p.T, string(p.node.Command("", "domain", "dns", harness.Domain)), "_caldavs._tcp", "443 "+proxiedName)
}
