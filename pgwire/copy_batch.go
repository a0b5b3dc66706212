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
	maxRows int        // rows of a statement
	full    *statement // for that many
	begun   bool       // a statement has run
}

// newBatch prepares the insertion of rows.
func (c *copyCommand) newBatch(e *executor) (*batch, error) {
	selection := e.session.newStatement(c.selection())
	if err := e.prepare(selection); err != nil {
		return nil, err
	}

	b := &batch{e: e, table: c.table, columns: selection.shape, maxRows: 1}
	if e.session.databaseIsPostgreSQL() {
		b.maxRows = max(batchValues/max(len(b.columns), 1), 1)
	}

	b.full = b.insertion(b.maxRows)
	return b, e.prepare(b.full)
}

// omitGenerated lists the columns of a COPY without a list, if its table has generated ones.
func (c *copyCommand) omitGenerated(e *executor) error {
	if c.columns != nil || c.query != "" || !e.session.databaseIsPostgreSQL() {
		return nil
	}

	all := e.session.newStatement(c.selection())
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

// insertion returns an INSERT with parameters for that many rows. Like PostgreSQL's COPY, it may set
// identity columns.
func (b *batch) insertion(rows int) *statement {
	names := make([]string, len(b.columns))
	tuples := make([]string, rows)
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

	return b.e.session.newStatement("INSERT INTO " + b.table + " (" + syntax.Identifiers(names) +
		") " + overriding + "VALUES " + strings.Join(tuples, ", "))
}

// insert inserts some rows, and returns how many of them no trigger has kept out.
func (b *batch) insert(c chunk) (int64, error) {
	if c.rows == 0 {
		return 0, nil
	}

	switch tag, err := b.run(c); {
	case err != nil && c.rows == 1:
		return 0, fmt.Errorf("row %d: %w", c.line, err)
	case err != nil:
		return 0, fmt.Errorf("rows %d to %d: %w", c.line-int64(c.rows)+1, c.line, err)
	case b.e.session.databaseIsPostgreSQL():
		return countOf(tag), nil
	}
	return int64(c.rows), nil
}

// run executes the INSERT for a chunk. A short chunk needs a statement of its own size.
func (b *batch) run(c chunk) (tag string, err error) {
	stmt := b.full
	if c.rows < b.maxRows {
		stmt = b.insertion(c.rows)
		if err := b.e.prepare(stmt); err != nil {
			return "", err
		}
	}

	stmt.continues = b.begun
	b.begun = true
	return b.e.run(stmt, c.values, nil)
}
