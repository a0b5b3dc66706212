package apps

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"testing"

	"golang.org/x/net/websocket"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

func siteRules(n *harness.Node, format string, args ...any) {
	n.T.Helper()
	file := harness.SiteFiles{"rules": fmt.Sprintf(format, args...)}.Folder(n.T) + "/rules"
	n.Command("", "site", "configure", "club", "--rules", file, "--keep-closed=false")
}

func siteSocket(n *harness.Node, path string, fields ...string) (*websocket.Conn, error) {
	conn, err := harness.Dial(n.At("http"), patience)
	if err != nil {
		return nil, err
	}
	n.T.Cleanup(func() { conn.Close() })
	config, _ := websocket.NewConfig("ws://"+harness.SiteHost+path, "http://"+harness.SiteHost)
	for _, field := range fields {
		name, value, _ := strings.Cut(field, ": ")
		config.Header.Set(name, value)
	}
	return websocket.NewClient(config, conn)
}

func TestSiteProxy(t *testing.T) {
	t.Parallel()
	u, n := harness.NewSiteUpstream(t, "a"), harness.NewSiteNode(t)
	siteRules(n, `rule = [
		{path = "/in/*", allow = ["accounts"]},
		{path = "/office/*", networks = ["192.0.2.0/24"]},
		{path = "/rare", rate = "2/h"},
		{path = "/small", max-body = "10B", deny-agents = ["crawler"]},
		{path = "/slow/*", strip = "/slow", proxy = ["http://%[1]s"], timeout = "200ms"},
		{path = "/api/*", strip = "/api", proxy = ["h2c://%[1]s/v1"]},
		{path = "/api/*", set-request = {X-Site = "club"}, set-response = {Server = ""}},
		{proxy = ["http://%[1]s"]}]`, u.Listener.Addr())
	v := harness.NewSiteVisitor(n)
	v.Get("/a%2Fb?c;d", "X-Forwarded-For: forged", "X-Real-IP: forged", "X_Trivet_User: forged",
		"Forwarded: forged", "X-Forwarded-Port: forged", "Remote-User: forged").Lacks("forged").
		Is(200, harness.SiteHost+"/a%2Fb?c;d", "X-Forwarded-For: 127.0.0.1", "X-Forwarded-Proto: https").
		Has("Set-Cookie", "a=b; Path=/").Has("Location", harness.SiteURL+"/there")
	v.Post("/api/x", "body", "Origin: https://else.example").Has("Server", "").
		Is(200, "HTTP/2.0 "+harness.SiteHost+"/v1/x body", "X-Site: club", "X-Forwarded-Prefix: /api")
	v.Get("http://"+harness.SiteHost+"/in/", harness.SiteBasic("admin", password), "Connection: X-Trivet-User").
		Is(200, "X-Trivet-User: admin@").Lacks("Basic")
	v.Get(v.LogIn("admin").Ticket("/in/"))
	v.Get("/in/").Is(200, "X-Trivet-User: admin@").Lacks("trivet-site=")
	v.Get("/office/", "X-Forwarded-For: 192.0.2.1").Is(403)
	for _, status := range []int{200, 200, 429} {
		v.Get("/rare").Is(status)
	}
	v.Post("/small", "eleven byte").Is(413, "10 B")
	v.Get("/small", "User-Agent: A Crawler").Is(403)
	v.Get("/slow/silent").Is(504)

	stream, err := v.Client.Get(harness.SiteURL + "/stream")
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	socket, err := siteSocket(n, "/socket")
	if err != nil {
		t.Fatal(err)
	}
	fmt.Fprintln(socket, "first")
	for _, r := range []io.Reader{stream.Body, socket} {
		if line, err := bufio.NewReader(r).ReadString('\n'); line != "first\n" {
			t.Errorf("%T: %q, %v", r, line, err)
		}
	}
	for _, itself := range []string{n.At("http"), "localhost:" + harness.Port(n.At("smtp"))} {
		harness.SiteRefused(n, "itself", "site", "add", "b", "--host", "b.example",
			"--proxy", "http://"+itself)
	}
}

func TestSiteUpstreams(t *testing.T) {
	t.Parallel()
	a, b, n := harness.NewSiteUpstream(t, "a"), harness.NewSiteUpstream(t, "b"), harness.NewSiteNode(t)
	both := fmt.Sprintf("[[rule]]\nproxy = [%q, %q]", a.URL, b.URL)
	v := harness.NewSiteVisitor(n)
	want := func(v harness.SiteVisitor, servers string) {
		t.Helper()
		for _, server := range servers {
			v.Post("/", "whole").Is(200, "whole").Has("Server", string(server))
		}
	}
	siteRules(n, "%s", both)
	want(v, "baba")
	v.Post("/crash", "once").Is(502)
	if a.Crashes.Load()+b.Crashes.Load() != 1 {
		t.Error("a POST was repeated")
	}
	v.Get("/crash").Is(502)
	if a.Crashes.Load() == 0 || b.Crashes.Load() < 2 {
		t.Error("a GET was not repeated")
	}
	siteRules(n, "%s\nsticky = true", both)
	want(v, "bbb")
	siteRules(n, "%s\nsticky = true\ndrain = [%q]", both, b.URL)
	want(harness.NewSiteVisitor(n), "aa")
	want(v, "bb")

	b.Sick.Store(true)
	siteRules(n, "%s\nhealth = '/ready'", both)
	n.Wait("aware of the sick upstream", func() bool {
		return strings.Contains(string(n.Plain("site", "log", "club")), b.URL+" is down")
	})
	want(v, "aaa")
	siteRules(n, "[[rule]]\nproxy = [%q, 'http://%s']", a.URL, freeport.Addr(t))
	want(v, "aaa")
}
