package sql

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/storage/csvtype"
	"trivet/internal/storage/importtrial"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// try adds the result of a trial to a review that has no open question.
func (c *Console) try(ctx context.Context, session storage.SQLSession, p *filesPage, f File) (err error) {
	r := p.Review
	if !r.IsOpen() {
		if r.Trial, err = c.files.Try(ctx, session, r.imported(f)); err != nil {
			return err
		}
	}

	if p.May != "own" {
		return nil
	}
	return r.findWidenings(ctx, session)
}

// imported returns the file as the review's answers have it imported.
func (r *review) imported(f File) File {
	f.Layout = r.Final
	f.Replace = r.Replaces()
	if strings.EqualFold(f.Table, r.Label()) {
		f.Table = r.Label() // as previewed: Orders.xlsx goes into orders
	}
	return f
}

// Tried reports whether the review has a trial with a result.
func (r *review) Tried() bool { return r.Trial != nil && r.Trial.NotTried == "" }

// ShowsStored reports whether the review's rows are those of the table, and not only those of the file.
func (r *review) ShowsStored() bool { return r.Tried() && len(r.Trial.Rows) > 0 }

// RefusedRows counts the rows that cannot be read, or that the table does not take.
func (r *review) RefusedRows() int {
	if r.Trial == nil {
		return r.Final.Invalid()
	}
	return r.Final.Invalid() + r.Trial.Refused
}

// HasDuplicates reports whether the table refuses one of the first rows because it has that key.
func (r *review) HasDuplicates() bool {
	return r.Trial != nil && slices.ContainsFunc(r.Trial.First, func(row importtrial.Refusal) bool { return row.State == "23505" })
}

// Unreadable returns the problems of the first rows that cannot be read.
func (r *review) Unreadable() (problems []string) {
	for _, row := range r.Final.Skipped {
		if row.Reason == sheet.InvalidRow && len(problems) < importtrial.ShownRefused {
			problems = append(problems, row.Problem)
		}
	}
	return problems
}

// NoData returns the skipped rows that are no data.
func (r *review) NoData() []sheet.SkippedRow {
	return slices.DeleteFunc(slices.Clone(r.Final.Skipped), func(row sheet.SkippedRow) bool { return row.Reason == sheet.InvalidRow })
}

// addFindings adds what the trial has found about a column.
func (r *review) addFindings(c *reviewedColumn) {
	if r.Trial == nil {
		return
	}

	for _, change := range r.Trial.Changes {
		if strings.EqualFold(change.Column, c.Name) {
			c.Change = &change
		}
	}
	c.Refused = slices.ContainsFunc(r.Trial.First, func(row importtrial.Refusal) bool { return strings.EqualFold(row.Column, c.Name) })
}

// findWidenings finds the wider types of the table's columns that do not take the file's values as they are.
func (r *review) findWidenings(ctx context.Context, s storage.SQLSession) error {
	r.widenings = map[string][]string{}
	for i := range r.Columns {
		c := r.Column(i)
		if c.Declared == "" || c.Widen == "" && !c.misfits() {
			continue
		}

		values, err := s.Inspect(ctx, storage.SQLStatement{
			SQL: fmt.Sprintf("SELECT 1 FROM %s WHERE %s NOT NULL LIMIT 1", syntax.QuoteName(r.Table), syntax.QuoteName(c.Name))})
		if err != nil {
			return err
		}
		r.widenings[c.Name] = csvtype.Widenings(c.Declared, len(values) == 0)
	}
	return nil
}

// misfits reports whether the table would change or refuse values of the column, or hold its numbers as text.
func (c reviewedColumn) misfits() bool {
	return c.Change != nil || c.Refused || c.Stops != nil || c.Reason == sheet.Mixed
}
