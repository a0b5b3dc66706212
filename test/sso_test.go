package test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-ldap/ldap/v3"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/oauth2"

	"trivet/internal/testkit/need"
)

// beside runs a server until stop, or the end of the test.
func (n peopleNode) beside(address, program string, args ...string) (stop func()) {
	cmd := exec.Command(program, args...)
	n.must(cmd.Start())
	stop = sync.OnceFunc(func() { cmd.Process.Kill(); cmd.Wait() })
	n.t.Cleanup(stop)
	n.wait(program, func() bool { return answers(address) })
	return stop
}

const ssoSlapd = `include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload ppolicy
allow bind_anon_dn
TLSCertificateFile %[1]s/cert
TLSCertificateKeyFile %[1]s/key
database mdb
suffix o=a
rootdn cn=root,o=a
rootpw "%[2]s"
directory %[1]s
overlay ppolicy
`

func TestSSOWithSlapd(t *testing.T) {
	t.Parallel()
	need.Program(t, "slapd")
	n := newPeopleNode(t, "local@a.example", "bob@b.example")
	dir, plain, secure := t.TempDir(), free(t), free(t)
	client{t, dir}.run("openssl", strings.Fields("req -x509 -newkey ed25519 -nodes -keyout key "+
		"-out cert -subj /CN=ldap -addext subjectAltName=IP:"+strings.Split(plain, ":")[0])...)
	conf := filepath.Join(dir, "conf")
	n.must(os.WriteFile(conf, fmt.Appendf(nil, ssoSlapd, dir, password), 0o600))
	stop := n.beside(plain, "slapd", "-d", "0", "-f", conf,
		"-h", "ldap://"+plain+" ldaps://"+secure)
	root, err := ldap.DialURL("ldap://" + plain)
	n.must(err)
	defer root.Close()
	n.must(root.Bind("cn=root,o=a", password))
	add := func(dn string, pairs ...string) {
		r := ldap.NewAddRequest(dn, nil)
		for i := 0; i < len(pairs); i += 2 {
			r.Attribute(pairs[i], pairs[i+1:i+2])
		}
		n.must(root.Add(r))
	}
	person := func(name, address string) {
		add("cn="+name+",o=a", "objectClass", "inetOrgPerson", "sn", name, "mail", address,
			"userPassword", "of-"+name)
	}
	add("o=a", "objectClass", "organization")
	person("Ann", "ann@a.example")
	person("Cy", "cy@a.example")
	person("Bob", "bob@b.example")
	add("cn=it,o=a", "objectClass", "groupOfNames", "member", "cn=Ann,o=a")

	n.run("database create shop")
	n.refuses("sso ldap a.example --base o=a --url ldaps://"+secure, "certificate")
	n.refuses("sso ldap a.example --base o=none --url ldap://"+plain, "No Such Object")
	n.run("sso ldap a.example --base o=a --bind-dn cn=root,o=a --bind-password-stdin --ca "+dir+
		"/cert --url ldaps://"+secure, "!"+password)
	n.has(n.imap("ann@a.example", "of-Ann"), "t1 NO")
	n.run("sso ldap a.example --create --right it=admin --right it=auditor --url ldap://" + plain +
		" --right cn=it,o=a=domain-admin --right it=database:shop:write")
	for _, c := range [][3]string{
		{"ann@a.example", "of-Ann", "OK"}, {"cy@a.example", "of-Cy", "OK"},
		{"local@a.example", password, "OK"}, {"ann@a.example", "of-Cy", "NO"},
		{"ann@a.example", "", "NO"}, {"a*@a.example", "of-Ann", "NO"},
		{"bob@b.example", "of-Bob", "NO"}} {
		n.has(n.imap(c[0], c[1]), "t1 "+c[2])
	}
	n.run("settings export", "administrators = ['ann@a.example']", "'ann@a.example' = 'write'")
	n.run("archive list", "ann@", "!cy@")
	n.run("account rename ann@a.example jo@a.example")
	v := n.visitor("")
	n.has(v.post("/login", "next=/admin/sso&address=jo@a.example&password=of-Ann"), "200 OK",
		"it=auditor", "!"+password)

	// A lock by ppolicy disables the account until it is lifted. Groups may be nested.
	lock := func(times ...string) {
		r := ldap.NewModifyRequest("cn=Cy,o=a", nil)
		r.Replace("pwdAccountLockedTime", times)
		n.must(root.Modify(r))
	}
	lock("000001010000Z")
	n.run("sso sync", `"disabled":["cy@a.example"]`)
	lock()
	add("cn=desk,o=a", "objectClass", "groupOfNames", "member", "cn=Cy,o=a")
	nest := ldap.NewModifyRequest("cn=it,o=a", nil)
	nest.Add("member", []string{"cn=desk,o=a"})
	n.must(root.Modify(nest))
	n.run("sso sync", `"enabled":["cy@a.example"]`)
	n.run("archive list", "!cy@")
	n.run("sso ldap a.example --nested-groups")
	n.run("sso sync")
	n.run("archive list", "cy@")

	// Who is given a former address there does not get the account that had it.
	n.run("account add di@a.example")
	n.run("account rename di@a.example diana@a.example")
	person("Di", "di@a.example")
	n.has(n.imap("di@a.example", "of-Di"), "t1 NO")

	// A leaver is disabled, and a namesake does not get the account.
	n.must(root.Del(ldap.NewDelRequest("cn=it,o=a", nil)))
	n.must(root.Del(ldap.NewDelRequest("cn=Cy,o=a", nil)))
	person("Cy", "cy@a.example")
	n.has(n.imap("cy@a.example", "of-Cy"), "t1 NO")
	n.run("sso sync", `"checked":2`)
	n.run("account show cy@a.example", `"disabled":true`)
	n.run("settings export", "!administrators = ['jo", "!'write'")
	n.has(v.get("/admin/sso"), "403 ")
	n.run("sso unlink cy@a.example")
	n.run("account disable cy@a.example --undo")
	n.has(n.imap("cy@a.example", "of-Cy"), "t1 OK")
	n.run("sso ldap a.example --filter (title={user})")
	n.refuses("sso sync", "nobody is disabled")

	stop()
	n.has(n.imap("jo@a.example", "of-Ann"), "UNAVAILABLE")
	n.has(n.imap("local@a.example", password), "t1 OK")
}

