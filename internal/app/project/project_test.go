package project

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"trivet/hosting/archive"
	"trivet/internal/app/workers"
)

type files = map[string]string

// folderOf returns a folder with some files and further empty ones.
func folderOf(contents files, empty string) fstest.MapFS {
	folder := fstest.MapFS{}
	for _, name := range strings.Fields(empty) {
		folder[name] = &fstest.MapFile{}
	}
	for name, text := range contents {
		folder[name] = &fstest.MapFile{Data: []byte(text)}
	}
	return folder
}

// packed packs such a folder, and describes the result.
func packed(contents files, empty string, o Options) string {
	p, err := Open(folderOf(contents, empty), o)
	if p == nil {
		return fmt.Sprint("no project: ", err)
	}
	var zip bytes.Buffer
	if err := p.Pack(&zip, []byte("program"), []string{p.Entry, "lib/imported.js"}); err != nil {
		return err.Error()
	}
	a, err := archive.Open(bytes.NewReader(zip.Bytes()), int64(zip.Len()))
	if err != nil {
		return err.Error()
	}
	added, _ := Unpack(a, 100)
	if _, err := workers.Parse(added.Manifest); err != nil {
		return err.Error()
	}
	return fmt.Sprintf("%s %v %s", p.Entry, a.Paths, added.Manifest)
}

