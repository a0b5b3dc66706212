package jmaptest

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"trivet/internal/protocol/jmap"
)

// Vars holds strings that texts refer to as {{name}}.
type Vars map[string]string

var variable = regexp.MustCompile(`\{\{\w+\}\}`)

// Expand replaces the variables that have a value.
func (v Vars) Expand(text string) string {
	return variable.ReplaceAllStringFunc(text, func(reference string) string {
		if value, known := v[strings.Trim(reference, "{}")]; known {
			return value
		}
		return reference
	})
}

// Match compares a decoded value with a pattern, which is JSON with these rules:
//
//	{"a": 1}           an object with at least this property; {} is the empty object
//	{"a": 1, "*": "-"} an object with no other property
//	["~", 1, 2]        these items in any order
//	"*"                anything but null
//	"-"                a missing property
//	"{{name}}"         the variable's value; if it has none, any string, which it then keeps
//	"!text"            any other string, as in "!{{state}}"
func (v Vars) Match(pattern string, got any) error {
	var want any
	if err := json.Unmarshal([]byte(v.Expand(pattern)), &want); err != nil {
		return fmt.Errorf("invalid pattern %s: %w", pattern, err)
	}
	return v.match("", want, got)
}

type missing struct{}

func (missing) String() string { return "nothing" }

func (v Vars) match(path string, want, got any) error {
	switch want := want.(type) {
	case map[string]any:
		if got, ok := got.(map[string]any); ok {
			return v.matchObject(path, want, got)
		}
	case []any:
		if got, ok := got.([]any); ok {
			return v.matchList(path, want, got)
		}
	case string:
		if v.matchString(v.Expand(want), got) {
			return nil
		}
	default:
		if want == got {
			return nil
		}
	}
	return fmt.Errorf("at %s: got %v, want %v", path, got, want)
}

func (v Vars) matchString(want string, got any) bool {
	text, isText := got.(string)
	switch {
	case want == "*":
		return got != nil && got != missing{}
	case want == "-":
		return got == missing{}
	case isText && want != "" && variable.FindString(want) == want:
		v[strings.Trim(want, "{}")] = text
		return true
	case strings.HasPrefix(want, "!"):
		return isText && text != want[1:] && !variable.MatchString(want)
	}
	return isText && text == want
}

func (v Vars) matchObject(path string, want, got map[string]any) error {
	for _, name := range jmap.SortedKeys(want) {
		value, present := got[v.Expand(name)]
		if !present {
			value = missing{}
		}
		if err := v.match(path+"/"+name, want[name], value); err != nil {
			return err
		}
	}
	for name := range got {
		expects := func(key string) bool { return v.Expand(key) == name }
		if (len(want) == 0 || want["*"] == "-") && !slices.ContainsFunc(jmap.SortedKeys(want), expects) {
			return fmt.Errorf("at %s: unexpected property %s", path, name)
		}
	}
	return nil
}

func (v Vars) matchList(path string, want, got []any) error {
	unordered := len(want) > 0 && want[0] == "~"
	if unordered {
		want, got = want[1:], slices.Clone(got)
	}
	if len(want) != len(got) {
		return fmt.Errorf("at %s: got %d items, want %d: %v", path, len(got), len(want), want)
	}
	for i, item := range want {
		if unordered {
			fits := func(g any) bool { return maps.Clone(v).match(path, item, g) == nil }
			j := i + max(0, slices.IndexFunc(got[i:], fits))
			got[i], got[j] = got[j], got[i]
		}
		if err := v.match(fmt.Sprint(path, "/", i), item, got[i]); err != nil {
			return err
		}
	}
	return nil
}