// bearer checks whether a token opens IMAP, by curl's OAUTHBEARER.
func (n peopleNode) bearer(user, token string, opens bool) {
	n.t.Helper()
	out, err := exec.Command("curl", "-sSv", "--noproxy", "*",
		"--login-options", "AUTH=OAUTHBEARER",
		"-u", user+":", "--oauth2-bearer", token, "imap://"+n.at("imap")).CombinedOutput()
	if opens != (err == nil) || !opens && !strings.Contains(string(out), "AUTHENTICATIONFAILED") {
		n.t.Errorf("%s, want %t: %v\n%s\n%s", user, opens, err, out, n.tail())
	}
}

func (n peopleNode) browser(t *testing.T) *browser {
	b := newBrowser(t, n.node)
	b.url = n.url("")
	return b
}

func TestSSOWithOpenIDProvider(t *testing.T) {
	t.Parallel()
	modules := npmPackage(t, "oidc-provider@8.8.1")
	n, at := newPeopleNode(t, "local@a.example", "bob@b.example"), port(free(t))
	n.beside("127.0.0.1:"+at, "node", "testdata/oidc_provider.mjs", modules, at,
		n.url("/login/sso/a.example"))
	issuer, admin := "http://localhost:"+at, n.visitor("admin@"+domain)
	form := "do=sso-oidc&domain=a.example&client_id=trivet&client_secret=shared&create=1" +
		"&right=it%3Ddomain-admin&issuer=" + issuer
	n.has(admin.post("/admin/sso", form+"/wrong"), "400 ", `value="`+issuer+"/wrong", `!"shared"`)
	n.has(admin.post("/admin/sso", form), "Saved:")

	b := n.browser(t)
	b.open("/account")
	b.do("begin", chromedp.Click(`a[href^="/login/sso"]`))
	b.until(`!!document.querySelector("[name=who]")`)
	b.do("log in", chromedp.SetValue("[name=who]", "u1 ann@a.example it"), chromedp.Click("button"))
	b.until(`location.pathname == "/account" && document.readyState == "complete"`)
	n.run("account show ann@a.example", "Person u1")
	n.run("domain administrator a.example", "ann@a.example")
	appPassword := func(name, want string) {
		b.open("/account")
		const form = `[action="/account/app-passwords"] `
		b.do("add", chromedp.SetValue(form+"[name=name]", name), chromedp.Click(form+"button"))
		b.until(want)
	}
	appPassword("phone", `/\w{5}-\w{5}-\w{5}-\w{5}/.test(document.body.innerText)`)
	n.has(admin.post("/account/app-passwords", "name=phone"), "403 ")
	admin.get("/login/sso")
	n.has(admin.get("/login/sso/a.example?here&state=other&code=x"), "403 ", "another browser")

	mint := func(query string) string {
		return strings.Fields(admin.read(admin.client.Get(issuer + "/mint?" + query)))[2]
	}
	token := mint("client=trivet&who=u1+ann@a.example")
	signed := mint("client=trivet&jwt&who=u1+ann@a.example")
	foreign := mint("client=other&jwt&who=u1+ann@a.example")
	n.bearer("ann@a.example", token, true)
	n.bearer("ann@a.example", signed, true)
	n.bearer("cy@a.example", mint("client=trivet&who=u2+cy@a.example"), true)
	n.bearer("ann@a.example", signed[:len(signed)-8]+"AAAAAAAA", false)
	n.bearer("ann@a.example", foreign, false)
	n.bearer("ann@a.example", mint("client=other&who=u1+ann@a.example"), false)
	n.bearer("ann@a.example", mint("client=trivet&who=namesake+ann@a.example"), false)
	n.bearer("local@a.example", token, false)
	n.bearer("local@a.example", mint("client=trivet&who=unverified+local@a.example"), false)
	n.bearer("new@a.example", mint("client=trivet&who=u3+bob@b.example"), false)
	n.run("sso oidc a.example --audience other")
	n.bearer("ann@a.example", foreign, true)
	for mechanism, first := range map[string]string{
		"XOAUTH2": "user=ann@a.example", "OAUTHBEARER": "n,,",
	} {
		sasl := base64.StdEncoding.EncodeToString(
			[]byte(first + "\x01auth=Bearer " + signed + "\x01\x01"))
		c, err := dialSMTP(n.at("submission"))
		n.must(err)
		n.must(c.cmd(235, "AUTH %s %s", mechanism, sasl))
		c.close()
		r := n.connect()
		n.has(string(r.command("AUTHENTICATE %s %s", mechanism, sasl)), "t1 OK")
		r.Close()
	}
	n.bearer("ann@a.example", strings.Repeat("x", 6000), false) // refused, but not for its length

	// A second factor is asked for after the provider, and keeps its tokens out.
	b.open("/account/security")
	b.turn("enrol", chromedp.Click("form[action$='totp/new'] button"))
	key := strings.ReplaceAll(b.says("#totp-secret"), " ", "")
	enter := func(step int) {
		b.until(`!!document.querySelector("[name=code]") && document.readyState == "complete"`)
		b.turn("code", chromedp.SetValue("[name=code]", code(t, key, step)),
			chromedp.Click("main button.primary"))
	}
	enter(0)
	n.bearer("ann@a.example", signed, false)
	n.run("account session end ann@a.example")
	b.open("/account")
	b.do("again", chromedp.Click(`a[href^="/login/sso"]`))
	enter(1)

	n.run("sso oauth on --issuer " + n.url(""))
	n.bearer("local@a.example", mint("client=trivet&who=u4+local@a.example"), true)
	app := n.oauthApp("local@a.example", "_open")
	_, refresh := app.logIn("mail", "")

	n.later(11 * time.Minute)
	appPassword("tablet", `document.body.innerText.includes("log in again")`)

	// The device of a linked account does not outlast the provider's word for long.
	n.has(app.refresh(refresh), "200 OK")
	n.later(31 * 24 * time.Hour)
	n.has(app.refresh(refresh), "invalid_grant")
}