func TestLayouts(t *testing.T) {
	for name, c := range map[string]struct {
		files       files
		empty, want string
		config      string
	}{
		"files only": {empty: "index.html app.js wrangler.toml", want: "no project: <nil>"},
		"app.ts comes first": {files: files{"wrangler.toml": "main = 'w.js'"},
			empty: "app.ts node_modules/a.js public/node_modules/b.js .dev.vars",
			want:  "app.ts [app.ts public/node_modules/b.js wrangler.toml] "},
		"app.ts as main": {files: files{"wrangler.toml": "main = 'app.ts'"},
			empty: "app.ts public/a migrations/1/a.sql", want: "[app.js migrations/1/a.sql public/a] {"},
		"rules beside public": {files: files{"wrangler.toml": "assets.directory = 'public'"},
			empty: "public/a _headers _redirects", want: "[_headers _redirects public/a]"},
		"rules beside app.ts": {files: files{"wrangler.toml": "main = 'app.ts'"},
			empty: "app.ts _redirects", want: "[_redirects app.js]"},
		"rules above the configuration": {config: "api/wrangler.toml", empty: "api/w.js site.toml",
			files: files{"api/wrangler.toml": "main = 'w.js'"}, want: "[app.js site.toml]"},
		"files with unused options": {files: files{"wrangler.toml": "site.bucket = 'public'"},
			empty: "public/index.html", want: "no project: <nil>"},
		"public is not named": {files: files{"wrangler.toml": "main = 'w.js'"},
			empty: "w.js public/a site.toml migrations/1.sql", want: "w.js [app.js site.toml]"},
		"JSON comes first": {files: files{"wrangler.toml": "main = 'a.js'",
			"wrangler.jsonc": "\ufeff{\"main\": \"b.js\", /* c */} // d"}, empty: "b.js", want: "b.js ["},
		"redirected": {files: files{"wrangler.toml": "main = 'src/w.ts'",
			redirectFile: `{"configPath": "..\\..\\out\\server\\wrangler.json"}`,
			"out/server/wrangler.json": `{"main": "index.js", "assets": {"directory": "../client"},
				"queues": {"producers": []}, "d1_databases": [{"binding": "D", "migrations_dir": "db"}]}`},
			empty: "out/server/index.js out/server/.dev.vars out/client/a db/1.sql db/seed/2.sql",
			want:  "out/server/index.js [app.js migrations/1.sql public/a]"},
		"assetsignore": {files: files{"wrangler.toml": "assets.directory = '.out'",
			".out/.assetsignore": "# c\r\n*.MAP\r\n!keep.map\n/top\ntmp/\na/**/z\n[!x]?.txt\n_headers"},
			empty: ".out/d/a.map .out/keep.map .out/top .out/d/top .out/d/tmp/a .out/tmp .out/a/b/z " +
				".out/y1.txt .out/x1.txt .out/_headers",
			want: " [public/_headers public/d/top public/keep.map public/tmp public/x1.txt]"},
		"the project as assets": {config: "./cf.json",
			files: files{"cf.json": `{"main": "src/w.js", "assets": {"directory": "."},
				"env": {"eu": {"main": "eu.js"}}}`},
			empty: "src/w.js src/other.js lib/imported.js lib/ui.js index.html package.json .dev.vars " +
				"eu.js a.ts schema.sql node_modules/a.js wrangler.old.toml wrangler.toml.bak site.toml",
			want: "[app.js public/index.html public/lib/ui.js site.toml]"},
		"a shared module": {files: files{"wrangler.toml": "main = 'w.js'\nassets.directory = 'lib'"},
			empty: "w.js lib/imported.js", want: "names them: lib/imported.js"},
		"_worker.js": {empty: "_worker.js _worker.js.map lib/imported.js index.html app.js",
			want: "_worker.js [app.js public/app.js public/index.html]"},
		"_worker.js as a folder": {files: files{"wrangler.toml": "pages_build_output_dir = 'dist'",
			"dist/_routes.json": `{"include": ["/api/*"], "exclude": ["/api/a"]}`},
			empty: "dist/_worker.js/index.js dist/_worker.js/b.mjs dist/404.html",
			want: `dist/_worker.js/index.js [app.js public/404.html] {"routing":{"html":"auto-trailing-slash",` +
				`"not_found":"404-page","worker_first":["/api/*","/api","!/api/a","!/api/a/"]}`},
		"functions": {files: files{"wrangler.toml": "pages_build_output_dir = 'dist'"},
			empty: "dist/a functions/a.js functions/b/_middleware.ts", want: "functions/b/_middleware.ts [app.js public/a]"},
		"functions without a configuration": {empty: "index.html functions/_middleware.js functions/key.js",
			want: "[app.js public/index.html]"},
		"functions beside public":           {empty: "public/a notes.txt functions/_middleware.js", want: "[app.js public/a]"},
		"functions beside an unnamed build": {empty: "index.html dist/a functions/_middleware.js", want: "no project"},
		"functions of Firebase": {empty: "public/a", want: "no project",
			files: files{"functions/index.js": "export const a = onRequest(b)"}},
		"app.ts beside a Worker": {empty: "w.js", want: "app.ts [",
			files: files{"wrangler.toml": "main = 'w.js'", "app.ts": "export default {}"}},
		"functions beside assets": {files: files{"wrangler.toml": "assets.directory = 'dist'",
			"functions/a.js": "export function onRequestGet() {}"},
			empty: "dist/a", want: "functions/ would not run"},
		"functions of an unbuilt project": {empty: "index.html functions/_middleware.js", want: "no project",
			files: files{"package.json": `{"scripts": {"build": "vite build"}}`}},
		"main in a script": {empty: "wrangler.toml src/w.ts", want: "src/w.ts [app.js]",
			files: files{"package.json": `{"scripts": {"deploy": "wrangler deploy --minify src/w.ts"}}`}},
		"assets in a script": {empty: "index.html dist/a functions/_middleware.js", want: "[app.js public/a]",
			files: files{"package.json": `{"scripts": {"deploy": "vite build && wrangler pages deploy ./dist"}}`}},
		"main beside Pages": {files: files{"wrangler.toml": "main = 'w.js'\npages_build_output_dir = 'dist'"},
			empty: "dist/a w.js", want: "main would not run"},
		"a Worker without main": {files: files{"wrangler.toml": "assets.directory = 'dist'",
			"src/w.ts": "import { Hono } from 'hono'"}, empty: "dist/a", want: "no Worker runs"},
		"a web worker": {files: files{"_worker.js": "postMessage(1)"}, want: "no project: <nil>"},
		"a web worker among assets": {files: files{"wrangler.toml": "assets.directory = 'dist'"},
			empty: "dist/js/_worker.js", want: "[public/js/_worker.js]"},
		"assets first by choice": {empty: "w.js dist/a", want: `"worker_first":[]`, files: files{
			"wrangler.toml": "main = 'w.js'\nassets = {directory = 'dist', run_worker_first = false}"}},
		"in a subfolder": {config: "api/wrangler.toml", empty: "api/w.js web/a",
			files: files{"api/wrangler.toml": "main = 'w.js'\nassets.directory = '../web'"},
			want:  "api/w.js [app.js public/a]"},
	} {
		if got := packed(c.files, c.empty, Options{Config: c.config}); !strings.Contains(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", name, got, c.want)
		}
	}
}

