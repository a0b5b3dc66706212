package hosting

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"trivet/hosting/archive"
	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
)

// This file detects server code that Trivet does not run, because it must not be served as static
// files.

const script = `\.([cm]?[jt]s|[jt]sx)`

// Patterns for file names, relative to the top of a project.
var (
	wranglerFile = lazyregexp.New(`(?i)(^|/)wrangler(\.[\w-]+)?\.(toml|jsonc?)$`)
	workerBuild  = lazyregexp.New(`(?i)(^|/)_worker(` + script + `|\.bundle)([./]|$)`)
	appFile      = lazyregexp.New(`(?i)^app` + script + `$`)
	functionFile = lazyregexp.New(`^((netlify/)?(edge-)?functions|api)/.*` + script + `$`)
	entryFile    = lazyregexp.New(`(?i)^((src|server|worker|backend)/)?` +
		`(app|index|main|server|worker|entry|handler|manage|wsgi)(` + script + `|\.py)$`)
	codeFolder  = lazyregexp.New(`^(src|server|functions|netlify|api)/`)
	serverBuild = lazyregexp.New(`^server/(index|entry)\.m?js$`)
	anySource   = lazyregexp.New(`(?i)(` + script + `|\.py)$`)
	// workerPlace matches the places where a project has its Worker, under any name.
	workerPlace = lazyregexp.New(`^(((src|server|workers?|backend|cloudflare|edge|dist|build)/)*[^/]+|` +
		`functions/.*)$`)
	serviceWorker   = lazyregexp.New(`(?i)(\bsw|service[-_]?worker)\b[^/]*$`)
	workerCompanion = lazyregexp.New(`^(_routes\.json|worker-configuration\.d\.ts)$`)
	// notForBrowsers matches what a browser cannot run, and the files that describe a project.
	notForBrowsers = lazyregexp.New(`(?i)\.([cm]?ts|[jt]sx|cjs|py|toml|jsonc|sql)$|` +
		`(^|/)(package(-lock)?|tsconfig)\.json$`)
	sourceFile = lazyregexp.New(`(?i)(` + script + `|\.(py|json|map|ya?ml))$`)
)

// Patterns for file contents.
var (
	wranglerMain = lazyregexp.New(`(?m)(?:^|[{,])\s*"?main"?\s*[=:]\s*["']([^"'\n]+)`)
	wranglerCode = lazyregexp.New(`\b(bindings?|vars|crons|entry-point|compatibility_flags)\b`)
	fetchHandler = lazyregexp.New(`(?s)\bfetch\b.*(new\s+Response\b|\bResponse\.\w+\(|\benv\.)`)
	serverAPI    = lazyregexp.New(`(?m)\b(Deno|Bun)\.serve\(|` +
		`\b(from|import|require)\s*\(?\s*["'](npm:|jsr:@hono/)?` +
		`(hono|express|fastify|koa|itty-router|https?|node:\w+|cloudflare:\w+)["']|` +
		`^(from|import) (flask|django|fastapi)\b`)
	functionAPI = lazyregexp.New(`\bexport\s+(async\s+)?(function|const)\s+` +
		`(onRequest\w*|handler|GET|POST)\b|\bexports\.handler\b|\b(process|Netlify)\.env\b|` +
		`\bexport\s+default\s+(async\s+)?(function\s*\w*\s*)?\(\s*req(uest)?\b`)
)

// serverCode is a program that was found among the files.
type serverCode struct {
	file  string // the file that identified the program
	entry string // where it starts; empty: unknown
	// project is the folder that may hold its sources, with a final slash unless it is the top.
	project string
	bundled bool // the entry and its imports contain the whole program
	// optional means that it may be just a tool beside the site, harmless unless it is served.
	optional bool
	advice   string
}

// folder returns the project's top-level folder that contains the entry, or "".
func (c *serverCode) folder() string {
	if first, _, nested := strings.Cut(strings.TrimPrefix(c.entry, c.project), "/"); nested {
		return c.project + first + "/"
	}
	return ""
}

// codeFinder looks for server code in a deployment whose files below root are served.
type codeFinder struct {
	*Deployment
	root  string
	names []string // sorted, without packages
	pages []string // those of names that are served as HTML
	read  ReadFile
	err   error // of the first file that could not be read

	references map[string]bool // see [codeFinder.loaded]
}

// scanned is the number of bytes searched at each end of a large file: imports come first, exports
// last.
const scanned = 128 << 10

