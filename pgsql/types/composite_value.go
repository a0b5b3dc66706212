package types

import (
	"encoding/json"
	"slices"
	"strings"

	"trivet/internal/pgsql/rowtext"
	"trivet/pgsql"
)

// A composite value is stored as a JSON array of its fields' stored forms. A field that needs a
// collation names it, as in ["EUR",{"pg_numeric":"1.50"}], so one collation sorts all composite types.

// Pack returns the stored form of a composite value whose fields have their types already.
func (t Type) Pack(values []any) (string, error) {
	fields := t.Fields()
	if len(values) != len(fields) {
		return "", pgsql.Errorf("42846", "a row of %d columns cannot become the type %s, which has %d", len(values), t, len(fields))
	}
	items := make([]string, len(fields))
	for i, f := range fields {
		if err := f.checkLabels(values[i]); err != nil {
			return "", err
		}
		single := ArrayOf(values[i : i+1])
		items[i] = single[1 : len(single)-1]
		if collation := f.Type.Collation(); collation != "" && values[i] != nil {
			items[i] = `{"` + collation + `":` + items[i] + "}"
		}
	}
	return "[" + strings.Join(items, ",") + "]", nil
}

func (f Field) checkLabels(v any) error {
	check := func(label any) error {
		if label != nil && !slices.Contains(f.Labels, String(label)) {
			return pgsql.Errorf("22P02", "invalid input value for enum %s: %.60q", f.Enum, String(label))
		}
		return nil
	}
	switch {
	case f.Enum == "" || v == nil:
		return nil
	case f.Type.IsArray():
		return EachElement(String(v), check)
	}
	return check(v)
}

// Unpack is the reverse of [Type.Pack]. The fields that were added after the value was stored are
// NULL, and so are all fields of NULL.
func (t Type) Unpack(v any) (values []any, err error) {
	fields, text := t.Fields(), String(v)
	if v != nil && (!strings.HasPrefix(text, "[") || !json.Valid([]byte(text))) {
		return nil, t.invalid(text)
	}
	values = make([]any, 0, len(fields))
	for item := range JSONItems(text) {
		if len(values) == len(fields) {
			return nil, t.invalid(text)
		}
		value, err := fields[len(values)].unpack(item)
		if err != nil {
			return nil, err
		}
		values = append(values, value)
	}
	return values[:len(fields)], nil
}

func (f Field) unpack(item string) (any, error) {
	_, item = cutCollation(item)
	if item != "null" && f.Type.Is(Bytea, Float4, Float8) { // JSON has neither bytes nor infinity
		return f.Type.Parse(itemText(item))
	}
	return storedElement(item)
}

// cutCollation separates a stored field from the name of its collation.
func cutCollation(item string) (collation, value string) {
	if item[0] == '{' {
		if pair := itemsOf(item); len(pair) == 2 {
			return JSONText(pair[0]), pair[1]
		}
	}
	return "", item
}

// The order of composites refers to all collations, so it cannot be part of their initializer.
func init() {
	Collations["pg_composite"] = ofJSON(compareComposites)
	Collations["pg_composite_array"] = arrayOrder(ofJSON(compareComposites))
}

func compareComposites(a, b string) int {
	x, y := itemsOf(a), itemsOf(b)
	for len(x) < len(y) {
		x = append(x, "null")
	}
	for len(y) < len(x) {
		y = append(y, "null")
	}
	return slices.CompareFunc(x, y, compareFields)
}

func compareFields(x, y string) int {
	collation, x := cutCollation(x)
	_, y = cutCollation(y)
	order := strings.Compare
	switch {
	case x == "null" || y == "null":
		return compareBools(x == "null", y == "null")
	case isNumber(x) || isNumber(y):
		order = compareNumbers
	case Collations[collation] != nil && x[0] == '"':
		order = Collations[collation]
	}
	return order(itemText(x), itemText(y))
}

func (t Type) parseComposite(text string) (any, error) {
	values, ok := rowtext.Split(text, len(t.Fields()))
	if !ok {
		return nil, pgsql.Errorf("22P02", "malformed record literal: %.60q", text)
	}
	return t.assignFields(values, func(int) Type { return Of(Text) })
}

// convertComposite converts the fields of a composite value by their positions.
func convertComposite(v any, from, to Type) (any, error) {
	values, err := from.Unpack(v)
	if err != nil {
		return nil, err
	}
	fields := from.Fields()
	return to.assignFields(values, func(i int) Type { return fields[i].Type.In(from.zone) })
}

func (t Type) assignFields(values []any, typeOf func(i int) Type) (_ any, err error) {
	fields, size := t.Fields(), 0
	for i := range min(len(values), len(fields)) {
		values[i], err = Assign(values[i], typeOf(i), fields[i].Type.In(t.zone))
		if err != nil {
			return nil, err
		}
		size += len(String(values[i]))
		if size > maxArray {
			return nil, pgsql.Errorf("54000", "a row is too large to convert")
		}
	}
	return t.Pack(values)
}

// formatComposite returns a composite value as PostgreSQL prints it, unless it is malformed.
func (t Type) formatComposite(v any) string {
	values, err := t.Unpack(v)
	if err != nil {
		return String(v)
	}
	for i, f := range t.Fields() {
		if values[i] != nil {
			values[i] = f.Type.In(t.zone).Format(values[i])
		}
	}
	return rowtext.Join(values)
}

// compositeSize is [Type.FormatSize] for a composite value, or an array of them.
func (t Type) compositeSize(text string) int {
	each := elementGrowth
	for _, f := range t.Fields() {
		each += len(f.Name) + f.Type.FormatSize("") + elementGrowth
	}
	rows := strings.Count(text, "[") + strings.Count(text, "(") + 1
	return 4*len(text) + rows*each + momentGrowth*strings.Count(text, ",")
}
