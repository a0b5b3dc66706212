package bundle

import (
	"path"
	"regexp"
	"strings"
	"sync"

	"github.com/evanw/esbuild/pkg/api"

	"trivet/internal/app/workers"
)

const (
	namespace = "source"
	// moduleMark ends the path of a script in a package of "type": "module". A plugin has no other
	// way to make esbuild apply Node's rules for such files.
	moduleMark = "~.mjs"
	// disabled is the path of the empty module that a browser map's false stands for.
	disabled = "/disabled"
)

var (
	plainNames  = strings.NewReplacer(namespace+":", "", moduleMark, "")
	plainScript = regexp.MustCompile(`\.[jt]sx?$`)
)

// Upload bundles a program from the named files, without a file system. Pass the result to [Open].
func Upload(
	entry string, names []string, read func(name string) ([]byte, error), b workers.Bundling,
) (_ []byte, err error) {
	t := &tree{has: map[string]bool{}, read: read, alias: b.Alias, packages: map[string]*npmPackage{}}
	for _, name := range names {
		t.has[name] = true
	}
	options := buildOptions("/", entry, b)
	options.Plugins = append(options.Plugins, api.Plugin{Name: namespace, Setup: t.plugIn})
	if options.TsconfigRaw, err = t.configure(entry, b.Tsconfig); err != nil {
		return nil, err
	}
	return run(options)
}

// tree holds the files of an upload.
type tree struct {
	has      map[string]bool
	read     func(name string) ([]byte, error)
	alias    map[string]string
	tsconfig tsconfig

	resolving sync.Mutex             // guards the fields below
	packages  map[string]*npmPackage // by folder
	err       error                  // about an invalid package.json
}

func (t *tree) plugIn(build api.PluginBuild) {
	build.OnResolve(api.OnResolveOptions{Filter: ".*"}, t.onResolve)
	build.OnLoad(api.OnLoadOptions{Filter: ".*"},
		func(args api.OnLoadArgs) (api.OnLoadResult, error) {
			name := strings.TrimSuffix(args.Path, moduleMark)
			if name == disabled {
				return api.OnLoadResult{Contents: new("module.exports = {}")}, nil
			}
			if hasRule(args) {
				content, err := t.read(name)
				return loadByRule(args, content), err
			}
			loader, err := loaderOf(build, name)
			if err != nil {
				return api.OnLoadResult{}, err
			}
			data, err := t.read(name)
			return api.OnLoadResult{Contents: new(string(data)), Loader: loader}, err
		})
}

func (t *tree) onResolve(args api.OnResolveArgs) (r api.OnResolveResult, err error) {
	t.resolving.Lock()
	defer t.resolving.Unlock()
	kind := "import"
	if args.Kind == api.ResolveJSRequireCall {
		kind = "require"
	}
	name := t.resolve(path.Dir(args.Importer), args.Path, kind)
	if name == "" && t.err == nil {
		// A plugin cannot see the try block in which esbuild would accept a missing file.
		late := kind == "require" || args.Kind == api.ResolveJSDynamicImport
		if late && isPath(args.Path) && within(args.Importer, "node_modules") {
			return api.OnResolveResult{External: true}, nil
		}
		return r, unresolved(args.Path)
	}
	r.Path, r.Namespace = name, namespace
	p := t.packageAbove(path.Dir(name))
	if p.Type == "module" && plainScript.MatchString(name) {
		r.Path += moduleMark
	}
	if p.SideEffects == false {
		r.SideEffects = api.SideEffectsFalse
	}
	return r, t.err
}