func (f *codeFinder) text(name string) []byte {
	if !f.has(name) || f.err != nil {
		return nil
	}
	text, err := f.read(name)
	f.err = err
	if len(text) > 2*scanned {
		return slices.Concat(text[:scanned], text[len(text)-scanned:])
	}
	return text
}

// findServerCode sets d.Refusal, adds to d.Notes, and returns the files that must not be served.
func (d *Deployment) findServerCode(root string, read ReadFile) (map[string]bool, error) {
	f := &codeFinder{Deployment: d, root: root, read: read}
	f.names = slices.DeleteFunc(slices.Sorted(maps.Keys(d.Stored)), func(name string) bool {
		return strings.Contains("/"+name, "/node_modules/") || archive.Hidden(name)
	})
	for _, name := range f.names {
		if strings.HasPrefix(name, root) && pageFile.MatchString(name) {
			f.pages = append(f.pages, name)
		}
	}
	var found []*serverCode
	top := f.top()
	for _, name := range f.names {
		switch code := f.recognise(name, top); {
		case code == nil:
		case code.optional && !strings.HasPrefix(name, root):
			d.Notes = append(d.Notes, name+" is neither run nor served")
		default:
			found = append(found, code)
		}
	}
	if len(found) > 0 { // a project's own description gives the best advice
		code := found[max(0, slices.IndexFunc(found, func(c *serverCode) bool {
			return wranglerFile.MatchString(c.file) && c.entry != ""
		}))]
		d.Refusal = fmt.Errorf("%s %s", code.file, code.advice)
	}
	withheld := f.withhold(found)
	return withheld, f.err
}

// top returns the folder that contains all files, as in a project zipped with its folder, or "".
func (f *codeFinder) top() string {
	if len(f.names) == 0 || f.root != "" {
		return ""
	}
	first, _, _ := strings.Cut(f.names[0], "/")
	top := first + "/"
	if codeFolder.MatchString(top) || slices.ContainsFunc(f.names, func(name string) bool {
		return !strings.HasPrefix(name, top)
	}) {
		return ""
	}
	return top
}

// recognise returns the program that a file belongs to, or nil. Files in subfolders of public/ are
// assumed to be meant for visitors, unless they are a built Worker.
func (f *codeFinder) recognise(name, top string) *serverCode {
	public := f.root != "" && strings.HasPrefix(name, f.root)
	if public {
		top = f.root
	}
	within := strings.TrimPrefix(name, top)
	nested := strings.Contains(within, "/")
	switch worker := workerBuild.FindStringIndex(name); {
	case f.App != "" && !public:
		if wranglerFile.MatchString(name) && !nested {
			f.Notes = append(f.Notes, name+" is not read, because there is "+f.App+
				"; to use it, deploy with --config "+name)
		}
		return nil
	case f.isBuiltWorker(name) && (f.root == "" || public || worker[0] == 0):
		return f.builtWorker(name, name[:worker[1]])
	case wranglerFile.MatchString(name) && (f.root == "" || !nested):
		return f.wranglerProject(name)
	case public && nested && f.Manifest == nil:
		return nil
	case f.App == "" && workerCompanion.MatchString(within):
		f.Notes = append(f.Notes, name+" belongs to a Workers project, but no Worker runs; "+
			"if one should, deploy the project's folder")
		return nil
	case f.App == "" && f.isWorker(name, within):
		return f.strayWorker(name, top)
	case appFile.MatchString(within):
		return f.misnamedApp(name, top)
	case public && f.Manifest == nil: // a manifest's assets may be any folder
		return nil
	}
	return f.otherServer(name, top)
}

// runIt returns advice on running a Worker with the given entry point.
func runIt(entry string) string {
	return fmt.Sprintf("To run it, add a file app.ts with the line "+
		"\"export { default } from './%s'\", put what visitors may see into public/, "+
		"and set variables with 'trivet site set'", entry)
}

const serveIt = "To serve files only, deploy a folder that has nothing else"

// isBuiltWorker reports whether a file is the _worker.js of Pages, or a part or copy of it. A web
// worker may have that name too.
func (f *codeFinder) isBuiltWorker(name string) bool {
	match := workerBuild.FindStringIndex(name)
	if match == nil {
		return false
	}
	main := strings.TrimSuffix(name[:match[1]], ".")
	atTop := !strings.Contains(strings.TrimPrefix(main, f.root), "/")
	return !f.has(main) || !browserScript.MatchString(main) || !workers.IsWebWorker(f.text(main), atTop)
}