func TestSSOAsProvider(t *testing.T) {
	t.Parallel()
	n, ctx := newPeopleNode(t, "ann@a.example"), t.Context()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "<html>back ", r.FormValue("state"), " ", r.FormValue("error"),
			" code=", r.FormValue("code"))
	}))
	defer site.Close()
	added := n.run("sso client add wiki " + site.URL + " --mail --issuer " + n.url(""))
	n.run("sso client add app " + site.URL + " --public")
	provider, err := oidc.NewProvider(ctx, n.url(""))
	n.must(err)
	wiki := oauth2.Config{ClientID: "wiki", ClientSecret: n.value(added, "client_secret"),
		Endpoint: provider.Endpoint(), RedirectURL: site.URL, Scopes: []string{"openid", "email"}}
	verifier := oauth2.GenerateVerifier()
	pkce, proof := oauth2.S256ChallengeOption(verifier), oauth2.VerifierOption(verifier)
	code := func(page string) string { return regexp.MustCompile(`\w*$`).FindString(page) }

	b := n.browser(t)
	b.open(strings.TrimPrefix(wiki.AuthCodeURL("s1", pkce, oidc.Nonce("once")), b.url))
	b.logIn("ann@a.example", password)
	b.until(`document.body.innerText.includes("back s1")`)
	page, err := chromedp.Run(b.ctx, chromedp.Text("body"))
	n.must(err)
	token, err := wiki.Exchange(ctx, code(page), proof)
	n.must(err)
	raw := token.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: "wiki"}).Verify(ctx, raw)
	n.must(err)
	n.run("account rename ann@a.example jo@a.example")
	info, err := provider.UserInfo(ctx,
		wiki.TokenSource(ctx, &oauth2.Token{RefreshToken: token.RefreshToken}))
	n.must(err)
	if id.Nonce != "once" || info.Subject != id.Subject || info.Email != "jo@a.example" {
		t.Errorf("%+v after %+v", info, id)
	}

	v := n.visitor("jo@a.example")
	ask := func(c oauth2.Config, options ...oauth2.AuthCodeOption) string {
		return v.read(v.client.Get(c.AuthCodeURL("s", options...)))
	}
	refused := func(why string, c oauth2.Config, code string, options ...oauth2.AuthCodeOption) {
		t.Helper()
		_, err := c.Exchange(ctx, code, options...)
		n.has(fmt.Sprint(err), why)
	}
	app, thief, withMail := wiki, wiki, oauth2.SetAuthURLParam("scope", "openid mail")
	app.ClientID, app.ClientSecret, thief.ClientSecret = "app", "", "guess"
	refused("invalid_grant", wiki, code(page), proof)
	refused("invalid_grant", wiki, code(ask(wiki, pkce)))
	refused("invalid_grant", app, code(ask(wiki, pkce)), proof)
	refused("invalid_client", thief, code(ask(wiki)))
	n.has(ask(app), "invalid_request")
	n.has(ask(app, pkce, withMail), "invalid_scope")
	n.has(ask(wiki, oauth2.SetAuthURLParam("redirect_uri", site.URL+"/x")),
		"400 ", "not registered")
	n.has(v.bearing(raw, "/oauth/userinfo", ""), "401 ")
	n.has(v.bearing(token.RefreshToken, "/oauth/userinfo", ""), "401 ")

	// The script of a site is a public client.
	exchange := url.Values{"grant_type": {"authorization_code"}, "client_id": {"app"},
		"code": {code(ask(app, pkce))}, "code_verifier": {verifier}, "redirect_uri": {site.URL}}
	b.do("exchange", chromedp.Evaluate[chromedp.Void](fmt.Sprintf(
		`void fetch(%q, {method: "POST", body: new URLSearchParams(%q)}).then(r => r.json())
		.then(t => fetch(%q, {headers: {Authorization: "Bearer " + t.access_token}}))
		.then(r => r.text(), String).then(text => document.body.innerText = text)`,
		n.url("/oauth/token"), exchange.Encode(), n.url("/oauth/userinfo"))))
	b.text("jo@a.example")

	n.run("group add it@a.example jo@a.example")
	n.run("group add all@a.example it@a.example")
	n.run("group add others@a.example admin@" + domain)
	member, err := wiki.Exchange(ctx,
		code(ask(wiki, oauth2.SetAuthURLParam("scope", "openid groups"))))
	n.must(err)
	n.has(v.bearing(member.AccessToken, "/oauth/userinfo", ""),
		`"groups":["all@a.example","it@a.example"]`)
	n.has(v.bearing(token.AccessToken, "/oauth/userinfo", ""), "!groups")

	n.bearer("jo@a.example", token.AccessToken, false)
	mail, err := wiki.Exchange(ctx, code(ask(wiki, withMail)))
	n.must(err)
	n.bearer("jo@a.example", mail.AccessToken, true)
	v.post("/logout", "")
	n.bearer("jo@a.example", mail.AccessToken, false)
	n.has(ask(wiki, oauth2.SetAuthURLParam("prompt", "none")), "login_required")
	n.has(v.bearing(token.AccessToken, "/oauth/userinfo", ""), "200 OK")
	n.later(61 * time.Minute)
	n.has(v.bearing(token.AccessToken, "/oauth/userinfo", ""), "401 ")
}

