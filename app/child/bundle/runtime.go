package bundle

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"trivet/app/child/builtin"
)

const builtinNamespace = "builtin"

var (
	unsupported = regexp.MustCompile(`^(cloudflare:|https?://|//)`)
	webAssembly = regexp.MustCompile(`\.wasm(\?\w+)?$`)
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
	build.OnLoad(api.OnLoadOptions{Filter: ".*", Namespace: builtinNamespace},
		func(args api.OnLoadArgs) (api.OnLoadResult, error) {
			code := fmt.Sprintf("module.exports = process.getBuiltinModule(%q)", "node:"+args.Path)
			return api.OnLoadResult{Contents: &code}, nil
		})
}

// resolveInRuntime returns an empty result for an import that is left to the resolver.
func resolveInRuntime(
	build api.PluginBuild, args api.OnResolveArgs,
) (r api.OnResolveResult, err error) {
	name, support := builtin.Lookup(args.Path)
	late := args.Kind == api.ResolveJSRequireCall || args.Kind == api.ResolveJSDynamicImport
	switch {
	case build.InitialOptions.Alias[args.Path] != "":
	case args.Path == "cloudflare:workers":
		r.External = true
	case support != builtin.Unknown:
		// A browser map or tsconfig.json may replace a module of Node. A package of the same name
		// replaces only one that the runtime lacks.
		file := lookUp(build, args)
		if file == "" || support == builtin.Implemented && within(file, "node_modules/"+args.Path) {
			r.Path, r.Namespace = strings.TrimPrefix(name, "node:"), builtinNamespace
			r.SideEffects = api.SideEffectsFalse
		}
	case late && within(args.Importer, "node_modules"):
		// Packages probe for other platforms. The import fails only if it is executed.
		r.External = webAssembly.MatchString(args.Path) || lookUp(build, args) == ""
	case unsupported.MatchString(args.Path):
		err = fmt.Errorf("cannot import %q: Trivet does not provide this module", args.Path)
	case webAssembly.MatchString(args.Path):
		err = fmt.Errorf("cannot import %q: WebAssembly is not supported", args.Path)
	}
	return r, err
}

// lookUp returns the resolver's file for an import, or "".
func lookUp(build api.PluginBuild, args api.OnResolveArgs) string {
	return build.Resolve(args.Path, api.ResolveOptions{Importer: args.Importer,
		Namespace: args.Namespace, ResolveDir: args.ResolveDir, Kind: args.Kind, PluginData: true}).Path
}

func within(file, folder string) bool {
	return strings.Contains("/"+filepath.ToSlash(file), "/"+folder+"/")
}
