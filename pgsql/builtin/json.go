package builtin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

type object = map[string]any

// document parses a JSON argument, keeping numbers as they are written.
func (a Args) document(i int) (v any) {
	bound(strings.Count(a.Text(i), ","), types.MaxElements)
	decoder := json.NewDecoder(strings.NewReader(a.Text(i)))
	decoder.UseNumber()
	if decoder.Decode(&v) != nil {
		pgsql.Abort(errJSON(a.Text(i)))
	}
	return v
}

func errJSON(text string) error {
	return pgsql.Errorf("22P02", "invalid input syntax for type json: %.60q", text)
}

var documents = map[string]Function{
	"jsonb": {"jsonb -> jsonb", func(a Args) any { return canonical(a.document(0)) }},
	"json_of": {"any text text? -> json", func(a Args) any {
		return jsonOf(a[0], a.kind(1).In(a.zone(2)))
	}},
	"json_path":    {"text[] -> text", func(a Args) any { return JSONPath(a.list(0)) }},
	"json_typeof":  {"json -> text", jsonTypeof},
	"jsonb_typeof": {"jsonb -> text", jsonTypeof},
	"jsonb_concat": {"jsonb jsonb -> jsonb", jsonConcat},
	"jsonb_delete": {"jsonb any -> jsonb", jsonDelete},
	"jsonb_at":     {"jsonb text[] -> jsonb", jsonAt},
	"jsonb_values": {"jsonb -> jsonb", jsonValues},
	"jsonb_put": {"jsonb text[] jsonb bool? -> jsonb", func(a Args) any {
		return canonical(put(a.document(0), a.list(1), a.document(2), a.At(3) != int64(0)))
	}},
	"jsonb_keys": {"jsonb -> text[]", func(a Args) any {
		return types.ArrayOf(keys(a.document(0)))
	}},
	"jsonb_elements": {"jsonb bool -> text[]", jsonElements},
	"jsonb_contains": {"jsonb jsonb -> bool", func(a Args) any {
		bound(len(a.Text(0))*len(a.Text(1)), maxWork)
		whole, part := a.raw(0), a.document(1)
		_, isObject := part.(object)
		return whole.contains(part) || !isObject && whole.contains(asList(part))
	}},
}

// JSONPath converts a PostgreSQL JSON path array to SQLite's path syntax.
func JSONPath(steps []any) string {
	var b strings.Builder
	b.WriteString("$")
	for _, step := range steps {
		if n, err := strconv.Atoi(types.String(step)); err != nil {
			b.WriteString("." + types.JSONString(types.String(step)))
		} else if n < 0 {
			fmt.Fprintf(&b, "[#%d]", n)
		} else {
			fmt.Fprintf(&b, "[%d]", n)
		}
	}
	return b.String()
}

// keys returns an object's keys in jsonb order, or the string elements of any other value.
func keys(v any) (found []string) {
	if o, ok := v.(object); ok {
		return slices.SortedFunc(maps.Keys(o), func(a, b string) int {
			return cmp.Or(len(a)-len(b), cmp.Compare(a, b))
		})
	}
	for _, element := range asList(v) {
		if s, ok := element.(string); ok {
			found = append(found, s)
		}
	}
	return found
}

func asList(v any) []any {
	if list, ok := v.([]any); ok {
		return list
	}
	return []any{v}
}

// canonical writes a document as jsonb is printed.
func canonical(v any) string { return string(appendJSON(nil, v)) }

func appendJSON(out []byte, v any) []byte {
	comma := ""
	switch v := v.(type) {
	case nil:
		return append(out, "null"...)
	case string:
		return append(out, types.JSONString(v)...)
	case object:
		out = append(out, '{')
		for _, key := range keys(v) {
			out, comma = appendJSON(append(out, comma+types.JSONString(key)+": "...), v[key]), ", "
		}
		return append(out, '}')
	case []any:
		out = append(out, '[')
		for _, element := range v {
			out, comma = appendJSON(append(out, comma...), element), ", "
		}
		return append(out, ']')
	}
	return fmt.Append(out, v)
}

