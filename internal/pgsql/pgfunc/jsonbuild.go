package pgfunc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql/types"
)

// escaped returns the memory needed to write the arguments as JSON strings.
func escaped(a Args) (bytes int) {
	for i := range a {
		bytes += built(2*len(a.text(i))+6*types.Escapes(a.text(i))) + 64*elementsIn(a.text(i))
	}
	return bytes
}

var builders = []entry{
	define(":document(any, text, text) json", func(a Args) any {
		return documentOf(a[0], a.kind(1), a.zone(2)).value()
	}).needs(func(a Args) int { return escaped(a) + built(a.kind(1).FormatSize(a[0])) }),
	define(":row(any...) json", func(a Args) any {
		return compact.object(paired(documentsIn(a))).value()
	}),
	inline("to_json row_to_json array_to_json(encoded) json", "$1"),
	inline("to_jsonb(encoded) jsonb", asJSONB("$1")),
	inline("json_build_array() json; jsonb_build_array() jsonb", "'[]'"),
	inline("json_build_object() json; jsonb_build_object() jsonb", "'{}'"),
	inline("json_build_array(document...) json", "pg_list_int4_document(0, $*)"), // see ArraySQL
	define(":list(int4, document...) json", func(a Args) any {
		return normal.array(documentsIn(a[1:])).value()
	}),
	define("json_build_object(document...) json", func(a Args) any {
		return spaced.object(paired(documentsIn(a))).value()
	}),
	inline("jsonb_build_array(document...) jsonb", asJSONB("pg_list_int4_document(0, $*)")),
	inline("jsonb_build_object(document...) jsonb", asJSONB("pg_json_build_object_document($*)")),
	define("json_object(text[]) json; json_object(text[], text[]) json", objectOfTexts).needs(escaped),
	inline("jsonb_object(text[]) jsonb", asJSONB("pg_json_object_texts($1)")),
	inline("jsonb_object(text[], text[]) jsonb", asJSONB("pg_json_object_texts_texts($*)")),
	define("json_strip_nulls(json) json", func(a Args) any { return a.shallow(0).withoutNulls().value() }),
	inline("jsonb_strip_nulls(jsonb) jsonb", asJSONB("pg_json_strip_nulls_json($1)")),
	define("jsonb_pretty(jsonb) text", func(a Args) any { return a.shallow(0).pretty("\n").value() }).
		needs(func(a Args) int {
			return 2 * built(len(a.text(0))*(1+2*min(strings.Count(a.text(0), "[")+
				strings.Count(a.text(0), "{"), maxDepth)))
		}),
}

// maxDepth limits the nesting of a document that is rewritten level by level.
const maxDepth = 200

// shallow returns a document argument that has no more levels than a jsonb may have.
func (a Args) shallow(i int) document {
	d := a.document(i)
	d.normalised()
	return d
}

func objectOfTexts(a Args) any {
	texts := a.list(0)
	if len(a) > 1 {
		keys, values := texts, a.list(1)
		texts = nil
		if len(keys) != len(values) {
			fail("2202E", "mismatched array dimensions")
		}
		for i := range keys {
			texts = append(texts, keys[i], values[i])
		}
	}
	items := make([]document, len(texts))
	for i, text := range texts {
		items[i] = documentOf(text, types.Of(types.Text), nil)
	}
	return spaced.object(paired(items)).value()
}

// rewritten applies f to the values in an array or an object.
func (d document) rewritten(s style, f func(document) document) document {
	members, elements := d.members(), d.elements()
	for i, m := range members {
		members[i].value = f(m.value)
	}
	for i, element := range elements {
		elements[i] = f(element)
	}
	if d.is('{') {
		return s.object(members)
	} else if d.is('[') {
		return s.array(elements)
	}
	return d
}

func (d document) withoutNulls() document {
	if d.is('{') {
		d = compact.object(slices.DeleteFunc(d.members(), func(m member) bool {
			return m.value == "null"
		}))
	}
	return d.rewritten(compact, document.withoutNulls)
}

// pretty writes each value on a line of its own. margin begins the line that d ends on.
func (d document) pretty(margin string) document {
	if !d.is('{') && !d.is('[') {
		return d
	}
	inner := margin + "    "
	d = d.rewritten(style{"," + inner, ": "}, func(v document) document { return v.pretty(inner) })
	if len(d) == 2 {
		inner = ""
	}
	return d[:1] + document(inner) + d[1:len(d)-1] + document(margin) + d[len(d)-1:]
}

// changing defines a function that changes a jsonb.
func changing(signatures string, change func(Args) document) entry {
	return define(signatures, func(a Args) any { return change(a).normalised() }).
		needs(func(a Args) int { return 2*normalSize(a.text(0)) + normalSize(a.text(1)) })
}

