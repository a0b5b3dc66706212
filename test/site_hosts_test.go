package test

import (
	"html"
	"net"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"testing"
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

	n := newSiteNode(t)
	v := newSiteVisitor(n)
	n.command("", "site", "add", "all", "--host", "*."+domain, "--proxy", "unix://"+dir+"/app.sock")
	v.get("https://ann."+domain+"/a%2Fb").is(200, "HTTP/1.1 ann."+domain+"/a%2Fb")
	v.get(siteWebmail+"/login").is(200, "password")
	siteRules(n, "[[rule]]\nproxy = ['h2c://%s/app.sock']", dir)
	v.get("/").is(200, "HTTP/2.0 "+siteHost)
	siteRefused(n, "this server itself", "site", "add", "own", "--host", "own."+domain,
		"--proxy", "unix://"+n.data+"/control.sock")
	siteRefused(n, "not a host name of this site", "site", "deploy", "club",
		siteFiles{"index.html": "", "_redirects": "https://else.example/* /"}.folder(t))
}

func TestSiteLoginPageButtons(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	siteRules(n, "[[rule]]\nallow = ['accounts']")
	v := newSiteVisitor(n).logIn("admin")
	page := v.get(v.get("/", "Accept: text/html").is(303).Header.Get("Location")).is(200).text
	back := url.QueryEscape(html.UnescapeString(regexp.MustCompile(`name="back" value="(.*?)"`).FindStringSubmatch(page)[1]))
	for button, value := range map[string]string{"theme": "dark", "language": "de"} {
		to := v.post(siteWebmail+"/"+button, button+"="+value+"&back="+back).is(303).Header.Get("Location")
		v.get(siteWebmail+to).is(200, siteHost, `="`+value+`"`)
	}
}

func TestSiteCompressesApplication(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	siteDeploy(n, siteFiles{"app.js": `export default { fetch: () => new Response("x".repeat(60000)) }`})
	newSiteVisitor(n).get("/", "Accept-Encoding: gzip").is(200).has("Content-Encoding", "gzip")
}
