package pgwire

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
)

// Limits of the rows that COPY inserts with one statement.
const (
	batchValues = 1000
	batchBytes  = 1 << 20
)

// batch inserts the rows of COPY FROM. In a postgresql database each statement may be a request to
// the leader, so it takes many rows. Elsewhere it takes one, and an error names that row.
type batch struct {
	e       *executor
	table   string
	columns []bind.Column
	most    int        // rows of a statement
	full    *statement // for that many
	values  []storage.SQLValue
	bytes   int
	line    int64 // of the last row
	skipped int64 // rows that triggers have kept out
}

// newBatch prepares the insertion of rows.
func (c *copying) newBatch(e *executor) (*batch, error) {
	selection := c.selection()
	if err := e.prepare(selection); err != nil {
		return nil, err
	}
	b := &batch{e: e, table: c.table, columns: selection.shape, most: 1}
	if e.n.exact() {
		b.most = max(batchValues/max(len(b.columns), 1), 1)
	}
	b.full = b.insertion(b.most)
	return b, e.prepare(b.full)
}

// omitGenerated lists the columns of a COPY without a list, if its table has generated ones.
func (c *copying) omitGenerated(e *executor) error {
	if c.columns != nil || c.query != "" || !e.n.exact() {
		return nil
	}
	all := c.selection()
	if err := e.prepare(all); err != nil || len(all.Tables) == 0 {
		return err
	}
	t := all.Tables[0]
	if slices.ContainsFunc(t.Columns, func(c *schema.Column) bool { return c.Generated != "" }) {
		for _, column := range t.Stored() {
			c.columns = append(c.columns, syntax.QuoteName(column.Name))
		}
	}
	return nil
}

func (b *batch) insertion(rows int) *statement {
	names, tuples := make([]string, len(b.columns)), make([]string, rows)
	for row := range tuples {
		params := make([]string, len(names))
		for i, column := range b.columns {
			names[i], params[i] = column.Name, "$"+strconv.Itoa(row*len(names)+i+1)
		}
		tuples[row] = "(" + strings.Join(params, ", ") + ")"
	}
	overriding := "OVERRIDING SYSTEM VALUE "
	if b.e.dialect() == pgsql.SQLite {
		overriding = ""
	}
	return newStatement("INSERT INTO " + b.table + " (" + syntax.Identifiers(names) +
		") " + overriding + "VALUES " + strings.Join(tuples, ", "))
}

// add adds the row of a line, and inserts the rows so far if they are enough.
func (b *batch) add(line int64, row []storage.SQLValue) error {
	b.values, b.line = append(b.values, row...), line
	for _, v := range row {
		b.bytes += types.Type{}.FormatSize(v)
	}
	if len(b.values) < b.most*len(b.columns) && b.bytes < batchBytes {
		return nil
	}
	return b.flush()
}

// flush inserts the rows so far.
func (b *batch) flush() (err error) {
	rows, insert := len(b.values)/max(len(b.columns), 1), b.full
	if rows == 0 {
		return nil
	} else if rows < b.most {
		insert = b.insertion(rows)
		err = b.e.prepare(insert)
	}
	tag := ""
	if err == nil {
		tag, err = b.e.run(insert, b.values, nil)
		b.full.continues = true
	}
	if b.e.n.exact() {
		b.skipped += int64(rows) - countOf(tag)
	}
	if b.values, b.bytes = nil, 0; err == nil {
		return nil
	} else if rows == 1 {
		return fmt.Errorf("row %d: %w", b.line, err)
	}
	return fmt.Errorf("rows %d to %d: %w", b.line-int64(rows)+1, b.line, err)
}
