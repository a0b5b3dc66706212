package web

import (
	"encoding/base64"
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
	"time"

	"github.com/chromedp/chromedp"
	"github.com/coreos/go-oidc/v3/oidc"
	"github.com/go-ldap/ldap/v3"
	"golang.org/x/crypto/bcrypt"
	"golang.org/x/oauth2"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/browser"
	"trivet/test/internal/harness"
)

// beside runs a server until stop, or the end of the test.
func beside(n harness.Office, address, program string, args ...string) (stop func()) {
	cmd := need.Command(n.T, program, args...)
	n.Must(cmd.Start())
	stop = sync.OnceFunc(func() { cmd.Process.Kill(); cmd.Wait() })
	n.T.Cleanup(stop)
	n.Wait(program, func() bool { return harness.Answers(address) })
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
	n := harness.NewOffice(t, "local@a.example", "bob@b.example")
	dir, plain, secure := t.TempDir(), freeport.Addr(t), freeport.Addr(t)
	harness.Client{T: t, Home: dir}.Run("openssl", strings.Fields("req -x509 -newkey ed25519 -nodes -keyout key "+
		"-out cert -subj /CN=ldap -addext subjectAltName=IP:"+strings.Split(plain, ":")[0])...)
	conf := filepath.Join(dir, "conf")
	n.Must(os.WriteFile(conf, fmt.Appendf(nil, ssoSlapd, dir, password), 0o600))
	stop := beside(n, plain, "slapd", "-d", "0", "-f", conf,
		"-h", "ldap://"+plain+" ldaps://"+secure)
	root, err := ldap.DialURL("ldap://" + plain)
	n.Must(err)
	defer root.Close()
	n.Must(root.Bind("cn=root,o=a", password))
	add := func(dn string, pairs ...string) {
		r := ldap.NewAddRequest(dn, nil)
		for i := 0; i < len(pairs); i += 2 {
			r.Attribute(pairs[i], pairs[i+1:i+2])
		}
		n.Must(root.Add(r))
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

	n.Run("database add shop")
	n.Refuses("sso ldap a.example --base o=a --url ldaps://"+secure, "certificate")
	n.Refuses("sso ldap a.example --base o=none --url ldap://"+plain, "No Such Object")
	n.Run("sso ldap a.example --base o=a --bind-dn cn=root,o=a --bind-password-stdin --ca "+dir+
		"/cert --url ldaps://"+secure, "!"+password)
	n.Has(n.IMAP("ann@a.example", "of-Ann"), "t1 NO")
	n.Run("sso ldap a.example --create --right it=admin --right it=auditor --url ldap://" + plain +
		" --right cn=it,o=a=domain-admin --right it=database:shop:write")
	for _, c := range [][3]string{
		{"ann@a.example", "of-Ann", "OK"}, {"cy@a.example", "of-Cy", "OK"},
		{"local@a.example", password, "OK"}, {"ann@a.example", "of-Cy", "NO"},
		{"ann@a.example", "", "NO"}, {"a*@a.example", "of-Ann", "NO"},
		{"bob@b.example", "of-Bob", "NO"}} {
		n.Has(n.IMAP(c[0], c[1]), "t1 "+c[2])
	}
	n.Run("settings export", "administrators = ['ann@a.example']", "'ann@a.example' = 'write'")
	n.Run("archive list", "ann@", "!cy@")
	n.Run("account rename ann@a.example jo@a.example")
	v := n.Visitor("")
	n.Has(v.Post("/login", "next=/admin/sso&address=jo@a.example&password=of-Ann"), "200 OK",
		"it=auditor", "!"+password)

	// A lock by ppolicy disables the account until it is lifted. Groups may be nested.
	lock := func(times ...string) {
		r := ldap.NewModifyRequest("cn=Cy,o=a", nil)
		r.Replace("pwdAccountLockedTime", times)
		n.Must(root.Modify(r))
	}
	lock("000001010000Z")
	n.Run("sso sync", `"disabled":["cy@a.example"]`)
	lock()
	add("cn=desk,o=a", "objectClass", "groupOfNames", "member", "cn=Cy,o=a")
	nest := ldap.NewModifyRequest("cn=it,o=a", nil)
	nest.Add("member", []string{"cn=desk,o=a"})
	n.Must(root.Modify(nest))
	n.Run("sso sync", `"enabled":["cy@a.example"]`)
	n.Run("archive list", "!cy@")
	n.Run("sso ldap a.example --nested-groups")
	n.Run("sso sync")
	n.Run("archive list", "cy@")

	// Who is given a former address there does not get the account that had it.
	n.Run("account add di@a.example")
	n.Run("account rename di@a.example diana@a.example")
	person("Di", "di@a.example")
	n.Has(n.IMAP("di@a.example", "of-Di"), "t1 NO")

	// A leaver is disabled, and a namesake does not get the account.
	n.Must(root.Del(ldap.NewDelRequest("cn=it,o=a", nil)))
	n.Must(root.Del(ldap.NewDelRequest("cn=Cy,o=a", nil)))
	person("Cy", "cy@a.example")
	n.Has(n.IMAP("cy@a.example", "of-Cy"), "t1 NO")
	n.Run("sso sync", `"checked":2`)
	n.Run("account show cy@a.example", `"disabled":true`)
	n.Run("settings export", "!administrators = ['jo", "!'write'")
	n.Has(v.Get("/admin/sso"), "403 ")
	n.Run("sso unlink cy@a.example")
	n.Run("account disable cy@a.example --undo")
	n.Has(n.IMAP("cy@a.example", "of-Cy"), "t1 OK")
	n.Run("sso ldap a.example --filter (title={user})")
	n.Refuses("sso sync", "nobody is disabled")

	stop()
	n.Has(n.IMAP("jo@a.example", "of-Ann"), "UNAVAILABLE")
	n.Has(n.IMAP("local@a.example", password), "t1 OK")
}

// bearer checks whether a token opens IMAP, by curl's OAUTHBEARER.
func bearer(n harness.Office, user, token string, opens bool) {
	n.T.Helper()
	out, err := need.Command(n.T, "curl", "-sSv", "--noproxy", "*",
		"--login-options", "AUTH=OAUTHBEARER",
		"-u", user+":", "--oauth2-bearer", token, "imap://"+n.At("imap")).CombinedOutput()
	if opens != (err == nil) || !opens && !strings.Contains(string(out), "AUTHENTICATIONFAILED") {
		n.T.Errorf("%s, want %t: %v\n%s\n%s", user, opens, err, out, n.Tail())
	}
}

func browserOn(n harness.Office, t *testing.T) *browser.Browser {
	b := browser.New(t, n.Node)
	b.URL = n.URL("")
	return b
}

func TestSSOWithOpenIDProvider(t *testing.T) {
	t.Parallel()
	modules := harness.NPMPackage(t, "oidc-provider@8.8.1")
	n, at := harness.NewOffice(t, "local@a.example", "bob@b.example"), harness.Port(freeport.Addr(t))
	beside(n, "127.0.0.1:"+at, "node", "testdata/oidc_provider.mjs", modules, at,
		n.URL("/login/sso/a.example"))
	issuer, admin := "http://localhost:"+at, n.Visitor("admin@"+domain)
	form := "do=sso-oidc&domain=a.example&client_id=trivet&client_secret=shared&create=1" +
		"&right=it%3Ddomain-admin&issuer=" + issuer
	n.Has(admin.Post("/admin/sso", form+"/wrong"), "400 ", `value="`+issuer+"/wrong", `!"shared"`)
	n.Has(admin.Post("/admin/sso", form), "Saved:")

	b := browserOn(n, t)
	b.Open("/account")
	b.Do("begin", browser.Click(`a[href^="/login/sso"]`))
	b.Until(`!!document.querySelector("[name=who]")`)
	b.Do("log in", chromedp.SetValue("[name=who]", "u1 ann@a.example it"), browser.Click("button"))
	b.Until(`location.pathname == "/account" && document.readyState == "complete"`)
	n.Run("account show ann@a.example", "Person u1")
	n.Run("domain administrator a.example", "ann@a.example")
	appPassword := func(name, want string) {
		b.Open("/account")
		const form = `[action="/account/app-passwords"] `
		b.Unfold(form)
		b.Do("add", chromedp.SetValue(form+"[name=name]", name), browser.Click(form+"button"))
		b.Until(want)
	}
	appPassword("phone", `/\w{5}-\w{5}-\w{5}-\w{5}/.test(document.body.innerText)`)
	n.Has(admin.Post("/account/app-passwords", "name=phone"), "403 ")
	admin.Get("/login/sso")
	n.Has(admin.Get("/login/sso/a.example?here&state=other&code=x"), "403 ", "another browser")

	mint := func(query string) string {
		return strings.Fields(admin.Read(admin.Client.Get(issuer + "/mint?" + query)))[2]
	}
	token := mint("client=trivet&who=u1+ann@a.example")
	signed := mint("client=trivet&jwt&who=u1+ann@a.example")
	foreign := mint("client=other&jwt&who=u1+ann@a.example")
	bearer(n, "ann@a.example", token, true)
	bearer(n, "ann@a.example", signed, true)
	bearer(n, "cy@a.example", mint("client=trivet&who=u2+cy@a.example"), true)
	bearer(n, "ann@a.example", signed[:len(signed)-8]+"AAAAAAAA", false)
	bearer(n, "ann@a.example", foreign, false)
	bearer(n, "ann@a.example", mint("client=other&who=u1+ann@a.example"), false)
	bearer(n, "ann@a.example", mint("client=trivet&who=namesake+ann@a.example"), false)
	bearer(n, "local@a.example", token, false)
	bearer(n, "local@a.example", mint("client=trivet&who=unverified+local@a.example"), false)
	bearer(n, "new@a.example", mint("client=trivet&who=u3+bob@b.example"), false)
	n.Run("sso oidc a.example --audience other")
	bearer(n, "ann@a.example", foreign, true)
	for mechanism, first := range map[string]string{
		"XOAUTH2": "user=ann@a.example", "OAUTHBEARER": "n,,",
	} {
		sasl := base64.StdEncoding.EncodeToString(
			[]byte(first + "\x01auth=Bearer " + signed + "\x01\x01"))
		c, err := harness.DialSMTP(n.At("submission"))
		n.Must(err)
		n.Must(c.Cmd(235, "AUTH %s %s", mechanism, sasl))
		c.Close()
		r := n.Connect()
		n.Has(string(r.Command("AUTHENTICATE %s %s", mechanism, sasl)), "t1 OK")
		r.Close()
	}
	bearer(n, "ann@a.example", strings.Repeat("x", 6000), false) // refused, but not for its length

	// A second factor is asked for after the provider, and keeps its tokens out.
	b.Open("/account/security")
	b.Turn("enrol", browser.Click("form[action$='totp/new'] button"))
	key := strings.ReplaceAll(b.TextOf("#totp-secret"), " ", "")
	enter := func(step int) {
		b.Until(`!!document.querySelector("[name=code]") && document.readyState == "complete"`)
		b.Turn("code", chromedp.SetValue("[name=code]", harness.TOTPCode(t, key, step)),
			browser.Click("main button.primary"))
	}
	enter(0)
	bearer(n, "ann@a.example", signed, false)
	n.Run("account session remove ann@a.example")
	b.Open("/account")
	b.Do("again", browser.Click(`a[href^="/login/sso"]`))
	enter(1)

	n.Run("sso oauth on --issuer " + n.URL(""))
	bearer(n, "local@a.example", mint("client=trivet&who=u4+local@a.example"), true)
	app := n.OAuthApp("local@a.example", "_open")
	_, refresh := app.LogIn("mail", "")

	n.Later(11 * time.Minute)
	appPassword("tablet", `document.body.innerText.includes("log in again")`)

	// The device of a linked account does not outlast the provider's word for long.
	n.Has(app.Refresh(refresh), "200 OK")
	setClock := n.WithClock()
	setClock("17520h")
	n.Has(app.Refresh(refresh), "invalid_grant")
	setClock("-17520h") // a doubtful clock has not revoked it
	n.Has(app.Refresh(refresh), "200 OK")
	setClock("744h")
	n.Run("clock confirm")
	n.Has(app.Refresh(refresh), "invalid_grant")
}

func TestSSOAsProvider(t *testing.T) {
	t.Parallel()
	n, ctx := harness.NewOffice(t, "ann@a.example"), t.Context()
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, "<html>back ", r.FormValue("state"), " ", r.FormValue("error"),
			" code=", r.FormValue("code"))
	}))
	defer site.Close()
	added := n.Run("sso client add wiki " + site.URL + " --mail --issuer " + n.URL(""))
	n.Run("sso client add app " + site.URL + " --public")
	provider, err := oidc.NewProvider(ctx, n.URL(""))
	n.Must(err)
	wiki := oauth2.Config{ClientID: "wiki", ClientSecret: n.Value(added, "client_secret"),
		Endpoint: provider.Endpoint(), RedirectURL: site.URL, Scopes: []string{"openid", "email"}}
	verifier := oauth2.GenerateVerifier()
	pkce, proof := oauth2.S256ChallengeOption(verifier), oauth2.VerifierOption(verifier)
	code := func(page string) string { return regexp.MustCompile(`\w*$`).FindString(page) }

	b := browserOn(n, t)
	b.Open(strings.TrimPrefix(wiki.AuthCodeURL("s1", pkce, oidc.Nonce("once")), b.URL))
	b.LogIn("ann@a.example", password)
	b.Until(`document.body.innerText.includes("back s1")`)
	page := b.TextOf("body")
	token, err := wiki.Exchange(ctx, code(page), proof)
	n.Must(err)
	raw := token.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: "wiki"}).Verify(ctx, raw)
	n.Must(err)
	n.Run("account rename ann@a.example jo@a.example")
	info, err := provider.UserInfo(ctx,
		wiki.TokenSource(ctx, &oauth2.Token{RefreshToken: token.RefreshToken}))
	n.Must(err)
	if id.Nonce != "once" || info.Subject != id.Subject || info.Email != "jo@a.example" {
		t.Errorf("%+v after %+v", info, id)
	}

	v := n.Visitor("jo@a.example")
	ask := func(c oauth2.Config, options ...oauth2.AuthCodeOption) string {
		return v.Read(v.Client.Get(c.AuthCodeURL("s", options...)))
	}
	refused := func(why string, c oauth2.Config, code string, options ...oauth2.AuthCodeOption) {
		t.Helper()
		_, err := c.Exchange(ctx, code, options...)
		n.Has(fmt.Sprint(err), why)
	}
	app, thief, withMail := wiki, wiki, oauth2.SetAuthURLParam("scope", "openid mail")
	app.ClientID, app.ClientSecret, thief.ClientSecret = "app", "", "guess"
	refused("invalid_grant", wiki, code(page), proof)
	refused("invalid_grant", wiki, code(ask(wiki, pkce)))
	refused("invalid_grant", app, code(ask(wiki, pkce)), proof)
	refused("invalid_client", thief, code(ask(wiki)))
	n.Has(ask(app), "invalid_request")
	n.Has(ask(app, pkce, withMail), "invalid_scope")
	n.Has(ask(wiki, oauth2.SetAuthURLParam("redirect_uri", site.URL+"/x")),
		"400 ", "not registered")
	n.Has(v.Bearing(raw, "/oauth/userinfo", ""), "401 ")
	n.Has(v.Bearing(token.RefreshToken, "/oauth/userinfo", ""), "401 ")

	// The script of a site is a public client.
	exchange := url.Values{"grant_type": {"authorization_code"}, "client_id": {"app"},
		"code": {code(ask(app, pkce))}, "code_verifier": {verifier}, "redirect_uri": {site.URL}}
	b.Do("exchange", chromedp.Evaluate[chromedp.Void](fmt.Sprintf(
		`void fetch(%q, {method: "POST", body: new URLSearchParams(%q)}).then(r => r.json())
		.then(t => fetch(%q, {headers: {Authorization: "Bearer " + t.access_token}}))
		.then(r => r.text(), String).then(text => document.body.innerText = text)`,
		n.URL("/oauth/token"), exchange.Encode(), n.URL("/oauth/userinfo"))))
	b.Text("jo@a.example")

	n.Run("group add it@a.example jo@a.example")
	n.Run("group add all@a.example it@a.example")
	n.Run("group add others@a.example admin@" + domain)
	member, err := wiki.Exchange(ctx,
		code(ask(wiki, oauth2.SetAuthURLParam("scope", "openid groups"))))
	n.Must(err)
	n.Has(v.Bearing(member.AccessToken, "/oauth/userinfo", ""),
		`"groups":["all@a.example","it@a.example"]`)
	n.Has(v.Bearing(token.AccessToken, "/oauth/userinfo", ""), "!groups")

	bearer(n, "jo@a.example", token.AccessToken, false)
	mail, err := wiki.Exchange(ctx, code(ask(wiki, withMail)))
	n.Must(err)
	bearer(n, "jo@a.example", mail.AccessToken, true)
	v.Post("/logout", "")
	bearer(n, "jo@a.example", mail.AccessToken, false)
	n.Has(ask(wiki, oauth2.SetAuthURLParam("prompt", "none")), "login_required")
	n.Has(v.Bearing(token.AccessToken, "/oauth/userinfo", ""), "200 OK")
	n.Later(61 * time.Minute)
	n.Has(v.Bearing(token.AccessToken, "/oauth/userinfo", ""), "401 ")
}

