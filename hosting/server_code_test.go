package hosting

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"trivet/storage"
)

func TestServerCodeIsRefusedAndNeverServed(t *testing.T) {
	const worker = `export default { fetch: () => new Response("runs") }`
	const listener = `addEventListener("fetch", e => e.respondWith(new Response("runs")))`
	for name, c := range map[string]struct {
		files   files
		refusal string // a part of it; empty: none
		served  string // by a deployment that is stored already
		note    string
	}{
		"wrangler.toml": {files: files{"wrangler.toml": "main = 'src/index.ts'", "README.md": "",
			"src/index.ts": worker, "package.json": ""}, refusal: "--config wrangler.toml"},
		"wrangler.jsonc with public": {files: files{"public/index.html": "", "src/w.js": worker,
			"wrangler.jsonc": "{ // c\n \"main\": \"./src/w.js\" }"},
			refusal: "--config wrangler.jsonc", served: "/index.html"},
		"wrangler.json beside pages": {files: files{"wrangler.json": `{"main":"w.js"}`,
			"w.js": "import k from './lib/keys'", "lib/keys.js": "", "index.html": "", "ui.js": ""},
			refusal: "--config wrangler.json", served: "/index.html /ui.js"},
		"a project in a folder": {files: files{"index.html": "", "ui.js": "", "api/x.js": "",
			"api/wrangler.toml": `main = "x.js"`}, refusal: "api/wrangler", served: "/index.html /ui.js"},
		"a project without code": {files: files{"wrangler.toml": "", "dist/index.html": "",
			"src/a.js": ""}, refusal: "deploy a folder", served: "/dist/index.html"},
		"_worker.js": {files: files{"index.html": "", "_worker.js": worker, "_worker.js.map": "",
			"a.js": ""}, refusal: "_worker.js is a Worker", served: "/a.js /index.html"},
		"_worker.js as a folder": {files: files{"a.js": "", "_worker.js/chunks/b.mjs": "",
			"_worker.js/index.js": ""}, refusal: "_worker.js/ is a Worker", served: "/a.js"},
		"_worker.js in public": {files: files{"app.ts": "", "public/_worker.js": "",
			"public/a.js": ""}, refusal: "public/_worker.js", served: "/a.js"},
		"app.tsx": {files: files{"app.tsx": "", "db.ts": "", "keys.json": ""},
			refusal: "'./app.tsx'"},
		"app.tsx in a ZIP's folder": {files: files{"club/app.tsx": ""}, refusal: "'./app.tsx'"},
		"app.jsx beside a page": {files: files{"app.jsx": "", "index.html": ""},
			refusal: "'./app.jsx'", served: "/index.html"},
		"app.mts with public": {files: files{"app.mts": "", "public/a.css": ""},
			refusal: "'./app.mts'", served: "/a.css"},
		"app.mjs": {files: files{"app.mjs": worker, "index.html": ""},
			refusal: "'./app.mjs'", served: "/index.html"},
		"app.ts in public": {files: files{"public/app.ts": worker, "public/index.html": ""},
			refusal: "Move it", served: "/index.html"},
		"src/index.ts alone": {files: files{"src/index.ts": "import { Hono } from 'hono'"},
			refusal: "src/index.ts"},
		"functions": {files: files{"index.html": "", "functions/util.js": "",
			"functions/api/[id].js": "export async function onRequestGet() {}"},
			refusal: "functions/api", served: "/index.html"},
		"Express": {files: files{"index.html": "", "app.js": "const e = require('express')"},
			refusal: "app.js", served: "/index.html"},
		"Flask": {files: files{"app.py": "from flask import Flask", "static/a.css": ""},
			refusal: "app.py", served: "/static/a.css"},
		"a build with a server": {files: files{"server/entry.mjs": "", "client/index.html": ""},
			refusal: "server/entry.mjs", served: "/client/index.html"},
		"a server among a project's assets": {files: files{"public/server/entry.mjs": "",
			".build/manifest.json": `{"routing": {"html": "none", "not_found": "none"}}`},
			refusal: ".assetsignore"},
		"a listener": {files: files{"index.js": listener}, refusal: "index.js is a Worker"},
		"a listener beside a page": {files: files{"gate.js": "self." + listener, "index.html": ""},
			refusal: "gate.js is a Worker", served: "/index.html"},
		"a listener as app.js": {files: files{"app.js": listener, "index.html": ""},
			refusal: "app.js is a Worker", served: "/index.html"},
		"a Worker of any name": {files: files{"a/b/gate.mjs": worker}, refusal: "is a Worker"},
		"a Worker beside public": {files: files{"src/index.js": worker, "public/a.css": ""},
			refusal: "is a Worker", served: "/a.css"},
		"middleware": {files: files{"index.html": "", "_middleware.js": "export { a as onRequest }"},
			refusal: "is a Worker", served: "/index.html"},
		"downloads beside a server": {files: files{"index.html": `<a href=lessons/one.py>`,
			"data/dump.sql": "", "tools/two.py": "",
			"more/index.html": `<a href="../my%20notes.sql">`, "my notes.sql": "", "schema.sql": "",
			"server.js": "require('express')", "lessons/one.py": "", "lessons/a.sql": "",
			"db/seed.sql": "", "video/0.ts": "G\x00", "1.ts": "G\x00", "package.json": ""},
			refusal: "server.js", served: "/1.ts /index.html /lessons/a.sql /lessons/one.py " +
				"/more/index.html /my notes.sql /tools/two.py /video/0.ts"},
		"a dump beside an image": {files: files{"index.html": `<img src="data/a.png">`, "data/a.png": "",
			"data/dump.sql": "", "server.js": "require('express')"},
			refusal: "server.js", served: "/data/a.png /index.html"},
		"a server named like its client's script": {files: files{"index.js": "require('express')",
			"client/index.html": `<script src="/index.js">`, "client/index.js": ""},
			refusal: "index.js", served: "/client/index.html /client/index.js"},
		"a listener with an imported handler": {files: files{"index.js": "addEventListener('fetch', handle)"},
			refusal: "is a Worker"},
		"a Worker with a named handler": {refusal: "is a Worker",
			files: files{"gate.js": "const check = () => new Response(); export default { fetch: check }"}},
		"a Worker with an imported handler": {refusal: "is a Worker", files: files{
			"index.js": "import gate from './gate.js'; export default { fetch: gate }",
			"gate.js":  "export default () => new Response()"}},
		"a Worker with a comment": {refusal: "is a Worker",
			files: files{"gate.js": "export default {\n// Checks the key.\nasync fetch(r, env) {} }"}},
		"a module of both sides": {files: files{"index.html": `<script src="both.js">`, "both.js": "",
			"server.js": "require('http'); require('./both'); require('./key')", "key.js": ""},
			refusal: "server.js", served: "/both.js /index.html"},
		"a function that a page calls": {files: files{"api/a.js": "export default (req) => 1",
			"index.html": `<script>fetch("/api/a.js")</script>`},
			refusal: "api/a.js", served: "/index.html"},

		"imported modules": {files: files{"index.html": `<script src="main.js">`,
			"main.js": "import { GET } from './api/client.js'", "api/paths.js": "",
			"api/client.js": "export async function GET(path) {}"},
			served: "/api/client.js /api/paths.js /index.html /main.js"},
		"an import map": {files: files{"a.html": `{"imports": {"api": "/api/a.js"}}`,
			"api/a.js": "export const handler = 1"}, served: "/a.html /api/a.js"},
		"web workers": {files: files{"js/_worker.js": "", "js/_worker.js.map": "",
			"_worker.js": "onmessage = () => {}"}, served: "/_worker.js /js/_worker.js /js/_worker.js.map"},
		"service workers": {files: files{"index.html": `<script src="js/a.js">`, "sw.js": listener,
			"js/a.js": "navigator.serviceWorker.register('worker.js')", "worker.js": listener,
			"offline.js": listener + "; addEventListener('install', fill)"},
			served: "/index.html /js/a.js /offline.js /sw.js /worker.js"},
		"an example of a Worker": {files: files{"index.html": "", "examples/worker.js": worker},
			served: "/examples/worker.js /index.html", note: "looks like a Worker"},
		"routes without a Worker": {files: files{"index.html": "", "_routes.json": ""},
			served: "/_routes.json /index.html", note: "no Worker runs"},
		"the advice followed": {files: files{"app.ts": "", "wrangler.toml": "main = 'src/index.ts'",
			"src/index.ts": worker, "public/app.js": ""}, served: "/app.js", note: "is not read"},
		"wrangler for files only": {files: files{"wrangler.toml": "name = 'a'", "index.html": ""},
			served: "/index.html"},
		"scripts of pages": {files: files{"app.jsx": "", "app.mjs": "export default 1",
			"index.html": `<script src="./app.jsx?v=1"></script><script src=/main.js></script>`,
			"main.js":    worker, "worker.js": "addEventListener('fetch', () => new Response())",
			"api/client.js": "export default { list: () => fetch('/x') }", "index.ts": "G\x00"},
			served: "/api/client.js /app.jsx /app.mjs /index.html /index.ts /main.js /worker.js"},
		"only assets": {files: files{"js/app.js": ""}, served: "/js/app.js"},
		"examples in public": {files: files{"public/ex/wrangler.toml": "main = 'app.ts'",
			"public/ex/app.ts": worker}, served: "/ex/app.ts /ex/wrangler.toml"},
		"a tool beside public": {files: files{"server.js": "require('http')", "public/a.css": ""},
			served: "/a.css", note: "server.js is neither"},
		"a rewrite past the application": {files: files{"app.ts": "", "public/a.csv": "",
			"_redirects": "/en/* /:splat 200"}, served: "/a.csv", note: "may not guard: /a.csv"},
		"a route that misses its page": {files: with(workerWith(`["/a.html"]`), files{"public/a.html": ""}),
			served: "/a.html", note: "without .html: /a.html"},
		"bindings without a Worker": {files: files{"wrangler.toml": "vars.A = 'a'", "index.html": ""},
			served: "/index.html", note: "no Worker runs"},
		"PHP": {files: files{"a.php": "", "a.css": ""}, served: "/a.css", note: "PHP"},
		"rules twice": {files: files{"_headers": "", "public/_headers": ""},
			note: "_headers is not read"},
	} {
		stored := map[string]storage.SiteFile{}
		for path := range c.files {
			stored[path] = storage.SiteFile{}
		}
		d, err := Interpret(stored, func(path string) ([]byte, error) {
			return []byte(c.files[path]), nil
		})
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if (d.Refusal != nil) != (c.refusal != "") ||
			d.Refusal != nil && !strings.Contains(d.Refusal.Error(), c.refusal) {
			t.Errorf("%s: the refusal is %v, want %q", name, d.Refusal, c.refusal)
		}
		if got := strings.Join(slices.Sorted(maps.Keys(d.Public)), " "); got != c.served {
			t.Errorf("%s: serves %q, want %q", name, got, c.served)
		}
		if notes := strings.Join(d.Notes, "\n"); (notes != "") != (c.note != "") ||
			!strings.Contains(notes, c.note) {
			t.Errorf("%s: the notes are %q, want %q", name, notes, c.note)
		}
	}
}
