package bundle

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// tsconfig is a tsconfig.json, merged with the files that it extends.
type tsconfig struct {
	options  map[string]any
	baseURL  string
	paths    map[string]any
	pathsDir string // the folder of the file that set paths
}

// configure reads the named tsconfig.json, or else the one nearest to the entry point, and returns
// its compiler options in the form that esbuild takes.
func (t *tree) configure(entry, name string) (string, error) {
	for dir := range upwards(path.Dir(entry)) {
		name = cmp.Or(name, t.withExtension(path.Join(dir, "tsconfig.json")),
			t.withExtension(path.Join(dir, "jsconfig.json")))
	}
	if name == "" {
		return "{}", nil
	}
	if !t.has[name] {
		return "", fmt.Errorf("the deployed folder has no %s", name)
	}
	t.tsconfig.options = map[string]any{}
	if err := t.mergeTsconfig(name, nil); err != nil {
		return "", err
	}
	text, err := json.Marshal(map[string]any{"compilerOptions": t.tsconfig.options})
	return string(text), err
}

// mergeTsconfig applies a file after those that it extends. Like esbuild, it skips a missing base,
// which is often a development dependency.
func (t *tree) mergeTsconfig(name string, extenders []string) error {
	if name == "" || slices.Contains(extenders, name) {
		return nil
	}
	var file struct {
		Extends         any
		CompilerOptions map[string]any
	}
	err, dir := t.readJSON(name, &file), path.Dir(name)
	for _, base := range stringsOf(file.Extends) {
		err = cmp.Or(err, t.mergeTsconfig(t.baseTsconfig(dir, base), append(extenders, name)))
	}
	if base, set := file.CompilerOptions["baseUrl"].(string); set {
		t.tsconfig.baseURL = path.Join(dir, base)
	}
	if paths, set := file.CompilerOptions["paths"].(map[string]any); set {
		t.tsconfig.paths, t.tsconfig.pathsDir = paths, dir
	}
	maps.Copy(t.tsconfig.options, file.CompilerOptions)
	return err
}

func (t *tree) baseTsconfig(dir, specifier string) string {
	for _, suffix := range []string{".json", "", "/tsconfig.json"} {
		if file, _ := t.find(dir, specifier+suffix, "require"); path.Ext(file) == ".json" {
			return file
		}
	}
	return ""
}

// stringsOf returns the strings of a JSON value that is a string or a list.
func stringsOf(value any) (all []string) {
	list, _ := value.([]any)
	for _, item := range append(slices.Clip(list), value) {
		if text, is := item.(string); is {
			all = append(all, text)
		}
	}
	return all
}

// candidates returns the places that paths and baseUrl give for an import. An exact pattern wins,
// and then the one with the longest prefix.
func (c tsconfig) candidates(specifier string) (all []string) {
	best, match, longest := specifier, "", -1
	for _, pattern := range slices.Sorted(maps.Keys(c.paths)) {
		prefix, suffix, wild := strings.Cut(pattern, "*")
		rest, starts := strings.CutPrefix(specifier, prefix)
		middle, ends := strings.CutSuffix(rest, suffix)
		if c.paths[specifier] == nil && wild && starts && ends && len(prefix) >= longest {
			best, match, longest = pattern, middle, len(prefix)
		}
	}
	for _, to := range stringsOf(c.paths[best]) {
		all = append(all, path.Join(cmp.Or(c.baseURL, c.pathsDir), strings.Replace(to, "*", match, 1)))
	}
	if c.baseURL != "" {
		all = append(all, path.Join(c.baseURL, specifier))
	}
	return all
}
