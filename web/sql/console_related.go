package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

// reference counts a table's rows whose foreign key points to the displayed row.
type reference struct {
	Table, Column string
	Rows          int64
	Link          string
}

// Count formats the number of rows, up to the counting limit.
func (r reference) Count() string { return countText(r.Rows) }

// One reports whether the result is a single table row, which is shown with the rows that refer to
// it.
func (g *grid) One() bool {
	return len(g.Rows) == 1 && g.First == 1 && !g.More && g.from != nil && g.valuesOf(g.values[0], g.from.keyNames()) != nil
}

// valuesOf returns the named columns of a row, or nil if one is missing, NULL or a BLOB.
func (g *grid) valuesOf(row []storage.SQLValue, names []string) (values []storage.SQLValue) {
	for _, name := range names {
		i := slices.IndexFunc(g.Columns, func(h columnHeader) bool { return strings.EqualFold(h.Name, name) })
		if i < 0 || row[i] == nil || !editable(row[i]) {
			return nil
		}
		values = append(values, row[i])
	}
	return values
}

// rowsWith returns the query for the rows of a table in which columns have values.
func (e *execution) rowsWith(table string, columns []string, values []storage.SQLValue) query {
	q := query{Database: e.Database, Reading: e.Reading, postgreSQL: e.postgreSQL, Params: map[string]string{}}
	var conditions []string
	for i, column := range columns {
		name := "value"
		if i > 0 {
			name += fmt.Sprint(i + 1)
		}
		q.Params[name] = plainText(values[i])
		conditions = append(conditions, quoteName(column)+" = :"+name)
	}

	q.SQL = "SELECT * FROM " + tableSQL(table) + " WHERE " + strings.Join(conditions, " AND ")
	return q
}

// link returns the URL of the row that column i of a row identifies: for a foreign key, or for the
// table's own key if the result has several rows.
func (e *execution) link(g *grid, row []storage.SQLValue, i int) string {
	if g.from == nil {
		return ""
	}

	keys := g.from.foreignKeys
	own := g.from.keyNames()
	if len(g.values) > 1 {
		keys = append(slices.Clip(keys), &foreignKey{from: own, table: g.from.Name, to: own})
	}

	isColumn := func(name string) bool { return strings.EqualFold(name, g.Columns[i].Name) }
	for _, key := range keys {
		if !slices.ContainsFunc(key.from, isColumn) {
			continue
		}
		if values := g.valuesOf(row, key.from); values != nil {
			return e.rowsWith(key.table, key.to, values).url()
		}
	}
	return ""
}

// related adds the captions of the rows that foreign keys point to and, for a single row, the rows
// that refer to it. Anything that takes too long is omitted; the keys are still shown.
func (e *execution) related(ctx context.Context, g *grid) {
	if g.from == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()

	for i := range g.Columns {
		if c := g.from.column(g.Columns[i].Name); c != nil && c.ToColumn != "" {
			e.nameKeys(ctx, g, i, c)
		}
	}

	if g.One() {
		g.Of = e.references(ctx, g)
	}
}

// nameKeys adds the captions of the referenced rows to a column of foreign keys.
func (e *execution) nameKeys(ctx context.Context, g *grid, at int, c *column) {
	keys := make([]storage.SQLValue, len(g.values))
	for r, row := range g.values {
		keys[r] = row[at]
	}

	names := e.names(ctx, c, keys)
	for r, row := range g.Rows {
		if name := names[fmt.Sprint(keys[r])]; name != "" {
			row[at].Name = name
			g.Columns[at].Right = false
		}
		row[at].Right = g.Columns[at].Right
	}
}

// names returns the captions of the rows that keys refer to, indexed by the key as text.
func (e *execution) names(ctx context.Context, c *column, keys []storage.SQLValue) map[string]string {
	to := e.captioned(c)
	if to == nil {
		return nil
	}

	var st storage.SQLStatement
	for _, key := range keys {
		switch key.(type) {
		case int64, string:
			st.Args = append(st.Args, key)
		}
	}

	if st.Args == nil {
		return nil
	}

	st.SQL = fmt.Sprintf("SELECT %s, %s FROM %s WHERE %[1]s IN (?%[4]s)", quoteName(c.ToColumn),
		quoteName(to.caption().Name), tableSQL(to.Name), strings.Repeat(", ?", len(st.Args)-1))
	names := map[string]string{}

	// On an error, the keys are shown without captions.
	_, _, _ = e.session.Run(ctx, st, rowFunc(func(row []storage.SQLValue) { names[fmt.Sprint(row[0])] = textutil.Abbreviate(text(row[1]), nameText) }))
	return names
}

// references counts, for each foreign key to the table, the rows that refer to the grid's only row.
func (e *execution) references(ctx context.Context, g *grid) (all []reference) {
	for _, t := range e.schema.Tables {
		for _, key := range t.foreignKeys {
			values := g.valuesOf(g.values[0], key.to)
			if values == nil || !strings.EqualFold(key.table, g.from.Name) {
				continue
			}
			q := e.rowsWith(t.Name, key.from, values)
			rows := execution{query: q, firstSQL: q.SQL, session: e.session}
			all = append(all, reference{t.Label(), strings.Join(key.from, ", "), rows.total(ctx), q.url()})
		}
	}
	return all
}
