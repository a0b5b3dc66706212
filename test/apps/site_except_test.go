package apps

import (
	"fmt"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestSiteExceptOpensMore(t *testing.T) {
	t.Parallel()
	n, u := harness.NewSiteNode(t), harness.NewSiteUpstream(t, "a")
	configure := func(except, flags string) string {
		text := fmt.Sprintf("[[rule]]\nallow = ['accounts']\nproxy = [%q]\nexcept = [%s]", u.URL, except)
		return "site configure club " + flags + "--rules " + harness.SiteFiles{"rules": text}.Folder(t) + "/rules"
	}
	office, v := harness.Office{Node: n}, harness.NewSiteVisitor(n)

	office.Run(configure("", ""), `"production":"login"`)
	office.Run(configure("'/hook'", "--keep-closed=false "), "access is wider", "the new except /hook", `"production":"restricted"`)
	v.Post("/hook", "event").Is(200, "event")
	v.Get("/").Is(401)

	office.Run(configure("'/hook', '/api/*'", ""), "!access is wider")
	v.Post("/hook", "event").Is(200, "event")
	v.Get("/api/a").Is(401)

	folder := harness.SiteFiles{"proof.html": "", "_redirects": "/old-page /hello-world/ 301"}.Folder(t)
	office.Run("site deploy club "+folder, "hides these files: /proof.html", "lines of _redirects: /old-page")
}

func TestSiteRootAloneIsGuarded(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	serving := func(root string) harness.SiteFiles {
		return harness.SiteFiles{"site.toml": fmt.Sprintf("rule = [{root = %q}]", root)}
	}
	harness.SiteRefused(n, "data directory", "site", "deploy", "club", serving(n.Data).Folder(t))

	root := harness.SiteFiles{"a.txt": "on disk", "data/.htaccess": "Require all denied", "data/a.txt": ""}.Folder(t)
	token := string(n.Plain("site", "token", "add", "club", "ci"))
	v := harness.NewSiteVisitor(n)
	v.Post(harness.SiteWebmail+"/api/sites/club/deploy", zipped(serving(root)),
		"Authorization: Bearer "+token[:len(token)-1]).Is(400, "only an administrator")

	harness.SiteDeploy(n, serving(root))
	v.Get("/a.txt").Is(200, "on disk")
	v.Get("/data/a.txt").Is(403)
	checkSays(t, n.Plain("site", "log", "club"), "/data/.htaccess restricts access")
}

func TestUploadsKeepClosedWhatWasClosed(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v, admin := harness.NewSiteVisitor(n), harness.NewSiteVisitor(n).LogIn("admin")
	token := "Authorization: Bearer " + strings.TrimSpace(string(n.Plain("site", "token", "add", "club", "ci")))
	const api, closed = harness.SiteWebmail + "/api/sites/club/", "/members/.htaccess restricts access"

	files := harness.SiteFiles{"index.html": "", "members/.htaccess": "Require valid-user", "members/list.txt": "Ann"}
	upload, kind := harness.SiteUpload("to", "production", "a.zip", zipped(files))
	admin.Post(harness.SiteWebmail+"/sites/club", upload, kind).Is(400, closed)
	v.Post(api+"deploy", zipped(files), token).Is(400, closed)

	files["site.toml"] = "rule = [{path = '/members/*', allow = ['accounts']}]"
	v.Post(api+"deploy", zipped(files), token).Is(200)

	build := zipped(harness.SiteFiles{"index.html": "", "members/list.txt": "Ann"})
	v.Post(api+"deploy?to=staging", build, token).Is(200)
	v.Post(api+"deploy", build, token).Is(400, "keep_closed=false")
	v.Post(api+"promote?from=staging&to=production", "", token).Is(400, "keep_closed=false")
	v.Post(api+"rollback?to=2", "", token).Is(400, "keep_closed=false")
	v.Get("/members/list.txt").Is(401)

	v.Post(api+"promote?from=staging&to=production&keep_closed=false", "", token).Is(200)
	v.Get("/members/list.txt").Is(200, "Ann")
}
