package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"trivet/format/sheet"
	"trivet/internal/base/textutil"
	"trivet/internal/storage/importtrial"
	"trivet/internal/web/importwarning"
	"trivet/node/transfer"
	"trivet/storage/sqlfile"
	"trivet/web/sql"
)

// triesAll reports whether an import begins with a whole trial. Released scripts do not pay for one.
func (o transferOptions) triesAll() bool { return o.csv.AsConsole || o.format == "json" }

// tryFirst tries an import, to warn of what the table does to its values. It may return nil.
func tryFirst(ctx context.Context, target transfer.SQLTarget, file sqlfile.File, o transferOptions) *importtrial.Report {
	if !o.triesAll() {
		return tryRiskyRows(ctx, target, file)
	}

	r := target.Try(ctx, file, o.parts)
	if o.parts { // after an interruption, the table refuses the rows that it has already
		return &importtrial.Report{Changes: r.Changes}
	}
	return r
}

// tryRiskyRows tries only the few rows whose values the table may change. Its report has no counts, and no
// refusals, since a row may need one that was left out.
func tryRiskyRows(ctx context.Context, target transfer.SQLTarget, file sqlfile.File) *importtrial.Report {
	if file.Layout = file.Layout.Risky(); file.Layout.Rows == 0 {
		return nil
	}

	r := target.Try(ctx, file, false)
	for i := range r.Changes {
		r.Changes[i].Count = 0
	}
	return &importtrial.Report{Changes: r.Changes, Unknown: r.Unknown}
}

// explainRefusal names the rows and columns that a table refuses, after one of them has failed a script's import.
func (c databaseCommands) explainRefusal(ctx context.Context, target transfer.SQLTarget, file sqlfile.File) {
	for _, warning := range refusalsOf(file.Layout, target.Try(ctx, file, false)) {
		fmt.Fprintln(c.Err, "warning:", warning)
	}
}

// dryRun is the result of 'database import --dry-run'.
type dryRun struct {
	*sheet.Layout
	Trial *importtrial.Report `json:"trial"`
}

func (d dryRun) print(w io.Writer) {
	printLayout(w, d.Layout)
	printFirstValues(w, d.Layout, d.Trial)
	for _, warning := range warningsOf(d.Layout, d.Trial) {
		fmt.Fprintln(w, "warning:", warning)
	}

	switch {
	case d.Trial.NotTried != "":
		fmt.Fprintf(w, "the import was not tried, so the table may change or refuse these values: %s\n", d.Trial.NotTried)
	case d.Trial.Tried == d.Rows && d.Trial.Problem == "":
		fmt.Fprintln(w, "all rows were tried, and nothing was saved")
	}
	if d.Trial.Triggers {
		fmt.Fprintln(w, "what the table's triggers change afterwards may be missing here")
	}
}

// printFirstValues prints the first values of each column as the table would hold them, if a trial has told that.
func printFirstValues(w io.Writer, l *sheet.Layout, r *importtrial.Report) {
	if r == nil || len(r.Rows) == 0 {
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

// warningsOf returns what a table would hold differently than its file, with the flag that helps. r may be nil.
func warningsOf(l *sheet.Layout, r *importtrial.Report) (all []string) {
	if len(l.Lists) > 0 && l.List == "" {
		first := l.Lists[0]
		all = append(all, fmt.Sprintf("the file is imported as one row, with all objects under %q in one cell; --list %[1]q makes each a row (%d)",
			first.Key, first.Rows))
	}
	for _, n := range l.Notes {
		if advice := adviceOn(l, n); advice != "" {
			all = append(all, fmt.Sprintf("%s; %s", remarkOn(n), advice))
		}
	}
	for _, c := range l.Columns {
		if c.Reading == sheet.Text && c.Reason == sheet.Ambiguous && c.Choices[0] == "" && !hasTextNote(l, c.Name) {
			all = append(all, fmt.Sprintf("%s: it stays text, because %s; --column %q gives it a type", c.Name, sql.Because(c), c.Name+"=KIND"))
		}
	}
	for _, t := range importwarning.Columns(l, r) {
		all = append(all, fmt.Sprintf("%s: %s; %s", t.Column, importwarning.Consequence(t), adviceOnText(l, t)))
	}

	if r == nil {
		return all
	}
	return append(all, findingsOf(l, r)...)
}

func adviceOnText(l *sheet.Layout, t sheet.AsText) string {
	advice := fmt.Sprintf("--column %q says how to read them", t.Column+"=KIND")
	switch {
	case t.Odd > 0:
		advice = importwarning.Cure(t).String()
	case l.Appends():
		advice += ", for a column of that type"
	}
	return fmt.Sprintf("%s, or give --column %q if text is meant", advice, t.Column+"=text")
}

func hasTextNote(l *sheet.Layout, column string) bool {
	return slices.ContainsFunc(l.Notes, func(n sheet.Note) bool { return n.Column == column && n.Kind == "text" })
}

func remarkOn(n sheet.Note) string {
	return strings.TrimPrefix(fmt.Sprintf("%s: %s", n.Column, strings.TrimSuffix(sql.Remark(n).String(), ".")), ": ")
}

// adviceOn returns the flag that answers a note, or "" if the note is no warning.
func adviceOn(l *sheet.Layout, n sheet.Note) string {
	switch n.Kind {
	case "text":
		if l.JSON {
			return fmt.Sprintf("--column %q gives it a type, and --dry-run lists the kinds", n.Column+"=KIND")
		}
		return "--as-console gives it a type in a new table, or says what is ambiguous"
	case "iso-time":
		return "--dry-run lists the first values in that form"
	case "text-column":
		return fmt.Sprintf("if that column is empty, --widen %q gives it a type", n.Column+"=TYPE")
	case "json-string":
		return "'trivet sql --json' writes jsonb in strings, unless the query casts it with ::json"
	case "no-header":
		return "--no-header imports it as a row"
	}
	return ""
}

func findingsOf(l *sheet.Layout, r *importtrial.Report) (all []string) {
	for _, c := range r.Changes {
		advice := fmt.Sprintf("--column %q keeps them", c.Column+"=text")
		if l.Appends() {
			advice = fmt.Sprintf("--widen %q may keep them", c.Column+"=TYPE")
		}
		count := "some"
		if c.Count > 0 {
			count = strconv.Itoa(c.Count)
		}
		all = append(all, fmt.Sprintf("%s: the table changes %s of its values, such as %q in line %d to %q; %s",
			c.Column, count, c.From, c.Line, c.To, advice))
	}
	for _, name := range r.Unknown {
		all = append(all, fmt.Sprintf("%s: the table has no such column; --omit %q leaves it out", name, name))
	}

	all = append(all, refusalsOf(l, r)...)
	if r.Problem != "" {
		return append(all, "the import would fail: "+r.Problem)
	}
	if r.Tried > 0 && r.Tried < l.Rows {
		all = append(all, fmt.Sprintf("only the first %d of %d rows were checked for values that the table changes or refuses", r.Tried, l.Rows))
	}
	return all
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
