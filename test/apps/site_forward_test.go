package apps

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"trivet/test/internal/harness"
)

// siteProxyUser is a client of one of a node's proxy listeners.
func siteProxyUser(n *harness.Node, listener, user, secret string) harness.SiteVisitor {
	proxy := &url.URL{Scheme: "http", Host: n.At(listener),
		User: url.UserPassword(user+"@"+domain, secret)}
	if listener == "proxy-tls" {
		proxy.Scheme = "https"
	}
	return harness.SiteVisitor{T: n.T, Client: &http.Client{Timeout: patience, Transport: &http.Transport{
		Proxy: http.ProxyURL(proxy), DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}}
}

func siteOrigins(t *testing.T) (plain, secure *httptest.Server) {
	origin := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/list":
			fmt.Fprintln(w, "0.0.0.0 ads.localhost")
		case "/film":
			w.Header().Set("Content-Type", "Video/MP4; a=b")
		case "/sized":
			http.ServeContent(w, r, "", time.Time{}, strings.NewReader(strings.Repeat("x", 50_000)))
		case "/unsized":
			w.Write(make([]byte, 50_000))
		default:
			fmt.Fprintln(w, "reached", r.Header)
		}
	})
	plain, secure = httptest.NewServer(origin), httptest.NewTLSServer(origin)
	t.Cleanup(plain.Close)
	t.Cleanup(secure.Close)
	return plain, secure
}

func TestSiteForwardProxyAccess(t *testing.T) {
	t.Parallel()
	plain, secure := siteOrigins(t)
	n := harness.NewSiteNode(t)
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	admin := siteProxyUser(n, "proxy-tls", "admin", password)
	ann := siteProxyUser(n, "proxy", "ann", password)
	admin.Get(plain.URL).Is(403, "switched off")
	n.Command("", "proxy", "on")
	admin.Get(plain.URL+"/private?words").Is(200, "reached").Lacks("Basic")
	admin.Get(secure.URL).Is(200, "reached")
	admin.Get("http://"+n.At("http")+"/metrics").Is(403, "itself")
	ann.Get(plain.URL).Is(403, "private")
	if _, err := ann.Try("GET", secure.URL, ""); err == nil {
		t.Error("a user has a tunnel to a private address")
	}
	siteProxyUser(n, "proxy", "ann", "wrong").Get(plain.URL).Is(407)

	log := func() string { return string(n.Plain("proxy", "log", "admin@"+domain)) }
	n.Wait("logging", func() bool { return strings.Count(log(), "\n") == 3 })
	if text := log(); !strings.Contains(text, "CONNECT 127.") || strings.Contains(text, "words") {
		t.Errorf("the log:\n%s", text)
	}
	setClock := n.WithClock()
	for _, jump := range []string{"17520h", "-17520h"} {
		setClock(jump)
		n.Command("", "proxy", "on") // prunes the log
		if log() == "" {
			t.Errorf("a jump of %s has emptied the log", jump)
		}
	}
	n.Command("", "proxy", "on", "--log-days", "0")
	admin.Get(plain.URL)
	if log() != "" {
		t.Errorf("a log of no days has:\n%s", log())
	}
	n.Command("", "proxy", "off")
	admin.Get(plain.URL).Is(403)
}

// By default net/http takes 500 fields.
func TestSiteForwardProxyPassesManyHeaderFields(t *testing.T) {
	t.Parallel()
	origin := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "%d fields", strings.Count(fmt.Sprint(r.Header), "[marked]"))
	}))
	origin.Config.MaxHeaderValueCount = 3000
	origin.Start()
	t.Cleanup(origin.Close)

	n := harness.NewSiteNode(t)
	n.Command("", "proxy", "on")

	fields := make([]string, 2000)
	for i := range fields {
		fields[i] = fmt.Sprintf("X-%d: marked", i)
	}
	siteProxyUser(n, "proxy", "admin", password).Get(origin.URL, fields...).Is(200, "2000 fields")
}

func TestSiteForwardProxyRules(t *testing.T) {
	t.Parallel()
	plain, secure := siteOrigins(t)
	n := harness.NewSiteNode(t, "--egress-allow", "127.0.0.1")
	for _, user := range []string{"kid", "ann"} {
		n.Command(password, "account", "add", user+"@"+domain, "--password-stdin")
	}
	n.Command("", "group", "add", "kids@"+domain, "kid@"+domain)
	now := time.Now().UTC()
	in := func(h time.Duration) string { return now.Add(h * time.Hour).Format("15:04") }
	dir := harness.SiteFiles{"wrong": "lists = {a = '" + plain.URL + "/film'}",
		"rules": fmt.Sprintf(`zone = "UTC"
		lists = {ads = "%[1]s/list"}
		rule = [{lists = ["ads"], deny = true},
			{who = [%[2]q], hours = "%[3]s-%[4]s", hosts = ["games.localhost"], deny = true},
			{hours = "%[4]s-%[3]s", deny = true},
			{who = [%[2]q], deny-types = ["video/*"]},
			{max-size = "20kB"}]`, plain.URL, "group:kids@"+domain, in(-1), in(1))}.Folder(t)
	harness.SiteRefused(n, "no host names", "proxy", "on", "--rules", dir+"/wrong")
	n.Command("", "proxy", "on", "--rules", dir+"/rules")

	kid := siteProxyUser(n, "proxy", "kid", password)
	ann := siteProxyUser(n, "proxy", "ann", password)
	at := func(host string) string { return strings.Replace(plain.URL, "127.0.0.1", host, 1) }
	ann.Get(at("x.ADS.localhost.")).Is(403, "rule 1")
	kid.Get(at("games.localhost")).Is(403, "rule 2")
	ann.Get(at("games.localhost")).Is(200)
	kid.Get(at("roads.localhost")).Is(200)
	kid.Get(plain.URL+"/film").Is(403, "type")
	ann.Get(plain.URL+"/sized").Is(403, "larger")
	ann.Get(plain.URL+"/sized", "Range: bytes=0-9").Is(403, "larger")
	ann.Get(secure.URL).Is(200)
	for _, origin := range []string{plain.URL, secure.URL} {
		if a, err := ann.Try("GET", origin+"/unsized", ""); err == nil || len(a.Text) > 20_000 {
			t.Errorf("%s: %d bytes came through, %v", origin, len(a.Text), err)
		}
	}
}

func TestSiteServerPage(t *testing.T) {
	t.Parallel()
	n, page := harness.NewSiteNode(t), harness.SiteWebmail+"/sites/_server"
	n.Command(password, "account", "add", "ann@"+domain, "--password-stdin")
	admin, ann := harness.NewSiteVisitor(n).LogIn("admin"), harness.NewSiteVisitor(n).LogIn("ann")
	admin.Post(page, "do=site.settings&names=a.example,b.example").Is(303)
	admin.Post(page, "do=proxy.set&on=1&days=33&rules=%23kept").Is(303)
	admin.Post(page, "do=proxy.set&days=1&rules=mistyped").Is(400, ">mistyped</textarea>")
	ann.Post(page, "do=proxy.set&days=0").Is(403)
	ann.Get(page).Is(403)
	admin.Get(page).Is(200, "a.example, b.example", `"on" checked`, "#kept", `value="33"`)
	admin.Post(page, "do=site.settings&names=").Is(303)
	admin.Get("https://a.example/login").Is(404)
}
