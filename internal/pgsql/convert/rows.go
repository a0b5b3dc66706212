package convert

import (
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"trivet/internal/pgsql/portable"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
	"trivet/storage"
)

// Limits of one INSERT.
const (
	batchValues = 1000
	batchBytes  = 1 << 20
)

// content holds the rows of a table, in about as much memory as they take in its file.
type content struct {
	table   string
	columns []string // quoted
	// data has each value as PostgreSQL's text, after its length plus one. NULL has the length 0.
	data []byte
}

// reader is a sink that converts the rows of a table. Each begins with a text that identifies it.
type reader struct {
	*plan
	*content
	values []*portable.Values // one for each column, so that every value is judged
	types  []types.Type
}

// read returns the rows of a table, and reports each value that does not fit its column.
func (p *plan) read(t *schema.Table) *content {
	r := &reader{plan: p, content: &content{table: t.Name}}
	for _, c := range t.Stored() {
		column := []bind.Column{{Name: c.Name}}
		r.values = append(r.values, pgsql.Must(p.portable.Values(t, column)))
		r.types, r.columns = append(r.types, column[0].Type), append(r.columns, quote(c.Name))
	}
	identity := "'rowid ' || _rowid_"
	if key := t.PrimaryKey(); key != nil {
		var parts []string
		for _, name := range key.Columns {
			parts = append(parts, "substr(quote("+quote(name)+"), 1, 60)")
		}
		identity = "'the key ' || " + strings.Join(parts, " || ', ' || ")
	}
	query := "SELECT " + identity + ", " + strings.Join(r.columns, ", ") + " FROM " + quote(t.Name)
	_, _, err := p.Session.Run(p.ctx, storage.SQLStatement{SQL: query}, r)
	pgsql.Abort(err)
	return r.content
}

// Columns implements [storage.SQLSink].
func (*reader) Columns([]storage.SQLColumn) error { return nil }

// Row implements [storage.SQLSink].
func (r *reader) Row(row []storage.SQLValue) error {
	r.Rows++
	for i, values := range r.values {
		switch converted, err := values.Convert(row[i+1 : i+2]); {
		case err != nil:
			r.problem("%v (in the row with %s)", err, row[0])
		case converted[0] == nil:
			r.data = append(r.data, 0)
		default:
			text := r.types[i].Format(converted[0])
			r.data = append(binary.AppendUvarint(r.data, uint64(len(text))+1), text...)
		}
	}
	return nil
}

// next removes the first value.
func (c *content) next() storage.SQLValue {
	size, n := binary.Uvarint(c.data)
	c.data = c.data[n:]
	if size == 0 {
		return nil
	}
	text := string(c.data[:size-1])
	c.data = c.data[size-1:]
	return text
}

// fill inserts the rows of a table, until one is refused.
func (r restorer) fill(c *content) {
	for len(c.data) > 0 {
		var args []storage.SQLValue
		var rows []string
		for left := len(c.data); len(c.data) > 0 && len(args) < batchValues && left-len(c.data) < batchBytes; {
			row := make([]string, len(c.columns))
			for i := range row {
				args = append(args, c.next())
				row[i] = "$" + strconv.Itoa(len(args))
			}
			rows = append(rows, "("+strings.Join(row, ", ")+")")
		}
		sql := fmt.Sprintf("INSERT INTO %s (%s) VALUES %s", quote(c.table), strings.Join(c.columns, ", "),
			strings.Join(rows, ", "))
		if err := r.run(sql, args...); err != nil {
			r.problem("table %q: %v", c.table, err)
			return
		}
	}
	c.data = nil
}
