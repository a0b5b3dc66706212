package bundle

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"trivet/internal/app/workers"
)

const maxErrors = 10

// conditions selects among a package's exports, as wrangler does.
var conditions = []string{"workerd", "worker", "browser"}

var extensions = []string{".tsx", ".ts", ".jsx", ".js", ".mjs", ".cjs", ".json"}

// buildOptions returns the options that folders and uploads share.
func buildOptions(dir, entry string, b workers.Bundling) api.BuildOptions {
	define := map[string]string{}
	for _, scope := range []string{"", "global.", "globalThis."} {
		define[scope+"process.env.NODE_ENV"] = `"production"`
	}
	maps.Copy(define, b.Define)
	options := api.BuildOptions{
		AbsWorkingDir:     dir,
		EntryPoints:       []string{"./" + entry},
		Outfile:           Name,
		Bundle:            true,
		Format:            api.FormatESModule,
		Target:            api.ES2024,
		Sourcemap:         api.SourceMapExternal,
		SourcesContent:    api.SourcesContentExclude,
		Conditions:        conditions,
		ResolveExtensions: extensions,
		Loader:            loaders(b),
		Define:            define,
		Alias:             b.Alias,
		JSXFactory:        b.JSXFactory,
		JSXFragment:       b.JSXFragment,
		KeepNames:         b.KeepNames,
		Metafile:          b.Listeners,
		// A literal with the flag v becomes a call of RegExp, which js/regexp.js corrects.
		Supported: map[string]bool{"regexp-set-notation": false},
		Plugins:   []api.Plugin{moduleRules(b.Rules), {Name: "runtime", Setup: runtimeModules}},
	}
	if b.Source != "" {
		options.EntryPoints = nil
		options.Stdin = &api.StdinOptions{Contents: b.Source, ResolveDir: dir}
	}
	return options
}

func loaders(b workers.Bundling) map[string]api.Loader {
	all := map[string]api.Loader{
		".js": api.LoaderJSX, ".mjs": api.LoaderJSX, ".cjs": api.LoaderJSX, ".jsx": api.LoaderJSX,
		".ts": api.LoaderTS, ".mts": api.LoaderTS, ".cts": api.LoaderTS, ".tsx": api.LoaderTSX,
		".json": api.LoaderJSON, ".bin": api.LoaderBinary,
	}
	for _, extension := range append([]string{".txt", ".html", ".css", ".sql", ".svg"}, b.Text...) {
		all[extension] = cmp.Or(all[extension], api.LoaderText)
	}
	for _, extension := range b.Data {
		all[extension] = cmp.Or(all[extension], api.LoaderBinary)
	}
	return all
}

func loaderOf(build api.PluginBuild, name string) (api.Loader, error) {
	loader, known := build.InitialOptions.Loader[path.Ext(name)]
	if !known {
		return loader, fmt.Errorf("cannot import %s: unknown type", name)
	}
	return loader, nil
}

// run builds a program: the source map, the separator and the code.
func run(options api.BuildOptions) ([]byte, error) {
	result := api.Build(options)
	if lacksDefaultExport(result.Metafile) {
		options.Format = api.FormatIIFE
		options.Banner = map[string]string{"js": workers.ScriptMark}
		result = api.Build(options)
	}
	if len(result.Errors) > 0 {
		return nil, describe(result.Errors)
	}
	output := map[string][]byte{}
	for _, file := range result.OutputFiles {
		output[filepath.Base(file.Path)] = file.Contents
	}
	return slices.Concat(output[Name+".map"], separator, output[Name]), nil
}

// lacksDefaultExport reports whether a build has a metafile, and that lists no default export.
func lacksDefaultExport(metafile string) bool {
	var meta struct {
		Outputs map[string]struct{ Exports []string }
	}
	err := json.Unmarshal([]byte(metafile), &meta)
	return err == nil && !slices.Contains(meta.Outputs[Name].Exports, "default")
}

func describe(messages []api.Message) error {
	var lines []string
	for _, m := range messages[:min(len(messages), maxErrors)] {
		var specifier string
		if _, err := fmt.Sscanf(m.Text, "Could not resolve %q", &specifier); err == nil {
			m.Text = unresolved(specifier).Error()
		}
		if at := m.Location; at != nil {
			m.Text = fmt.Sprintf("%s:%d:%d: %s", at.File, at.Line, at.Column+1, m.Text)
		}
		lines = append(lines, plainNames.Replace(m.Text))
	}
	return errors.New(strings.Join(lines, "\n"))
}

func unresolved(specifier string) error {
	why := "no package in node_modules exports it; run 'npm install' in the folder first"
	switch {
	case isPath(specifier):
		why = "the deployed folder has no such file"
	case strings.Contains(specifier, ":"):
		why = "there is no such module; if the project has a build step, run it first"
	}
	return fmt.Errorf("cannot import %q: %s", specifier, why)
}

func isPath(specifier string) bool {
	first, _, _ := strings.Cut(specifier, "/")
	return first == "" || first == "." || first == ".."
}
