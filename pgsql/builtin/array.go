package builtin

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

var arrays = map[string]Function{
	"array":        {"T[] -> T[]", func(a Args) any { return types.ArrayOf(a.list(0)) }},
	"cardinality":  {"T[] -> int4", func(a Args) any { return len(a.list(0)) }},
	"array_length": {"T[] int4 -> int4", func(a Args) any { return dimension(a, len(a.list(0))) }},
	"array_upper":  {"T[] int4 -> int4", func(a Args) any { return dimension(a, len(a.list(0))) }},
	"array_lower":  {"T[] int4 -> int4", func(a Args) any { return dimension(a, 1) }},
	"element": {"T[] int4 -> T", func(a Args) any {
		if a.Int(1) < 1 {
			return nil
		}
		return Args(a.list(0)).At(a.Int(1) - 1)
	}},
	"slice": {"T[] int4 int4 -> T[]", func(a Args) any {
		list := a.list(0)
		high := min(max(a.Int(2), 0), len(list))
		return types.ArrayOf(list[min(max(a.Int(1)-1, 0), high):high])
	}},
	"array_cat": {"T[] T[] => T[]", func(a Args) any {
		if a[0] == nil && a[1] == nil {
			return nil
		}
		return types.ArrayOf(append(a.list(0), a.list(1)...))
	}},
	"array_append": {"T[] T => T[]", func(a Args) any {
		return types.ArrayOf(append(a.list(0), a[1]))
	}},
	"array_remove": {"T[] T => T[]", func(a Args) any {
		if a[0] == nil {
			return nil
		}
		return types.ArrayOf(slices.DeleteFunc(a.list(0), equalTo(a[1])))
	}},
	"array_position": {"T[] T => int4", func(a Args) any {
		if i := slices.IndexFunc(a.list(0), equalTo(a[1])); i >= 0 {
			return i + 1
		}
		return nil
	}},
	"array_contains":  {"T[] T[] -> bool", func(a Args) any { return shared(a) == len(a.list(1)) }},
	"array_overlaps":  {"T[] T[] -> bool", func(a Args) any { return shared(a) > 0 }},
	"array_to_string": {"T[] text text? -> text", arrayToString},
	"string_to_array": {"text text -> text[]", func(a Args) any {
		return pgfunc.StringToArray(pgfunc.Args{a[0], a[1], nil})
	}},
	"parse_ident": {"text -> text[]", func(a Args) any {
		return pgfunc.SplitName(a.Text(0), syntax.Token.Value)
	}},
	"series":      {"T T T? -> T[]", numberSeries},
	"time_series": {"T T interval text? -> T[]", timeSeries},
	"zip":         {"any... => json", zip},
}

// dimension returns n if the array has the requested dimension, and otherwise NULL.
func dimension(a Args, n int) any {
	if a.Int(1) != 1 || len(a.list(0)) == 0 {
		return nil
	}
	return n
}

func equalTo(v any) func(any) bool {
	if blob, ok := v.([]byte); ok { // convert once instead of for each element
		v = string(blob)
	}
	return func(other any) bool { return (v == nil) == (other == nil) && compare(v, other) == 0 }
}

// shared counts the elements of the second array that are also in the first.
func shared(a Args) (count int) {
	has := map[string]bool{}
	for _, v := range a.list(0) {
		if v != nil {
			has[types.String(v)] = true
		}
	}
	for _, v := range a.list(1) {
		if v != nil && has[types.String(v)] {
			count++
		}
	}
	return count
}

func arrayToString(a Args) any {
	list := a.list(0)
	for i, v := range list {
		if v == nil {
			list[i] = a.At(2)
		}
	}
	return pgfunc.Join(list, a.Text(1))
}

// series returns the array of values from first to last, ascending or descending according to sign.
func series(first, last any, sign int, next func(any) any) any {
	if sign == 0 {
		return invalid("step size cannot equal zero")
	}
	var list types.ArrayBuilder
	for v, count := first, 1; compare(v, last)*sign <= 0; v, count = next(v), count+1 {
		list.Add(v)
		if count > types.MaxElements {
			pgsql.Abort(types.ErrTooManyElements)
		}
	}
	return list.String()
}

func numberSeries(a Args) any {
	a = append(a, int64(1))
	for i, v := range a {
		a[i] = pgsql.Must(types.Of(types.Numeric).Parse(types.String(v)))
	}
	return series(a[0], a[1], compare(a[2], int64(0)), func(v any) any {
		n, whole := v.(int64)
		if step, ok := a[2].(int64); ok && whole {
			return n + step
		}
		return decimal(Args{v, "+", a[2]})
	})
}

func timeSeries(a Args) any {
	at, step := a.moment(0).In(a.zone(3)), a.span(2)
	return series(stored(at), stored(a.moment(1)), compare(step.Length(), int64(0)), func(any) any {
		at = step.After(at)
		return stored(at)
	})
}

// zip combines arrays into rows, by position.
func zip(a Args) any {
	lists, longest := make([]Args, len(a)), 0
	for i := range a {
		lists[i] = a.list(i)
		longest = max(longest, len(lists[i]))
		bound(longest*len(a), 2*types.MaxElements)
	}
	var rows strings.Builder
	row, separator := make([]any, len(a)), "["
	for at := range longest {
		for i, list := range lists {
			row[i] = list.At(at)
		}
		rows.WriteString(separator + types.ArrayOf(row))
		separator = ","
	}
	if longest == 0 {
		return "[]"
	}
	rows.WriteByte(']')
	return rows.String()
}
