package pgfunc

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/pgsql/decimal"
	"trivet/internal/pgsql/hstore"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// document is the text of a valid JSON value, without space around it. The functions work on this
// text, because json keeps its spelling and a tree would need up to fifty times the memory. The
// empty document stands for a missing one.
type document string

type member struct {
	key   string
	value document
}

func (a Args) document(i int) document {
	text := a.text(i)
	if !json.Valid([]byte(text)) {
		fail("22P02", "invalid input syntax for type json: %.60q", text)
	}
	return document(strings.TrimSpace(text))
}

func (d document) is(opening byte) bool { return d != "" && d[0] == opening }

func (d document) kind() string {
	i := strings.IndexByte(`{["tfn`, d[0])
	return []string{"number", "object", "array", "string", "boolean", "boolean", "null"}[i+1]
}

// members returns the members of an object, and nothing for other documents.
func (d document) members() (all []member) {
	if d.is('{') {
		for pair := range slices.Chunk(d.items(), 2) {
			all = append(all, member{types.JSONText(string(pair[0])), pair[1]})
		}
	}
	return all
}

// elements returns the elements of an array, and nothing for other documents.
func (d document) elements() []document {
	if d.is('[') {
		return d.items()
	}
	return nil
}

func (d document) items() (all []document) {
	for item := range types.JSONItems(string(d)) {
		all = append(all, document(item))
		bound(len(all), 2*types.MaxElements)
	}
	return all
}

// asList returns the elements of an array, or else the document as the only one.
func (d document) asList() []document {
	if d.is('[') {
		return d.items()
	}
	return []document{d}
}

func (d document) member(key string) (found document) {
	for _, m := range d.members() {
		if m.key == key {
			found = m.value
		}
	}
	return found
}

// element returns an element of an array. A negative index counts from the end.
func (d document) element(index int) document {
	all := d.elements()
	if index += len(all) * count(index < 0); index < 0 || index >= len(all) {
		return ""
	}
	return all[index]
}

func (d document) at(path []any) document {
	bound(len(path)*len(d), maxWork)
	for _, step := range path {
		index, err := strconv.Atoi(types.String(step))
		if step == nil {
			return ""
		} else if err == nil && d.is('[') {
			d = d.element(index)
		} else {
			d = d.member(types.String(step))
		}
	}
	return d
}

// value returns the document as a value of SQL.
func (d document) value() any {
	if d == "" {
		return nil
	}
	return string(d)
}

// text is like value, but removes the quotes from a string, and takes null for NULL.
func (d document) text() any {
	if d.is('"') {
		return types.JSONText(string(d))
	} else if d == "null" {
		return nil
	}
	return d.value()
}

// style gives the punctuation of a document that is built. Each function of PostgreSQL has its own.
type style struct{ comma, colon string }

var (
	normal  = style{", ", ": "}
	compact = style{",", ":"}
	spaced  = style{", ", " : "}
)

func (s style) array(elements []document) document {
	var b strings.Builder
	for i, element := range elements {
		b.WriteString(s.comma[:len(s.comma)*count(i > 0)] + string(element))
		bound(b.Len(), maxResult)
	}
	return document("[" + b.String() + "]")
}

func (s style) object(members []member) document {
	pairs := make([]document, len(members))
	for i, m := range members {
		pairs[i] = document(types.JSONString(m.key)+s.colon) + m.value
	}
	list := s.array(pairs)
	return "{" + list[1:len(list)-1] + "}"
}

func (d document) normalised() any {
	return pgsql.Must(types.Of(types.JSONB).Exact().Parse(string(d)))
}

// asJSONB returns the SQL that converts a json to jsonb.
func asJSONB(sql string) string {
	return "pg_cast_any_text_text_text(" + sql + ", 'json', 'jsonb', " + UTC + ")"
}

// DocumentSQL is like [EncodedSQL], but NULL becomes null.
func DocumentSQL(x string, t types.Type, zone string) string {
	return "coalesce(" + EncodedSQL(x, t, zone) + ", 'null')"
}

// EncodedSQL returns the SQL that converts x to JSON.
func EncodedSQL(x string, t types.Type, zone string) string {
	if t.IsJSON() {
		return x
	} else if t.Is(types.Interval, types.Bytea) { // settings decide their text
		x, t, zone = CastSQL(x, t, types.Of(types.Text), Explicit, UTC), types.Of(types.Text), UTC
	} else if !t.IsZoned() {
		zone = UTC
	}
	return "pg_document_any_text_text(" + x + ", " + TypeName(t) + ", " + zone + ")"
}