func jsonOf(v any, t types.Type) string {
	switch text := t.Format(v); {
	case v == nil:
		return "null"
	case t.Is(types.Bool):
		return strconv.FormatBool(text == "t")
	case t.Is(types.Timestamptz) && strings.LastIndexAny(text, "+-") == len(text)-len("+00"):
		return types.JSONString(strings.Replace(text, " ", "T", 1) + ":00")
	case t.Is(types.Timestamp, types.Timestamptz):
		return types.JSONString(strings.Replace(text, " ", "T", 1))
	case t.IsArray():
		bound(strings.Count(types.String(v), ",")*int(t.Scale), maxResult)
		out := []byte{'['}
		pgsql.Abort(types.EachElement(types.String(v), func(element any) error {
			if len(out) > 1 {
				out = append(out, ',')
			}
			out = append(out, jsonOf(element, t.Element())...)
			bound(len(out), maxResult)
			return nil
		}))
		return string(append(out, ']'))
	case t.IsJSON(), types.OfValue(v).IsNumber():
		return text
	default:
		return types.JSONString(text)
	}
}

func jsonTypeof(a Args) any { return a.raw(0).kind() }

func jsonConcat(a Args) any {
	x, y := a.document(0), a.document(1)
	into, _ := x.(object)
	if from, ok := y.(object); ok && into != nil {
		maps.Copy(into, from)
		return canonical(into)
	}
	return canonical(append(asList(x), asList(y)...))
}

func jsonDelete(a Args) any {
	switch v := a.document(0).(type) {
	case object:
		delete(v, a.Text(1))
		return canonical(v)
	case []any:
		i := int64(-1)
		return canonical(slices.DeleteFunc(v, func(element any) bool {
			i++
			return element == a[1] || a[1] == i || a[1] == i-int64(len(v))
		}))
	}
	return invalid("cannot delete from scalar")
}

// position parses a path step as an array index. A negative index counts from the end.
func position(step any, length int) (at int, ok bool) {
	at, err := strconv.Atoi(types.String(step))
	if at < 0 {
		at += length
	}
	return at, err == nil
}

func jsonAt(a Args) any {
	v := a.document(0)
	for _, step := range a.list(1) {
		found := false
		switch within := v.(type) {
		case object:
			v, found = within[types.String(step)]
		case []any:
			if at, ok := position(step, len(within)); ok && at >= 0 && at < len(within) {
				v, found = within[at], true
			}
		}
		if !found {
			return nil
		}
	}
	return canonical(v)
}

// put implements jsonb_set. Only the last step of the path can be created.
func put(v any, path []any, value any, create bool) any {
	if len(path) == 0 {
		return v
	}
	below, adds := func(old any) any { return put(old, path[1:], value, create) }, false
	if len(path) == 1 {
		below, adds = func(any) any { return value }, create
	}
	switch v := v.(type) {
	case object:
		if old, found := v[types.String(path[0])]; found || adds {
			v[types.String(path[0])] = below(old)
		}
	case []any:
		switch at, ok := position(path[0], len(v)); {
		case !ok:
			pgsql.Abort(pgsql.Errorf("22P02", "path element %.60v is not an integer", path[0]))
		case at >= 0 && at < len(v):
			v[at] = below(v[at])
		case adds:
			return slices.Insert(v, min(max(at, 0), len(v)), value)
		}
	}
	return v
}

// jsonValues returns an object's values, in the order of its keys.
func jsonValues(a Args) any {
	o, ok := a.document(0).(object)
	if !ok {
		return invalid("cannot call jsonb_each on a non-object")
	}
	var values []any
	for _, key := range keys(o) {
		values = append(values, o[key])
	}
	return canonical(values)
}

// jsonElements returns an array's elements as JSON, or as text if the second argument is true.
func jsonElements(a Args) any {
	list, ok := a.document(0).([]any)
	if !ok {
		return invalid("cannot extract elements from what is not an array")
	}
	for i, v := range list {
		if _, isText := v.(string); a.Int(1) == 0 || !isText && v != nil {
			list[i] = canonical(v)
		}
	}
	return types.ArrayOf(list)
}