var changers = []entry{
	changing("jsonb_concat ||(jsonb, jsonb) jsonb", func(a Args) document {
		x, y := a.document(0), a.document(1)
		if x.is('{') && y.is('{') {
			return normal.object(append(x.members(), y.members()...))
		}
		return normal.array(append(x.asList(), y.asList()...))
	}),
	changing("jsonb_delete -(jsonb, text) jsonb", func(a Args) document { return without(a, a[1:]) }),
	changing("-(jsonb, text[]) jsonb", func(a Args) document { return without(a, a.list(1)) }),
	changing("-(jsonb, int4) jsonb", func(a Args) document {
		return edit{}.apply(a.document(0).expect('['), a[1:])
	}),
	changing("jsonb_delete_path #-(jsonb, text[]) jsonb", func(a Args) document {
		return edit{}.along(a)
	}),
	changing("jsonb_set(jsonb, text[], jsonb, bool=1) jsonb", func(a Args) document {
		return edit{value: a.document(2), creates: a.bool(3)}.along(a)
	}),
	define(":with_member(jsonb, text, jsonb) jsonb", func(a Args) any {
		if a[1] == nil {
			fail("22004", "jsonb subscript in assignment must not be null")
		}
		with := Args{cmp.Or(a[0], "{}"), cmp.Or(a[2], "null")}
		return normal.object(append(with.members(0), member{a.text(1), with.document(1)})).normalised()
	}).withNulls().needs(func(a Args) int { return 2*normalSize(a.text(0)) + normalSize(a.text(2)) + escaped(a) }),
	inline("jsonb_set_lax(jsonb, text[], jsonb, bool=1) jsonb",
		"pg_jsonb_set_jsonb_texts_jsonb_bool($1, $2, coalesce($3, 'null'), $4)"),
	changing("jsonb_insert(jsonb, text[], jsonb, bool=0) jsonb", func(a Args) document {
		return edit{value: a.document(2), creates: true, inserts: true, after: a.bool(3)}.along(a)
	}),
}

func (a Args) container(i int) document {
	d := a.document(i)
	if !d.is('{') && !d.is('[') {
		fail("22023", "cannot change a part of a scalar")
	}
	return d
}

// without removes keys from an object, or strings from an array.
func without(a Args, keys []any) document {
	unwanted := map[string]bool{}
	for _, key := range keys {
		unwanted[types.String(key)] = unwanted[types.String(key)] || key != nil
	}
	d := a.container(0)
	if d.is('{') {
		return normal.object(slices.DeleteFunc(d.members(), func(m member) bool { return unwanted[m.key] }))
	}
	return normal.array(slices.DeleteFunc(d.elements(), func(e document) bool {
		return e.is('"') && unwanted[types.String(e.text())]
	}))
}

// edit is a change at the end of a path.
type edit struct {
	value   document // empty to delete
	creates bool     // the last step need not exist
	inserts bool     // an existing element stays
	after   bool     // and comes before the new one
}

func (e edit) along(a Args) document {
	path := a.list(1)
	bound(len(path), maxDepth)
	if slices.Contains(path, nil) {
		fail("22004", "a path element is null")
	}
	return e.apply(a.container(0), path)
}

func (e edit) apply(d document, path []any) document {
	switch {
	case len(path) > 0 && d.is('{'):
		return normal.object(e.inObject(d.members(), path))
	case len(path) > 0 && d.is('['):
		return normal.array(e.inArray(d.elements(), path))
	}
	return d
}

func (e edit) inObject(members []member, path []any) []member {
	key := types.String(path[0])
	switch at := slices.IndexFunc(members, func(m member) bool { return m.key == key }); {
	case at < 0 && len(path) == 1 && e.creates:
		return append(members, member{key, e.value})
	case at < 0:
	case len(path) > 1:
		members[at].value = e.apply(members[at].value, path[1:])
	case e.inserts:
		fail("22023", "cannot replace existing key")
	case e.value == "":
		return slices.Delete(members, at, at+1)
	default:
		members[at].value = e.value
	}
	return members
}

func (e edit) inArray(elements []document, path []any) []document {
	at, err := strconv.Atoi(types.String(path[0]))
	if err != nil {
		fail("22P02", "path element %.60q is not an integer", types.String(path[0]))
	}
	at += len(elements) * count(at < 0)
	switch exists := at >= 0 && at < len(elements); {
	case len(path) == 1 && (e.inserts || e.creates && !exists):
		return slices.Insert(elements, min(max(at+count(e.after && exists), 0), len(elements)), e.value)
	case !exists:
	case len(path) > 1:
		elements[at] = e.apply(elements[at], path[1:])
	case e.value == "":
		return slices.Delete(elements, at, at+1)
	default:
		elements[at] = e.value
	}
	return elements
}
