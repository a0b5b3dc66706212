package plpgsql

import (
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/rowtext"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// A variable keeps the fields of a row apart. SQL gets the row as one value: the stored form of a
// composite type, or else its text.

// packedType returns the type of a row as one value.
func packedType(t routine.Type) types.Type {
	if t.Is(types.Composite) {
		return t.Type
	}
	return text
}

// pack returns a row as one value of its [packedType].
func (f *frame) pack(t routine.Type, row []any) any {
	if row == nil {
		return nil
	} else if t.Is(types.Composite) {
		return pgsql.Must(t.Pack(row))
	}
	texts := make([]any, len(row))
	for i, v := range row {
		if v != nil {
			texts[i] = f.format(v, t.Fields[i].Type)
		}
	}
	return rowtext.Join(texts)
}

// unpack is the reverse of pack. expected are the fields of a row that is given as text.
func (f *frame) unpack(value any, t types.Type, expected []routine.Field) ([]routine.Field, []any) {
	if t.Is(types.Composite) {
		expected = routine.TypeOf(t).Fields
	}
	if value == nil {
		return expected, nil
	} else if t.Is(types.Composite) {
		return expected, pgsql.Must(t.Unpack(value))
	}
	row, ok := rowtext.Split(types.String(value), len(expected))
	if !ok {
		fail("42804", "the value %.40q is not a row of %d columns", types.String(value), len(expected))
	}
	for i, field := range expected {
		row[i] = f.convert(row[i], text, field.Type)
	}
	return expected, row
}

// unpackResult replaces the only column of a result by its fields, if it stands for a whole row of t.
func (f *frame) unpackResult(r *result, t routine.Type) *result {
	if !t.IsRow() || len(r.fields) != 1 || !r.fields[0].Type.Is(types.Composite) ||
		len(t.Fields) == 1 && t.Fields[0].Type == r.fields[0].Type {
		return r
	}
	packed := r.fields[0].Type
	r.fields = routine.TypeOf(packed).Fields
	for i, row := range r.rows {
		_, r.rows[i] = f.unpack(row[0], packed, nil)
	}
	return r
}
