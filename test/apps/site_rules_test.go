package apps

import (
	"testing"

	"trivet/test/internal/harness"
)

func TestSiteRulesHoldForEverySpelling(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	harness.SiteDeploy(n, harness.SiteFiles{"404.html": "lost", "draft.html": "secret", "inner/a.pdf": "secret",
		"config.php.bak": "secret", "a.phtml": "secret", "guest/a.html": "", "recalled.pdf": "",
		"_headers":   "/guest/*\n Content-Security-Policy: sandbox\n Clear-Site-Data: \"*\"",
		"_redirects": "/inner/* /404.html 404!\n/draft.html /404.html 404!"})
	for _, path := range []string{"//inner/a.pdf", "/draft", "/config.php.bak", "/a.phtml"} {
		v.Get(path).Is(404, "lost")
	}
	v.Get("//guest/a").Is(200).Has("Content-Security-Policy", "sandbox").
		Has("Clear-Site-Data", `"cache", "storage"`)

	harness.SiteDeploy(n, harness.SiteFiles{"_redirects": "/recalled.pdf / 410!"})
	v.Get("/inner/a.pdf").Is(404)
	v.Get("/recalled.pdf").Is(410)
}

func TestSiteBehindAnotherProxy(t *testing.T) {
	t.Parallel()
	a, b, n := harness.NewSiteUpstream(t, "a"), harness.NewSiteUpstream(t, "b"), harness.NewSiteNode(t)
	n.Command("", "site", "settings", "--trusted-proxies", "127.0.0.1")
	siteRules(n, `rule = [{networks = ["127.0.0.0/8", "192.0.2.0/24"]},
		{set-request = {X-Role = "guest"}, set-response = {CDN-Cache-Control = "max-age=60"}},
		{path = "/in", allow = ["accounts"]}, {path = "/a", proxy = [%q]}, {proxy = [%q]}]`,
		a.URL, b.URL)
	harness.SiteDeploy(n, harness.SiteFiles{"_redirects": "/old /a 200!"})
	v := harness.NewSiteVisitor(n)
	v.Get("/old").Has("Server", "a")
	v.Get("/", "X_Role: forged", "X~Trivet~User: forged").Is(200, "X-Role: guest").Lacks("forged").
		Has("Cache-Control", "private").Has("CDN-Cache-Control", "")
	v.Get("/", "X-Forwarded-For: 192.0.2.1:5000").Is(200, "X-Real-Ip: 192.0.2.1")
	v.Get("/", "X-Forwarded-For: 198.51.100.1:5000").Is(403)
	v.Get("/", "X-Forwarded-For: unknown").Is(403)

	// Its log has both URLs of a login.
	handoff, err := v.LogIn("admin").Get("/in", "Accept: text/html").Location()
	if err != nil {
		t.Fatal(err)
	}
	harness.NewSiteVisitor(n).Get(v.Ticket("/in"),
		"Cookie: __Host-trivet-site-nonce="+handoff.Query().Get("nonce")).Is(403)
}
