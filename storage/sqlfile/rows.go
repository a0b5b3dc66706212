package sqlfile

import (
	"errors"
	"iter"
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/internal/base/ahead"
	"trivet/internal/base/crypt"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// rowFunc takes the values of a row, which are valid until it returns. A row of a database has the line 0.
type rowFunc func(values []storage.SQLValue, line int) error

// tableSchema returns the schema of a file that holds one table.
func (f File) tableSchema() sqliteSchema {
	t := sqliteTable{name: f.Table, rows: int64(f.Layout.Rows), create: f.definition(func(name string) string { return name })}
	for _, c := range f.Layout.Columns {
		t.columns = append(t.columns, c.Name)
	}
	return sqliteSchema{tables: []sqliteTable{t}}
}

// definition returns the statement that creates the file's table, with a dialect's names for its types.
func (f File) definition(typeName func(string) string) string {
	var columns []string
	for _, c := range f.Layout.Columns {
		columns = append(columns, syntax.QuoteName(c.Name)+" "+typeName(c.Type))
	}
	return "CREATE TABLE " + syntax.QuoteName(f.Table) + " (" + strings.Join(columns, ", ") + ")"
}

// eachRow calls f with the values of t.names() in each of the table's rows.
func (in *Import) eachRow(t sqliteTable, f rowFunc) error {
	if in.append {
		return in.eachRowOfSheet(t, f)
	}

	st, err := in.source.Prepare(t.selection())
	if err != nil {
		return err
	}
	defer st.Reset()

	values := make([]storage.SQLValue, st.ColumnCount())
	for {
		if more, err := st.Step(); err != nil || !more {
			return err
		}
		for i := range values {
			values[i] = columnValue(st, i)
		}
		if err := f(values, 0); err != nil {
			return err
		}
	}
}

var errFileChanged = errors.New("the file changed while it was read")

func (in *Import) eachRowOfSheet(t sqliteTable, f rowFunc) error {
	file, err := crypt.Open(in.file.Path)
	if err != nil {
		return err
	}
	defer file.Close()

	values, fields, empty := make([]storage.SQLValue, len(t.columns)), make([]int, len(t.columns)), make([]any, len(t.columns))
	for i, name := range t.columns {
		fields[i] = indexOfName(in.schema.tables[0].columns, name)
		if t.notNull[name] {
			empty[i] = ""
		}
	}

	rows := 0
	err = in.file.Layout.EachValue(file, func(row []any, line int) error {
		for i, field := range fields {
			if values[i] = row[field]; values[i] == nil {
				values[i] = empty[i]
			}
		}
		if rows++; rows > in.file.Layout.Rows {
			return errFileChanged
		}
		if err := in.ctx.Err(); err != nil {
			return err
		}
		return f(values, line)
	})
	if err == nil && rows != in.file.Layout.Rows {
		return errFileChanged
	}
	return err
}

func columnValue(st *sqlite.Stmt, i int) storage.SQLValue {
	switch st.ColumnType(i) {
	case sqlite.TypeInteger:
		return st.ColumnInt64(i)
	case sqlite.TypeFloat:
		return st.ColumnFloat(i)
	case sqlite.TypeText:
		return st.ColumnText(i)
	case sqlite.TypeBlob:
		data := make([]byte, st.ColumnLen(i))
		st.ColumnBytes(i, data)
		return data
	}
	return nil
}

// sizeOf returns the approximate size of some values, in bytes.
func sizeOf(values []storage.SQLValue) int {
	size := 8 * len(values)
	for _, v := range values {
		switch v := v.(type) {
		case string:
			size += len(v)
		case []byte:
			size += len(v)
		}
	}
	return size
}

// batch holds the rows of one INSERT, or an error.
type batch struct {
	values []storage.SQLValue
	lines  []int // of each row
	size   int
	read   int64 // rows of the file up to its last, with those that were left out
	err    error
}

// maxParameters limits the parameters of one statement.
const maxParameters = 32766

// batches yields the rows of a table, except those at whose position omits holds. It reads a part ahead.
func (in *Import) batches(t sqliteTable, omits func(position int64) bool) iter.Seq[batch] {
	width := len(t.names())
	most := min(max(importRows, in.leastValues/width), maxParameters/width)
	errStopped := errors.New("no further rows are wanted")

	read := func(yield func(batch) bool) {
		var b batch
		b.err = in.eachRow(t, func(values []storage.SQLValue, line int) error {
			if b.read++; omits(b.read - 1) {
				return nil
			}
			if b.lines == nil {
				b.values, b.lines = slices.Grow(b.values, most*width), make([]int, 0, most)
			}

			b.values, b.lines, b.size = append(b.values, values...), append(b.lines, line), b.size+sizeOf(values)
			if len(b.lines) < most && b.size < importBytes {
				return nil
			}
			if !yield(b) {
				return errStopped
			}
			b = batch{read: b.read}
			return nil
		})
		if b.err != errStopped {
			yield(b)
		}
	}
	return ahead.Read(read, partRows/importRows, partBytes, func(b batch) int { return b.size })
}
