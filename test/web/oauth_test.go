package web

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

func newOAuthNode(t *testing.T) harness.Office {
	n := harness.NewOffice(t, harness.OAuthAnn, "bob@b.example")
	n.Run("sso oauth on --issuer " + n.URL(""))
	return n
}

func TestOAuthAuthorization(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t, harness.OAuthAnn)
	app, admin := n.OAuthApp(harness.OAuthAnn, "desk"), n.Visitor("admin@"+domain)
	register := func(metadata string) string { return app.Bearing("", "/oauth/register", metadata) }
	const metadata = `{"client_name":"<Post>","redirect_uris":["com.example.mail:/cb"],"scope":"mail"}`
	const autoconfig = "/mail/config-v1.1.xml?emailaddress=" + harness.OAuthAnn

	// An administrator's client works without self-registration, on any port.
	n.Refuses("sso client add wiki com.example.mail:/cb", "public client")
	n.Run("sso client add desk http://127.0.0.1:1/ com.example.desk:/cb --public --mail --issuer " + n.URL(""))
	_, desks := app.LogIn(harness.OauthAll, "")
	desk := app
	n.Has(app.Get(app.Request("openid mail", "prompt", "none")), "consent_required")
	n.Has(app.Get(app.Request("openid mail", "prompt", "none", "redirect_uri", "http://127.0.0.1:1/")), "?code=")
	n.Has(register(metadata), "400 ", "sso oauth on")
	n.Has(app.Get("/.well-known/oauth-authorization-server"), harness.OauthURN+"contacts", "!registration_endpoint")
	n.Has(app.Get("/oauth/thunderbird.xpi"), "404 ", "turned off")
	n.Has(app.Get(autoconfig), "200 OK", "!OAuth2")

	n.Refuses("sso oauth on --issuer https://other.example", "other clients")
	n.Has(admin.Post("/admin/sso", "do=oauth-on"), "clients is on")
	n.Run("sso client list", `"oauth":true`, "!_open")
	n.Has(app.Get("/oauth/thunderbird.xpi"), "200 OK", "manifest.json")
	for agent, first := range map[string]string{"okhttp": "password", "Gecko/1 Thunderbird/153": "OAuth2"} {
		config := strings.Join(strings.Fields(withToken(n, "", "GET", autoconfig, "User-Agent", agent)), "")
		n.Has(config, "</socketType><authentication>"+first, ">OAuth2<", ">password-cleartext<",
			"<tokenURL>"+n.URL("/oauth/token"))
	}
	for wrong, why := range map[string]string{
		`{"redirect_uris":["https://a.example/cb"]}`: "invalid_redirect_uri",
		`{}`: "invalid_redirect_uri",
		`{"redirect_uris":["a.b:/"],"scope":"openid"}`:                 "the scope needs",
		`{"redirect_uris":["a.b:/"],"client_name":"\u202eliaM"}`:       "printable",
		`{"redirect_uris":["a.b:/` + strings.Repeat("x", 1600) + `"]}`: "1500 bytes",
		`{"logo_uri":"` + strings.Repeat("x", 17<<10) + `"}`:           "16 KiB",
	} {
		n.Has(register(wrong), "400 ", why)
	}
	app.ID, app.Redirect = n.Value(n.Has(register(metadata), "201 "), "client_id"), "com.example.mail:/cb"
	for _, c := range [][3]string{
		{"redirect_uri", "com.example.other:/cb", "not registered"},
		{"redirect_uri", desk.Redirect, "not registered"},
		{"state", strings.Repeat("x", 7000), "6 KiB"},
		{"code_challenge", "", "error=invalid_request"},
		{"code_challenge_method", "plain", "error=invalid_request"},
		{"scope", "openid calendars", "error=invalid_scope"},
		{"prompt", "none", "error=consent_required"},
		{"resource", "imaps://elsewhere.example", "error=invalid_target"},
		{"resource", "imap://" + n.At("http"), "&lt;Post&gt;"},
		{"login_hint", "bob@b.example", "expects the account"},
	} {
		n.Has(app.Get(app.Request("mail", c[0], c[1])), c[2], "!?code=")
	}
	n.Has(app.Post(app.Request("mail"), "answer=deny"), "mail:/cb?error=access_denied", "&iss=", "&state=s")
	n.Has(app.Post(app.Request("mail"), "answer=allow&account=1"), "400 ", "Another account")
	n.Has(withToken(n, "", "POST", app.Request("mail"), "Sec-Fetch-Site", "cross-site"), "403 ")

	// A replayed code revokes its device.
	replayed := app.Code("mail", "twice")
	_, stolen := app.Tokens(app.Redeem(replayed, harness.OauthVerifier))
	n.Has(app.Redeem(replayed, harness.OauthVerifier), "invalid_grant")
	n.Has(app.Refresh(stolen), "invalid_grant")

	// A code serves one attempt, by its own program.
	code := app.Code("mail", "")
	n.Has(app.Redeem(code, "wrong"), "invalid_grant")
	n.Has(app.Redeem(code, harness.OauthVerifier), "invalid_grant")
	other := app
	other.ID = "_open"
	n.Has(other.Redeem(app.Code("mail", ""), harness.OauthVerifier), "invalid_grant")
	n.Run("account device list "+harness.OAuthAnn, "desk", "!Post")
	code, late := app.Code(harness.OauthAll, ""), app.Code("mail", "")
	n.Later(5 * time.Minute)
	_, refresh := app.Tokens(n.Has(app.Redeem(code, harness.OauthVerifier), `"scope":"`+harness.OauthURN+`mail"`, "!id_token"))
	n.Has(app.Redeem(code, "wrong"), "invalid_grant") // these two do not revoke the device
	n.Has(other.Redeem(code, harness.OauthVerifier), "invalid_grant")
	n.Has(other.Refresh(refresh), "invalid_grant")
	n.Later(11 * time.Minute)
	n.Has(app.Redeem(late, harness.OauthVerifier), "invalid_grant")
	n.Has(app.Get(app.Request("mail")), "303 See Other /login?")
	n.Has(app.Post(app.Request("mail"), "answer=allow"), "303 See Other /login?")

	n.Has(app.Refresh(refresh), "200 OK")
	n.Run("sso oauth off")
	n.Has(app.Refresh(refresh), "invalid_client")
	n.Run("sso oauth on")
	n.Has(app.Refresh(refresh), "invalid_grant")
	n.Has(desk.Refresh(desks), "200 OK")
}

