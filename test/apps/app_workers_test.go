package apps

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"trivet/test/internal/harness"
)

// workerSource evaluates POST /api/run. It guards /private/, and otherwise tells what it was asked.
const workerSource = `import { mark } from './mark.js'
const AsyncFunction = (async () => {}).constructor
export default {
  async fetch(request, env) {
    const { pathname, search } = new URL(request.url)
    if (pathname === '/api/run') return Response.json(await AsyncFunction('env', 'request',
      await request.text())(env, request).catch(error => error.message) ?? null)
    if (search === '?asset') return env.ASSETS.fetch(request)
    return new Response(mark + pathname + ' ' + env.TITLE)
  },
  scheduled: event => console.log('ran ' + event.cron),
}`

// withWorker adds workerSource as a file, and the module that it imports.
func withWorker(files harness.SiteFiles, dir, name string) harness.SiteFiles {
	files[dir+name], files[dir+"mark.js"] = workerSource, `export const mark = 'worker '`
	return files
}

// These projects have the shapes that frameworks build.
func TestWorkersProjectsDeployByEveryWay(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	token := "Authorization: Bearer " + strings.TrimSpace(string(n.Plain("site", "token", "add", "club", "ci")))
	upload := func(zip string) { v.Post(harness.SiteWebmail+"/api/sites/club/deploy", zip, token).Is(200) }
	ways := map[string]func(harness.SiteFiles){
		"folder": func(files harness.SiteFiles) { harness.SiteDeploy(n, files) },
		"source": func(files harness.SiteFiles) {
			wrapped := harness.SiteFiles{}
			for name, content := range files {
				wrapped["project/"+name] = content
			}
			upload(zipped(wrapped))
		},
		"packed": func(files harness.SiteFiles) {
			zip := t.TempDir() + "/site.zip"
			n.Command("", "site", "pack", files.Folder(t), zip)
			content, _ := os.ReadFile(zip)
			upload(string(content))
		},
	}
	const toml = "vars.TITLE = 'Club'\nmain = '%s'\nassets.directory = '%s'"
	for assets, files := range map[string]harness.SiteFiles{
		"": withWorker(harness.SiteFiles{"wrangler.toml": "vars.TITLE = 'Club'",
			"_routes.json": `{"include": ["/*"], "exclude": ["/a.txt"]}`}, "", "_worker.js"),
		".kit/": withWorker(harness.SiteFiles{"wrangler.toml": fmt.Sprintf(toml, ".kit/_worker.js", ".kit")}, ".kit/", "_worker.js"),
		"dist/": withWorker(harness.SiteFiles{"wrangler.toml": fmt.Sprintf(toml, "dist/_worker.js/index.js", "dist")}, "dist/_worker.js/", "index.js"),
		"build/client/": withWorker(harness.SiteFiles{"wrangler.jsonc": `{"main": "unbuilt.ts"}`,
			".wrangler/deploy/config.json": `{"configPath": "../../build/server/wrangler.json"}`,
			"build/server/wrangler.json": `{"main": "index.js", "vars": {"TITLE": "Club"},
				"assets": {"directory": "../client"}}`}, "build/server/", "index.js"),
	} {
		for way, deploy := range ways {
			files[assets+"a.txt"], files[assets+".dev.vars"] = assets+way+"!", "KEY=secret"
			deploy(files)
			v.Get("/a.txt").Is(200, assets+way+"!")
			v.Get("/page").Is(200, "worker /page Club")
			v.Get("/page?asset").Is(404).Lacks("not found")
			for _, name := range strings.Fields(`mark.js _worker.js _worker.js/mark.js app.js .dev.vars
				wrangler.toml _routes.json .build/manifest.json .trivet/program`) {
				v.Get("/" + name + "?asset").Is(404)
			}
		}
	}
	for way, deploy := range ways {
		deploy(harness.SiteFiles{"public/index.html": "",
			"functions/[name].js": "export const onRequest = c => new Response(c.params.name + '" + way + "')"})
		v.Get("/by-").Is(200, "by-"+way)
		deploy(harness.SiteFiles{"wrangler.toml": "main = 'w.js'\nvars.WAY = '" + way + "'",
			"w.js": "addEventListener('fetch', event => event.respondWith(new Response(WAY))); module.exports = {}"})
		v.Get("/").Is(200, way)
	}
	v.Post(harness.SiteWebmail+"/api/sites/club/deploy", zipped(harness.SiteFiles{"public/a": "",
		".trivet/manifest.json": `{"routing": {"html": "x"}}`}), token).Is(400, "html_handling")

	harness.AppSays(n, "site deploy club "+harness.SiteFiles{"app.ts": `import fs from 'fs'; import os from 'os'
		export default { fetch: () => [fs, os] }`}.Folder(t), `their functions throw: node:fs"`)

	linked := harness.SiteFiles{"wrangler.toml": "assets.directory = 'out'"}.Folder(t)
	os.Symlink(harness.SiteFiles{"key": "secret"}.Folder(t), linked+"/out")
	harness.SiteRefused(n, "escapes", "site", "deploy", "club", linked)
	harness.SiteRefused(n, "choose a file outside", "site", "pack", linked, linked+"/site.zip")
}

