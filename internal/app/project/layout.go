package project

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"

	"trivet/internal/app/workers"
	"trivet/internal/base/lazyregexp"
)

// lay finds the code, the assets and the migrations that a section names.
func (p *Project) lay(s section) (err error) {
	p.applyDeployScript(&s)
	p.Bundling.Define = s.Define
	switch {
	case s.Pages != "" || s.Main+s.Assets.Directory == "":
		err = p.layPages(s)
	case s.isSite():
		err = p.laySite(s)
	default:
		err = p.layWorker(s)
	}
	if err != nil || p.Entry+p.assets == "" {
		return err
	}
	if info, err := fs.Lstat(p.files, p.assets); err == nil && !info.IsDir() {
		return fmt.Errorf("the assets %q are a file or a link; name their folder itself", p.assets)
	}
	if info, err := fs.Stat(p.files, p.Entry); err == nil && info.IsDir() {
		p.Entry = path.Join(p.Entry, "index.js")
	}
	p.Manifest.Workerd = p.Entry != ""
	if p.Entry == "" {
		p.noteUnusedWorkers()
	}
	return cmp.Or(p.Manifest.Routing.Check(), p.findMigrations(s), p.setBundling(s))
}

// The compatibility flags for [workers.Routing.Navigation], and the date from which it is on.
const (
	navigationOn   = "assets_navigation_prefers_asset_serving"
	navigationOff  = "assets_navigation_has_no_effect"
	navigationDate = "2025-04-01"
)

func (p *Project) layWorker(s section) (err error) {
	if p.Entry, err = p.locate("main", s.Main); err != nil {
		return err
	}
	if p.assets, err = p.locate("assets.directory", s.Assets.Directory); err != nil {
		return err
	}
	r := &p.Manifest.Routing
	r.HTML, r.NotFound = cmp.Or(s.Assets.HTML, workers.AutoSlash), cmp.Or(s.Assets.NotFound, workers.None)
	r.Navigation = slices.Contains(s.Flags, navigationOn) ||
		s.Date >= navigationDate && !slices.Contains(s.Flags, navigationOff)
	switch first := string(s.Assets.WorkerFirst); {
	case p.Entry == "" && p.builtWorkerIn(p.assets) != "":
		return errors.New("the assets have a _worker.js, which would not run; name it as main")
	case p.Entry == "" && p.functions() != nil:
		return errors.New("functions/ would not run; replace assets with pages_build_output_dir")
	case p.assets == "" && p.Entry == p.ownEntry(): // the folder has Trivet's layout too
		p.assets, r.WorkerFirst = p.first("public"), []string{"/*"}
	case first == "true" || p.assets == "":
		r.WorkerFirst = []string{"/*"}
	case first == "false":
		r.WorkerFirst = []string{}
	case first != "" && json.Unmarshal([]byte(first), &r.WorkerFirst) != nil:
		return errors.New("assets.run_worker_first must be true, false or a list of routes")
	}
	return nil
}

// layPages applies the conventions of Cloudflare Pages, if the folder is a project or build for it.
func (p *Project) layPages(s section) (err error) {
	p.assets, err = p.locate("pages_build_output_dir", s.Pages)
	if s.Pages == "" {
		p.assets = cmp.Or(p.chosenAssets, p.usualAssets())
	}
	if err != nil || p.assets == "" {
		return err
	}
	p.Entry = p.builtWorkerIn(p.assets)
	if p.Entry == "" && s.Main != "" {
		return errors.New("main would not run; replace pages_build_output_dir with assets.directory")
	}
	if p.Entry == "" {
		p.routeFunctions()
	}
	if p.Entry == "" && p.first(p.functionsFolder()) != "" {
		p.note("functions/ is not run, because none of its files exports onRequest")
	}
	r := &p.Manifest.Routing
	r.HTML, r.NotFound = workers.AutoSlash, workers.SinglePage
	if p.first(path.Join(p.assets, "404.html")) != "" {
		r.NotFound = workers.ErrorPage
	}
	routes := struct{ Include, Exclude []string }{Include: []string{"/*"}}
	if name := p.first(path.Join(p.assets, "_routes.json")); name != "" {
		err = p.decode(name, &routes)
	}
	r.WorkerFirst = append(pagesRoutes("", routes.Include), pagesRoutes("!", routes.Exclude)...)
	return err
}

// builtWorkerIn returns the Worker that a build for Pages has put into a folder, or "".
func (p *Project) builtWorkerIn(folder string) string {
	name := path.Join(folder, builtWorker)
	if p.isWebWorker(name, true) {
		return ""
	}
	return p.first(name)
}

func (p *Project) isWebWorker(name string, atTop bool) bool {
	if path.Base(name) != builtWorker || name == p.Entry {
		return false
	}
	script, err := read(p.files, name, maxScript)
	return err == nil && workers.IsWebWorker(script, atTop)
}

// noteUnusedWorkers names the Workers in the usual places of a project that has only assets.
func (p *Project) noteUnusedWorkers() {
	var unused []string
	for _, pattern := range []string{"*", "src/*", "worker/*", "workers/*", "server/*"} {
		names, _ := fs.Glob(p.files, path.Join(p.home, pattern)) // an error only means no note
		for _, name := range names {
			if !scriptFile.MatchString(name) || within(name, p.assets) {
				continue
			}
			if script, _ := read(p.files, name, maxScript); workers.IsWorker(script) {
				unused = append(unused, name)
			}
		}
	}
	p.noteFiles("no Worker runs, because main does not name one of these", unused)
}