func TestOAuthScopes(t *testing.T) {
	t.Parallel()
	n := newOAuthNode(t)
	n.Groupware(harness.OAuthAnn, "wedding")
	app := n.OAuthApp(harness.OAuthAnn, "_open")
	const event, card = "/dav/calendars/" + harness.OAuthAnn + "/calendar/e.ics", "/dav/addressbooks/" + harness.OAuthAnn + "/contacts/c.vcf"
	all, refresh := app.LogIn(harness.OauthAll, "")
	for _, scope := range []string{"mail", "calendars", "contacts"} {
		token, limited := app.LogIn(harness.OauthURN+scope, "")
		n.Has(app.Refresh(limited+"&scope="+harness.OauthAll), `"scope":"`+harness.OauthURN+scope+`"`)
		n.Has(app.Refresh(refresh+"&scope="+scope), `"scope":"`+scope+`"`)
		bearer(n, harness.OAuthAnn, token, scope == "mail")
		c, err := harness.DialSMTP(n.At("submission"))
		n.Must(err)
		if err := c.Cmd(235, "AUTH XOAUTH2 %s", harness.XOAuth2(harness.OAuthAnn, token)); (err == nil) != (scope == "mail") {
			t.Errorf("SMTP with %s: %v", scope, err)
		}
		c.Close()
		for needs, path := range map[string]string{"calendars": event, "contacts": card} {
			if scope == needs {
				n.Has(withToken(n, token, "GET", path), "200 OK", "wedding")
				continue
			}
			n.Has(withToken(n, token, "GET", path), "403 ", "insufficient_scope")
			n.Has(withToken(n, token, "DELETE", path), "403 ")
		}
		n.Has(withToken(n, token, "COPY", event, "Destination", card), "insufficient_scope")
	}
	bearer(n, "bob@b.example", all, false)
	bearer(n, harness.OAuthAnn, refresh, false)
	n.Has(n.IMAP(harness.OAuthAnn, all), "t1 NO")
	n.Has(withToken(n, all, "PROPFIND", "/dav/calendars/bob@b.example/"), "404 ")
	n.Has(withToken(n, all, "GET", "/account"), "303 See Other /login")
	for _, path := range []string{"/api/v1/sql", "/oauth/userinfo"} {
		n.Has(withToken(n, all, "POST", path, "Content-Type", "application/json"), "401 ")
	}

	// A refusal says where to get a token.
	n.Has(withToken(n, "wrong", "PROPFIND", "/dav/"), "401 ", "[Basic ", `error="invalid_token"`,
		n.URL("/.well-known/oauth-protected-resource/dav/"))
	c, err := harness.DialSMTP(n.At("submission"))
	n.Must(err)
	defer c.Close()
	reply := strings.Fields(fmt.Sprint(c.Cmd(235, "AUTH OAUTHBEARER %s", harness.Base64Of("n,,\x01auth=\x01\x01"))))
	challenge, err := base64.StdEncoding.DecodeString(strings.Trim(reply[len(reply)-1], `"`))
	n.Must(err)
	n.Has(string(challenge), n.URL("/.well-known/openid-configuration"), harness.OauthURN+"mail")
}

