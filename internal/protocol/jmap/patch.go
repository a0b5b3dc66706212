package jmap

import (
	"reflect"
	"slices"

	"trivet/internal/base/jsonstream"
)

// Patch applies a PatchObject (RFC 8620 section 5.3) to a copy of a record. It returns the
// top-level properties that then differ, with their whole new values; a removed one is null. So
// [Object.Decode] with the writable properties refuses exactly the changes of all others.
func Patch(current Record, patch Object) (changed Object, err error) {
	paths, err := patchPaths(patch)
	if err != nil {
		return nil, err
	}
	touched := Record{}
	for _, path := range paths {
		touched[path[0]] = current[path[0]]
	}
	before, err := generic(touched)
	if err != nil {
		return nil, err
	}
	after, _ := generic(touched) // as above
	for key, path := range paths {
		value, err := generic(patch[key])
		if err != nil || !assign(after, path, value) {
			return nil, Errorf("invalidPatch", "%.100q is not in an existing object", key)
		}
	}
	changed = Object{}
	for name := range touched {
		if value := after.(Record)[name]; !reflect.DeepEqual(before.(Record)[name], value) {
			changed[name], _ = jsonstream.Marshal(value) // it was decoded from JSON
		}
	}
	return changed, nil
}

// patchPaths returns the parts of each key, if no key is a prefix of another.
func patchPaths(patch Object) (map[string][]string, error) {
	paths := make(map[string][]string, len(patch))
	keys := SortedKeys(patch)
	for _, key := range keys {
		var valid bool
		if paths[key], valid = SplitPath(key); !valid {
			return nil, Errorf("invalidPatch", "%.100q is no JSON Pointer", key)
		}
	}
	slices.SortFunc(keys, func(a, b string) int { return slices.Compare(paths[a], paths[b]) })
	for i := 1; i < len(keys); i++ {
		outer, inner := paths[keys[i-1]], paths[keys[i]]
		if len(outer) < len(inner) && slices.Equal(outer, inner[:len(outer)]) {
			return nil, Errorf("invalidPatch", "%.100q is inside %.100q", keys[i], keys[i-1])
		}
	}
	return paths, nil
}

// assign sets or, for nil, removes the value at a path. It reports whether its parent is an object.
func assign(tree any, path []string, value any) bool {
	object, ok := tree.(Record)
	switch {
	case !ok:
		return false
	case len(path) > 1:
		return assign(object[path[0]], path[1:], value)
	case value == nil:
		delete(object, path[0])
	default:
		object[path[0]] = value
	}
	return true
}
