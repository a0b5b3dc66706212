package apps

import (
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

func TestSiteRefusesServerCodeByEveryWay(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "one"})
	const worker = `export default { fetch: () => new Response("runs") }`
	admin := harness.NewSiteVisitor(n).LogIn("admin")
	token := strings.TrimSpace(string(n.Plain("site", "token", "add", "club", "ci")))
	for advice, files := range map[string]harness.SiteFiles{
		"--config api/wrangler.jsonc": {"index.html": "two", "api/a.js": worker,
			"api/wrangler.jsonc": `{"main": "a.js"}`},
		"the folder that contains it": {"index.html": "two", "dist/_worker.js/index.js": worker},
		"add a file app.ts":           {"app.tsx": worker},
	} {
		harness.SiteRefused(n, advice, "site", "deploy", "club", files.Folder(t))
		harness.SiteRefused(n, advice, "site", "deploy", "club",
			harness.SiteFiles{"a.zip": zipped(files)}.Folder(t)+"/a.zip")
		upload, kind := harness.SiteUpload("to", "production", "a.zip", zipped(files))
		admin.Post(harness.SiteWebmail+"/sites/club", upload, kind).Is(400, advice)
		harness.NewSiteVisitor(n).Post(harness.SiteWebmail+"/api/sites/club/deploy", zipped(files),
			"Authorization: Bearer "+token).Is(400, advice)
	}
	harness.NewSiteVisitor(n).Get("/").Is(200, "one")
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": "export { default } from './app.tsx'", "app.tsx": worker})
	harness.NewSiteVisitor(n).Get("/app.tsx").Is(200, "runs")
}

func TestSiteRemovedDocumentsAreGoneAtOnce(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	gone := strings.Fields("members.csv minutes.pdf data.json report-3f9a1c0b.pdf a.js.map export")
	needed := strings.Fields("ui.js ui.css logo.PNG text.woff2")
	full := harness.SiteFiles{"index.html": "one"}
	for _, name := range append(gone, needed...) {
		full[name] = "content"
	}
	check := func() {
		t.Helper()
		for _, name := range gone {
			v.Get("/" + name).Is(404)
		}
		for _, name := range needed {
			v.Get("/"+name).Is(200, "content")
		}
	}
	harness.SiteDeploy(n, full)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "two"})
	check()
	harness.SiteDeploy(n, full)
	v.Get("/members.csv").Is(200)
	n.Command("", "site", "rollback", "club")
	check()
	harness.SiteDeploy(n, harness.SiteFiles{"app.ts": "export default { fetch: (r, env) => env.FILES.fetch(r) }"})
	check()
}