func TestSSOKeyRotation(t *testing.T) {
	t.Parallel()
	n, ctx := newPeopleNode(t, "ann@a.example"), t.Context()
	n.refuses("sso rotate", "client add")
	added := n.run("sso client add wiki " + n.url("/account") + " --issuer " + n.url(""))
	provider, err := oidc.NewProvider(ctx, n.url(""))
	n.must(err)
	wiki := oauth2.Config{ClientID: "wiki", ClientSecret: n.value(added, "client_secret"),
		Endpoint: provider.Endpoint(), RedirectURL: n.url("/account"), Scopes: []string{"openid"}}
	v := n.visitor("ann@a.example")
	logIn := func() *oauth2.Token {
		back, err := v.client.Get(wiki.AuthCodeURL("s"))
		v.read(back, err)
		token, err := wiki.Exchange(ctx, back.Request.URL.Query().Get("code"))
		n.must(err)
		_, err = provider.Verifier(&oidc.Config{ClientID: "wiki"}).
			Verify(ctx, token.Extra("id_token").(string))
		n.must(err)
		return token
	}
	counts := func(token *oauth2.Token, want bool) {
		t.Helper()
		_, access := provider.UserInfo(ctx, oauth2.StaticTokenSource(token))
		_, refresh := wiki.TokenSource(ctx, &oauth2.Token{RefreshToken: token.RefreshToken}).Token()
		if want != (access == nil) || want != (refresh == nil) {
			t.Errorf("want %t: %v, %v", want, access, refresh)
		}
	}
	early, first := logIn(), n.value(v.get("/oauth/keys"), "kid")
	second := n.value(n.run("sso rotate"), "key_id")
	n.has(v.get("/oauth/keys"), first, second, `!"d":`)
	counts(early, true)
	late := logIn()
	third := n.value(n.run("sso rotate --revoke"), "key_id")
	n.has(v.get("/oauth/keys"), "!"+first, "!"+second, third)
	counts(early, false)
	counts(late, false)
	counts(logIn(), true)
	fourth := n.value(n.run("sso rotate"), "key_id")
	n.later(31 * 24 * time.Hour)
	n.has(v.get("/oauth/keys"), "!"+third, fourth)
	n.has(n.visitor("admin@"+domain).post("/admin/sso", "do=sso-rotate&revoke=1"), "was replaced")
	n.has(v.get("/oauth/keys"), "!"+fourth)
}

