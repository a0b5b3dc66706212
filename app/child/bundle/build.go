package bundle

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/evanw/esbuild/pkg/api"
)

const (
	namespace = "source"
	maxErrors = 10
)

var loaders = map[string]api.Loader{
	".js": api.LoaderJS, ".mjs": api.LoaderJS, ".cjs": api.LoaderJS, ".jsx": api.LoaderJSX,
	".ts": api.LoaderTS, ".mts": api.LoaderTS, ".tsx": api.LoaderTSX, ".json": api.LoaderJSON,
	".txt": api.LoaderText, ".html": api.LoaderText, ".css": api.LoaderText,
	".sql": api.LoaderText, ".svg": api.LoaderText, ".bin": api.LoaderBinary,
}

// Build bundles the program whose entry point is entry. Pass the result to [Open].
func Build(entry string, names []string, read func(name string) ([]byte, error)) ([]byte, error) {
	files := newTree(names, read)
	options := api.BuildOptions{
		EntryPoints:    []string{"./" + entry},
		AbsWorkingDir:  "/",
		Outfile:        Name,
		Bundle:         true,
		Format:         api.FormatESModule,
		Target:         api.ES2024,
		Sourcemap:      api.SourceMapExternal,
		SourcesContent: api.SourcesContentExclude,
		Define:         map[string]string{"process.env.NODE_ENV": `"production"`},
		Plugins:        []api.Plugin{{Name: namespace, Setup: files.plugIn}},
		TsconfigRaw:    "{}",
	}
	if files.has["tsconfig.json"] {
		text, err := read("tsconfig.json")
		if err != nil {
			return nil, err
		}
		options.TsconfigRaw = string(text)
	}
	result := api.Build(options)
	if len(result.Errors) > 0 {
		return nil, describe(result.Errors)
	}
	output := map[string][]byte{}
	for _, file := range result.OutputFiles {
		output[path.Base(file.Path)] = file.Contents
	}
	return slices.Concat(output[Name+".map"], separator, output[Name]), nil
}

func (t *tree) plugIn(build api.PluginBuild) {
	build.OnResolve(api.OnResolveOptions{Filter: ".*"},
		func(args api.OnResolveArgs) (api.OnResolveResult, error) {
			kind := "import"
			if args.Kind == api.ResolveJSRequireCall {
				kind = "require"
			}
			name, err := t.resolve(path.Dir(args.Importer), args.Path, kind)
			optional := kind == "require" || args.Kind == api.ResolveJSDynamicImport
			if err != nil && optional && strings.HasPrefix(args.Importer, "node_modules/") {
				// Packages probe for other platforms. The import fails only if it is executed.
				return api.OnResolveResult{External: true}, nil
			}
			return api.OnResolveResult{Path: name, Namespace: namespace}, err
		})
	build.OnLoad(api.OnLoadOptions{Filter: ".*"},
		func(args api.OnLoadArgs) (api.OnLoadResult, error) {
			loader, known := loaders[path.Ext(args.Path)]
			if !known {
				return api.OnLoadResult{}, fmt.Errorf("cannot import %s: unknown type", args.Path)
			}
			data, err := t.read(args.Path)
			text := string(data)
			return api.OnLoadResult{Contents: &text, Loader: loader}, err
		})
}

func describe(messages []api.Message) error {
	var lines []string
	for _, m := range messages[:min(len(messages), maxErrors)] {
		if at := m.Location; at != nil {
			m.Text = fmt.Sprintf("%s:%d:%d: %s", at.File, at.Line, at.Column+1, m.Text)
		}
		lines = append(lines, strings.ReplaceAll(m.Text, namespace+":", ""))
	}
	return errors.New(strings.Join(lines, "\n"))
}
