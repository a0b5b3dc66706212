package project

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// A request handler may guard the project's files, so they are not published without it. Trivet runs
// only the handler that main names. Unless that runs, every option that Trivet does not understand is
// taken to name a handler if its value leads to code.

// checkHandlers fails if the configuration names a handler that would not run. s is the section of
// wrangler's environment env.
func (p *Project) checkHandlers(c config, env string, s section) error {
	p.applyDeployScript(&s)
	if s.Main != "" && within(p.Entry, join(p.base, s.Main)) {
		return nil
	}

	if s.Main != "" {
		return errHandler("main", "remove it, or replace pages_build_output_dir with assets.directory")
	}
	if option := p.handlerOption(s); option != "" {
		return errHandler(option, "name its script as main, at the top of the file, or remove the option")
	}

	if env != "" || p.Entry != "" {
		return nil
	}
	return p.checkOtherEnvironments(c)
}

func errHandler(option, advice string) error {
	return fmt.Errorf("%.100q asks for a Worker that would not run, and that may guard the files; %s", option, advice)
}

// checkOtherEnvironments fails if the top level has no handler, but an environment has. A project with
// assets may have one only for its previews.
func (p *Project) checkOtherEnvironments(c config) error {
	previews := slices.Concat(counterparts["staging"], counterparts["development"])
	for _, env := range slices.Sorted(maps.Keys(c.environments())) {
		s, _ := c.section(env) // an invalid section still has its options
		option := p.handlerOption(s)
		if option != "" && (p.assets == "" || !slices.Contains(previews, env)) {
			return errHandler("env."+env+"."+option, "choose an environment with --env")
		}
	}
	return nil
}

// checkUnread fails if a folder of plain files has a configuration with a handler under another name.
func (p *Project) checkUnread() error {
	names, err := fs.Glob(p.files, "wrangler.*.*")
	for _, name := range names {
		c := config{name: name}
		if !slices.Contains(configNames, "wrangler"+path.Ext(name)) || p.decode(name, &c.top) != nil {
			continue
		}

		s, _ := c.section("") // an invalid section still has its options
		if p.handlerOption(s) != "" || p.checkOtherEnvironments(c) != nil {
			return errHandler(name, "deploy the project with --config "+name)
		}
	}
	return err
}

// handlerOption returns an option of a section that names a handler or needs one, or "".
func (p *Project) handlerOption(s section) string {
	if s.Main != "" {
		return "main"
	}

	options := flatten(s.all)
	leadsToCode := func(text string) bool { return p.leadsToCode(text, p.placesOf(s).assets) }
	for _, key := range slices.Sorted(maps.Keys(options)) {
		if !isUnderstood(key, options[key]) && slices.ContainsFunc(textsIn(options[key]), leadsToCode) {
			return key
		}
	}
	return p.impliedHandler(options)
}

// impliedHandler returns an option for which wrangler runs a handler although no path to it is given, or "".
func (p *Project) impliedHandler(options map[string]any) string {
	first := options["assets.run_worker_first"]
	switch {
	case options["site.entry-point"] != nil:
		return "site.entry-point"
	case options["site.bucket"] != nil && p.first(join(p.base, "workers-site")) != "":
		return "site"
	case options["build.upload"] != nil:
		return "build.upload"
	case options["type"] != nil && p.first(join(p.base, cmp.Or(p.npmPackage().Main, "index.js")), "Cargo.toml") != "":
		return "type"
	case p.Entry == "" && !isEmpty(first) && first != false:
		return "assets.run_worker_first"
	}
	return ""
}

var codeFile = lazyregexp.New(`(?i)^[^:*]*\.([cm]?[jt]s|[jt]sx|py|rs|wasm)$`)

// leadsToCode reports whether a text is the path of a program, with or without its extension, or of a
// folder with one. The scripts in the folder of the assets are for browsers.
func (p *Project) leadsToCode(text, assets string) bool {
	name := join(p.base, text)
	if text == "" || name == p.Entry || name == cmp.Or(assets, "public") {
		return false
	}
	if codeFile.MatchString(name) || p.first(name+".js", name+".mjs", name+".ts") != "" {
		return true
	}

	entries, _ := fs.ReadDir(p.files, name) // most texts are no folder
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return codeFile.MatchString(e.Name()) || e.Name() == "package.json" || e.Name() == "src"
	})
}

// textsIn returns the strings within a value.
func textsIn(value any) (texts []string) {
	if text, ok := value.(string); ok {
		return []string{strings.TrimSpace(text)}
	}

	for _, child := range children(value) {
		texts = append(texts, textsIn(child)...)
	}
	return texts
}