func TestOAuthDevices(t *testing.T) {
	t.Parallel()
	n := newOAuthNode(t)
	app, bob, admin := n.OAuthApp(harness.OAuthAnn, "_open"), n.OAuthApp("bob@b.example", "_open"), n.Visitor("admin@"+domain)
	access, refresh := app.LogIn(harness.OauthAll, "laptop")
	imapWithToken(n, harness.OAuthAnn, access)
	n.Has(bob.Get("/account/devices"), "No device")
	n.Has(bob.Post("/account/devices", "id="+deviceID(n, harness.OAuthAnn, "laptop")), "404 ")
	n.Has(app.Post("/account/devices", "id=0"), "404 ")
	n.Refuses("account device remove bob@b.example "+deviceID(n, harness.OAuthAnn, "laptop"), "device list")
	n.Refuses("account device remove "+harness.OAuthAnn+" laptop", "device list")
	for name, revoke := range map[string]func(id, access, refresh string){
		"by-owner":   func(id, _, _ string) { app.Post("/account/devices", "sure=1&id="+id) },
		"by-command": func(id, _, _ string) { n.Run("account device remove " + harness.OAuthAnn + " " + id) },
		"by-administrator": func(id, _, _ string) {
			n.Has(admin.Post("/admin/accounts/"+harness.OAuthAnn, "do=oauth-revoke&sure=1&address="+harness.OAuthAnn+"&id="+id),
				"device is revoked", `value="`+deviceID(n, harness.OAuthAnn, "laptop"))
		},
		"by-access":  func(_, access, _ string) { app.Post("/oauth/revoke", "client_id=_open&token="+access) },
		"by-refresh": func(_, _, refresh string) { app.Post("/oauth/revoke", "client_id=_open&token="+refresh) },
	} {
		access, refresh := app.LogIn("mail", name)
		imapWithToken(n, harness.OAuthAnn, access)
		n.Has(app.Get("/account/devices"), name)
		n.Has(app.Get("/account/connections"), name)
		revoke(deviceID(n, harness.OAuthAnn, name), access, refresh)
		n.Wait("the end of "+name, func() bool { return !strings.Contains(app.Get("/account/connections"), name) })
		bearer(n, harness.OAuthAnn, access, false)
		n.Has(app.Refresh(refresh), "invalid_grant")
	}
	n.Has(app.Get("/account/connections"), "laptop")

	_, inUse := bob.LogIn("mail", "in-use")
	bob.LogIn("mail", "abandoned")
	for range 47 {
		bob.LogIn("mail", "")
	}
	code := bob.Code("mail", "")
	_, bobs := bob.LogIn("mail", "")
	n.Has(bob.Redeem(code, harness.OauthVerifier), "invalid_grant", "50 devices")
	n.Has(bob.Get(bob.Request("mail")), "limit of 50")
	bob.Refresh(inUse)
	n.Later(2 * time.Hour)
	bearer(n, harness.OAuthAnn, access, false)
	access, refresh = app.Tokens(app.Refresh(refresh))
	n.OAuthApp("bob@b.example", "_open").LogIn("mail", "")
	n.Run("account device list bob@b.example", "in-use", "!abandoned")
	n.Run("account lock bob@b.example", `"devices":50`)
	n.Run("account disable bob@b.example --undo")
	n.Has(bob.Refresh(bobs), "invalid_grant")

	// A device pauses with its account, and outlasts a logout, a rename, a signing key and a year.
	n.Run("account disable " + harness.OAuthAnn)
	bearer(n, harness.OAuthAnn, access, false)
	n.Has(app.Refresh(refresh), "invalid_grant")
	for _, line := range []string{"account disable " + harness.OAuthAnn + " --undo", "account session remove " + harness.OAuthAnn,
		"account rename " + harness.OAuthAnn + " jo@a.example", "sso rotate"} {
		n.Run(line)
	}
	bearer(n, harness.OAuthAnn, access, true)
	n.Later(366 * 24 * time.Hour)
	access, refresh = app.Tokens(app.Refresh(refresh))
	bearer(n, "jo@a.example", access, true)
	n.Run("account erase jo@a.example")
	n.Has(app.Refresh(refresh), "invalid_grant")
	n.Has(withToken(n, access, "PROPFIND", "/dav/"), "401 ")
}

