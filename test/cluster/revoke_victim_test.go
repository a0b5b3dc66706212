package cluster

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"golang.org/x/oauth2"

	"trivet/test/internal/harness"
)

// revocationCluster has all listeners, and a web server for its sites and its forward proxy.
type revocationCluster struct {
	*harness.Cluster
	owner    *testing.T // whose end closes the connections
	upstream string     // HOST:PORT
	victims  atomic.Int32
}

func newRevocationCluster(t *testing.T, size int, o harness.ClusterOptions) *revocationCluster {
	upstream := harness.NewSiteUpstream(t, "upstream").Listener.Addr().String()
	o.Users, o.More = true, []string{"sql", "proxy", "pop3", "sieve"}
	o.Flags = append(o.Flags, "--egress-allow", "127.0.0.1", "--resolver", "off")
	c := &revocationCluster{Cluster: harness.StartCluster(t, size, o), owner: t, upstream: upstream}
	rules := harness.SiteFiles{"rules": `rule = [{who = ["group:blocked@` + domain + `"], deny = true}]`}
	c.Nodes[0].Command("", "group", "add", "blocked@"+domain, "somebody@other.example")
	c.Nodes[0].Command("", "proxy", "on", "--rules", rules.Folder(t)+"/rules")
	return c
}

// victim is an account with a credential of each kind. The administrator shares a database, a folder
// and a site with it, all under its name.
type victim struct {
	*revocationCluster
	t                     *testing.T
	number                int32
	name, address, device string
	secrets               map[credentialKind]string
	browser               *harness.Caller // has the web session
}

func (c *revocationCluster) newVictim(t *testing.T, name string) *victim {
	v := &victim{revocationCluster: c, t: t, name: name, address: name + "@" + domain,
		number: c.victims.Add(1)}
	v.device = fmt.Sprint("127.0.1.", v.number)
	v.run("account add $address --password-stdin")
	v.secrets = map[credentialKind]string{
		byPassword:    password,
		byAppPassword: v.field(v.run("account app-password add $address phone"), "password"),
		byToken:       v.field(v.run("database token add $address --name script"), "token"),
	}
	for _, line := range []string{
		"device add " + v.device + " $address",
		"database add $name", "database feed $name on", "database grant $name $address write",
		"group add $name-team@" + domain + " $address admin@" + domain,
		"site add $name --host " + v.site() + " --rules " + v.siteRules(),
		"site configure $name --on staging --host staging." + v.site(),
		"site grant $name $address viewer",
	} {
		v.run(line)
	}
	_, err := v.Nodes[0].Try("", "sql", "-d", name, "-c", "CREATE TABLE t (n INTEGER)")
	v.must(err)
	v.asAdministrator("CREATE $name", "SETACL $name $address lrswte")
	v.browser = v.newBrowser()
	return v
}

func (v *victim) site() string { return v.name + "." + domain }

// siteRules open /socket and /stream to the victim's team. Staging needs a role as well.
func (v *victim) siteRules() string {
	return harness.SiteFiles{"rules": fmt.Sprintf(`rule = [{proxy = ["http://%s"]},
		{path = "/s*", allow = ["group:%s-team@%s"]}]`,
		v.upstream, v.name, domain)}.Folder(v.t) + "/rules"
}

func (v *victim) must(err error) {
	v.t.Helper()
	if err != nil {
		v.t.Fatal(err)
	}
}

func (v *victim) expand(text string) string {
	return strings.NewReplacer("$address", v.address, "$name", v.name).Replace(text)
}

// run runs a command at the first node, with the password on its standard input.
func (v *victim) run(line string) []byte {
	v.t.Helper()
	out, err := v.Nodes[0].Try(password, strings.Fields(v.expand(line))...)
	if err != nil {
		v.t.Fatalf("trivet %s: %v", v.expand(line), err)
	}
	return out
}

func (v *victim) field(out []byte, key string) string {
	var fields map[string]any
	v.must(json.Unmarshal(out, &fields))
	return fmt.Sprint(fields[key])
}

func (v *victim) asAdministrator(commands ...string) {
	conn, err := harness.Dial(v.Nodes[0].At("imap"), patience)
	v.must(err)
	defer conn.Close()
	r := harness.NewRawIMAP(v.t, conn)
	for _, command := range append([]string{`LOGIN admin@` + domain + ` "` + password + `"`}, commands...) {
		if reply := r.Command("%s", v.expand(command)); !r.Succeeded(reply) {
			v.t.Fatalf("%s: %s", command, reply)
		}
	}
}

