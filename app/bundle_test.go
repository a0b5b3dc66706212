package app

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"trivet/app/child/bundle"
	"trivet/internal/app/workers"
	"trivet/internal/testkit/need"
)

func onDisk(t *testing.T, sources files) string {
	t.Helper()
	dir := t.TempDir()
	for name, content := range sources {
		name = filepath.Join(dir, name)
		os.MkdirAll(filepath.Dir(name), 0o755)
		if err := os.WriteFile(name, []byte(content), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// builders holds both ways to bundle app.ts.
var builders = map[string]func(*testing.T, files, workers.Bundling) ([]byte, error){
	"folder": func(t *testing.T, sources files, b workers.Bundling) ([]byte, error) {
		program, _, err := bundle.Folder(onDisk(t, sources), "app.ts", b)
		return program, err
	},
	"upload": func(t *testing.T, sources files, b workers.Bundling) ([]byte, error) {
		return newPool(t).Build(t.Context(), Sources{Entry: "app.ts", Bundling: b,
			Names: slices.Collect(maps.Keys(sources)),
			Read:  func(name string) ([]byte, error) { return []byte(sources[name]), nil }})
	},
}

const right, wrong = `export default 'right'`, `export default 'wrong'`

// resolverPackages holds packages whose default export is "right" if they are resolved correctly.
var resolverPackages = map[string]files{
	"main-mapped": {"package.json": `{"main": "s.js", "browser": {"./s.js": "./w.js"}}`,
		"s.js": wrong, "w.js": right},
	"main-missing": {"package.json": `{"main": "s.js", "browser": {"./s.js": "./w.js"}}`, "w.js": right},
	"file-mapped": {"package.json": `{"browser": {"./lib/s": "./w.js"}}`,
		"index.js": `export { default } from './lib/s'`, "lib/s.js": wrong, "w.js": right},
	"name-mapped": {"package.json": `{"browser": {"os": "./w.js"}}`,
		"index.js": `export { default } from 'os'`, "w.js": right},
	"disabled": {"package.json": `{"browser": {"crypto": false, "./s.js": false}}`, "s.js": "throw 1",
		"index.js": `require('./s'); module.exports = Object.keys(require('crypto'))[0] ?? 'right'`},
	"exports-first": {"package.json": `{"exports": {"node": "./n.js", "workerd": "./w.js"},
		"browser": {"./w.js": "./n.js"}}`, "n.js": wrong, "w.js": right},
	"type-module": {"package.json": `{"type": "module"}`,
		"index.js": `import old from './old.cjs'; export default old.word`,
		"old.cjs":  `exports.__esModule = true; exports.word = 'right'`},
	"no-type": {"index.js": `export { default } from './old.cjs'`,
		"old.cjs": `exports.__esModule = true; exports.default = 'right'`},
	"pure": {"package.json": `{"sideEffects": false}`, "a.js": right, "b.js": "throw 1; export let b",
		"index.js": `export { default } from './a'; export { b } from './b'`},
	"inner": {"index.js": `export { default } from './sub'`, "w.js": right, "w.ts": wrong,
		"sub/package.json": `{"main": "../w"}`},
	"imports": {"package.json": `{"imports": {"#x": "inner"}}`, "index.js": `export { default } from '#x'`},
	"optional": {"index.js": `const never = () => [import('absent'), import('cloudflare:sockets')]
		try { require('./absent') } catch { module.exports = 'right' }`},
	"dual": {"package.json": `{"main": "m.js", "module": "e.js"}`, "m.js": wrong, "e.js": right},
}

func TestFolderAndUploadResolveAlike(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	sources := files{
		"package.json":  `{"name": "self", "type": "module", "exports": {"./a": "./lib/a.ts"}}`,
		"tsconfig.json": `{"extends": ["@cfg/base", "absent", "./cfg/paths"], /* comment */}`,
		"cfg/paths.json": `{"compilerOptions": {"baseUrl": "..",
			"paths": {"~/*": ["no/*", "lib/*"], "~/deep/*": ["lib/*"], "exact": ["lib/a.ts"]}}}`,
		"node_modules/@cfg/base/tsconfig.json": `{"compilerOptions": {"jsxFactory": "String"}}`,

		"lib/a.ts": right, "lib/deep/a.ts": wrong, "lib/m.mts": right, "note.md": "right",
		"texts/a.js": "right",
		"jsx.tsx":    `export default <right/>`, "defined.ts": `export default WORD`,
		"fail.ts": "type T = 1\nexport function fail() {\n  throw Error('here')\n}",
	}
	imports := strings.Fields(
		"~/a ~/deep/a exact lib/a self/a ./lib/m.mjs ./jsx ./defined ./note.md aliased ./texts/a.js")
	for name, content := range resolverPackages {
		imports = append(imports, name)
		sources["node_modules/"+name+"/package.json"] = "{}"
		for file, text := range content {
			sources["node_modules/"+name+"/"+file] = text
		}
	}
	sources["app.ts"] = `import { fail } from './fail'; const got = {}
		export default { fetch: async r => new Response(got[await r.text()] ?? fail()) }`
	for i, name := range imports {
		sources["app.ts"] += fmt.Sprintf("\nimport m%d from %q; got[%[2]q] = m%[1]d", i, name)
	}
	for name, build := range builders {
		t.Run(name, func(t *testing.T) {
			program, err := build(t, sources, workers.Bundling{Text: []string{".md", ".js"},
				Rules:  []workers.Rule{{Glob: "**/texts/*.js"}},
				Define: files{"WORD": `"right"`}, Alias: files{"aliased": "./lib/a.ts"}})
			if err != nil {
				t.Fatal(err)
			}
			f := run(t, files{"app.ts": ""}, func(c *Config) { c.Program = program })
			for _, name := range imports {
				f.expect(name, "200 right")
			}
			f.expect("", "at fail (fail.ts:3:")
		})
	}
}

func TestBuildsNameWhatIsMissing(t *testing.T) {
	t.Parallel()
	need.FullRun(t)
	outside := filepath.Join(onDisk(t, files{"key.txt": "secret"}), "key.txt")
	for specifier, want := range map[string]string{
		outside:               "the deployed folder",
		"./absent":            "app.ts:1:8: cannot import \"./absent\": the deployed folder has no such",
		"hono":                "npm install",
		"virtual:server":      "build step",
		"https://a.example/b": "does not provide",
	} {
		for name, build := range builders {
			_, err := build(t, files{"app.ts": "import '" + specifier + "'"}, workers.Bundling{})
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s, %s: %v", name, specifier, err)
			}
		}
	}
}

func TestFolderFollowsLinksOnlyIntoPackages(t *testing.T) {
	t.Parallel()
	dir := onDisk(t, files{"site/node_modules/.keep": "", "key.txt": "",
		"site/app.ts": `export { default } from 'a'`, "site/link.ts": `import './key.txt'`,
		"site/env.ts": `import e from 'a/.env' with { type: 'text' }; export default e`,

		"store/node_modules/a/index.js":     `export { default } from 'b'`,
		"store/node_modules/a/package.json": "{}", "store/node_modules/a/.env": "",
		"store/node_modules/b/package.json": "{}", "store/node_modules/b/index.js": right})
	os.Symlink(dir+"/store/node_modules/a", dir+"/site/node_modules/a")
	os.Symlink(dir+"/key.txt", dir+"/site/key.txt")
	for entry, want := range (files{"app.ts": `"right"`, "link.ts": "is outside", "env.ts": "unknown type"}) {
		program, _, err := bundle.Folder(dir+"/site", entry, workers.Bundling{})
		if got := fmt.Sprint(string(program), err); !strings.Contains(got, want) {
			t.Errorf("%s: %s", entry, got)
		}
	}
}