func offlineFindings(n harness.Office) string {
	out, _ := n.Exec(n.T.Context(), "doctor", "--offline", "--data", n.Data).CombinedOutput() // a check may fail
	return strings.Join(strings.Fields(string(out)), " ")
}

func TestOAuthDoctor(t *testing.T) {
	t.Parallel()
	n := harness.NewOffice(t)
	n.Has(offlineFindings(n), "!OAuth")
	n.Run("sso oauth on --issuer " + n.URL(""))
	n.Has(offlineFindings(n), "cannot reach the issuer")
	n.Run("sso oauth on --issuer https://login.a.example")
	n.Has(offlineFindings(n), "the issuer is https://login.a.example")
	n.Run("site settings --webmail-names post.a.example")
	n.Has(offlineFindings(n), "login page is not served")
}

func TestOAuthAcrossFailover(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, harness.ClusterOptions{Users: true})
	named := c.Nodes[2]
	named.Stop()
	named.Flags = slices.Concat(named.Flags, []string{"--hostname", "third." + domain})
	named.Start()
	c.Settle()
	leader, user := harness.Office{Node: c.Leader()}, "admin@"+domain
	rest := slices.DeleteFunc(slices.Clone(c.Nodes), func(n *harness.Node) bool { return n == leader.Node })
	leader.Run("sso oauth on --issuer https://third." + domain)
	named.Wait("warning", func() bool { return strings.Contains(offlineFindings(harness.Office{Node: named}), "names one node") })
	app := leader.OAuthApp(user, "_open")
	a, b := app.Via(rest[0]), app.Via(rest[1])
	a.Until("sso client list", `"oauth":true`)
	b.Until("sso client list", `"oauth":true`)
	access, first := a.Tokens(a.Redeem(app.Code(harness.OauthAll, "laptop"), harness.OauthVerifier))
	imapWithToken(b.Visitor.Office, user, access)

	app.Has(app.Refresh(first), "200 OK") // the response is lost with its node
	leader.Kill()
	retry := func(at harness.OAuthApp, token string) (answer string) {
		at.Wait("a leader", func() bool {
			answer = at.Refresh(token)
			return !strings.HasPrefix(answer, "503 ")
		})
		return answer
	}
	_, second := a.Tokens(retry(a, first))
	access, third := b.Tokens(retry(b, second))
	imapWithToken(a.Visitor.Office, user, access)
	b.Run("account connection list "+user, "laptop")

	a.Has(retry(a, first), "invalid_grant", "used again")
	a.Until("account connection list "+user, `"connections":[]`)
	b.Until("account connection list "+user, `"connections":[]`)
	b.Has(retry(b, third), "invalid_grant")
	bearer(b.Visitor.Office, user, access, false)

	// Without a majority, a program must not be told to discard its token.
	a.Kill()
	b.Has(b.Refresh(third), "503 ", "!invalid_grant")
}

// withToken makes an HTTP request, and returns the response with its challenges.
func withToken(n harness.Office, token, method, path string, header ...string) string {
	r, err := http.NewRequest(method, n.URL(path), nil)
	n.Must(err)
	header = append(header, "Authorization", "Bearer "+token, "Depth", "0")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	answer, err := http.DefaultTransport.RoundTrip(r)
	return n.Visitor("").Read(answer, err) + fmt.Sprint(answer.Header.Values("WWW-Authenticate"))
}

// imapWithToken returns a connection that has logged in.
func imapWithToken(n harness.Office, user, token string) *harness.RawIMAP {
	n.T.Helper()
	c := n.Connect()
	n.T.Cleanup(func() { c.Close() })
	n.Has(string(c.Command("AUTHENTICATE XOAUTH2 %s", harness.XOAuth2(user, token))), "t1 OK")
	return c
}

func deviceID(n harness.Office, user, name string) string {
	n.T.Helper()
	var list struct {
		Devices []struct {
			ID   json.Number
			Name string
		}
	}
	n.Must(json.Unmarshal([]byte(n.Run("account device list "+user)), &list))
	for _, d := range list.Devices {
		if d.Name == name {
			return d.ID.String()
		}
	}
	n.T.Fatalf("no device %s in %v", name, list)
	return ""
}
