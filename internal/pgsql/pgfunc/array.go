package pgfunc

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// ElementSQL returns the SQL that converts an element of a stored array to the stored form of its
// type. JSON has neither bytes nor infinity.
func ElementSQL(x string, t types.Type) string {
	if t.Is(types.Bytea) {
		return "unhex(substr(" + x + ", 3))"
	} else if t.Is(types.Float4, types.Float8) {
		return "pg_float_any(" + x + ")"
	}
	return x
}

// ArraySQL returns the SQL of an array with at least one element.
//
// SQLite may overwrite a constant argument that follows 32 others of which none is constant. So
// calls with any number of arguments begin with a constant.
func ArraySQL(elements []string) string {
	return "pg_array_int4_any(0, " + strings.Join(elements, ", ") + ")"
}

var arrays = []entry{
	define(":array(int4, any...) T[]", func(a Args) any { return []any(a[1:]) }).withNulls(),
	define(":float(any) any", func(a Args) any { return a.float(0) }),
	define(":with_element(any, int4, any) T[]", withElement).withNulls().
		needs(func(a Args) int { return 64*min(max(a.int(1), 0), types.MaxElements) + escaped(a) }),
	define(":label_ranks(text[], text[]) int4[]", labelRanks).late(),
	define(":ranked_labels(int4[], text[]) text[]", rankedLabels).late(),
	inline("cardinality(T[]) int4", "json_array_length($1)"),
	inline("array_length array_upper(T[], int4) int4",
		"nullif(json_array_length($1) * ($2 = 1), 0)"),
	inline("array_lower(T[], int4) int4", "nullif(json_array_length($1) > 0 AND $2 = 1, 0)"),
	inline("array_ndims(T[]) int4", "nullif(json_array_length($1) > 0, 0)"),
	inline("array_dims(T[]) text", "('[1:' || nullif(json_array_length($1), 0) || ']')"),
	inline("array_cat ||(T[], T[]) T[]", "pg_array_cat($*)"),
	inline("array_append ||(T[], T) T[]", "pg_array_append($*)"),
	inline("array_prepend ||(T, T[]) T[]", "pg_array_cat("+ArraySQL([]string{"$1"})+", $2)"),
	define("array_remove(T[], T, type) T[]", ofArray(func(a Args, list []any) any {
		return slices.DeleteFunc(list, equalTo(a[1], a.kind(2)))
	})).withNulls(),
	define("array_replace(T[], T, T, type) T[]", ofArray(func(a Args, list []any) any {
		bound(len(list)*len(a.text(2)), maxResult)
		for _, at := range positions(list, equalTo(a[1], a.kind(3))) {
			list[at.(int64)-1] = a[2]
		}
		return list
	})).withNulls().needs(func(a Args) int { return built(elementsIn(a.text(0)) * len(a.text(2))) }),
	define("array_positions(T[], T, type) int4[]", ofArray(func(a Args, list []any) any {
		return positions(list, equalTo(a[1], a.kind(2)))
	})).withNulls(),
	define("array_position(T[], T, int4=1, type) int4", ofArray(func(a Args, list []any) any {
		skipped := min(max(a.int(2)-1, 0), len(list))
		if i := slices.IndexFunc(list[skipped:], equalTo(a[1], a.kind(3))); i >= 0 {
			return skipped + i + 1
		}
		return nil
	})).withNulls(),
	define("@>(T[], T[], type) bool", func(a Args) any { return shared(a) == len(a.list(1)) }),
	inline("<@(T[], T[]) bool", "pg_atgt_Ts_Ts_type($2, $1, $t)"),
	define("&&(T[], T[], type) bool", func(a Args) any { return shared(a) > 0 }),
	define("trim_array(T[], int4) T[]", func(a Args) any {
		list := a.list(0)
		if a.int(1) < 0 || a.int(1) > len(list) {
			fail("2202E", "number of elements to trim must be between 0 and %d", len(list))
		}
		return list[:len(list)-a.int(1)]
	}),
	define("array_fill(T, int4[]) T[]", func(a Args) any {
		bound(fillCount(a), min(types.MaxElements, maxResult/(len(a.text(0))+1)))
		return slices.Repeat([]any{a[0]}, fillCount(a))
	}).withNulls().needs(func(a Args) int { return built(fillCount(a) * (len(a.text(0)) + 16)) }),
	define("array_to_string(T[], text, text=NULL, type, zone) text", arrayToString).withNulls().
		needs(func(a Args) int {
			return built(a.kind(3).Array().FormatSize(a[0]) +
				elementsIn(a.text(0))*(len(a.text(1))+len(a.text(2))))
		}),
	define("string_to_array(text, text, text=NULL) text[]", StringToArray).withNulls().
		needs(func(a Args) int {
			return 96 * min(strings.Count(a.text(0), a.text(1))+1, types.MaxElements)
		}),
	inline("string_to_table(text, text, text=NULL) text",
		"pg_string_to_array_text_text_text($1, $2, $3)").as(Set),
	inline("unnest(T[]) T", "$1").as(Set),
	inline(forEach("int4 int8", "generate_series(?, ?, ?=1) ?"), "pg_series($1, $2, $3)").as(Set),
	define("generate_series(numeric, numeric, numeric='1') numeric", func(a Args) any {
		list := make([]any, seriesLength(a))
		for i, x := 0, a.number(0); i < len(list); i, x = i+1, x.Add(a.number(2)) {
			list[i] = x.String()
		}
		return list
	}).as(Set).needs(func(a Args) int { return seriesLength(a) * 4 * (16 + numeralSize(a)) }),
}

