package test

import (
	"fmt"
	"os"
	"strings"
	"testing"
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
func (files siteFiles) withWorker(dir, name string) siteFiles {
	files[dir+name], files[dir+"mark.js"] = workerSource, `export const mark = 'worker '`
	return files
}

// These projects have the shapes that frameworks build.
func TestWorkersProjectsDeployByEveryWay(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	token := "Authorization: Bearer " + strings.TrimSpace(string(n.plain("site", "token", "add", "club", "ci")))
	upload := func(zip string) { v.post(siteWebmail+"/api/sites/club/deploy", zip, token).is(200) }
	ways := map[string]func(siteFiles){
		"folder": func(files siteFiles) { siteDeploy(n, files) },
		"source": func(files siteFiles) {
			wrapped := siteFiles{}
			for name, content := range files {
				wrapped["project/"+name] = content
			}
			upload(wrapped.zipped())
		},
		"packed": func(files siteFiles) {
			zip := t.TempDir() + "/site.zip"
			n.command("", "site", "pack", files.folder(t), zip)
			content, _ := os.ReadFile(zip)
			upload(string(content))
		},
	}
	const toml = "vars.TITLE = 'Club'\nmain = '%s'\nassets.directory = '%s'"
	for assets, files := range map[string]siteFiles{
		"": siteFiles{"wrangler.toml": "vars.TITLE = 'Club'",
			"_routes.json": `{"include": ["/*"], "exclude": ["/a.txt"]}`}.withWorker("", "_worker.js"),
		".kit/": siteFiles{"wrangler.toml": fmt.Sprintf(toml, ".kit/_worker.js", ".kit")}.
			withWorker(".kit/", "_worker.js"),
		"dist/": siteFiles{"wrangler.toml": fmt.Sprintf(toml, "dist/_worker.js/index.js", "dist")}.
			withWorker("dist/_worker.js/", "index.js"),
		"build/client/": siteFiles{"wrangler.jsonc": `{"main": "unbuilt.ts"}`,
			".wrangler/deploy/config.json": `{"configPath": "../../build/server/wrangler.json"}`,
			"build/server/wrangler.json": `{"main": "index.js", "vars": {"TITLE": "Club"},
				"assets": {"directory": "../client"}}`}.withWorker("build/server/", "index.js"),
	} {
		for way, deploy := range ways {
			files[assets+"a.txt"], files[assets+".dev.vars"] = assets+way+"!", "KEY=secret"
			deploy(files)
			v.get("/a.txt").is(200, assets+way+"!")
			v.get("/page").is(200, "worker /page Club")
			for _, name := range strings.Fields(`mark.js _worker.js _worker.js/mark.js app.js .dev.vars
				wrangler.toml _routes.json .build/manifest.json .trivet/program`) {
				v.get("/" + name + "?asset").is(404)
			}
		}
	}
	v.post(siteWebmail+"/api/sites/club/deploy", siteFiles{"w.js": "",
		"wrangler.toml": "main = 'w.js'\nai.binding = 'AI'"}.zipped(), token).is(400, "ai (env.AI)")
	v.post(siteWebmail+"/api/sites/club/deploy", siteFiles{"public/a": "",
		".trivet/manifest.json": `{"routing": {"html": "x"}}`}.zipped(), token).is(400, "html_handling")

	appSays(n, "site deploy club "+siteFiles{"app.ts": `import fs from 'fs'; import os from 'os'
		export default { fetch: () => [fs, os] }`}.folder(t), `their functions throw: node:fs"`)

	linked := siteFiles{"wrangler.toml": "assets.directory = 'out'"}.folder(t)
	os.Symlink(siteFiles{"key": "secret"}.folder(t), linked+"/out")
	siteRefused(n, "escapes", "site", "deploy", "club", linked)
	siteRefused(n, "choose a file outside", "site", "pack", linked, linked+"/site.zip")
}

func TestWorkersAssetRouting(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	files := siteFiles{"web/index.html": "home", "web/about.html": "about", "web/404.html": "lost",
		"web/private/a.txt": "guarded", "web/private/a.png": "guarded", "web/members.html": "members",
		"web/_headers": "/*\n  X-Asset: yes", "web/_redirects": "/private/old /about 302",
		"site.toml": "[[rule]]\npath = '/members.html'\nallow = ['admin@" + domain + "']",
	}.withWorker("src/", "index.js")
	deploy := func(options string) {
		files["wrangler.toml"] = "main = 'src/index.js'\ncompatibility_date = '2025-04-01'\n" +
			"[assets]\ndirectory = 'web'\n" + options
		siteDeploy(n, files)
	}
	deploy("not_found_handling = 'single-page-application'")
	v.get("/about").is(200, "about").has("X-Asset", "yes")
	v.get("/about.html?a").is(307).has("Location", "/about?a")
	v.get("/other").is(200, "worker /other").has("X-Asset", "")
	v.get("/other", "Sec-Fetch-Mode: navigate").is(200, "home")
	v.get("/members").is(401)
	v.post("/api/run", `return [(await env.ASSETS.fetch('https://a/members')).status,
		await (await env.ASSETS.fetch('https://a/about.html')).text(),
		request.headers.get('cf-connecting-ip')]`, "CF-Connecting-IP: 192.0.2.1").
		is(200, `[401,"about","127.`)

	deploy("not_found_handling = '404-page'\nrun_worker_first = ['/private/*']")
	v.get("/other").is(404, "lost")
	for _, spelling := range []string{"/private/a.txt", "//private/a.txt", "/%70rivate%2Fa.txt", "/private/old"} {
		v.get(spelling).is(200, "worker ")
	}
	v.get("/private/a.txt?asset").is(200, "guarded").has("X-Asset", "yes")
	v.get("/private/old?asset").is(302)

	delete(files, "web/private/a.png") // a removed file must not outlast its guard
	deploy("not_found_handling = '404-page'\nrun_worker_first = ['/api/*']")
	v.get("/private/a.png").is(404, "lost")
}

func TestWorkersEnvironments(t *testing.T) {
	t.Parallel()
	n := newSiteNode(t)
	v := newSiteVisitor(n)
	const config = `main = 'src/index.js'
		vars = {TITLE = 'Club', SIZES = [1, 2]}
		d1_databases = [{binding = 'SHOP', migrations_dir = 'db'}]
		triggers.crons = ['%s']
		[env.staging]
		vars.TITLE = 'Rehearsal'
		d1_databases = [{binding = 'SHOP', migrations_dir = 'db'}]
		triggers.crons = []`
	files := siteFiles{"wrangler.toml": fmt.Sprintf(config, "@every 1s"),
		"db/1.sql": "CREATE TABLE t (a UNIQUE)"}.withWorker("src/", "index.js")
	siteDeploy(n, files, "--to", "staging")
	n.command("", "site", "configure", "club", "--on", "staging", "--public")
	const vars = "return [env.TITLE, env.SIZES]"
	v.post(appStaging+"/api/run", vars).is(200, `["Rehearsal",null]`)
	appSays(n, "site promote club staging production", `1.sql\" has run`)
	v.post("/api/run", vars).is(200, `["Club",[1,2]]`)
	n.command("", "site", "set", "club", "TITLE=Own", "SIZES=none", "--cron", "0 0 1 1 *")
	v.post("/api/run", vars).is(200, `["Own","none"]`)

	exec := func(script string) siteAnswer { return v.post("/api/run", "return env.SHOP.exec(`"+script+"`)") }
	exec("INSERT INTO t VALUES (1)\nINSERT INTO t VALUES (2)\n").is(200, `"count":2`)
	exec("INSERT INTO t\nVALUES (';'); INSERT INTO t VALUES (1)").is(200, "UNIQUE")
	exec(strings.Repeat("SELECT 1;", 51)).is(200, "queries=50")
	v.post("/api/run", "return env.SHOP.withSession().prepare('SELECT a FROM t').raw()").is(200, "[[1],[2]]")

	runs := func(cron string) int { return strings.Count(appSays(n, "site log club"), "ran @every "+cron) }
	awaitRuns := func(cron string, more int) {
		want := runs(cron) + more
		n.wait("running "+cron, func() bool { return runs(cron) >= want })
	}
	awaitRuns("1s", 1)
	files["wrangler.toml"] = fmt.Sprintf(config, "0 0 L * *")
	siteRefused(n, "triggers.crons: invalid schedule", "site", "deploy", "club", files.folder(t))
	files["wrangler.toml"] = fmt.Sprintf(config, "@every 1000ms")
	siteDeploy(n, files)
	before := runs("1s")
	if awaitRuns("1000ms", 4); runs("1s") > before+1 { // one may have been under way
		t.Error("the cron of the previous deployment still runs")
	}
	n.command("", "site", "rollback", "club")
	awaitRuns("1s", 2)
	appSays(n, "site set club", "0 0 1 1 *", "@every 1s", "SHOP")
}
