package bundle

import (
	"bytes"
	"encoding/json"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"

	"github.com/tailscale/hujson"

	"trivet/format/textfile"
)

// npmPackage is a package.json. Published packages have values of any type in these fields.
type npmPackage struct {
	Exports, Imports        json.RawMessage
	Name, Type, SideEffects any
	Browser, Module, Main   any

	root string
	// replaced is the browser map, by package name or by a slash and a file's path in the upload.
	replaced map[string]any
}

// packageIn returns the package.json of a folder, or an empty one.
func (t *tree) packageIn(dir string) *npmPackage {
	if p := t.packages[dir]; p != nil {
		return p
	}
	p := &npmPackage{root: dir, replaced: map[string]any{}}
	if name := path.Join(dir, "package.json"); t.has[name] && t.err == nil {
		t.err = t.readJSON(name, p)
	}
	browser, _ := p.Browser.(map[string]any)
	for from, to := range browser {
		if file := t.plainFile(path.Join(dir, from)); file != "" && strings.ContainsAny(from, "./") {
			from = "/" + file
		}
		p.replaced[from] = to
	}
	t.packages[dir] = p
	return p
}

// packageAbove returns the nearest package.json in or above a folder, or an empty one.
func (t *tree) packageAbove(dir string) *npmPackage {
	for dir := range upwards(dir) {
		if t.has[path.Join(dir, "package.json")] {
			return t.packageIn(dir)
		}
	}
	return &npmPackage{}
}

// upwards yields a folder and those above it.
func upwards(dir string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for at := dir; yield(at) && at != path.Dir(at); {
			at = path.Dir(at)
		}
	}
}

// readJSON decodes a file that may have comments and trailing commas.
func (t *tree) readJSON(name string, into any) error {
	text, err := t.read(name)
	if err == nil {
		text, err = hujson.Standardize(append(textfile.Unmark(text), '\n')) // a package's author cannot be asked
	}
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("read %s: %w", name, err)
	}
	return nil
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
		holds := key == "" || key == "default" || key == kind || slices.Contains(conditions, key)
		if file == "" && holds {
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
