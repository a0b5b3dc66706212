package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"trivet/format/sheet"
	"trivet/internal/base/printable"
	"trivet/web/sql"
)

// csvFlags lists the import and export flags that apply only to CSV.
var csvFlags = []string{"column", "charset", "separator", "header-line", "dry-run", "spreadsheet",
	"keep-all-rows", "skip-totals", "skip-invalid", "lossless", "all-types", "null", "sheet", "as-shown"}

// csvOptions holds the flags that override the detected layout of a CSV file.
type csvOptions struct {
	sheet.Options
	dryRun bool
}

func (o *csvOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	o.Columns = map[string]sheet.Reading{}
	f.Var(readingsFlag(o.Columns), "column",
		fmt.Sprintf("for CSV: read a column as one of %s; may be repeated", sheet.Readings()))
	f.StringVar(&o.Charset, "charset", "", "for CSV: such as windows-1250")
	f.StringVar(&o.Separator, "separator", "", "for CSV: a character, or tab")
	f.IntVar(&o.HeaderLine, "header-line", 0, "for CSV: the line with the column names")
	f.BoolVar(&o.KeepAllRows, "keep-all-rows", false,
		"for CSV: import totals, units and further headers as rows too")
	f.BoolVar(&o.SkipTotals, "skip-totals", false,
		"for CSV: also leave out the rows that only may be totals")
	f.BoolVar(&o.SkipInvalid, "skip-invalid", false,
		"for CSV: import the valid rows even if others are invalid")
	f.BoolVar(&o.AllTypes, "all-types", false,
		"for CSV: also recognise booleans, ISO times and written dates, and NA beside them as NULL")
	f.BoolVar(&o.AsShown, "as-shown", false,
		"read a workbook or CSV as the console does: 19% is 19, and merged cells count for each of their rows")
	f.StringArrayVar(&o.Nulls, "null", nil, "for CSV: a text that stands for NULL in every column; may be repeated")
	f.StringVar(&o.Sheet, "sheet", "", "for a workbook: the sheet, if several have values")
	f.BoolVar(&o.dryRun, "dry-run", false, "for CSV: only show how it would be read")
}

// readingsFlag collects the NAME=KIND values of --column.
type readingsFlag map[string]sheet.Reading

func (readingsFlag) String() string { return "" }
func (readingsFlag) Type() string   { return "NAME=KIND" }

func (f readingsFlag) Set(s string) error {
	at := strings.LastIndexByte(s, '=')
	if at < 0 || !slices.Contains(sheet.Readings(), sheet.Reading(s[at+1:])) {
		return fmt.Errorf("write NAME=KIND, with one of %s", sheet.Readings())
	}
	f[s[:at]] = sheet.Reading(s[at+1:])
	return nil
}

func printLayout(w io.Writer, l *sheet.Layout) {
	fmt.Fprintf(w, "%d rows, column names in line %d", l.Rows, l.HeaderLine)
	if l.Sheet != "" {
		fmt.Fprintf(w, " of sheet %q\n", l.Sheet)
	} else {
		fmt.Fprintf(w, ", separator %q, charset %s\n", l.Separator, l.Charset)
	}

	if l.CharsetLine > 0 {
		fmt.Fprintf(w, "line %d is not UTF-8; --charset selects another charset\n", l.CharsetLine)
	}
	if l.EmptyRows > 0 {
		fmt.Fprintf(w, "%d empty rows are skipped\n", l.EmptyRows)
	}

	printSkipped(w, l)
	fmt.Fprintln(w, "COLUMN\tREAD AS\tTYPE\tBECAUSE")
	for _, c := range l.Columns {
		if c.Choices[0] != "" {
			c.Reading = c.Choices[0] + " or " + c.Choices[1]
		}

		fmt.Fprintf(w, "%q\t%s\t%s\t%s", c.Name, c.Reading, c.Type, sql.Because(c))
		if c.Unit != "" {
			fmt.Fprintf(w, "; stored without %s", c.Unit)
		}
		if c.Missing != "" {
			fmt.Fprintf(w, "; %q is NULL", c.Missing)
		}

		fmt.Fprintln(w)
	}

	fmt.Fprintf(w, "--column NAME=KIND reads a column as one of %s\n", sheet.Readings())
	fmt.Fprintln(w, "--all-types recognises booleans, ISO times, written dates and NA")
	printPreview(w, l)
}

// printPreview prints the first values of each column as they will be stored.
func printPreview(w io.Writer, l *sheet.Layout) {
	fmt.Fprintln(w, "COLUMN\tFIRST VALUES")
	for i, c := range l.Columns {
		fmt.Fprintf(w, "%q", c.Name)
		for _, value := range l.Preview(i, c.Reading) {
			switch {
			case value == nil:
				fmt.Fprint(w, "\tNULL")
			case c.Choices[0] != "":
				fmt.Fprint(w, "\t?")
			case c.Reading == sheet.Text:
				fmt.Fprintf(w, "\t%q", *value)
			default:
				fmt.Fprint(w, "\t", *value)
			}
		}

		fmt.Fprintln(w)
	}
}

// confirmLayout prints the layout if any of it was guessed and, on a terminal, asks for
// confirmation.
func (c databaseCommands) confirmLayout(l *sheet.Layout) error {
	if !l.Guessed() || c.JSON {
		return nil
	}

	table := tabwriter.NewWriter(c.Err, 0, 0, 2, ' ', 0)
	printLayout(table, l)
	if err := table.Flush(); err != nil || !isTerminal(c.In) ||
		!isTerminal(printable.Unwrap(c.Err)) {
		return err
	}

	fmt.Fprint(c.Err, "Import as shown? [Y/n] ")
	answer, err := bufio.NewReader(c.In).ReadString('\n')
	if err != nil || !strings.HasPrefix("yes", strings.ToLower(strings.TrimSpace(answer))) {
		return errors.New("nothing was imported")
	}
	return nil
}