const ssoDex = `issuer: http://%[1]s/dex
web: {http: "%[1]s"}
storage: {type: memory}
oauth2: {skipApprovalScreen: true, passwordConnector: local}
staticClients:
- {id: trivet, name: Trivet, secret: %[2]q, redirectURIs: [%[3]q]}
- {id: phone, name: Phone, secret: %[2]q}
enablePasswordDB: true
staticPasswords:
- {userID: u1, email: ann@a.example, username: Ann Dex, hash: %[4]q, groups: [it]}
- {userID: u2, email: bob@b.example, username: Bob, hash: %[4]q}
`

func TestSSOWithDex(t *testing.T) {
	t.Parallel()
	need.Variable(t, "TRIVET_DEX", "make dex DEX=FILE")
	n, at, conf := newPeopleNode(t, "bob@b.example"), free(t), filepath.Join(t.TempDir(), "conf")
	hash, err := bcrypt.GenerateFromPassword([]byte("at-dex"), bcrypt.DefaultCost)
	n.must(err)
	n.must(os.WriteFile(conf,
		fmt.Appendf(nil, ssoDex, at, password, n.url("/login/sso/a.example"), hash), 0o600))
	stop := n.beside(at, os.Getenv("TRIVET_DEX"), "serve", conf)
	n.run("sso oidc a.example --client-id trivet --client-secret-stdin --create --scope groups " +
		"--right it=domain-admin --issuer http://" + at + "/dex")

	logIn := func(user string) string {
		v := n.visitor("")
		onward := func(r *http.Response, err error) (*http.Response, error) {
			v.read(r, err)
			next, err := r.Request.URL.Parse(strings.TrimPrefix(r.Header.Get("Refresh"), "0; url="))
			n.must(err)
			return v.client.Get(next.String())
		}
		form, err := onward(v.client.Get(n.url("/login/sso?next=/admin/accounts")))
		v.read(form, err)
		return v.read(onward(v.client.PostForm(form.Request.URL.String(),
			url.Values{"login": {user}, "password": {"at-dex"}})))
	}
	n.has(logIn("ann@a.example"), "200 OK", "ann@a.example", "!bob@")
	n.run("account show ann@a.example", "Ann Dex")
	n.has(logIn("bob@b.example"), "403 ")
	n.run("account rename ann@a.example jo@a.example")
	n.has(logIn("ann@a.example"), "200 OK", "jo@a.example")

	token := func(client string) string {
		c := oauth2.Config{ClientID: client, ClientSecret: password, Scopes: []string{"openid"},
			Endpoint: oauth2.Endpoint{TokenURL: "http://" + at + "/dex/token"}}
		token, err := c.PasswordCredentialsToken(t.Context(), "ann@a.example", "at-dex")
		n.must(err)
		return token.AccessToken
	}
	n.bearer("jo@a.example", token("trivet"), true)
	n.bearer("jo@a.example", token("phone"), false)
	n.bearer("jo@a.example", "opaque", false)
	n.run("sso oidc a.example --audience phone")
	n.bearer("ann@a.example", token("phone"), true)
	stop()
	n.beside(at, os.Getenv("TRIVET_DEX"), "serve", conf) // with another key
	n.bearer("jo@a.example", token("phone"), true)
}
