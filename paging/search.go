package paging

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
)

// matcher is the words of a search, in lower case.
type matcher []string

func newMatcher(search string) matcher {
	return slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ToLower(search))))
}

func (m matcher) matches(row reflect.Value) bool {
	return !slices.ContainsFunc(m, func(word string) bool { return !contains(row, word) })
}

// contains reports whether word occurs in a string or network within v. It skips fields that JSON
// omits, so that searches cannot reveal a secret.
func contains(v reflect.Value, word string) bool {
	switch v.Kind() {
	case reflect.String:
		return strings.Contains(strings.ToLower(v.String()), word)
	case reflect.Pointer, reflect.Interface:
		return contains(v.Elem(), word)
	case reflect.Slice:
		for i := range v.Len() {
			if contains(v.Index(i), word) {
				return true
			}
		}
	case reflect.Struct:
		if v.Type() == reflect.TypeFor[netip.Prefix]() {
			return strings.Contains(v.Interface().(netip.Prefix).String(), word)
		}
		for i := range v.NumField() {
			if f := v.Field(i); f.CanInterface() && contains(f, word) &&
				v.Type().Field(i).Tag.Get("json") != "-" {
				return true
			}
		}
	}
	return false
}
