package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/base/textutil"
	"trivet/internal/storage/importtrial"
	"trivet/node/transfer"
	"trivet/storage/sqlfile"
)

// explainRefusal names the rows and columns that a table refuses, after one of them has failed an import.
func (c databaseCommands) explainRefusal(ctx context.Context, target transfer.SQLTarget, file sqlfile.File) {
	for _, refusal := range refusalsOf(file.Layout, target.Try(ctx, file, false)) {
		fmt.Fprintln(c.Err, refusal)
	}
}

// dryRun is the result of 'database import --dry-run'.
type dryRun struct {
	*sheet.Layout
	Questions sheet.Questions     `json:"questions,omitempty"`
	Trial     *importtrial.Report `json:"trial"`
}

// err returns an error if the import would fail, or skip invalid rows.
func (d dryRun) err(existing importtrial.Existing) error {
	switch {
	case d.Questions != nil:
		return fmt.Errorf("%w; nothing would be imported", d.Questions)
	case d.Trial.Existing != nil && existing == "":
		return d.Trial.Existing
	case d.Trial.Problem != "":
		return errors.New("the import would fail: " + d.Trial.Problem)
	case d.Trial.Refused > 0:
		return errors.New(strings.Join(refusalsOf(d.Layout, d.Trial), "\n"))
	case d.Invalid() > 0:
		return fmt.Errorf("%d invalid rows would be skipped", d.Invalid())
	}
	return nil
}

func (d dryRun) print(w io.Writer) {
	printLayout(w, d.Layout)
	printFirstValues(w, d.Layout, d.Trial)
	for _, c := range d.Trial.Changes {
		fmt.Fprintf(w, "%s: the table changes %d of its values, such as %q in line %d to %q\n", c.Column, c.Count, c.From, c.Line, c.To)
	}

	switch {
	case d.Trial.NotTried != "":
		fmt.Fprintf(w, "the import was not tried, so the table may change or refuse these values: %s\n", d.Trial.NotTried)
	case d.Trial.Tried == d.Rows && d.Trial.Problem == "":
		fmt.Fprintln(w, "all rows were tried, and nothing was saved")
	case d.Trial.Tried > 0 && d.Trial.Tried < d.Rows:
		fmt.Fprintf(w, "only the first %d of %d rows were checked for values that the table changes or refuses\n", d.Trial.Tried, d.Rows)
	}
	if d.Trial.Triggers {
		fmt.Fprintln(w, "what the table's triggers change afterwards may be missing here")
	}
}

// printFirstValues prints the first values of each column as the table would hold them, if a trial has told that.
func printFirstValues(w io.Writer, l *sheet.Layout, r *importtrial.Report) {
	if len(r.Rows) == 0 {
		printPreview(w, l)
		return
	}

	fmt.Fprintln(w, "COLUMN\tFIRST VALUES, AS STORED")
	for i, name := range r.Columns {
		fmt.Fprintf(w, "%q", name)
		for _, row := range r.Rows {
			if row[i] == nil {
				fmt.Fprint(w, "\tNULL")
			} else {
				fmt.Fprintf(w, "\t%q", textutil.Abbreviate(*row[i], 40))
			}
		}

		fmt.Fprintln(w)
	}
}

func refusalsOf(l *sheet.Layout, r *importtrial.Report) (all []string) {
	for _, row := range r.First {
		if row.Column == "" {
			all = append(all, fmt.Sprintf("the table refuses line %d: %s", row.Line, row.Problem))
		} else {
			all = append(all, fmt.Sprintf("%s: the table refuses line %d: %s; see --widen, --column and --omit", row.Column, row.Line, row.Problem))
		}
	}
	if r.Refused > 0 && !l.SkipInvalid {
		all = append(all, fmt.Sprintf("the table refuses %d of %d rows that were tried; --skip-invalid imports the others", r.Refused, r.Tried))
	}
	return all
}
