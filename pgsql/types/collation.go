package types

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"trivet/internal/base/unicode15"
	"trivet/internal/pgsql/decimal"
)

// Collations holds the orders of the exact types whose stored text does not sort like their
// values, by name. Every connection to a user's database needs them. Indexes are stored in these
// orders, so none of them may ever change. Each accepts any text.
var Collations = func() map[string]func(a, b string) int {
	all := map[string]func(a, b string) int{
		"pg_array":        arrayOrder(strings.Compare),
		"pg_number_array": arrayOrder(compareNumbers),
	}
	for name, order := range map[string]func(a, b string) int{
		"numeric": decimal.Compare, "interval": compareSpans, "jsonb": compareDocuments,
		"inet": compareNetworks, "bpchar": comparePadded, "citext": compareFolded,
	} {
		all["pg_"+name], all["pg_"+name+"_array"] = order, arrayOrder(order)
	}
	return all
}()

// Collation returns the key in [Collations] for the type, or "" if SQLite's order is right.
func (t Type) Collation() string {
	switch element := t.Element(); {
	case !t.exact:
	case t.Is(Numeric, Interval, JSONB, Inet, Char, CIText):
		return "pg_" + t.Info().Name
	case t.Is(Composite):
		return "pg_composite"
	case t.Is(CIDR):
		return "pg_inet"
	case element.Collation() != "":
		return element.Collation() + "_array"
	case element.IsNumber():
		return "pg_number_array"
	case element.Known():
		return "pg_array"
	}
	return ""
}

// Compare orders two values of an exact type, neither of which is NULL.
func (t Type) Compare(a, b any) int {
	if name := t.Collation(); name != "" {
		return Collations[name](String(a), String(b))
	} else if t.IsNumber() {
		return compareNumbers(String(a), String(b))
	} else if t.Is(Bytea) {
		return strings.Compare(Type{}.Format(a), Type{}.Format(b))
	}
	return strings.Compare(String(a), String(b))
}

func compareNumbers(a, b string) int {
	if a == "NaN" || b == "NaN" {
		return compareBools(a == "NaN", b == "NaN")
	}
	x, y := Float(a), Float(b)
	if x != y || strings.ContainsAny(a+b, ".eI") || x == 0 {
		return cmp.Compare(x, y)
	}
	return decimal.Compare(a, b) // large integers can share a float
}

func compareBools(a, b bool) int {
	if a == b {
		return 0
	} else if a {
		return 1
	}
	return -1
}

func comparePadded(a, b string) int {
	return strings.Compare(strings.TrimRight(a, " "), strings.TrimRight(b, " "))
}

func compareFolded(a, b string) int {
	if a == b {
		return 0
	}
	return strings.Compare(unicode15.Lower(a), unicode15.Lower(b))
}

func compareSpans(a, b string) int {
	x, _ := ParseSpan(a) // other text counts as zero
	y, _ := ParseSpan(b)
	return cmp.Compare(x.Length(), y.Length())
}

func compareNetworks(a, b string) int {
	x, _ := Network(a) // other text counts as the zero value
	y, _ := Network(b)
	shared := min(x.Bits(), y.Bits())
	startX, _ := x.Addr().Prefix(shared)
	startY, _ := y.Addr().Prefix(shared)
	return cmp.Or(x.Addr().BitLen()-y.Addr().BitLen(), startX.Addr().Compare(startY.Addr()),
		x.Bits()-y.Bits(), x.Addr().Compare(y.Addr()))
}

// arrayOrder returns the order of arrays whose elements have the given order. NULL comes last.
func arrayOrder(order func(a, b string) int) func(a, b string) int {
	return ofJSON(func(a, b string) int {
		return slices.CompareFunc(itemsOf(a), itemsOf(b), func(x, y string) int {
			if x == "null" || y == "null" {
				return compareBools(x == "null", y == "null")
			}
			return order(itemText(x), itemText(y))
		})
	})
}

// itemText returns a JSON value without the quotes of a string.
func itemText(item string) string {
	if item[0] == '"' {
		return JSONText(item)
	}
	return item
}

// ofJSON extends an order of documents to all texts.
func ofJSON(order func(a, b string) int) func(a, b string) int {
	return func(a, b string) int {
		if a == b {
			return 0
		}
		validA, validB := json.Valid([]byte(a)), json.Valid([]byte(b))
		if !validA || !validB {
			return cmp.Or(compareBools(validA, validB), strings.Compare(a, b))
		}
		return order(strings.TrimSpace(a), strings.TrimSpace(b))
	}
}

func itemsOf(document string) []string {
	if document[0] != '[' && document[0] != '{' {
		return nil
	}
	return slices.Collect(JSONItems(document))
}

// compareDocuments orders jsonb values. As in PostgreSQL, the empty array precedes all others.
var compareDocuments = ofJSON(func(a, b string) int {
	return cmp.Or(compareBools(a != "[]", b != "[]"), compareItems(a, b, 0))
})

func compareItems(a, b string, depth int) int {
	kind := func(item string) int {
		if isNumber(item) {
			item = "0"
		}
		return strings.IndexByte(`n"0ft[{`, item[0])
	}
	switch {
	case kind(a) != kind(b):
		return kind(a) - kind(b)
	case a[0] == '"':
		return strings.Compare(JSONText(a), JSONText(b))
	case isNumber(a):
		return decimal.Compare(a, b)
	case depth > maxJSONDepth:
		return strings.Compare(a, b)
	}
	x, y := itemsOf(a), itemsOf(b)
	if len(x) != len(y) {
		return len(x) - len(y)
	}
	return slices.CompareFunc(x, y, func(a, b string) int { return compareItems(a, b, depth+1) })
}

func isNumber(item string) bool { return item[0] == '-' || item[0] >= '0' && item[0] <= '9' }
