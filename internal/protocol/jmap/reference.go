package jmap

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"trivet/internal/base/jsonstream"
)

// reference is a ResultReference (RFC 8620 section 3.7).
type reference struct {
	ResultOf string `json:"resultOf"`
	Name     string `json:"name"`
	Path     string `json:"path"`
}

// withReferences decodes arguments that may have a reference, and returns nil for others.
func withReferences(arguments json.RawMessage) (object Object) {
	if bytes.Contains(arguments, []byte(`"#`)) || bytes.Contains(arguments, []byte(`"\u0023`)) {
		_ = Unmarshal(arguments, &object) // parse has checked that it is an object
	}
	return object
}

// resolveReferences replaces each argument "#name" with the value that it refers to.
func (r *references) resolveReferences(ctx context.Context, arguments json.RawMessage) (json.RawMessage, error) {
	object := withReferences(arguments)
	trees := map[*referent]any{}
	for _, key := range SortedKeys(object) {
		name, refers := strings.CutPrefix(key, "#")
		if !refers {
			continue
		}
		if _, both := object[name]; both {
			return nil, InvalidArguments("%.100q is given both as a value and as a reference", name)
		}
		var err error
		if object[name], err = r.resolve(ctx, object[key], trees); err != nil {
			return nil, err
		}
		delete(object, key)
	}
	if len(trees) == 0 {
		return arguments, nil
	}
	arguments, err := jsonstream.Marshal(object)
	return arguments, cmp.Or(err, jsonstream.Reserve(ctx, arguments))
}

// resolve returns the value of a reference. trees caches the decoded responses.
func (r *references) resolve(
	ctx context.Context, data json.RawMessage, trees map[*referent]any,
) (_ json.RawMessage, err error) {
	const invalid = "invalidResultReference"
	var ref reference
	if err := Unmarshal(data, &ref); err != nil {
		return nil, Errorf(invalid, "%v", err)
	}
	source := r.referents[ref.ResultOf]
	if source.name == "" || source.name != ref.Name {
		return nil, Errorf(invalid, "call %.100q has no response named %.100q", ref.ResultOf, ref.Name)
	}
	if trees[source] == nil {
		if err := cmp.Or(source.err, jsonstream.Reserve(ctx, source.data)); err != nil {
			return nil, err
		}
		if trees[source], err = generic(source.data); err != nil {
			return nil, Errorf(invalid, "the response has a number that is out of range")
		}
	}
	tokens, valid := SplitPath(ref.Path)
	value, found := r.evaluate(trees[source], tokens[1:])
	if !valid || tokens[0] != "" || !found {
		return nil, Errorf(invalid, "the response has nothing at %.100q", ref.Path)
	}
	// References to references could otherwise multiply the data with each call.
	data, err = jsonstream.Marshal(value)
	if r.referenced += len(data); r.referenced > MaxSizeRequest {
		return nil, Errorf("requestTooLarge", "the referenced values together exceed maxSizeRequest")
	}
	return data, err
}

// evaluate follows a JSON Pointer in which "*" maps over an array.
func (r *references) evaluate(value any, tokens []string) (_ any, found bool) {
	r.referenced++
	if len(tokens) == 0 {
		return value, true
	}
	switch v := value.(type) {
	case map[string]any:
		value, found = v[tokens[0]]
	case []any:
		if tokens[0] == "*" {
			return r.evaluateEach(v, tokens[1:])
		}
		i, _ := strconv.Atoi(tokens[0])
		if found = strconv.Itoa(i) == tokens[0] && i >= 0 && i < len(v); found {
			value = v[i]
		}
	}
	if !found {
		return nil, false
	}
	return r.evaluate(value, tokens[1:])
}

func (r *references) evaluateEach(items []any, tokens []string) (any, bool) {
	all := []any{}
	for _, item := range items {
		value, found := r.evaluate(item, tokens)
		if !found {
			return nil, false
		}
		if list, flatten := value.([]any); flatten {
			all = append(all, list...)
		} else {
			all = append(all, value)
		}
	}
	return all, true
}

const maxPathLevels = 64

var unescapeToken = strings.NewReplacer("~1", "/", "~0", "~")

// SplitPath returns the unescaped parts of a path (RFC 6901), and whether it is valid.
func SplitPath(path string) (tokens []string, valid bool) {
	if strings.Count(path, "/") > maxPathLevels {
		return []string{path}, false
	}
	for token := range strings.SplitSeq(path, "/") {
		tokens = append(tokens, unescapeToken.Replace(token))
	}
	return tokens, strings.Count(path, "~") == strings.Count(path, "~0")+strings.Count(path, "~1")
}