// configured describes a project whose wrangler.toml has some lines after main.
func configured(lines string, o Options) string {
	return packed(files{"wrangler.toml": "main = 'w.js'\n" + lines}, "w.js web/a db/1/m.sql", o)
}

var optionCases = [][2]string{
	{"vars = {A = 'a', B = [1]}", `"variables":{"A":"a"},"bindings":[{"name":"B","kind":"json","value":[1]}]`},
	{"kv_namespaces = [{binding = 'K'}]\nr2_buckets = [{binding = 'R', bucket_name = 'b'}]",
		`{"name":"K","kind":"kv","store":"K"},{"name":"R","kind":"r2","store":"b"}`},
	{"ai.binding = 'AI'\ndurable_objects.bindings = [{name = 'ROOM'}]\nfuture = [{binding = 'F'}]",
		"each use throws: ai (env.AI), durable_objects (env.ROOM), future (env.F)"},
	{"queues.consumers = [{queue = 'q'}]", "no effect: queues.consumers (the queue handler never runs)"},
	{"queues.producers = [{binding = 'Q'}]", "each use throws: queues.producers (env.Q)"},
	{"queues.producers = [{binding = 'Q'}]", `{"name":"Q","kind":"unsupported"}`},
	{"d1_databases = [{binding = 'A'}, {binding = 'B'}]", "a second D1 database (env.B)"},
	{"d1_databases = [{binding = 'A', migrations_dir = 'db'}]", "does not name them: 1/m.sql"},
	{"d1_databases = [{binding = 'A', migrations_dir = 'db', migrations_pattern = 'db/*/m.sql'}]",
		"migrations/1/m.sql"},
	{"images.binding = 'I'", `{"name":"I","kind":"unsupported"}`},
	{"site = {bucket = 'web', exclude = ['a']}", "not support site.exclude"},
	{"name = 'n'\nminify = true\nassets.typo = 1", `no effect: assets.typo, minify"`},
	{"compatibility_flags = ['nodejs_compat', 'python_workers']", "no effect: the flag python_workers"},
	{"build = {command = 'make', watch_dir = 'src'}", `no effect: build.command (run it before you deploy)"`},
	{"[env.eu]", "unless --env names it: env.eu"},
	{"vars.A = ''\nassets.binding = 'A'", "env.A is built in or defined twice"},
	{"vars.user = 'admin'", "env.user is built in"},
	{"assets.directory = '../web'", "outside the deployed folder"},
	{"assets.directory = '/web'", "outside the deployed folder"},
	{"assets.directory = 'dist'", "build the project first"},
	{"assets.html_handling = 'x'", "invalid html_handling"},
	{"assets = {directory = 'web', run_worker_first = ['api']}", "invalid route"},
	{"triggers.crons = 1", `unexpected number at "triggers.crons"`},
	{"vars = ", "wrangler.toml: line 2"},
	{"a = " + strings.Repeat("[", 5000), "more than 4000"},
}

