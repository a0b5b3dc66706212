// Package jscontact converts between vCard and JSContact (RFC 9553, RFC 9555) without losing data
// in either direction. It is pure.
//
// vCard lines without a JSContact property appear in vCardProps, and parameters without one in
// vCardParams. JSContact data without a vCard form is stored in JSPROP lines.
package jscontact

import (
	"maps"
	"slices"

	"trivet/format/contentline"
)

// Object is a Card or an object in it, as encoding/json decodes it.
type Object = map[string]any

type line = contentline.Property

// The following functions return the zero value for a value of another type.

func text(v any) string   { s, _ := v.(string); return s }
func object(v any) Object { o, _ := v.(Object); return o }
func list(v any) []any    { l, _ := v.([]any); return l }
func number(v any) int    { n, _ := v.(float64); return int(n) }

func keys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

// child returns an object's property, which it creates unless that is an object.
func child(o Object, name string) Object {
	if object(o[name]) == nil {
		o[name] = Object{}
	}
	return object(o[name])
}

// Texts returns the strings at a path, in which "*" stands for every item or property.
func Texts(v any, path ...string) (found []string) {
	switch {
	case len(path) == 0 && text(v) == "":
		return nil
	case len(path) == 0:
		return []string{text(v)}
	case path[0] != "*":
		return Texts(object(v)[path[0]], path[1:]...)
	}
	for _, item := range list(v) {
		found = append(found, Texts(item, path[1:]...)...)
	}
	for _, name := range keys(object(v)) {
		found = append(found, Texts(object(v)[name], path[1:]...)...)
	}
	return found
}

// Components returns the values of a name's or an address's components that have one of the kinds.
func Components(parent any, kinds ...string) (values []string) {
	for _, c := range list(object(parent)["components"]) {
		if slices.Contains(kinds, text(object(c)["kind"])) {
			values = append(values, text(object(c)["value"]))
		}
	}
	return values
}
