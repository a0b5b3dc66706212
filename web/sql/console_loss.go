package sql

import (
	"context"
	"slices"
	"strings"

	"trivet/pgsql/syntax"
	"trivet/storage"
)

// lostColumn is a column that a change drops, with its names as the statement writes them.
type lostColumn struct {
	Table, Column string
	Values        int64 // that are not NULL
}

// droppedColumns returns the columns that an ALTER TABLE statement drops.
func droppedColumns(sql string) (dropped []lostColumn) {
	all := tokens(slices.Collect(syntax.Scan(sql)))
	skip := func(i int, words string) int {
		for word := range strings.FieldsSeq(words) {
			if all.at(i).Is(word) {
				i++
			}
		}
		return i
	}

	first := skip(2, "IF EXISTS ONLY")
	last := first
	for all.at(last + 1).Is(".") {
		last += 2
	}
	if !all.at(1).Is("TABLE") || last >= len(all) {
		return nil
	}

	table := sql[all[first].Pos:all[last].End()]
	for i := last + 1; i < len(all); i++ {
		beginsAction := i == last+1 || all[i-1].Is(",")
		if beginsAction && all[i].Is("DROP") && !all.at(i+1).Is("CONSTRAINT") {
			dropped = append(dropped, lostColumn{Table: table, Column: all.at(skip(i+1, "COLUMN IF EXISTS")).Text})
		}
	}
	return dropped
}

// countLosses adds the columns that a statement is about to drop.
func (c *change) countLosses(ctx context.Context, session storage.SQLSession, sql string) error {
	for _, lost := range droppedColumns(sql) {
		count := "SELECT count(" + lost.Column + ") FROM " + lost.Table
		if _, err := session.Describe(ctx, count); err != nil {
			continue // the column is missing, which the statement reports unless it has IF EXISTS
		}

		if err := forEachRow(ctx, session, count, func(row []storage.SQLValue) { lost.Values = number(row[0]) }); err != nil {
			return err
		}
		c.Lost = append(c.Lost, lost)
	}
	return nil
}
