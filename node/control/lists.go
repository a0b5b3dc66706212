package control

import (
	"encoding"
	"encoding/json"
	"reflect"
)

// WithLists returns a copy of v in which nil slices are replaced by empty ones. encoding/json would
// write them as null, which breaks programs that iterate over the list.
func WithLists(v any) any {
	if v == nil {
		return nil
	}
	out := reflect.New(reflect.TypeOf(v)).Elem()
	out.Set(reflect.ValueOf(v))
	fillLists(out)
	return out.Interface()
}

// fillLists replaces the nil slices in v. v itself is modified in place; whatever it points to may
// be shared, and is copied first.
func fillLists(v reflect.Value) {
	if v.Kind() != reflect.Struct && !v.CanSet() || marshalsItself(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fillLists(v.Field(i))
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 { // encoded as a Base64 string
			return
		}
		list := reflect.MakeSlice(v.Type(), v.Len(), v.Len())
		reflect.Copy(list, v)
		v.Set(list)
		for i := range v.Len() {
			fillLists(v.Index(i))
		}
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() {
			inner := reflect.New(v.Elem().Type())
			inner.Elem().Set(v.Elem())
			fillLists(inner.Elem())
			if v.Kind() == reflect.Interface {
				inner = inner.Elem()
			}
			v.Set(inner)
		}
	case reflect.Map:
		if !v.IsNil() {
			out := reflect.MakeMapWithSize(v.Type(), v.Len())
			for entries := v.MapRange(); entries.Next(); {
				value := reflect.New(v.Type().Elem()).Elem()
				value.Set(entries.Value())
				fillLists(value)
				out.SetMapIndex(entries.Key(), value)
			}
			v.Set(out)
		}
	}
}

var marshalers = [...]reflect.Type{
	reflect.TypeFor[json.Marshaler](), reflect.TypeFor[encoding.TextMarshaler](),
}

// marshalsItself reports whether t has its own JSON or text marshaler.
func marshalsItself(t reflect.Type) bool {
	for _, m := range marshalers {
		if t.Implements(m) || reflect.PointerTo(t).Implements(m) {
			return true
		}
	}
	return false
}