func TestOptions(t *testing.T) {
	for _, c := range optionCases {
		if got := configured(c[0], Options{}); !strings.Contains(got, c[1]) {
			t.Errorf("%.100s:\n got %s\nwant %s", c[0], got, c[1])
		}
	}
}

func TestEnvironments(t *testing.T) {
	const top = "vars.A = 'top'\ntriggers.crons = ['c']\n"
	for _, c := range []struct {
		lines string
		Options
		want string
	}{
		{"", Options{}, `"crons":["c"]},"staging":{"variables":{"A":"top"}}`},
		{"", Options{Target: "staging"}, "crons do not run in staging"},
		{"kv_namespaces = [{binding = 'K'}]\nenv.staging.vars.B = 'b'", Options{},
			`"staging":{"variables":{"B":"b"},"crons":["c"]}`},
		{"kv_namespaces = [{binding = 'K'}]\nenv.production.name = 'n'", Options{}, `"production":{"bindings":[{"name":"K"`},
		{"env.eu.vars.A = 'eu'", Options{Env: "eu"}, `"production":{"variables":{"A":"eu"}`},
		{"", Options{Env: "eu"}, "has no env.eu"},
		{"env.staging.assets.base_path = '/a'", Options{}, `"refusal":"Trivet does not support assets.base_path`},
		{"env.staging.define.A = '1'", Options{Target: "staging"}, "deploy the project to production itself"},
	} {
		if got := configured(top+c.lines, c.Options); !strings.Contains(got, c.want) {
			t.Errorf("%s:\n got %s\nwant %s", c.lines, got, c.want)
		}
	}
}

func FuzzConfiguration(f *testing.F) {
	for _, c := range optionCases {
		f.Add("main = 'w.js'\n"+c[0], "*.map")
	}
	f.Add(`{"main": "w.js", "assets": {"directory": "."}}`, "!*")
	f.Fuzz(func(t *testing.T, config, ignore string) {
		for _, name := range configNames {
			got := packed(files{name: config, ".assetsignore": ignore}, "w.js .dev.vars", Options{})
			if strings.Contains(got, "public/"+name) || strings.Contains(got, "public/.dev.vars") {
				t.Error(got)
			}
		}
	})
}