// RowSQL returns the SQL of a JSON object from that of keys and documents in turn.
func RowSQL(pairs []string) string {
	if pairs == nil {
		return "'{}'"
	}
	return "pg_row_any(" + strings.Join(pairs, ", ") + ")"
}

// FieldSQL returns the SQL of an array that has, for each object in the JSON array x, its member
// key as a value of type t.
func FieldSQL(x, key string, t types.Type, zone string) string {
	return "pg_field_json_text_text_text(" + x + ", " + key + ", " + TypeName(t) + ", " + zone + ")"
}

func documentOf(v any, t types.Type, zone *time.Location) document {
	switch text := t.In(zone).Format(v); {
	case v == nil:
		return "null"
	case t.IsArray():
		var elements []document
		for _, element := range pgsql.Must(types.Elements(v)) {
			if t.Element().Is(types.Bytea) && element != nil {
				element = pgsql.Must(t.Element().Parse(types.String(element)))
			}
			elements = append(elements, documentOf(element, t.Element(), zone))
		}
		return compact.array(elements)
	case t.Is(types.Composite):
		return objectOf(v, t, zone)
	case t.Is(types.Hstore):
		return objectOfPairs(hstore.Parse(text))
	case t.Is(types.Bool):
		return document(strconv.FormatBool(text == "t"))
	case t.IsJSON(), t.IsNumber() && text != "" && isDigit(text[len(text)-1]):
		return document(text)
	case t.Is(types.Timestamp, types.Timestamptz):
		if t.IsZoned() && strings.LastIndexAny(text, "+-") == len(text)-len("+00") {
			text += ":00"
		}
		return document(types.JSONString(strings.Replace(text, " ", "T", 1)))
	default:
		return document(types.JSONString(text))
	}
}

// documentsIn returns arguments or elements that are JSON already.
func documentsIn(values []any) []document {
	all := make([]document, len(values))
	for i, v := range values {
		all[i] = "null"
		if v != nil {
			all[i] = document(types.String(v))
		}
	}
	return all
}

// paired makes members of keys and values in turn.
func paired(items []document) (members []member) {
	if len(items)%2 != 0 {
		fail("22023", "argument list must have even number of elements")
	}
	for pair := range slices.Chunk(items, 2) {
		key := Args{string(pair[0])}.document(0)
		if key == "null" {
			fail("22004", "null value not allowed for object key")
		} else if key.is('{') || key.is('[') {
			fail("22023", "key value must be scalar, not array, composite, or json")
		}
		members = append(members, member{types.String(key.text()), pair[1]})
	}
	return members
}

