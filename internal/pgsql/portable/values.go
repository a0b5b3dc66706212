package portable

import (
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// Values converts the rows of a table to the types of [Database.Types].
type Values struct {
	table    string
	columns  []bind.Column
	required []bool
	row      []any
}

// Values returns the converter for a result that has columns of t, and sets their types.
func (d *Database) Values(t *schema.Table, columns []bind.Column) (_ *Values, err error) {
	defer pgsql.Recover(&err)
	v := &Values{table: t.Name, columns: columns, required: make([]bool, len(columns)),
		row: make([]any, len(columns))}
	for i, result := range columns {
		columns[i].Type, columns[i].Width = types.Of(types.Text), nil
		if c := t.Column(result.Name); c != nil {
			columns[i].Type, v.required[i] = d.typeOf(t, c), t.Required(c)
			columns[i].Type.Rigor = types.Strict
		}
	}
	return v, nil
}

// Convert returns a row with each value in the stored form of its type. The result is valid until
// the next call.
func (v *Values) Convert(row []any) ([]any, error) {
	for i, c := range v.columns {
		var err error
		v.row[i], err = convert(row[i], c.Type)
		if row[i] == nil && v.required[i] {
			err = errors.New("it is part of the primary key")
		}
		if err != nil {
			return nil, &pgsql.Error{State: "22000", Hint: "correct the value, or change the column's type",
				Message: fmt.Sprintf("PostgreSQL cannot hold the value %s in column %q of table %q, "+
					"which has the type %s: %v", shown(row[i]), c.Name, v.table, c.Type, err)}
		}
	}
	return v.row, nil
}

func shown(v any) string {
	if v == nil {
		return "NULL"
	}
	return fmt.Sprintf("%.60q", types.Type{}.Format(v))
}

var errChanged = errors.New("converting it would change it")

// convert returns a value as one of a type, unless that loses a part of it.
func convert(v any, to types.Type) (converted any, err error) {
	text, isText := v.(string)
	_, isBlob := v.([]byte)
	switch {
	case v == nil:
		return nil, nil
	case to.Is(types.Bytea):
		return []byte(types.String(v)), nil
	case isBlob:
		return nil, errors.New("it is a BLOB")
	case isText && (!utf8.ValidString(text) || strings.ContainsRune(text, 0)):
		return nil, errors.New("it is not UTF-8, or contains a NUL character")
	case to.Is(types.JSONB) && strings.Contains(strings.ReplaceAll(text, `\\`, ""), `\u0000`):
		return nil, errors.New("it contains a NUL character")
	case to.IsMoment() && text != "infinity" && text != "-infinity":
		converted, err = moment(v, to)
	case to.IsArray():
		converted, err = types.Cast(v, to.Unsized(), to.Unsized())
	case to.Is(types.Float8, types.Float4, types.Numeric) && !isText:
		if n, whole := v.(int64); whole && !to.Is(types.Numeric) && int64(float64(n)) != n {
			return nil, errChanged
		}
		converted = v
	default:
		converted, err = to.Parse(types.String(v))
	}
	if err != nil {
		return nil, err
	}
	return fit(converted, to)
}

func moment(v any, to types.Type) (any, error) {
	at, ok := to.Moment(v)
	if !ok {
		return nil, errors.New("it is not a time")
	} else if to.Is(types.Date) && !at.Equal(at.Truncate(24*time.Hour)) {
		return nil, errChanged
	}
	return to.Stored(at)
}

// fit refuses a value that exceeds the size of its type.
func fit(v any, to types.Type) (any, error) {
	if !to.Sized {
		return v, nil
	}
	fitted, err := types.Assign(v, to, to)
	if err == nil && to.Unsized().Format(fitted) != to.Unsized().Format(v) && !rounding(v, fitted) {
		return nil, errChanged
	}
	return fitted, err
}

// rounding reports whether two numbers differ only by the error of a float.
func rounding(a, b any) bool {
	x, ok := a.(float64)
	return ok && fmt.Sprintf("%.14g", x) == fmt.Sprintf("%.14g", types.Float(b))
}
