package hosting

import (
	"net/url"
	"path"
	"strings"

	"trivet/internal/base/lazyregexp"
)

var (
	pageFile      = lazyregexp.New(`(?i)\.html?$`)
	browserScript = lazyregexp.New(`(?i)\.m?js$`)
	// reference matches links, imports and the scripts of workers. It omits the targets of fetch and
	// of forms, which may be a server's functions.
	reference = lazyregexp.New(`(?i)\b(?:src|href|from|import|importScripts|register|\w*Worker|` +
		`Worker\(new URL)\s*[=(]?\s*(?:["'\x60]([^"'\x60?#\n<>]+)|=([\w./%-]+))`)
	importMap    = lazyregexp.New(`"imports"\s*:\s*\{[^}]*`)
	mappedModule = lazyregexp.New(`:\s*"([^"?#]+)`)
)

// referencesIn returns the paths that a page or a script refers to.
func referencesIn(text []byte) (paths []string) {
	for _, m := range reference.FindAllSubmatch(text, -1) {
		paths = append(paths, string(m[1])+string(m[2]))
	}
	for _, m := range mappedModule.FindAllSubmatch(importMap.Find(text), -1) {
		paths = append(paths, string(m[1]))
	}
	return paths
}

// loaded reports whether a page links to a file or loads it, directly or through its scripts. For a
// folder, a link to any source file in it counts. The first call reads all pages and their scripts.
func (f *codeFinder) loaded(name string) bool {
	if f.references == nil {
		f.references = map[string]bool{}
		for _, page := range f.pages {
			f.followReferences(page, path.Dir(page))
		}
	}
	return f.references[name]
}

// followReferences marks the files that a page in a folder, or one of its scripts, refers to.
func (f *codeFinder) followReferences(name, pageFolder string) {
	for _, target := range referencesIn(f.text(name)) {
		if decoded, err := url.PathUnescape(target); err == nil {
			target = decoded
		}
		base := path.Dir(name)
		if path.IsAbs(target) {
			base = f.rootFor(target, pageFolder)
		}
		target = strings.TrimPrefix(target, "/")
		file := path.Join(base, target)
		if !f.has(file) {
			file = path.Join(pageFolder, target)
		}
		if !f.has(file) || f.references[file] || !strings.HasPrefix(file, f.root) {
			continue
		}
		f.references[file] = true
		if notForBrowsers.MatchString(file) {
			f.references[path.Dir(file)] = true
		}
		if browserScript.MatchString(file) {
			f.followReferences(file, pageFolder)
		}
	}
}

// rootFor returns the folder from which a page's absolute path starts. A project that has its pages
// only in subfolders may have been written to serve another folder: there, /app.js means
// static/app.js, not the server's own app.js.
func (f *codeFinder) rootFor(target, pageFolder string) string {
	if f.root != "" || pageFolder == "." || f.has("index.html") {
		return f.root
	}
	for _, folder := range []string{pageFolder, "static", "assets", "client", "www"} {
		if f.has(path.Join(folder, target)) {
			return folder
		}
	}
	return f.root
}