func TestWhatIsMissingThrowsOnlyWhenUsed(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	files := withWorker(harness.SiteFiles{"wrangler.toml": `main = 'index.js'
		ai.binding = 'AI'
		durable_objects.bindings = [{name = 'ROOM', class_name = 'Room'}]
		d1_databases = [{binding = 'SHOP'}, {binding = 'OTHER'}]`}, "", "index.js")
	files["mark.js"] += `
		import code from './a.wasm'
		globalThis.uses = {
			wasm: () => WebAssembly.instantiate(code),
			socket: async () => (await import('cloudflare:sockets')).connect(),
			html: () => new HTMLRewriter().transform(),
		}`
	harness.AppSays(n, "site deploy club "+files.Folder(t),
		"env.AI", "env.ROOM", "env.OTHER", "./a.wasm", "cloudflare:sockets", "HTMLRewriter")
	harness.SiteQuery(n, "SELECT 'before any request'", "before any request")
	v := harness.NewSiteVisitor(n)
	for _, use := range strings.Fields("env.AI[Symbol.toPrimitive] env.AI.run env.ROOM.get env.OTHER.prepare uses.wasm uses.socket uses.html") {
		v.Post("/api/run", "return "+use+"()").Is(200, "is not supported")
	}
	v.Post("/api/run", `return Promise.all([env.DB, env.SHOP].map(db => db.prepare('SELECT 5 / ?').bind(2).raw()))`).
		Is(200, "[[[2]],[[2.5]]]")
	v.Post("/api/run", `await env.SHOP.exec('CREATE TABLE seed (a)')
		return env.SHOP.prepare('INSERT INTO seed VALUES ' + Array(15000).fill('("a")')).run()`).Is(200, `"changes":15000`)
	v.Post("/api/run", "return request.cf").Is(200, `"HTTP/2"`, `"TLSv1.3"`)
	files["wrangler.toml"] = "main = 'index.js'\nd1_databases = [{binding = 'OTHER'}, {binding = 'SHOP'}]"
	harness.SiteRefused(n, "the data of env.SHOP", "site", "deploy", "club", files.Folder(t))
}

func TestD1ChangesOnlyWithANewDeployment(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	const divide = "return sql('SELECT 5 / ?', 2).raw()"
	released := zipped(harness.SiteFiles{"app.ts": harness.AppEvaluator, ".trivet/manifest.json": `{
		"routing": {"html": "none", "not_found": "none"},
		"environments": {"production": {"bindings": [{"name": "DB", "kind": "d1"}]}}}`})
	n.Command("", "site", "deploy", "club", harness.SiteFiles{"a.zip": released}.Folder(t)+"/a.zip")
	v.Post("/", divide).Is(200, "[[2]]")

	files := harness.SiteFiles{"w.ts": harness.AppEvaluator,
		"wrangler.toml": "main = 'w.ts'\nd1_databases = [{binding = 'DB'}]"}
	harness.AppSays(n, "site deploy club "+files.Folder(t), "now gives D1")
	v.Post("/", divide).Is(200, "[[2.5]]")
	n.Command("", "site", "rollback", "club")
	v.Post("/", divide).Is(200, "[[2]]")

	files["site.toml"] = "dialect = 'postgresql'"
	harness.SiteDeploy(n, files, "--to", "staging")
	n.Command("", "site", "configure", "club", "--on", "staging", "--public")
	v.Post(harness.AppStaging, "return sql('SELECT 5 / $1::int, true', 2).raw()").Is(200, "[[2,true]]")
}