// New logs in at the first node. It reaches every name there.
func (v *victim) newBrowser() *harness.Caller {
	jar, _ := cookiejar.New(nil) // it has no errors
	b := &harness.Caller{T: v.t, URL: "http://localhost",
		Client: http.Client{Jar: jar, Timeout: patience, Transport: v.Nodes[0].Transport()}}
	return b.Enter(v.name, password)
}

// post submits a form that must succeed, and returns the page that it leads to.
func (v *victim) post(b *harness.Caller, path string, pairs ...string) string {
	v.t.Helper()
	status, page, _ := b.Ask(path, pairs...)
	if status != http.StatusOK {
		v.t.Fatalf("%s: %d\n%s", path, status, page)
	}
	return page
}

func (v *victim) addSecondFactor(b *harness.Caller) {
	page := v.post(b, "/account/security/totp/new", "name", "phone", "current", password)
	key := regexp.MustCompile(`id="totp-secret">([^<]*)`).FindStringSubmatch(page)[1]
	v.post(b, "/account/security/totp", "code", harness.TOTPCode(v.t, strings.ReplaceAll(key, " ", ""), 0))
}

// redirection returns where a request of the browser leads to.
func (v *victim) redirection(method, target string, form ...string) *url.URL {
	client := v.browser.Client
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	r, err := http.NewRequest(method, target, strings.NewReader(strings.Join(form, "&")))
	v.must(err)
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Accept", "text/html")
	answer, err := client.Do(r)
	v.must(err)
	answer.Body.Close()
	to := answer.Header.Get("Location") + strings.TrimPrefix(answer.Header.Get("Refresh"), "0; url=")
	if to == "" {
		v.t.Fatalf("%s %s: %s", method, target, answer.Status)
	}
	next, err := r.URL.Parse(to)
	v.must(err)
	return next
}

// useSession gets what depends on the web session: logins to the sites, and OAuth tokens.
func (v *victim) useSession() {
	for _, host := range []string{v.site(), "staging." + v.site()} {
		consent := v.redirection("GET", "http://"+host+"/.trivet/login")
		v.redirection("GET", v.redirection("POST", consent.String()).String())
	}
	issuer := "http://" + v.Nodes[0].At("http")
	added := v.run("sso client add $name http://localhost/back --mail --issuer " + issuer)
	client := oauth2.Config{ClientID: v.name, ClientSecret: v.field(added, "client_secret"),
		RedirectURL: "http://localhost/back", Scopes: []string{"openid", "mail"},
		Endpoint: oauth2.Endpoint{AuthURL: "http://localhost/oauth/authorize",
			TokenURL: issuer + "/oauth/token"}}
	back := v.redirection("GET", client.AuthCodeURL("state"))
	token, err := client.Exchange(v.t.Context(), back.Query().Get("code"))
	v.must(err)
	v.secrets[byOAuth] = token.AccessToken

	v.run("sso oauth on")
	client.ClientID, client.ClientSecret, client.RedirectURL = "_open", "", "http://localhost/"
	client.Scopes = []string{"mail", "calendars"}
	request := client.AuthCodeURL("state", oauth2.S256ChallengeOption(harness.OauthVerifier))
	account := harness.ConsentAccount.FindStringSubmatch(v.post(v.browser, strings.TrimPrefix(request, v.browser.URL)))
	back = v.redirection("POST", request, "answer=allow", "account="+account[1])
	token, err = client.Exchange(v.t.Context(), back.Query().Get("code"), oauth2.VerifierOption(harness.OauthVerifier))
	v.must(err)
	v.secrets[byOAuthDevice] = token.AccessToken
}

func (v *victim) cookies(host string) string {
	var pairs []string
	for _, cookie := range v.browser.Client.Jar.Cookies(&url.URL{Scheme: "http", Host: host}) {
		pairs = append(pairs, cookie.String())
	}
	return strings.Join(pairs, "; ")
}

// catchUp waits until every node has applied what was done so far.
func (v *victim) catchUp() {
	for _, n := range v.Nodes {
		_, err := n.Try("", "sql", "-d", v.name, "--linearizable", "-c", "SELECT 1 FROM t")
		v.must(err)
	}
}

// connect opens each kind of connection with each of its credentials, spread over some nodes.
func (v *victim) connect(nodes []*harness.Node, refused func(*liveConnection) bool) (open []*liveConnection) {
	v.useSession()
	v.catchUp()
	turn := int(v.number) // so that each kind meets each node
	for _, kind := range connectionKinds {
		for _, credential := range kind.credentials {
			turn++
			c := &liveConnection{victim: v, kind: kind, credential: credential,
				node: nodes[turn%len(nodes)]}
			if refused == nil || !refused(c) {
				c.start()
				open = append(open, c)
			}
		}
	}
	return open
}