func TestSSOKeyRotation(t *testing.T) {
	t.Parallel()
	n, ctx := harness.NewOffice(t, "ann@a.example"), t.Context()
	n.Refuses("sso rotate", "client add")
	added := n.Run("sso client add wiki " + n.URL("/account") + " --issuer " + n.URL(""))
	provider, err := oidc.NewProvider(ctx, n.URL(""))
	n.Must(err)
	wiki := oauth2.Config{ClientID: "wiki", ClientSecret: n.Value(added, "client_secret"),
		Endpoint: provider.Endpoint(), RedirectURL: n.URL("/account"), Scopes: []string{"openid"}}
	v := n.Visitor("ann@a.example")
	logIn := func() *oauth2.Token {
		back, err := v.Client.Get(wiki.AuthCodeURL("s"))
		v.Read(back, err)
		token, err := wiki.Exchange(ctx, back.Request.URL.Query().Get("code"))
		n.Must(err)
		_, err = provider.Verifier(&oidc.Config{ClientID: "wiki"}).
			Verify(ctx, token.Extra("id_token").(string))
		n.Must(err)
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
	early, first := logIn(), n.Value(v.Get("/oauth/keys"), "kid")
	second := n.Value(n.Run("sso rotate"), "key_id")
	n.Has(v.Get("/oauth/keys"), first, second, `!"d":`)
	counts(early, true)
	late := logIn()
	third := n.Value(n.Run("sso rotate --revoke"), "key_id")
	n.Has(v.Get("/oauth/keys"), "!"+first, "!"+second, third)
	counts(early, false)
	counts(late, false)
	counts(logIn(), true)
	fourth := n.Value(n.Run("sso rotate"), "key_id")
	n.Later(31 * 24 * time.Hour)
	n.Has(v.Get("/oauth/keys"), "!"+third, fourth)
	n.Has(n.Visitor("admin@"+domain).Post("/admin/sso", "do=sso-rotate&revoke=1"), "was replaced")
	n.Has(v.Get("/oauth/keys"), "!"+fourth)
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
	n, at, conf := harness.NewOffice(t, "bob@b.example"), freeport.Addr(t), filepath.Join(t.TempDir(), "conf")
	hash, err := bcrypt.GenerateFromPassword([]byte("at-dex"), bcrypt.DefaultCost)
	n.Must(err)
	n.Must(os.WriteFile(conf,
		fmt.Appendf(nil, ssoDex, at, password, n.URL("/login/sso/a.example"), hash), 0o600))
	stop := beside(n, at, os.Getenv("TRIVET_DEX"), "serve", conf)
	n.Run("sso oidc a.example --client-id trivet --client-secret-stdin --create --scope groups " +
		"--right it=domain-admin --issuer http://" + at + "/dex")

	logIn := func(user string) string {
		v := n.Visitor("")
		onward := func(r *http.Response, err error) (*http.Response, error) {
			v.Read(r, err)
			next, err := r.Request.URL.Parse(strings.TrimPrefix(r.Header.Get("Refresh"), "0; url="))
			n.Must(err)
			return v.Client.Get(next.String())
		}
		form, err := onward(v.Client.Get(n.URL("/login/sso?next=/admin/accounts")))
		v.Read(form, err)
		return v.Read(onward(v.Client.PostForm(form.Request.URL.String(),
			url.Values{"login": {user}, "password": {"at-dex"}})))
	}
	n.Has(logIn("ann@a.example"), "200 OK", "ann@a.example", "!bob@")
	n.Run("account show ann@a.example", "Ann Dex")
	n.Has(logIn("bob@b.example"), "403 ")
	n.Run("account rename ann@a.example jo@a.example")
	n.Has(logIn("ann@a.example"), "200 OK", "jo@a.example")

	token := func(client string) string {
		c := oauth2.Config{ClientID: client, ClientSecret: password, Scopes: []string{"openid"},
			Endpoint: oauth2.Endpoint{TokenURL: "http://" + at + "/dex/token"}}
		token, err := c.PasswordCredentialsToken(t.Context(), "ann@a.example", "at-dex")
		n.Must(err)
		return token.AccessToken
	}
	bearer(n, "jo@a.example", token("trivet"), true)
	bearer(n, "jo@a.example", token("phone"), false)
	bearer(n, "jo@a.example", "opaque", false)
	n.Run("sso oidc a.example --audience phone")
	bearer(n, "ann@a.example", token("phone"), true)
	stop()
	beside(n, at, os.Getenv("TRIVET_DEX"), "serve", conf) // with another key
	bearer(n, "jo@a.example", token("phone"), true)
}
