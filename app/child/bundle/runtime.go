package bundle

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"trivet/app/child/builtin"
	"trivet/internal/app/workers"
)

// The namespaces of the modules that the bundler generates.
const (
	builtinNamespace = "builtin"
	missingNamespace = "missing"
	definedNamespace = "defined"
)

// generated has the source of such a module by its namespace, as a format for its name. A deployment
// finds the first two in the program, to name what is not supported.
var generated = map[string]string{
	builtinNamespace: `module.exports = process.getBuiltinModule("node:%s")`,
	missingNamespace: `const missing = { trivetLacks: %q }
		function refuse() { throw new TypeError(missing.trivetLacks + " is not supported") }
		const isExport = key => typeof key === "string" && key !== "then" && key !== "__esModule"
		module.exports = Object.create(
			new Proxy({}, { get: (plain, key) => plain[key] ?? (isExport(key) ? refuse : undefined) }))`,
	definedNamespace: `export default %s`,
}

var (
	remote      = regexp.MustCompile(`^(https?:)?//`)
	unsupported = regexp.MustCompile(`^cloudflare:|\.wasm(\?\w+)?$`)
)

// runtimeModules is the plugin for the modules that the runtime provides or lacks.
func runtimeModules(build api.PluginBuild) {
	build.OnResolve(api.OnResolveOptions{Filter: `^[^.]|\.wasm`},
		func(args api.OnResolveArgs) (api.OnResolveResult, error) {
			if args.PluginData != nil { // a call of lookUp
				return api.OnResolveResult{}, nil
			}
			return resolveInRuntime(build, args)
		})
	for namespace, source := range generated {
		build.OnLoad(api.OnLoadOptions{Filter: ".*", Namespace: namespace},
			func(args api.OnLoadArgs) (api.OnLoadResult, error) {
				return api.OnLoadResult{Contents: new(fmt.Sprintf(source, args.Path))}, nil
			})
	}
}

// resolveInRuntime returns an empty result for an import that is left to the resolver.
func resolveInRuntime(
	build api.PluginBuild, args api.OnResolveArgs,
) (r api.OnResolveResult, err error) {
	name, support := builtin.Lookup(args.Path)
	late := args.Kind == api.ResolveJSRequireCall || args.Kind == api.ResolveJSDynamicImport
	switch {
	case build.InitialOptions.Alias[args.Path] != "":
	case args.Path == "cloudflare:workers", args.Path == workers.PagesModule:
		r.External = true
	case args.Path == workers.SiteIndex && build.InitialOptions.Define[args.Path] != "":
		r.Path, r.Namespace = args.Path, definedNamespace
	case support != builtin.Unknown:
		// A browser map or tsconfig.json may replace a module of Node. A package of the same name
		// replaces only one that the runtime lacks.
		file := lookUp(build, args).Path
		if file == "" || support == builtin.Implemented && within(file, "node_modules/"+args.Path) {
			r.Path, r.Namespace = strings.TrimPrefix(name, "node:"), builtinNamespace
			r.SideEffects = api.SideEffectsFalse
		}
	case late && within(args.Importer, "node_modules"):
		// Packages probe for other platforms. The import fails only if it is executed.
		r.External = unsupported.MatchString(args.Path) || lookUp(build, args).Path == ""
	case remote.MatchString(args.Path):
		err = fmt.Errorf("cannot import %q: Trivet does not provide this module", args.Path)
	case unsupported.MatchString(args.Path):
		r.Path, r.Namespace = args.Path, missingNamespace
	}
	return r, err
}

// lookUp returns the resolver's file for an import. Its path is empty if there is none.
func lookUp(build api.PluginBuild, args api.OnResolveArgs) api.ResolveResult {
	return build.Resolve(args.Path, api.ResolveOptions{Importer: args.Importer,
		Namespace: args.Namespace, ResolveDir: args.ResolveDir, Kind: args.Kind, PluginData: true})
}

func within(file, folder string) bool {
	return strings.Contains("/"+filepath.ToSlash(file), "/"+folder+"/")
}
