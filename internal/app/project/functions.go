package project

import (
	"fmt"
	"io/fs"
	"path"
	"strings"

	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
)

var (
	// mayExportHandler errs towards yes: the router looks at what a module really exports. It does
	// not match the calls of Firebase's onRequest.
	mayExportHandler = lazyregexp.New(
		`\bexport\b(?s:.*)\bonRequest(Get|Post|Put|Patch|Delete|Head|Options)?\s*[=:,}]`)
)

func (p *Project) functionsFolder() string { return path.Join(p.home, "functions") }

// functions returns the files in functions/ that have handlers for Pages. Other hosts use that
// folder too. What cannot be read may be a guard, so it is included and fails the build.
func (p *Project) functions() (names []string) {
	if p.first(p.functionsFolder()) == "" {
		return nil
	}
	_ = fs.WalkDir(p.files, p.functionsFolder(), func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			names = append(names, name)
		case e.IsDir() && e.Name() == "node_modules":
			return fs.SkipDir
		case !e.IsDir() && p.isFunction(name):
			names = append(names, name)
		}
		return nil
	})
	return names
}

func (p *Project) isFunction(name string) bool {
	if !scriptFile.MatchString(name) || strings.HasSuffix(name, ".d.ts") {
		return false
	}
	script, err := read(p.files, name, maxScript)
	middleware := strings.TrimSuffix(path.Base(name), path.Ext(name)) == "_middleware"
	return err != nil || middleware || workers.IsPagesFunction(script) || mayExportHandler.Match(script)
}

// routeFunctions makes the functions of Pages the project's code, if it has any.
func (p *Project) routeFunctions() {
	names := p.functions()
	if names == nil {
		return
	}
	var imports, table strings.Builder
	for i, name := range names {
		fmt.Fprintf(&imports, "import * as module%d from %q\n", i, "./"+name)
		fmt.Fprintf(&table, "%q: module%d,\n", strings.TrimPrefix(name, p.functionsFolder()), i)
	}
	p.Entry = names[0]
	p.Bundling.Source = fmt.Sprintf("import { route } from %q\n%sexport default route({\n%s})",
		workers.PagesModule, &imports, &table)
}

// usualAssets returns the folder to serve if the configuration names none, or "" if the project
// has no code for Pages or the choice would be a guess.
func (p *Project) usualAssets() string {
	atTop := p.first("index.html") != ""
	switch {
	case p.builtWorkerIn(".") != "":
		return "."
	case p.builtWorkerIn("public") != "":
		return "public"
	case p.home != "." || p.first("dist", "build", "out")+p.npmScript("build") != "" || p.functions() == nil:
		return ""
	case !atTop:
		return p.first("public")
	case p.first("public") == "":
		return "."
	}
	return ""
}
