package pgfunc

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/hstore"
	"trivet/pgsql/types"
)

var hstores = []entry{
	onPairs("hstore(text, text) hstore", func(a Args) any {
		if a[0] == nil {
			return nil
		}
		return zipped(a[:1], a[1:])
	}).withNulls(),
	onPairs("hstore(text[], text[]) hstore", hstoreOfArrays).withNulls(),
	onPairs("hstore(text[]) hstore", func(a Args) any {
		var halves [2][]any
		for i, item := range a.list(0) {
			halves[i%2] = append(halves[i%2], item)
		}
		return zipped(halves[0], halves[1])
	}),
	onPairs("->(hstore, text) text", func(a Args) any { return a.hstore(0)[a.text(1)] }),
	onPairs("exist ?(hstore, text) bool", func(a Args) any { return len(sliced(a.hstore(0), a[1:])) > 0 }),
	onPairs("?|(hstore, text[]) bool", func(a Args) any { return len(sliced(a.hstore(0), a.list(1))) > 0 }),
	onPairs("?&(hstore, text[]) bool", hasAllKeys),
	onPairs("defined(hstore, text) bool", func(a Args) any { return a.hstore(0)[a.text(1)] != nil }),
	onPairs("@>(hstore, hstore) bool", func(a Args) any { return len(withoutPairs(a.hstore(1), a.hstore(0))) == 0 }),
	inline("<@(hstore, hstore) bool", "pg_atgt_hstore_hstore($2, $1)"),
	onPairs("||(hstore, hstore) hstore", func(a Args) any {
		both := a.hstore(1)
		for key, value := range a.hstore(0) {
			both.Add(key, value)
		}
		return both
	}),
	onPairs("delete -(hstore, text) hstore", func(a Args) any { return withoutKeys(a.hstore(0), a[1:]) }),
	onPairs("delete -(hstore, text[]) hstore", func(a Args) any { return withoutKeys(a.hstore(0), a.list(1)) }),
	onPairs("delete -(hstore, hstore) hstore", func(a Args) any { return withoutPairs(a.hstore(0), a.hstore(1)) }),
	onPairs("slice(hstore, text[]) hstore", func(a Args) any { return sliced(a.hstore(0), a.list(1)) }),
	onPairs("akeys(hstore) text[]", func(a Args) any { return a.hstore(0).Keys() }),
	onPairs("avals(hstore) text[]", func(a Args) any {
		m := a.hstore(0)
		return mapped(m.Keys(), func(key string) any { return m[key] })
	}),
	inline("skeys(hstore) text", "pg_akeys_hstore($1)").as(Set),
	inline("svals(hstore) text", "pg_avals_hstore($1)").as(Set),
	inline("each(hstore) key text, value text", "pg_akeys_hstore($1); pg_avals_hstore($1)").as(Set),
	onPairs("hstore_to_json(hstore) json", func(a Args) any { return objectOfPairs(a.hstore(0)).value() }),
	inline("hstore_to_jsonb(hstore) jsonb", asJSONB("pg_hstore_to_json_hstore($1)")),
}

// onPairs defines a function that parses or builds values of hstore.
func onPairs(signatures string, call func(Args) any) entry {
	return define(signatures, call).needs(func(a Args) int {
		bytes := escaped(a)
		for i := range a {
			bytes += pairsSize(a.text(i))
		}
		return bytes
	})
}

// pairsSize returns the memory needed for a map of the items in a text, without their contents.
func pairsSize(text string) int { return 200 * min(strings.Count(text, ","), hstore.MaxPairs) }

func (a Args) hstore(i int) hstore.Map { return hstore.Parse(a.text(i)) }

func (o Overload) takesHstore() bool {
	return slices.ContainsFunc(o.Params, func(p Param) bool { return p.Type.Is(types.Hstore) })
}

func hstoreOfArrays(a Args) any {
	keys := a.list(0)
	switch {
	case a[0] == nil:
		return nil
	case a[1] == nil:
		return zipped(keys, make([]any, len(keys)))
	default:
		return zipped(keys, a.list(1))
	}
}

func zipped(keys, values []any) hstore.Map {
	if len(keys) != len(values) {
		fail("2202E", "an hstore needs as many values as keys")
	}
	m := hstore.Map{}
	for i, value := range values {
		if keys[i] == nil {
			fail("22004", "null value not allowed for hstore key")
		}
		if value != nil {
			value = types.String(value)
		}
		m.Add(types.String(keys[i]), value)
	}
	return m
}

func hasAllKeys(a Args) any {
	m := a.hstore(0)
	return !slices.ContainsFunc(a.list(1), func(key any) bool {
		_, there := m[types.String(key)]
		return key != nil && !there
	})
}

// sliced returns the pairs that have one of the keys.
func sliced(m hstore.Map, keys []any) hstore.Map {
	part := hstore.Map{}
	for _, key := range keys {
		if value, there := m[types.String(key)]; there && key != nil {
			part[types.String(key)] = value
		}
	}
	return part
}

func withoutKeys(m hstore.Map, keys []any) hstore.Map { return withoutPairs(m, sliced(m, keys)) }

func withoutPairs(m, pairs hstore.Map) hstore.Map {
	for key, value := range pairs {
		if m[key] == value {
			delete(m, key)
		}
	}
	return m
}

func objectOfPairs(m hstore.Map) document {
	var members []member
	for _, key := range m.Keys() {
		members = append(members, member{key, documentOf(m[key], types.Of(types.Text), nil)})
	}
	return normal.object(members)
}