// isWorker reports whether a file has the code of a Worker, and no page uses it. In a site with
// pages it reads only the files with a likely name or place, given by within.
func (f *codeFinder) isWorker(name, within string) bool {
	likely := f.pages == nil || workerPlace.MatchString(within) || entryFile.MatchString(path.Base(name))
	if !likely || !anySource.MatchString(name) || f.pages != nil && serviceWorker.MatchString(name) {
		return false
	}
	text := f.text(name)
	return !isBinary(text) && workers.IsWorker(text) && !f.loaded(name)
}

// strayWorker describes a Worker that nothing would start. For one that may be an example for
// visitors it adds a note, and returns nil.
func (f *codeFinder) strayWorker(name, top string) *serverCode {
	within := strings.TrimPrefix(name, top)
	advice := "is a Worker, which would not run and must not be public. " +
		"To run it, name it as main in a wrangler.toml. "
	switch {
	case f.pages != nil && !workerPlace.MatchString(within):
		f.Notes = append(f.Notes, name+" looks like a Worker, but is treated as a plain file")
		return nil
	case appFile.MatchString(within) && workers.HasDefaultExport(f.text(name)):
		return f.misnamedApp(name, top)
	case strings.HasPrefix(within, "functions/"):
		advice = "is a function of Pages, which would not run and must not be public. " +
			"To run it, name the assets as pages_build_output_dir in a wrangler.toml. "
	}
	inProject := entryFile.MatchString(within) || functionFile.MatchString(within)
	return &serverCode{file: name, entry: name, project: top, bundled: !inProject, advice: advice + serveIt}
}

func (f *codeFinder) builtWorker(name, prefix string) *serverCode {
	code := &serverCode{file: name, entry: name, bundled: true}
	if strings.HasSuffix(prefix, "/") {
		code.file, code.entry = prefix, prefix+"index.js"
	}
	code.advice = "is a Worker, which must not be public. " +
		"To run it, deploy the folder that contains it. " + serveIt
	return code
}

func (f *codeFinder) wranglerProject(name string) *serverCode {
	folder, _ := path.Split(name)
	code := &serverCode{file: name, project: folder,
		advice: "describes a project whose sources must not be public. " + serveIt}
	if main := wranglerMain.FindSubmatch(f.text(name)); main != nil {
		code.entry = path.Join(folder, string(main[1]))
		code.advice = "describes a Worker, whose sources must not be public. " +
			"To run it, deploy the project with --config " + name + ". " + serveIt
	} else if f.root != "" || f.has(folder+"index.html") {
		if wranglerCode.Match(f.text(name)) {
			f.Notes = append(f.Notes, name+" has options for a Worker, but no Worker runs; name one as main")
		}
		return nil
	}
	return code
}

// isBinary tells video from TypeScript, since both end in .ts.
func isBinary(text []byte) bool { return bytes.IndexByte(text, 0) >= 0 }

func isServerSource(text []byte) bool {
	return !isBinary(text) && (serverAPI.Match(text) || workers.IsWorker(text) ||
		workers.HasDefaultExport(text) && fetchHandler.Match(text))
}

func (f *codeFinder) misnamedApp(name, top string) *serverCode {
	noPage := top == "" && (f.root != "" || !f.has("index.html"))
	if !noPage && !notForBrowsers.MatchString(name) && !isServerSource(f.text(name)) ||
		f.loaded(name) && !strings.HasSuffix(name, "ts") {
		return nil
	}
	advice := "is not run, because an application starts at app.ts or app.js beside public/. "
	if top == publicFolder {
		advice += "Move it there, or into a folder within public/ if visitors may read it"
	} else {
		advice += runIt(strings.TrimPrefix(name, top))
	}
	return &serverCode{file: name, entry: name, project: top, bundled: top == publicFolder,
		advice: advice}
}

// otherServer recognises the functions and servers of other platforms by their contents.
func (f *codeFinder) otherServer(name, top string) *serverCode {
	within := strings.TrimPrefix(name, top)
	function := functionFile.MatchString(within)
	if !function && !entryFile.MatchString(within) {
		return nil
	}
	text := f.text(name)
	function = function && functionAPI.Match(text)
	if !function && !isServerSource(text) && !serverBuild.MatchString(within) || f.loaded(name) {
		return nil
	}
	advice := "put what visitors may see into public/; an application starts at app.ts"
	if f.Manifest != nil {
		advice = "list it in .assetsignore"
	}
	return &serverCode{file: name, entry: name, project: top, optional: !function,
		advice: "is code for a server, which is not run and must not be public. Remove it, or " + advice}
}
