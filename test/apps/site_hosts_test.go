package apps

import (
	"html"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"testing"

	"trivet/test/internal/harness"
)

func TestSiteWildcardOnUnixSocket(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(dir)
	l, err := net.Listen("unix", dir+"/app.sock")
	if err != nil {
		t.Fatal(err)
	}
	program := http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(
		func(w http.ResponseWriter, r *http.Request) { w.Write([]byte(r.Proto + " " + r.Host + r.RequestURI)) })}
	program.Protocols.SetHTTP1(true)
	program.Protocols.SetUnencryptedHTTP2(true)
	go program.Serve(l)
	defer program.Close()

	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	n.Command("", "site", "add", "all", "--host", "*."+domain, "--proxy", "unix://"+dir+"/app.sock")
	v.Get("https://ann."+domain+"/a%2Fb").Is(200, "HTTP/1.1 ann."+domain+"/a%2Fb")
	v.Get(harness.SiteWebmail+"/login").Is(200, "password")
	siteRules(n, "[[rule]]\nproxy = ['h2c://%s/app.sock']", dir)
	v.Get("/").Is(200, "HTTP/2.0 "+harness.SiteHost)
	harness.SiteRefused(n, "this server itself", "site", "add", "own", "--host", "own."+domain,
		"--proxy", "unix://"+n.Data+"/control.sock")
	checkSays(t, n.Plain("site", "deploy", "club",
		harness.SiteFiles{"index.html": "", "_redirects": "https://else.example/* /"}.Folder(t)),
		"has no effect", "else.example")

	const login = "https://ann." + harness.Domain + "/.trivet/login"
	v.Get(login).Is(403, "--login-names")
	n.Plain("site", "settings", "--login-names", "Ann."+harness.Domain)
	v.Get(login).Is(303)
}

func TestSiteLoginPageButtons(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	siteRules(n, "[[rule]]\nallow = ['accounts']")
	v := harness.NewSiteVisitor(n).LogIn("admin")
	page := v.Get(v.Get("/", "Accept: text/html").Is(303).Header.Get("Location")).Is(200).Text
	back := url.QueryEscape(html.UnescapeString(regexp.MustCompile(`name="back" value="(.*?)"`).FindStringSubmatch(page)[1]))
	for button, value := range map[string]string{"theme": "dark", "language": "de"} {
		to := v.Post(harness.SiteWebmail+"/"+button, button+"="+value+"&back="+back).Is(303).Header.Get("Location")
		v.Get(harness.SiteWebmail+to).Is(200, harness.SiteHost, `="`+value+`"`)
	}
}

func TestSiteCompressesApplication(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"app.js": `export default { fetch: () => new Response("x".repeat(60000)) }`})
	harness.NewSiteVisitor(n).Get("/", "Accept-Encoding: gzip").Is(200).Has("Content-Encoding", "gzip")
}
