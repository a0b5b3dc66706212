package jmap

import (
	"bytes"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

// reference is a ResultReference (RFC 8620 section 3.7).
type reference struct {
	ResultOf string `json:"resultOf"`
	Name     string `json:"name"`
	Path     string `json:"path"`
}

// resolveReferences replaces each argument "#name" with the value that it refers to.
func (r *request) resolveReferences(arguments json.RawMessage) (json.RawMessage, error) {
	if !bytes.ContainsAny(arguments, `#\`) {
		return arguments, nil
	}
	var object Object
	if err := Unmarshal(arguments, &object); err != nil {
		return nil, err
	}
	for _, key := range SortedKeys(object) {
		name, refers := strings.CutPrefix(key, "#")
		if !refers {
			continue
		}
		if _, both := object[name]; both {
			return nil, InvalidArguments("%.100q is given both as a value and as a reference", name)
		}
		var err error
		if object[name], err = r.resolve(object[key]); err != nil {
			return nil, err
		}
		delete(object, key)
	}
	return marshal(object)
}

func (r *request) resolve(data json.RawMessage) (_ json.RawMessage, err error) {
	const invalid = "invalidResultReference"
	var ref reference
	if err := Unmarshal(data, &ref); err != nil {
		return nil, Errorf(invalid, "%v", err)
	}
	i := slices.IndexFunc(r.responses, func(in invocation) bool { return in.id == ref.ResultOf })
	if i < 0 || r.responses[i].name != ref.Name {
		return nil, Errorf(invalid, "call %.100q has no response named %.100q", ref.ResultOf, ref.Name)
	}
	source := &r.responses[i]
	if source.tree == nil {
		if source.tree, err = generic(source.arguments); err != nil {
			return nil, Errorf(invalid, "the response has a number that is out of range")
		}
	}
	tokens, valid := SplitPath(ref.Path)
	value, found := r.evaluate(source.tree, tokens[1:])
	if !valid || tokens[0] != "" || !found {
		return nil, Errorf(invalid, "the response has nothing at %.100q", ref.Path)
	}
	// References to references could otherwise multiply the data with each call.
	data, err = marshal(value)
	if r.referenced += len(data); r.referenced > MaxSizeRequest {
		return nil, Errorf("requestTooLarge", "the referenced values together exceed maxSizeRequest")
	}
	return data, err
}

// evaluate follows a JSON Pointer in which "*" maps over an array.
func (r *request) evaluate(value any, tokens []string) (_ any, found bool) {
	if r.referenced++; len(tokens) == 0 {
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

func (r *request) evaluateEach(items []any, tokens []string) (any, bool) {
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

var unescapeToken = strings.NewReplacer("~1", "/", "~0", "~")

// SplitPath returns the unescaped parts of a path (RFC 6901), and whether its escapes are valid.
func SplitPath(path string) (tokens []string, valid bool) {
	for token := range strings.SplitSeq(path, "/") {
		tokens = append(tokens, unescapeToken.Replace(token))
	}
	return tokens, strings.Count(path, "~") == strings.Count(path, "~0")+strings.Count(path, "~1")
}
