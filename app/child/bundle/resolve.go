package bundle

import (
	"cmp"
	"path"
	"strings"
)

// resolve returns the file for an import by a module in dir, or "". It follows esbuild's rules for
// browsers. kind is "import" or "require".
func (t *tree) resolve(dir, specifier, kind string) string {
	if name, subpath := splitPackage(specifier); t.alias[specifier]+t.alias[name] != "" {
		dir, specifier = ".", cmp.Or(t.alias[specifier], t.alias[name]+subpath[1:])
	}
	if file, replaced := t.forBrowsers(dir, specifier, kind); replaced && !isPath(specifier) {
		return file
	}
	file, exact := t.find(dir, specifier, kind)
	if other, replaced := t.forBrowsers(path.Dir(file), "/"+file, kind); replaced && !exact {
		return other
	}
	return file
}

// forBrowsers applies the nearest browser map in or above a folder.
func (t *tree) forBrowsers(dir, key, kind string) (file string, replaced bool) {
	for dir := range upwards(dir) {
		p := t.packageIn(dir)
		if to, is := p.replaced[key].(string); is {
			file, _ = t.find(dir, to, kind)
			return cmp.Or(file, t.file(path.Join(dir, to), kind)), true
		}
		if len(p.replaced) > 0 {
			return disabled, p.replaced[key] == false
		}
	}
	return "", false
}

// find resolves an import without browser maps. exact means that a package's exports chose the file.
func (t *tree) find(dir, specifier, kind string) (file string, exact bool) {
	if isPath(specifier) {
		name, _, _ := strings.Cut(specifier, "?")
		return t.file(path.Join(dir, name), kind), false
	}
	if !within(dir+"/", "node_modules") {
		for _, candidate := range t.tsconfig.candidates(specifier) {
			if file := t.file(candidate, kind); file != "" {
				return file, false
			}
		}
	}
	if strings.HasPrefix(specifier, "#") {
		own := t.packageAbove(dir)
		if specifier = exported(own.Imports, specifier, kind); isPath(specifier) {
			return t.exportedFile(own, specifier), true
		}
	}
	return t.inPackages(dir, specifier, kind)
}

func (t *tree) inPackages(dir, specifier, kind string) (file string, exact bool) {
	name, subpath := splitPackage(specifier)
	if own := t.packageAbove(dir); own.Name == name && own.Exports != nil {
		return t.exportedFile(own, exported(own.Exports, subpath, kind)), true
	}
	for dir := range upwards(dir) {
		p := t.packageIn(path.Join(dir, "node_modules", name))
		if p.Exports != nil && string(p.Exports) != "null" {
			return t.exportedFile(p, exported(p.Exports, subpath, kind)), true
		}
		if file := t.file(path.Join(p.root, subpath), kind); file != "" {
			return file, false
		}
	}
	return "", false
}

func (t *tree) exportedFile(p *npmPackage, relative string) string {
	if relative == "" {
		return ""
	}
	return t.plainFile(path.Join(p.root, relative))
}

// splitPackage returns a specifier's package name and its key in exports.
func splitPackage(specifier string) (name, subpath string) {
	parts, n := strings.Split(specifier, "/"), 1
	if strings.HasPrefix(specifier, "@") {
		n = min(2, len(parts))
	}
	name = strings.Join(parts[:n], "/")
	return name, "." + specifier[len(name):]
}

// file returns the file that a path refers to, or the main file of the folder that it refers to.
func (t *tree) file(name, kind string) string {
	if file := t.withExtension(name); file != "" {
		return file
	}
	p := t.packageIn(name)
	fields := []any{p.Browser, p.Module, p.Main}
	if kind == "require" {
		fields = []any{p.Browser, p.Main, p.Module}
	}
	for _, field := range fields {
		main, _ := field.(string)
		browser, _ := p.replaced["./"+path.Clean(main)].(string) // in place of an unpublished file
		if file := t.exportedFile(p, cmp.Or(browser, main)); file != "" {
			return file
		}
	}
	return t.plainFile(name)
}

// plainFile is like file, but reads no package.json.
func (t *tree) plainFile(name string) string {
	return cmp.Or(t.withExtension(name), t.withExtension(path.Join(name, "index")))
}

// compiledFrom maps the extensions by which TypeScript imports files to those of their sources.
var compiledFrom = map[string][]string{
	".js": {".ts", ".tsx"}, ".jsx": {".ts", ".tsx"}, ".mjs": {".mts"}, ".cjs": {".cts"},
}

func (t *tree) withExtension(name string) string {
	candidates := []string{name}
	if within(name, "node_modules") { // prefer a package's compiled files to its sources
		candidates = append(candidates, name+".js")
	}
	for _, extension := range extensions {
		candidates = append(candidates, name+extension)
	}
	for _, extension := range compiledFrom[path.Ext(name)] {
		candidates = append(candidates, strings.TrimSuffix(name, path.Ext(name))+extension)
	}
	for _, candidate := range candidates {
		if t.has[candidate] {
			return candidate
		}
	}
	return ""
}