func documents() []entry {
	both := func(signatures string) string { return forEach("json jsonb", signatures) }
	return slices.Concat(builders, changers, []entry{
		define(both("?_object_field ->(?, text) ?"), func(a Args) any {
			return a.document(0).member(a.text(1)).value()
		}),
		define(both("?_object_field_text ->>(?, text) text"), func(a Args) any {
			return a.document(0).member(a.text(1)).text()
		}),
		define(both("?_array_element ->(?, int4) ?"), func(a Args) any {
			return a.document(0).element(a.int(1)).value()
		}),
		define(both("?_array_element_text ->>(?, int4) text"), func(a Args) any {
			return a.document(0).element(a.int(1)).text()
		}),
		define(both("#>(?, text[]) ?"), func(a Args) any { return a.document(0).at(a.list(1)).value() }),
		define(both("#>>(?, text[]) text"), func(a Args) any { return a.document(0).at(a.list(1)).text() }),
		define(both("?_extract_path(?, text...) ?"), func(a Args) any {
			return a.document(0).at(a[1:]).value()
		}),
		define(both("?_extract_path_text(?, text...) text"), func(a Args) any {
			return a.document(0).at(a[1:]).text()
		}),
		define(both("?_typeof(?) text"), func(a Args) any { return a.document(0).kind() }),
		define(both("?_array_length(?) int4"), func(a Args) any { return len(a.elements(0)) }),
		define("json_array_elements(json) value json; jsonb_array_elements(jsonb) value jsonb",
			func(a Args) any { return mapped(a.elements(0), document.value) }).as(Set),
		define(both("?_array_elements_text(?) value text"), func(a Args) any {
			return mapped(a.elements(0), document.text)
		}).as(Set),
		define(both("?_object_keys(?) text"), func(a Args) any {
			return mapped(a.members(0), func(m member) any { return m.key })
		}).as(Set),
		define(":values(json, bool) text[]", func(a Args) any {
			return mapped(a.members(0), func(m member) any {
				if a.bool(1) {
					return m.value.text()
				}
				return m.value.value()
			})
		}),
		inline(both("?_each(?) key text, value ?"),
			"pg_json_object_keys_json($1); pg_values_json_bool($1, 0)").as(Set),
		inline(both("?_each_text(?) key text, value text"),
			"pg_json_object_keys_json($1); pg_values_json_bool($1, 1)").as(Set),
		define(":field(json, text, text, text) T[]", func(a Args) any {
			return mapped(a.elements(0), func(object document) any {
				return object.expect('{').member(a.text(1)).convert(a.kind(2), a.zone(3))
			})
		}).needs(func(a Args) int {
			return normalSize(a.text(0)) + built(elementsIn(a.text(0))*int(a.kind(2).Scale))
		}),
		define("jsonb_contains @>(jsonb, jsonb) bool", func(a Args) any {
			whole, part := a.document(0), a.document(1)
			bound(len(whole)*len(part), 8*maxWork)
			return whole.contains(part) || !part.is('{') && whole.contains(normal.array(part.asList()))
		}),
		inline("jsonb_contained <@(jsonb, jsonb) bool", "pg_jsonb_contains_jsonb_jsonb($2, $1)"),
		define("jsonb_exists ?(jsonb, text) bool", func(a Args) any { return keysIn(a, a[1:]) > 0 }),
		define("jsonb_exists_any ?|(jsonb, text[]) bool", func(a Args) any {
			return keysIn(a, a.list(1)) > 0
		}),
		define("jsonb_exists_all ?&(jsonb, text[]) bool", func(a Args) any {
			return keysIn(a, a.list(1)) == len(a.list(1))
		}),
	})
}

func mapped[T any](list []T, f func(T) any) []any {
	values := make([]any, len(list))
	for i, item := range list {
		values[i] = f(item)
	}
	return values
}

func (a Args) elements(i int) []document { return a.document(i).expect('[').elements() }
func (a Args) members(i int) []member    { return a.document(i).expect('{').members() }

func (d document) expect(opening byte) document {
	if !d.is(opening) {
		fail("22023", "the function needs a JSON %s, but was given a JSON %s",
			document(opening).kind(), d.kind())
	}
	return d
}

// convert returns a member of a record as a value of the type of its column.
func (d document) convert(t types.Type, zone *time.Location) any {
	v := d.text()
	if t.IsArray() && d.is('[') {
		return types.ArrayOf(mapped(d.elements(), func(e document) any { return e.convert(t.Element(), zone) }))
	} else if t.Is(types.Composite) && d.is('{') {
		return d.composite(t, zone)
	} else if t.IsJSON() && v != nil {
		v = d.value()
	}
	return pgsql.Must(types.Assign(v, types.Of(types.Text), t.In(zone)))
}

// contains implements @> below the top level.
func (d document) contains(part document) bool {
	switch {
	case d == "" || d.kind() != part.kind():
		return false
	case d.is('{'):
		return !slices.ContainsFunc(part.members(), func(m member) bool {
			return !d.member(m.key).contains(m.value)
		})
	case d.is('['):
		elements := d.elements()
		return !slices.ContainsFunc(part.elements(), func(wanted document) bool {
			return !slices.ContainsFunc(elements, func(e document) bool { return e.contains(wanted) })
		})
	case d.kind() == "number":
		return decimal.Compare(string(d), string(part)) == 0
	}
	return d == part
}

// keysIn counts the texts that are keys of the first argument, or strings in it.
func keysIn(a Args, texts []any) (n int) {
	d, has := a.document(0), map[any]bool{}
	for _, m := range d.members() {
		has[m.key] = true
	}
	for _, element := range d.asList() {
		if element.is('"') {
			has[element.text()] = true
		}
	}
	for _, text := range texts {
		n += count(text != nil && has[types.String(text)])
	}
	return n
}
