package sql

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// A table without a primary key, as imports make them, may have equal rows. Its rows are named ID@DIGEST, by their
// rowid and their values. Neither suffices: an edit changes the values, and a later row may get the same rowid.

// rowID returns the name by which statements read the rowid of a table, or "" if its rows are found by their key.
func (e *execution) rowID(t *table) string {
	name := "_rowid_"
	if e.postgreSQL {
		name = "ctid"
	}

	if t == nil || t.column(name) != nil || slices.ContainsFunc(t.Columns, func(c column) bool { return c.Key > 0 }) {
		return ""
	}
	return name
}

// allColumns returns the list that selects a table's columns, followed by its rowid if it is needed.
func (e *execution) allColumns(t *table) string {
	if id := e.rowID(t); id != "" {
		return "*, " + id
	}
	return "*"
}

// namedRow is a row of a table, with the first part of its places.
type namedRow struct {
	name   string
	values []storage.SQLValue
}

// nameRows names rows that were selected by [execution.allColumns].
func (e *execution) nameRows(t *table, s *pageSink) (rows []namedRow) {
	for _, row := range s.rows {
		if last := len(row) - 1; e.rowID(t) != "" {
			rows = append(rows, namedRow{fmt.Sprint(row[last], "@", digest(row[:last]...)), row[:last]})
		} else {
			rows = append(rows, namedRow{t.rowName(s.columns, row), row})
		}
	}
	return rows
}

// rowOf returns the name of the row in a place.
func rowOf(place string) string {
	name, _, _ := strings.Cut(place, "/")
	return name
}

// splitRowName returns the parts of ID@DIGEST. Another name has no id.
func splitRowName(name string) (id, rest string) {
	if id, rest, found := strings.Cut(name, "@"); found {
		return id, rest
	}
	return "", name
}

// findRow returns the position of the row with a name, or else of an equal one, or else of the one with its rowid, or -1.
func findRow(rows []namedRow, name string) int {
	id, values := splitRowName(name)
	for _, fits := range []func(namedRow) bool{
		func(r namedRow) bool { return r.name == name },
		func(r namedRow) bool { return strings.HasSuffix(r.name, "@"+values) },
		func(r namedRow) bool { return id != "" && strings.HasPrefix(r.name, id+"@") },
	} {
		if i := slices.IndexFunc(rows, fits); i >= 0 {
			return i
		}
	}
	return -1
}

// rowsWhere returns the first rows of a table that pass a WHERE clause.
func (e *execution) rowsWhere(ctx context.Context, t *table, where string, values parameters) ([]namedRow, error) {
	sink := &pageSink{limit: PageRows, memory: e.memory}
	sql := fmt.Sprintf("SELECT %s FROM %s%s LIMIT %d", e.allColumns(t), tableSQL(t.Name), where, PageRows)
	if _, _, err := e.session.Run(ctx, storage.SQLStatement{SQL: sql, Named: values}, sink); err != nil {
		return nil, err
	}
	return e.nameRows(t, sink), nil
}

// whereNamed returns the WHERE clause for the key or the rowid in a row's name.
func (e *execution) whereNamed(t *table, name string, values parameters) (string, error) {
	if e.rowID(t) == "" {
		return t.where(name, values)
	}

	id, _ := splitRowName(name)
	if _, isNumber := argumentOf(id).(int64); !isNumber {
		return "", errStale
	}
	return " WHERE " + e.rowID(t) + " = " + values.bind(argumentOf(id)), nil
}

// rowNamed returns the row with the key or the rowid in a name, if there is one.
func (e *execution) rowNamed(ctx context.Context, t *table, name string) ([]namedRow, error) {
	values := parameters{}
	where, err := e.whereNamed(t, name, values)
	if err != nil {
		return nil, nil // such a row can only be found on the page
	}
	return e.rowsWhere(ctx, t, where, values)
}

// runForEditing is like run for a statement that selects the rows of a table unchanged. It also names the rows, and
// puts those that the forms concern first if the page lacks them.
func (e *execution) runForEditing(ctx context.Context, t *table, open editing) (_ *pageSink, err error) {
	wider := *e
	if id := e.rowID(t); id != "" {
		from := syntax.Tokens(e.firstSQL)[2].Pos
		wider.firstSQL = e.firstSQL[:from] + ", " + id + " " + e.firstSQL[from:]
		if wider.description, err = e.session.Describe(ctx, wider.firstSQL); err != nil {
			return nil, err
		}
	}

	sink, err := wider.run(ctx, PageRows)
	if err != nil {
		return nil, err
	}

	rows := e.nameRows(t, sink)
	for _, name := range []string{rowOf(open.place), rowOf(open.copied), open.added, open.kept} {
		if name == "" || slices.ContainsFunc(rows, func(r namedRow) bool { return r.name == name }) {
			continue
		}

		found, err := e.rowNamed(ctx, t, name)
		if err != nil {
			return nil, err
		}
		if len(found) == 1 && !slices.ContainsFunc(rows, func(r namedRow) bool { return r.name == found[0].name }) {
			rows = append(found, rows...)
		}
	}

	sink.named, sink.extra = rows, len(rows)-len(sink.rows)
	sink.columns, sink.rows = sink.columns[:len(e.description.Columns)], nil
	for _, r := range rows {
		sink.rows = append(sink.rows, r.values)
	}
	return sink, nil
}

// whereShown returns the WHERE clause for the row that a form has shown, of which match is the result of [grid.match].
// Without a key, that is a row with the same values, or else the one with its rowid, if the edited column and
// most others are unchanged.
func (c *rowChange) whereShown(ctx context.Context, match, place, edited string, to parameters) (string, error) {
	if c.rowID(c.table) == "" {
		return c.table.where(match, to)
	}

	name, values := rowOf(place), parameters{}
	rows, err := c.rowNamed(ctx, c.table, name)
	if err != nil {
		return "", err
	}

	if len(rows) == 0 || rows[0].name != name {
		where, err := c.table.where(match, values)
		if err != nil {
			return "", err
		}
		equal, err := c.rowsWhere(ctx, c.table, where, values)
		if err != nil {
			return "", err
		}
		rows = append(slices.DeleteFunc(rows, func(r namedRow) bool { return !c.table.resembles(r, match, edited) }), equal...)
	}

	i := findRow(rows, name)
	if i < 0 {
		return "", errStale
	}
	return c.whereNamed(c.table, rows[i].name, to)
}

// resembles reports whether a row has the value of match in the edited column, if any, and in most columns.
func (t *table) resembles(row namedRow, match, edited string) bool {
	shown, _ := url.ParseQuery(match) // what is invalid resembles nothing
	same := 0
	for i, c := range t.Columns[:min(len(t.Columns), len(row.values))] {
		if shown.Has(c.Name) && shown.Get(c.Name) == encodeValue(row.values[i]) {
			same++
		} else if c.Name == edited {
			return false
		}
	}
	return 2*same > len(shown)
}
