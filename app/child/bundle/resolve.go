package bundle

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
)

var (
	extensions = []string{"", ".tsx", ".ts", ".jsx", ".js", ".mjs", ".cjs", ".json"}
	conditions = []string{"workerd", "worker", "browser", "default"}
)

// tree holds the files of a deployment.
type tree struct {
	has  map[string]bool
	read func(name string) ([]byte, error)
}

func newTree(names []string, read func(string) ([]byte, error)) *tree {
	t := &tree{has: map[string]bool{}, read: read}
	for _, name := range names {
		t.has[name] = true
	}
	return t
}

// resolve resolves an import by a module in dir, as Node does. kind is "import" or "require".
func (t *tree) resolve(dir, specifier, kind string) (string, error) {
	if strings.Contains(specifier, ":") {
		return "", fmt.Errorf("cannot import %q: applications can use only web APIs",
			specifier)
	}
	if strings.HasPrefix(specifier, ".") || path.IsAbs(specifier) {
		if name := t.file(path.Join(dir, specifier)); name != "" {
			return name, nil
		}
		return "", fmt.Errorf("cannot import %q: the deployed folder has no such file", specifier)
	}
	folder, subpath := splitPackage(specifier)
	for ; ; dir = path.Dir(dir) {
		if root := path.Join(dir, folder); t.has[path.Join(root, "package.json")] {
			return t.inPackage(root, subpath, kind)
		}
		if dir == path.Dir(dir) {
			return "", fmt.Errorf("cannot import %q: it is not in node_modules; "+
				"run 'npm install' in the folder first", specifier)
		}
	}
}

// splitPackage returns a specifier's package directory and its key in exports or imports.
func splitPackage(specifier string) (folder, subpath string) {
	if strings.HasPrefix(specifier, "#") {
		return "", specifier
	}
	parts, n := strings.Split(specifier, "/"), 1
	if strings.HasPrefix(specifier, "@") {
		n = min(2, len(parts))
	}
	name := strings.Join(parts[:n], "/")
	return "node_modules/" + name, "." + specifier[len(name):]
}

// file returns the existing file that name refers to, trying extensions and index files. TypeScript
// imports x.ts as x.js.
func (t *tree) file(name string) string {
	for _, stem := range []string{name, strings.TrimSuffix(name, ".js"), path.Join(name, "index")} {
		for _, extension := range extensions {
			if t.has[stem+extension] {
				return stem + extension
			}
		}
	}
	return ""
}

func (t *tree) inPackage(root, subpath, kind string) (string, error) {
	var manifest struct {
		Exports, Imports      json.RawMessage
		Browser, Module, Main any
	}
	text, err := t.read(path.Join(root, "package.json"))
	if err == nil {
		err = json.Unmarshal(text, &manifest)
	}
	if err != nil {
		return "", fmt.Errorf("read %s/package.json: %w", root, err)
	}
	candidates := []any{subpath}
	switch {
	case strings.HasPrefix(subpath, "#"):
		candidates = []any{exported(manifest.Imports, subpath, kind)}
	case manifest.Exports != nil:
		candidates = []any{exported(manifest.Exports, subpath, kind)}
	case subpath == "." && kind == "require":
		candidates = []any{manifest.Browser, manifest.Main, manifest.Module, subpath}
	case subpath == ".":
		candidates = []any{manifest.Browser, manifest.Module, manifest.Main, subpath}
	}
	for _, candidate := range candidates {
		relative, _ := candidate.(string)
		if name := t.file(path.Join(root, relative)); relative != "" && name != "" {
			return name, nil
		}
	}
	return "", fmt.Errorf("the package in %s does not export %q", root, subpath)
}

// exported looks a subpath up in a package's exports. The most specific pattern wins.
func exported(exports json.RawMessage, subpath, kind string) (found string) {
	longest := 0
	for key, value := range members(exports) {
		if key == subpath {
			return target(value, kind)
		}
		prefix, suffix, isPattern := strings.Cut(key, "*")
		rest, starts := strings.CutPrefix(subpath, prefix)
		match, ends := strings.CutSuffix(rest, suffix)
		if isPattern && starts && ends && len(key) > longest {
			found, longest = strings.ReplaceAll(target(value, kind), "*", match), len(key)
		}
	}
	if subpath == "." {
		return target(exports, kind)
	}
	return found
}

// target returns the first file whose conditions hold.
func target(value json.RawMessage, kind string) (file string) {
	if json.Unmarshal(value, &file) == nil {
		return file
	}
	for key, choice := range members(value) {
		if file == "" && (key == "" || key == kind || slices.Contains(conditions, key)) {
			file = target(choice, kind)
		}
	}
	return file
}

// members yields the members of an object, or with empty keys those of an array, in their order.
func members(value json.RawMessage) iter.Seq2[string, json.RawMessage] {
	return func(yield func(string, json.RawMessage) bool) {
		decoder := json.NewDecoder(bytes.NewReader(value))
		opening, err := decoder.Token()
		for err == nil && decoder.More() {
			var token json.Token
			if opening == json.Delim('{') {
				token, err = decoder.Token()
			}
			key, _ := token.(string)
			var member json.RawMessage
			if decoder.Decode(&member) != nil || !yield(key, member) {
				return
			}
		}
	}
}