var usesFiles = lazyregexp.New(`\.FILES\b|\bFILES\.fetch\b`)

// keepCodeFirst gives every request to an application in Trivet's own layout that serves its files
// through env.FILES, unless run_worker_first is set. Such code expects to run first, and may guard them.
func (p *Project) keepCodeFirst(program []byte) {
	m := p.Manifest
	if m.Routing.WorkerFirst != nil || p.Entry != p.ownEntry() || !usesFiles.Match(program) {
		return
	}
	if kind := kindOfFiles(m.For(production)); kind != "" && kind != workers.Assets {
		return
	}
	m.Routing.WorkerFirst = []string{"/*"}
	for name, e := range m.Environments {
		if kindOfFiles(e) == "" { // so that it still finds /index.html, which html_handling redirects
			e.Bindings = append(e.Bindings, workers.Binding{Name: "FILES", Kind: workers.Assets})
			m.Environments[name] = e
		}
	}
	p.note("%s runs before any file is served, because it uses env.FILES; "+
		"set assets.run_worker_first to choose", p.Entry)
}

// kindOfFiles returns the kind of binding that a configuration names FILES, or "".
func kindOfFiles(e workers.Environment) string {
	if _, isVariable := e.Variables["FILES"]; isVariable {
		return workers.JSON
	}
	for _, b := range e.Bindings {
		if b.Name == "FILES" {
			return b.Kind
		}
	}
	return ""
}

// pagesRoutes converts the routes of _routes.json, where /a/* also matches /a, and /a also /a/.
func pagesRoutes(sign string, routes []string) (patterns []string) {
	for _, route := range routes {
		patterns = append(patterns, sign+route)
		switch stem := strings.TrimSuffix(strings.TrimSuffix(route, "/*"), "/"); stem {
		case "":
		case route:
			patterns = append(patterns, sign+route+"/")
		default:
			patterns = append(patterns, sign+stem)
		}
	}
	return patterns
}

func (p *Project) findMigrations(s section) (err error) {
	usual := p.first(path.Join(p.home, "migrations"))
	if len(s.D1) == 0 {
		p.migrationPattern = "**/*.sql"
		if s.all == nil || s.Main != "" && p.Entry == p.ownEntry() {
			p.Migrations = usual
		} else if usual != "" {
			p.note("%s/ is not run, because the configuration has no d1_databases", usual)
		}
		return nil
	}
	// Some builds copy these paths into the generated configuration, and others adjust them.
	d := s.D1[0]
	dir := cmp.Or(d.Migrations, "migrations")
	for _, base := range []string{p.base, p.home} {
		if p.Migrations = p.first(join(base, dir)); p.Migrations != "" {
			p.migrationPattern = join(base, cmp.Or(d.Pattern, dir+"/*.sql"))
			return nil
		}
	}
	if !fs.ValidPath(join(p.base, dir)) {
		_, err = p.locate("migrations_dir", dir)
	} else if d.Migrations != "" {
		p.note("migrations_dir %q does not exist, so no migration is run", dir)
	}
	return err
}

var plainExtension = lazyregexp.New(`^\.\w+$`)

func (p *Project) setBundling(s section) (err error) {
	b := &p.Bundling
	b.Alias, b.JSXFactory, b.JSXFragment = s.Alias, s.JSXFactory, s.JSXFragment
	b.Listeners = true
	if b.Source == "" && p.onlyListens() { // as an entry point, CommonJS would get a default export
		b.Source = fmt.Sprintf("require(%q)", "./"+p.Entry)
	}
	b.KeepNames = !s.NoBundle && (s.KeepNames == nil || *s.KeepNames)
	for from, to := range b.Alias {
		if strings.HasPrefix(to, ".") {
			b.Alias[from] = "./" + join(p.home, to)
		}
	}
	for _, rule := range s.Rules {
		for _, glob := range rule.Globs {
			p.addRule(rule.Type, glob)
		}
	}
	p.addRule("Data", "**/*.bin")
	if !s.NoBundle {
		b.Tsconfig, err = p.locate("tsconfig", s.Tsconfig)
	}
	return err
}

// addRule applies a rule to the imports that match its glob, and to other files of an unknown type
// that have the glob's extension.
func (p *Project) addRule(kind, glob string) {
	b := &p.Bundling
	extensions := map[string]*[]string{"Text": &b.Text, "Data": &b.Data}[kind]
	if extensions == nil {
		if kind != "ESModule" && kind != "CommonJS" {
			p.note("the rule %.20q for %.60q has no effect", kind, glob)
		}
		return
	}
	b.Rules = append(b.Rules, workers.Rule{Glob: glob, Data: kind == "Data"})
	if plainExtension.MatchString(path.Ext(glob)) {
		*extensions = append(*extensions, path.Ext(glob))
	}
}

var topListener = lazyregexp.New(`(?m)^(self\.)?addEventListener\(`)

// onlyListens reports whether the entry point plainly has listeners in place of a default export.
func (p *Project) onlyListens() bool {
	script, _ := read(p.files, p.Entry, maxScript) // the build reports an error
	return bytes.Contains(script, []byte("addEventListener")) && topListener.Match(script) &&
		!workers.HasDefaultExport(script)
}
