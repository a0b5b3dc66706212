package sql

import (
	"context"

	"trivet/storage"
)

// rowForm is the form for a new row. In a duplicate, fields that stay as shown are copied by the
// database, which keeps NULLs, empty texts and BLOBs exact.
type rowForm struct {
	Inputs     []input
	Row, Match string // of the original, in a duplicate
	Problem    string
	Typed      bool // it has text that is not stored
}

// resume takes over what was typed into the new row. The copied values of a duplicate whose original is gone count too.
func (f *rowForm) resume(open editing) {
	for i := range f.Inputs {
		in := &f.Inputs[i]
		if isEdited(open.newRow, in.Field) || in.Shown == nil && open.newRow.Get(in.Field) != "" {
			in.resume(open.newRow, open.decimalMark)
			f.Typed = true
		}
	}
}

// needsValue reports whether a new row must have a value in the column.
func (c column) needsValue() bool { return c.NotNull && c.Default == "" && c.Key == 0 && !c.Generated }

// newRowForm returns an empty form for a table.
func (e *execution) newRowForm(ctx context.Context, t *table) *rowForm {
	f := &rowForm{}
	for _, c := range t.Columns {
		if !c.Generated {
			in := e.input(ctx, valuePrefix+c.Name, c, nil)
			in.Hint = c.Default
			in.Required = c.needsValue()
			f.Inputs = append(f.Inputs, in)
		}
	}
	return f
}

// duplicateForm returns the form that is filled with a row.
func (e *execution) duplicateForm(ctx context.Context, g *grid, row []storage.SQLValue, name string) *rowForm {
	f := &rowForm{Row: name, Match: g.match(row, nil).Encode()}
	for i, value := range row {
		c := g.Source.column(g.Columns[i].Name)
		if c == nil || c.Generated {
			continue
		}

		automatic := c == g.Source.key() && (c.Default != "" || numericType.MatchString(c.Type))
		hint := ""
		switch {
		case automatic:
			value = nil
			hint = c.Default
		case value == nil:
			hint = nullValue
		case !editable(value):
			value, hint = nil, cellOf(value).Text
		}

		in := e.input(ctx, valuePrefix+c.Name, *c, value)
		in.Hint = hint
		if !automatic {
			in.Shown = new(in.Value)
		}
		f.Inputs = append(f.Inputs, in)
	}
	return f
}