func TestWorkersAssetRouting(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	files := withWorker(harness.SiteFiles{"web/index.html": "home", "web/about.html": "about", "web/404.html": "lost",
		"web/private/a.txt": "guarded", "web/private/a.png": "guarded", "web/members.html": "members",
		"web/_headers": "/*\n  X-Asset: yes", "web/_redirects": "/private/old /about 302",
		"site.toml": "[[rule]]\npath = '/members.html'\nallow = ['admin@" + domain + "']",
	}, "src/", "index.js")
	deploy := func(options string) {
		files["wrangler.toml"] = "main = 'src/index.js'\ncompatibility_date = '2025-04-01'\n" +
			"[assets]\ndirectory = 'web'\n" + options
		harness.SiteDeploy(n, files)
	}
	deploy("not_found_handling = 'single-page-application'")
	v.Get("/about").Is(200, "about").Has("X-Asset", "yes")
	v.Get("/about.html?a").Is(307).Has("Location", "/about?a")
	v.Get("/other").Is(200, "worker /other").Has("X-Asset", "")
	v.Get("/other", "Sec-Fetch-Mode: navigate").Is(200, "home")
	v.Get("/members").Is(401)
	v.Post("/api/run", `return [(await env.ASSETS.fetch('https://a/members')).status,
		await (await env.ASSETS.fetch('https://a/about.html')).text(),
		request.headers.get('cf-connecting-ip')]`, "CF-Connecting-IP: 192.0.2.1").
		Is(200, `[401,"about","127.`)

	deploy("not_found_handling = '404-page'\nrun_worker_first = ['/private/*']")
	v.Get("/other").Is(404, "lost")
	for _, spelling := range []string{"/private/a.txt", "//private/a.txt", "/%70rivate%2Fa.txt", "/private/old"} {
		v.Get(spelling).Is(200, "worker ")
	}
	v.Get("/private/a.txt?asset").Is(200, "guarded").Has("X-Asset", "yes")
	v.Get("/private/old?asset").Is(302)

	delete(files, "web/private/a.png") // a removed file must not outlast its guard
	deploy("not_found_handling = '404-page'\nrun_worker_first = ['/api/*']")
	v.Get("/private/a.png").Is(404, "lost")
}

func TestWorkersEnvironments(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	v := harness.NewSiteVisitor(n)
	const config = `main = 'src/index.js'
		vars = {TITLE = 'Club', SIZES = [1, 2]}
		d1_databases = [{binding = 'SHOP', migrations_dir = 'db'}]
		triggers.crons = ['%s']
		[env.staging]
		vars.TITLE = 'Rehearsal'
		d1_databases = [{binding = 'SHOP', migrations_dir = 'db'}]
		triggers.crons = []`
	files := withWorker(harness.SiteFiles{"wrangler.toml": fmt.Sprintf(config, "@every 1s"),
		"db/1.sql": "CREATE TABLE t (a UNIQUE)"}, "src/", "index.js")
	harness.SiteDeploy(n, files, "--to", "staging")
	n.Command("", "site", "configure", "club", "--on", "staging", "--public")
	const vars = "return [env.TITLE, env.SIZES]"
	v.Post(harness.AppStaging+"/api/run", vars).Is(200, `["Rehearsal",null]`)
	harness.AppSays(n, "site promote club staging production", `1.sql\" has run`)
	v.Post("/api/run", vars).Is(200, `["Club",[1,2]]`)
	n.Command("", "site", "set", "club", "TITLE=Own", "SIZES=none", "--cron", "0 0 1 1 *")
	v.Post("/api/run", vars).Is(200, `["Own","none"]`)

	exec := func(script string) harness.SiteAnswer {
		return v.Post("/api/run", "return env.DB.exec(`"+script+"`)")
	}
	exec("INSERT INTO t VALUES (1)\nINSERT INTO t VALUES (2)\n").Is(200, `"count":2`)
	exec("INSERT INTO t\nVALUES (';'); INSERT INTO t VALUES (1)").Is(200, "UNIQUE")
	exec(strings.Repeat("SELECT 1;", 1001)).Is(200, "queries=1000")
	v.Post("/api/run", "return env.SHOP.withSession().prepare('SELECT a FROM t').raw()").Is(200, "[[1],[2]]")

	runs := func(cron string) int { return strings.Count(harness.AppSays(n, "site log club"), "ran @every "+cron) }
	awaitRuns := func(cron string, more int) {
		want := runs(cron) + more
		n.Wait("running "+cron, func() bool { return runs(cron) >= want })
	}
	awaitRuns("1s", 1)
	files["wrangler.toml"] = fmt.Sprintf(config, "0 0 L * *")
	harness.SiteRefused(n, "triggers.crons: invalid schedule", "site", "deploy", "club", files.Folder(t))
	files["wrangler.toml"] = fmt.Sprintf(config, "@every 1000ms")
	harness.SiteDeploy(n, files)
	before := runs("1s")
	awaitRuns("1000ms", 4)
	if runs("1s") > before+1 { // one may have been under way
		t.Error("the cron of the previous deployment still runs")
	}
	n.Command("", "site", "rollback", "club")
	awaitRuns("1s", 2)
	harness.AppSays(n, "site set club", "0 0 1 1 *", "@every 1s", "SHOP")
}

func TestAppSchemaLoadsBeforeTheFirstRequest(t *testing.T) {
	t.Parallel()
	n := harness.NewSiteNode(t)
	harness.SiteDeploy(n, harness.SiteFiles{"public/index.html": "home", "functions/name.js": `
		export const onRequest = async ({ env }) => new Response(await env.DB.prepare("SELECT name FROM member").first("name"))`})

	n.Command("CREATE TABLE member (name text); INSERT INTO member VALUES ('Ann');", "sql", "-d", "site_club_production")
	harness.NewSiteVisitor(n).Get("/name").Is(200, "Ann")
}
