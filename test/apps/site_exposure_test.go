package apps

import (
	"regexp"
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
	onPage := strings.NewReplacer("--config api/wrangler.jsonc", "must not be public") // which names no flag
	for advice, files := range map[string]harness.SiteFiles{
		"--config api/wrangler.jsonc": {"index.html": "two", "api/a.js": worker,
			"api/wrangler.jsonc": `{"main": "a.js"}`},
		"asks for a Worker that would not run": {"public/index.html": "two", "guard/index.js": worker,
			"wrangler.toml": "[site]\nbucket = 'public'\nentry-point = 'guard'"},
		"the folder that contains it": {"index.html": "two", "dist/_worker.js/index.js": worker},
		"add a file app.ts":           {"app.tsx": worker},
		"name it as main":             {"index.js": "addEventListener('fetch', e => e.respondWith(answer))"},
	} {
		harness.SiteRefused(n, advice, "site", "deploy", "club", files.Folder(t))
		harness.SiteRefused(n, advice, "site", "deploy", "club",
			harness.SiteFiles{"a.zip": zipped(files)}.Folder(t)+"/a.zip")
		upload, kind := harness.SiteUpload("to", "production", "a.zip", zipped(files))
		admin.Post(harness.SiteWebmail+"/sites/club", upload, kind).Is(400, onPage.Replace(advice)).Lacks("--config")
		harness.NewSiteVisitor(n).Post(harness.SiteWebmail+"/api/sites/club/deploy", zipped(files),
			"Authorization: Bearer "+token).Is(400, advice)
	}
	pages := harness.SiteFiles{"site/index.html": "two", "functions/_middleware.js": ""}
	harness.SiteRefused(n, "would guard nothing", "site", "deploy", "club", pages.Folder(t)+"/site")
	harness.NewSiteVisitor(n).Get("/").Is(200, "one")
	pages = harness.SiteFiles{"site/für/a.txt": "private"}
	pages["functions/fu\u0308r/_middleware.js"] = "export const onRequest = () => new Response('', { status: 401 })"
	harness.AppSays(n, "site deploy club "+pages.Folder(t)+"/site", "the project above it")
	for path, status := range map[string]int{"/f%C3%BCr/a.txt": 401, "/%66%C3%BCr/a.txt": 307, "/f%C3%BCr%2Fa.txt": 307} {
		harness.NewSiteVisitor(n).Get(path).Is(status).Lacks("private")
	}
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

func checkSays(t *testing.T, output []byte, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(string(output), part) {
			t.Errorf("%q is missing in %s", part, output)
		}
	}
}

func TestSiteNeverWidensAccessSilently(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	admin := harness.NewSiteVisitor(n).LogIn("admin")
	token := "Authorization: Bearer " + strings.TrimSpace(string(n.Plain("site", "token", "add", "club", "ci")))
	const api = harness.SiteWebmail + "/api/sites/club/"
	project := func(main, option string) harness.SiteFiles {
		return harness.SiteFiles{"public/pay.txt": "secret",
			"wrangler.toml": "main = '" + main + "'\n[assets]\ndirectory = 'public'\n" + option,
			main: `export default { fetch: (r, env) =>
				r.headers.has('key') ? env.FILES.fetch(r) : new Response('no', { status: 403 }) }`}
	}
	upload := func(files harness.SiteFiles, status int, text string) harness.SiteAnswer {
		t.Helper()
		form, kind := harness.SiteUpload("to", "production", "a.zip", zipped(files))
		return admin.Post(harness.SiteWebmail+"/sites/club", form, kind).Is(status, text)
	}
	harness.SiteDeploy(n, project("app.ts", ""))
	v.Get("/pay.txt").Is(403)
	upload(project("app.ts", ""), 200, "runs before any file")
	v.Get("/pay.txt", "Key: 1").Is(200, "secret")

	home := project("app.ts", "")
	home["public/index.html"] = "home"
	home["app.ts"] = "export default { fetch: (r, env) => env.FILES.fetch('/index.html') }"
	harness.SiteDeploy(n, home)
	v.Get("/").Is(200, "home")
	n.Plain("site", "rollback", "club")

	const choose = "set assets.run_worker_first"
	unset := project("w.js", "")
	harness.SiteRefused(n, choose, "site", "deploy", "club", unset.Folder(t))
	upload(unset, 400, choose)
	v.Post(api+"deploy", zipped(unset), token).Is(400, choose)
	harness.SiteDeploy(n, unset, "--to", "staging")
	harness.SiteRefused(n, choose, "site", "promote", "club", "staging", "production")
	v.Get("/pay.txt").Is(403)

	const wider = "access is wider: now served without running the application: /pay.txt"
	open := project("w.js", "run_worker_first = false")
	harness.SiteDeploy(n, open, "--to", "staging")
	for _, widen := range []func(){
		func() { checkSays(t, n.Plain("site", "deploy", "club", open.Folder(t), "--keep-closed=false"), wider) },
		func() { checkSays(t, n.Plain("site", "rollback", "club", "--keep-closed=false"), wider) },
		func() {
			checkSays(t, n.Plain("site", "promote", "club", "staging", "production", "--keep-closed=false"), wider)
		},
		func() { v.Post(api+"deploy?keep_closed=false", zipped(open), token).Is(200, wider) },
		func() {
			question := upload(open, 409, "now served without running the application")
			v.Get("/pay.txt").Is(403)
			number := regexp.MustCompile(`name="to" value="(\d+)`).FindStringSubmatch(question.Text)[1]
			admin.Post(harness.SiteWebmail+"/sites/club/overview", "do=rollback&on=production&opening=open&to="+number).Is(200, wider)
		},
	} {
		harness.SiteDeploy(n, project("w.js", "run_worker_first = true"))
		widen()
		v.Get("/pay.txt").Is(200, "secret")
	}
}

// The binding follows redirects, unless that would take a visitor past the guard.
func TestWorkerSeesThePathOfEveryFile(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	harness.SiteDeploy(n, harness.SiteFiles{"web/members/index.html": "secret",
		"wrangler.toml": "main = 'w.js'\nassets = {directory = 'web', run_worker_first = true}",
		"w.js": `export default { fetch(request, env) {
			const url = new URL(request.url)
			if (url.pathname.startsWith('/members/')) return new Response('log in', { status: 401 })
			return env.ASSETS.fetch({ request, url, path: url.pathname }[url.search.slice(1)])
		} }`})
	for _, argument := range []string{"?request", "?url", "?path"} {
		for _, path := range []string{"/%6dembers/", "/members%2F", "/members", "/members.html"} {
			v.Get(v.Get(path + argument).Is(307).Header.Get("Location")).Is(401)
		}
	}
	v.Get("//x/members/?path").Is(307).Has("Location", "/x/members/?path")
}

func TestDoctorAndUpgradeNameWithheldFiles(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"index.html": "", "wrangler.toml": "name = 'club'"})
	const withheld = "server code: /wrangler.toml"
	findings, _ := n.Try("", "doctor", "--offline") // other checks may fail
	checkSays(t, findings, withheld)
	checkSays(t, n.Plain("upgrade", "--check", harness.Binary), withheld)
}
