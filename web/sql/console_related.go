package sql

import (
	"context"
	"fmt"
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
func (g *grid) One() bool { return len(g.Rows) == 1 && g.First == 1 && !g.More && g.keyAt() >= 0 }

// keyAt returns the index of the result column that holds the table's primary key, or -1.
func (g *grid) keyAt() int {
	if g.from == nil || g.from.key() == nil {
		return -1
	}
	for i, h := range g.Columns {
		if strings.EqualFold(h.Name, g.from.key().Name) {
			return i
		}
	}
	return -1
}

// related adds the captions of the rows that foreign keys point to and, for a single row, the rows
// that refer to it. Anything that takes too long is omitted; the keys are still shown.
func (a *execution) related(ctx context.Context, g *grid) {
	if g.from == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, countTime)
	defer cancel()
	for i := range g.Columns {
		if c := g.from.column(g.Columns[i].Name); c != nil && c.ToTable != "" {
			a.nameKeys(ctx, g, i, c)
		}
	}
	if g.One() {
		g.Of = a.references(ctx, g.from, g.values[0][g.keyAt()])
	}
}

// nameKeys adds the captions of the referenced rows to a column of foreign keys.
func (a *execution) nameKeys(ctx context.Context, g *grid, at int, c *column) {
	keys := make([]storage.SQLValue, len(g.values))
	for r, row := range g.values {
		keys[r] = row[at]
	}
	names := a.names(ctx, c, keys)
	for r, row := range g.Rows {
		if name := names[fmt.Sprint(keys[r])]; name != "" {
			row[at].Name, g.Columns[at].Right = name, false
		}
		row[at].Right = g.Columns[at].Right
	}
}

// names returns the captions of the rows that keys refer to, indexed by the key as text.
func (a *execution) names(ctx context.Context, c *column, keys []storage.SQLValue) map[string]string {
	to := a.schema.named(c.ToTable)
	if to == nil || to.caption() == nil || strings.EqualFold(to.caption().Name, c.ToColumn) {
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
		quoteName(to.caption().Name), quoteName(to.Name), strings.Repeat(", ?", len(st.Args)-1))
	names := map[string]string{}
	// On an error, the keys are shown without captions.
	_, _, _ = a.session.Run(ctx, st, rowFunc(func(row []storage.SQLValue) { names[fmt.Sprint(row[0])] = textutil.Abbreviate(text(row[1]), nameText) }))
	return names
}

// references counts, for each foreign key to the table, the rows that refer to key.
func (a *execution) references(ctx context.Context, of *table, key storage.SQLValue) (all []reference) {
	for _, t := range a.schema.Tables {
		for _, c := range t.Columns {
			if !strings.EqualFold(c.ToTable, of.Name) || !strings.EqualFold(c.ToColumn, of.key().Name) {
				continue
			}
			r := reference{Table: t.Name, Column: c.Name, Link: rowURL(a.Database, t.Name, c.Name, key)}
			st := storage.SQLStatement{SQL: fmt.Sprintf("SELECT count(*) FROM (SELECT 1 FROM %s WHERE %s = :key LIMIT %d) AS q", quoteName(t.Name), quoteName(c.Name), CountedRows+1),
				Named: map[string]storage.SQLValue{"key": key}}
			if _, _, err := a.session.Run(ctx, st, rowFunc(func(row []storage.SQLValue) { r.Rows = number(row[0]) })); err != nil {
				return all
			}
			all = append(all, r)
		}
	}
	return all
}
