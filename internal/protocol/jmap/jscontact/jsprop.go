package jscontact

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"maps"
	"reflect"
	"strings"
	"unicode"

	"trivet/format/contentline"
)

const (
	// baseParameter holds the digest of the value that a JSPROP line replaces. If a CardDAV client has
	// changed that value since, the line is obsolete and must not hide the change.
	baseParameter = "X-TRIVET-BASE"
	// patchSource marks JSPROP lines in decoder.sources. No property has this name.
	patchSource = "/"
)

var (
	escapeToken   = strings.NewReplacer("~", "~0", "/", "~1").Replace
	unescapeToken = strings.NewReplacer("~1", "/", "~0", "~").Replace
)

// patch is a JSPROP line (RFC 9555 section 3.2.1).
type patch struct {
	path, base string
	value      any
}

func (d *decoder) decodePatch(l *line) part {
	p := patch{path: strings.TrimPrefix(l.Param("JSPTR"), "/"), base: l.Param(baseParameter)}
	if p.path == "" || json.Unmarshal([]byte(l.Text()), &p.value) != nil {
		return part{}
	}
	d.patches = append(d.patches, p)
	return part{patchSource, p.path}
}

// applyPatches applies the first patch for each path, unless it is one of [decoder.copies].
func (d *decoder) applyPatches() {
	const maxDepth = 8 // with distinct paths, this bounds how often a value is digested
	done := d.copies()
	for _, p := range d.patches {
		if !done[p.path] && strings.Count(p.path, "/") < maxDepth {
			p.apply(d.card)
		}
		done[p.path] = true
	}
}

func (p patch) apply(card Object) {
	tokens, parent := strings.Split(p.path, "/"), card
	for _, token := range tokens[:len(tokens)-1] {
		parent = object(parent[unescapeToken(token)])
	}
	switch name := unescapeToken(tokens[len(tokens)-1]); {
	case p.base != "" && p.base != digest(parent[name]):
	case p.value == nil:
		delete(parent, name)
	case parent != nil:
		parent[name] = p.value
	case len(tokens) == 2: // the first entry of a map
		child(card, unescapeToken(tokens[0]))[name] = p.value
	}
}

func digest(v any) string {
	sum := sha256.Sum256(toJSON(v))
	return hex.EncodeToString(sum[:4])
}

func toJSON(v any) []byte {
	data, _ := json.Marshal(v) // it has only the types that JSON decodes to
	return data
}

// patchLines returns the JSPROP lines that turn one object into another.
func patchLines(prefix string, have, want Object) (lines []*line) {
	both := maps.Clone(want)
	maps.Copy(both, have)
	for _, name := range keys(both) {
		path, from, to := prefix+escapeToken(name), have[name], want[name]
		newMap := prefix == "" && from == nil && hasEntries(name)
		switch {
		case reflect.DeepEqual(from, to):
		case divisible(to) && (divisible(from) || newMap):
			lines = append(lines, patchLines(path+"/", object(from), object(to))...)
		default:
			l := &line{Name: "JSPROP", Value: contentline.Escape(string(toJSON(to)))}
			lines = append(lines, l.SetParam("JSPTR", path).SetParam(baseParameter, digest(from)))
		}
	}
	return lines
}

// divisible reports whether the properties of a value can be patched one by one. A set is replaced
// as a whole, so that a member that another program removes does not return.
func divisible(v any) (notSet bool) {
	for name, value := range object(v) {
		if value == nil || strings.ContainsFunc(name, unicode.IsControl) {
			return false
		}
		notSet = notSet || value != true
	}
	return notSet
}
