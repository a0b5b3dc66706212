package test

import (
	"strings"
	"testing"
)

func TestSiteRefusesServerCodeByEveryWay(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	siteDeploy(n, siteFiles{"index.html": "one"})
	const worker = `export default { fetch: () => new Response("runs") }`
	admin := newSiteVisitor(n).logIn("admin")
	token := strings.TrimSpace(string(n.plain("site", "token", "add", "club", "ci")))
	for advice, files := range map[string]siteFiles{
		"--config api/wrangler.jsonc": {"index.html": "two", "api/a.js": worker,
			"api/wrangler.jsonc": `{"main": "a.js"}`},
		"the folder that contains it": {"index.html": "two", "dist/_worker.js/index.js": worker},
		"add a file app.ts":           {"app.tsx": worker},
	} {
		siteRefused(n, advice, "site", "deploy", "club", files.folder(t))
		siteRefused(n, advice, "site", "deploy", "club",
			siteFiles{"a.zip": files.zipped()}.folder(t)+"/a.zip")
		upload, kind := siteUpload("to", "production", "a.zip", files.zipped())
		admin.post(siteWebmail+"/sites/club", upload, kind).is(400, advice)
		newSiteVisitor(n).post(siteWebmail+"/api/sites/club/deploy", files.zipped(),
			"Authorization: Bearer "+token).is(400, advice)
	}
	newSiteVisitor(n).get("/").is(200, "one")
	siteDeploy(n, siteFiles{"app.ts": "export { default } from './app.tsx'", "app.tsx": worker})
	newSiteVisitor(n).get("/app.tsx").is(200, "runs")
}

func TestSiteRemovedDocumentsAreGoneAtOnce(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	gone := strings.Fields("members.csv minutes.pdf data.json report-3f9a1c0b.pdf a.js.map export")
	needed := strings.Fields("ui.js ui.css logo.PNG text.woff2")
	full := siteFiles{"index.html": "one"}
	for _, name := range append(gone, needed...) {
		full[name] = "content"
	}
	check := func() {
		t.Helper()
		for _, name := range gone {
			v.get("/" + name).is(404)
		}
		for _, name := range needed {
			v.get("/"+name).is(200, "content")
		}
	}
	siteDeploy(n, full)
	siteDeploy(n, siteFiles{"index.html": "two"})
	check()
	siteDeploy(n, full)
	v.get("/members.csv").is(200)
	n.command("", "site", "rollback", "club")
	check()
	siteDeploy(n, siteFiles{"app.ts": "export default { fetch: (r, env) => env.FILES.fetch(r) }"})
	check()
}
