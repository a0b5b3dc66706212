package bundle

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"trivet/internal/app/workers"
)

// The suffixes of a module that a rule has matched. The same file can also be imported as code.
const (
	asText = "?rule=text"
	asData = "?rule=data"
)

// moduleRules returns the plugin that marks the imports to which wrangler's rules apply.
func moduleRules(rules []workers.Rule) api.Plugin {
	return api.Plugin{Name: "rules", Setup: func(build api.PluginBuild) {
		build.OnResolve(api.OnResolveOptions{Filter: ".*"},
			func(args api.OnResolveArgs) (r api.OnResolveResult, _ error) {
				i := slices.IndexFunc(rules, func(rule workers.Rule) bool { return rule.Matches(args.Path) })
				if i < 0 || args.PluginData != nil || args.Kind == api.ResolveEntryPoint {
					return r, nil
				}
				return resolveByRule(build, args, rules[i]), nil
			})
	}}
}

func resolveByRule(build api.PluginBuild, args api.OnResolveArgs, rule workers.Rule) api.OnResolveResult {
	args.Path, _, _ = strings.Cut(args.Path, "?")
	file := lookUp(build, args)
	if file.Path == "" { // wrangler also finds a neighbour that is named without ./
		args.Path = "./" + args.Path
		file = lookUp(build, args)
	}
	if file.Path == "" || file.External {
		return api.OnResolveResult{}
	}
	r := api.OnResolveResult{Path: file.Path, Namespace: file.Namespace, Suffix: asText}
	if rule.Data {
		r.Suffix = asData
	}
	return r
}

func hasRule(args api.OnLoadArgs) bool { return args.Suffix == asText || args.Suffix == asData }

// dataModule is the format of a module with data. The site's level is not known yet, so the module
// chooses its type when it runs: only workerd's global scope has ExtendableEvent.
const dataModule = `const bytes = Uint8Array.fromBase64(%q)
	export default "ExtendableEvent" in globalThis ? bytes.buffer : bytes`

// loadByRule returns the module for the content of a file that a rule has matched.
func loadByRule(args api.OnLoadArgs, content []byte) api.OnLoadResult {
	if args.Suffix == asText {
		return api.OnLoadResult{Contents: new(string(content)), Loader: api.LoaderText}
	}
	encoded := base64.StdEncoding.EncodeToString(content)
	return api.OnLoadResult{Contents: new(fmt.Sprintf(dataModule, encoded))}
}