// withElement assigns to an element of an array, which grows as needed.
func withElement(a Args) any {
	var list []any
	if a[0] != nil {
		list = a.list(0)
	}
	if a[1] == nil {
		fail("22004", "array subscript in assignment must not be null")
	} else if a.int(1) < 1 || len(list) == 0 && a.int(1) > 1 {
		pgsql.Abort(pgsql.Unsupported("an array that does not start at 1", "assign its first element first"))
	}
	bound(a.int(1), types.MaxElements)
	list = append(list, make([]any, max(a.int(1)-len(list), 0))...)
	list[a.int(1)-1] = a[2]
	return list
}

// labelRanks replaces the elements of an array by their positions among the labels of an enum.
func labelRanks(a Args) any {
	ranks := map[any]any{}
	for i, label := range a.list(1) {
		ranks[label] = int64(i)
	}
	return mapped(a.list(0), func(label any) any { return ranks[label] })
}

// rankedLabels undoes labelRanks.
func rankedLabels(a Args) any {
	labels := map[any]any{}
	for i, label := range a.list(1) {
		labels[int64(i)] = label
	}
	size := 0
	return mapped(a.list(0), func(rank any) any {
		size += len(types.String(labels[rank]))
		bound(size, maxResult)
		return labels[rank]
	})
}

func elementsIn(array string) int { return min(strings.Count(array, ","), types.MaxElements) + 1 }

// ofArray returns a body that is NULL for a NULL array, whatever its other arguments are.
func ofArray(call func(Args, []any) any) func(Args) any {
	return func(a Args) any {
		if a[0] == nil {
			return nil
		}
		return call(a, a.list(0))
	}
}

func equalTo(v any, t types.Type) func(any) bool {
	return func(other any) bool {
		return (v == nil) == (other == nil) && (v == nil || t.Compare(v, other) == 0)
	}
}

func positions(list []any, is func(any) bool) (found []any) {
	for i, v := range list {
		if is(v) {
			found = append(found, int64(i+1))
		}
	}
	return found
}

// shared counts the elements of the second array that are also in the first.
func shared(a Args) (n int) {
	t := a.kind(2)
	sorted := slices.DeleteFunc(a.list(0), equalTo(nil, t))
	slices.SortFunc(sorted, t.Compare)
	for _, v := range a.list(1) {
		_, found := slices.BinarySearchFunc(sorted, v, t.Compare)
		n += count(v != nil && found)
	}
	return n
}

func fillCount(a Args) int {
	sizes := Args(a.list(1))
	if len(sizes) != 1 {
		pgsql.Abort(pgsql.Unsupported("an array of several dimensions", "use jsonb"))
	}
	return max(sizes.int(0), 0)
}

func arrayToString(a Args) any {
	if a[0] == nil || a[1] == nil {
		return nil
	}
	list, t := a.list(0), a.kind(3).In(a.zone(4))
	for i, v := range list {
		if v == nil {
			list[i] = a[2]
		} else if !t.Is(types.Bytea) {
			list[i] = t.Format(v)
		}
	}
	return Join(list, a.text(1))
}

// StringToArray splits argument 0 at argument 1. Parts that equal argument 2 become NULL.
func StringToArray(a Args) any {
	text, separator := a.text(0), a.text(1)
	parts := []string{text}
	if a[0] == nil {
		return nil
	} else if text == "" {
		return "[]"
	} else if a[1] == nil || separator != "" {
		bound(strings.Count(text, separator), types.MaxElements)
		parts = strings.Split(text, separator)
	}
	var b types.ArrayBuilder
	for _, part := range parts {
		if part == a[2] {
			b.Add(nil)
		} else {
			b.Add(part)
		}
	}
	return b.String()
}

// numeralSize bounds the text of a member of a series.
func numeralSize(a Args) int {
	return len(a.number(0).String()) + len(a.number(1).String()) + len(a.number(2).String())
}

func seriesLength(a Args) int {
	span, step := a.number(1).Sub(a.number(0)), a.number(2)
	if step.Sign() == 0 || !span.Finite() || !step.Finite() {
		fail("22023", "a series needs finite bounds and a step that is not zero")
	} else if span.Sign() == -step.Sign() {
		return 0
	}
	n, fits := span.Div(step).Add(decimal.FromInt(1)).Int()
	if !fits || n > int64(min(types.MaxElements, maxResult/numeralSize(a))) {
		pgsql.Abort(types.ErrTooManyElements)
	}
	return int(n)
}