func TestDevVars(t *testing.T) {
	for text, want := range (files{
		"\ufeff# c\r\nA=a b # c\r\n\r\nexport B = \"#\\n\"\nC='1\n$2'\nD=": "map[A:a b B:#\n C:1\n$2 D:] <nil>",

		"A=1\nsecret": "map[] .dev.vars:2: write NAME=VALUE",
	}) {
		folder := fstest.MapFS{".dev.vars": {Data: []byte(text)}}
		if got := fmt.Sprint(DevVars(folder, Options{})); got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func TestCodeThatServesItsFilesRunsFirst(t *testing.T) {
	for _, c := range []struct{ main, option, program, want string }{
		{"app.ts", "", "env.FILES.fetch(r)", `[]string{"/*"}`},
		{"app.ts", "run_worker_first = false", "env.FILES.fetch(r)", "[]string{}"},
		{"app.ts", "", "env.ASSETS.fetch(r)", "[]string(nil)"},
		{"app.ts", "[[r2_buckets]]\nbinding = 'FILES'", "env.FILES.get(key)", "[]string(nil)"},
		{"w.js", "", "env.FILES.fetch(r)", "[]string(nil)"},
	} {
		config := fmt.Sprintf("main = %q\n[assets]\ndirectory = 'public'\n%s", c.main, c.option)
		p, err := Open(folderOf(files{"wrangler.toml": config}, "public/a "+c.main), Options{})
		if err == nil {
			err = p.Pack(io.Discard, []byte(c.program), nil)
		}
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%#v", p.Manifest.Routing.WorkerFirst); got != c.want {
			t.Errorf("%v: the routes are %s", c, got)
		}
	}
}

func TestPartOfAProjectNeverLosesItsCode(t *testing.T) {
	const pages = "pages_build_output_dir = 'out/site'\n"
	const whole, alone = "TOP <nil>", "TOP/out/site <nil>"
	for _, c := range []struct{ config, empty, want string }{
		{pages, "functions/_middleware.js", whole},
		{"", "functions/a/_middleware.ts", "would be lost"},
		{pages + "kv_namespaces = [{binding = 'K'}]", "out/site/_worker.js", whole},
		{"env.production.vars.A = 'a'", "out/site/_worker.js", "would be lost"},
		{"main = 'w.js'\nassets.directory = './out/'", "", "would be lost"},
		{"main = 'w.js'\nassets.directory = 'out/site/client'", "", "would be lost"},
		{"main = 'w.js'\nsite.bucket = 'out/site'", "", whole},
		{"site = {bucket = 'out/site', entry-point = 'guard'}", "", whole},
		{"main = ", "", "line 1"},

		{pages, "", alone},
		{pages, "functions/_middleware.js out/site/_worker.js", alone},
		{pages, "functions/_middleware.js out/.git/HEAD", alone},
		{"", "functions/of-another-host.js", alone},
		{"main = 'w.js'\nassets.directory = 'other'", "", alone},
		{"main = 'w.js'", "", alone},
	} {
		dir := resolvedTempDir(t)
		folder := folderOf(files{"wrangler.toml": c.config}, ".git/HEAD out/site/index.html "+c.empty)
		if err := os.CopyFS(dir, folder); err != nil {
			t.Fatal(err)
		}
		root, _, err := Find(dir+"/out/site", Options{})
		if got := fmt.Sprint(strings.Replace(root, dir, "TOP", 1), " ", err); !strings.Contains(got, c.want) {
			t.Errorf("%v: %s", c, got)
		}
	}
}

func TestConfigurationReachesOnlyIntoItsRepository(t *testing.T) {
	for marker, want := range (files{
		".git/HEAD":                  "api/wrangler.toml",
		"package.json":               "api/wrangler.toml",
		"package.json api/.git/HEAD": "",
		"":                           "",
	}) {
		dir := resolvedTempDir(t)
		folder := folderOf(files{"api/wrangler.toml": "assets.directory = '../web'"}, "web/a "+marker)
		if err := os.CopyFS(dir, folder); err != nil {
			t.Fatal(err)
		}
		root, o, err := Find(dir+"/api", Options{})
		if err != nil || o.Config != want || (root == dir) != (want != "") {
			t.Errorf("%s: %s, %q, %v", marker, root, o.Config, err)
		}
	}
}

func TestAssetsLeadToTheirOwnProject(t *testing.T) {
	for want, contents := range map[string]files{
		"w.js dist": {"web/wrangler.toml": "assets.directory = 'dist'",
			"web/package.json": `{"scripts": {"deploy": "wrangler deploy w.js"}}`},
		"web/functions/_middleware.mts web/dist": {"web/functions/_middleware.mts": "",
			"web/wrangler.toml": "d1_databases = [{binding = 'D', migrations_dir = '../db'}]"},
	} {
		dir := t.TempDir()
		if err := os.CopyFS(dir, folderOf(contents, ".git/HEAD db/1.sql dist/a web/dist/a web/w.js")); err != nil {
			t.Fatal(err)
		}
		root, o, err := Find(dir+"/web/dist", Options{})
		if err != nil {
			t.Fatal(err)
		}
		if p, err := Open(os.DirFS(root), o); p == nil || p.Entry+" "+p.assets != want {
			t.Errorf("%s: %+v, %v", want, p, err)
		}
	}
}

// resolvedTempDir returns a temporary directory as Find names it: without symbolic links.
func resolvedTempDir(t *testing.T) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	return dir
}
