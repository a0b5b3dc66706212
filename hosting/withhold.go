package hosting

import (
	"path"
	"strings"

	"trivet/hosting/static"
	"trivet/internal/base/lazyregexp"
)

// Only deployments from earlier releases can contain server code. This file decides which of their
// files belong to that code. All others are served as before.

var (
	// serverFolder matches the files in the folders where projects keep their code and its data.
	serverFolder = lazyregexp.New(`(?i)^(src|server|backend|workers?|functions|netlify|api|app|lib|` +
		`utils?|routes|models|controllers|middlewares?|services|scripts|tests?|conf(ig)?|settings|` +
		`secrets?|private|db|database|sql|schemas?|seeds?|backups?|prisma|drizzle|node_modules)/`)
	mediaFile      = lazyregexp.New(`(?i)\.(m3u8|mp[34]|m4[asv]|og[agv]|webm|vtt)$`)
	relativeImport = lazyregexp.New(`\b(?:from|import|require)\s*\(?\s*["'](\.\.?/[^"'\n]+)`)
)

// programLayout describes where a program's files are. The functions in one folder share theirs.
type programLayout struct {
	folder    string // see [serverCode.folder]
	extension string // of the entry
}

// withhold returns the files that may belong to server programs.
func (f *codeFinder) withhold(found []*serverCode) map[string]bool {
	withheld := map[string]bool{}
	projects := map[string]map[programLayout]bool{}
	for _, code := range found {
		f.withholdImports(code.entry, withheld)
		if code.bundled || f.root != "" {
			continue
		}
		if projects[code.project] == nil {
			projects[code.project] = map[programLayout]bool{}
		}
		projects[code.project][programLayout{code.folder(), path.Ext(code.entry)}] = true
	}
	for name := range f.Stored {
		if f.isBuiltWorker(name) || f.inAnyProject(name, projects) && !f.forVisitors(name) {
			withheld[name] = true
		}
	}
	return withheld
}

func (f *codeFinder) inAnyProject(name string, projects map[string]map[programLayout]bool) bool {
	for folder := name; folder != ""; {
		folder, _ = path.Split(strings.TrimSuffix(folder, "/"))
		for l := range projects[folder] {
			if f.inProject(name, folder, l) {
				return true
			}
		}
	}
	return false
}

// inProject reports whether the name of a file in a project's folder suggests that it belongs to the
// program. Without an index.html, that is everything except pages and their styles and images.
func (f *codeFinder) inProject(name, project string, l programLayout) bool {
	within := strings.TrimPrefix(name, project)
	inEntryFolder := l.folder != "" && strings.HasPrefix(name, l.folder)
	switch {
	case !f.has(project + "index.html"):
		return sourceFile.MatchString(name) || !pageFile.MatchString(name) && !static.IsAsset(name)
	case !notForBrowsers.MatchString(name):
		return inEntryFolder && sourceFile.MatchString(name)
	}
	return inEntryFolder || !strings.Contains(within, "/") || serverFolder.MatchString(within) ||
		path.Ext(name) == l.extension || !anySource.MatchString(name) && !f.loaded(path.Dir(name))
}

// forVisitors reports whether a page uses a file, or the file is sound or video.
func (f *codeFinder) forVisitors(name string) bool {
	return f.loaded(name) || mediaFile.MatchString(name) ||
		strings.EqualFold(path.Ext(name), ".ts") && isBinary(f.text(name))
}

// withholdImports adds a source file to withheld and, recursively, its relative imports that no page
// uses.
func (f *codeFinder) withholdImports(name string, withheld map[string]bool) {
	if withheld[name] || !f.has(name) || !sourceFile.MatchString(name) {
		return
	}
	withheld[name], withheld[name+".map"] = true, true
	for _, m := range relativeImport.FindAllSubmatch(f.text(name), -1) {
		imported := path.Join(path.Dir(name), string(m[1]))
		for _, suffix := range []string{"", ".js", ".mjs", ".cjs", ".ts", ".tsx", ".json", "/index.js",
			"/index.ts"} {
			if !f.loaded(imported + suffix) {
				f.withholdImports(imported+suffix, withheld)
			}
		}
	}
}
