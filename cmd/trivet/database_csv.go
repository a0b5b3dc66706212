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

	"trivet/cmd/trivet/cli"
	"trivet/format/sheet"
	"trivet/internal/base/printable"
	"trivet/internal/storage/importtrial"
	"trivet/web/sql"
)

// csvFlags lists the import and export flags that apply only to CSV.
var csvFlags = []string{"column", "separator", "header-line", "dry-run", "spreadsheet",
	"keep-all-rows", "skip-totals", "skip-invalid", "lossless", "all-types", "null", "sheet", "as-shown",
	"as-console", "no-header", "pad-rows", "omit", "widen", "century", "zone", "list", "existing"}

// csvOptions holds the flags that override the detected layout of a CSV file.
type csvOptions struct {
	sheet.Options
	dryRun   bool
	existing importtrial.Existing
}

func (o *csvOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	o.Columns = map[string]sheet.Reading{}
	f.Var(readingsFlag(o.Columns), "column",
		fmt.Sprintf("for CSV: read a column as one of %s; may be repeated", sheet.Readings()))
	f.StringVar(&o.Charset, "charset", "", "for a file that is not UTF-8: such as windows-1252")
	f.StringVar(&o.Separator, "separator", "", "for CSV: a character, or tab")
	f.IntVar(&o.HeaderLine, "header-line", 0, "for CSV: the line with the column names")
	f.BoolVar(&o.KeepAllRows, "keep-all-rows", false,
		"for CSV: import totals, units and further headers as rows too")
	f.BoolVar(&o.SkipTotals, "skip-totals", false,
		"for CSV: also leave out the rows that only may be totals")
	f.BoolVar(&o.SkipInvalid, "skip-invalid", false,
		"for CSV: import the valid rows even if others are invalid, or have a word among numbers or dates")
	f.Bool("as-shown", true,
		"for a workbook: take 19% as 19, and merged cells for each of their rows; =false takes 0.19. A workbook with 19% needs one of the two")
	f.Bool("as-console", true, "read the file as the console does, which is the only way; written out, it means --as-shown")
	f.Bool("all-types", true, "recognise booleans, ISO times, written dates and NA, as is always done; --column NAME=text keeps text")
	f.BoolVar(&o.NoHeader, "no-header", false,
		"the first row is data; the columns are those of the table in order, or column_1 and so on")
	f.BoolVar(&o.PadRows, "pad-rows", false, "for CSV: take the missing last fields of a row as empty")
	f.StringArrayVar(&o.Omit, "omit", nil, "the name of a column to leave out; may be repeated")
	o.Widen = map[string]string{}
	f.Var(choicesFlag{o.Widen, "NAME=TYPE", []string{"numeric", "text", "timestamp", "date"}}, "widen",
		"first give the table's column a wider type: numeric, text or timestamp, or date if it is empty; may be repeated")
	o.Centuries = map[string]string{}
	f.Var(choicesFlag{o.Centuries, "[NAME=]CENTURY", []string{"past", "1900", "2000"}}, "century",
		"for two-digit years, in one column or all: past, 1900 or 2000; may be repeated")
	f.StringArrayVar(&o.Nulls, "null", nil, "for CSV: a text that stands for NULL in every column; may be repeated")
	f.StringVar(&o.Sheet, "sheet", "", "for a workbook: the sheet, if several have values")
	f.StringVar(&o.List, "list", "", "for JSON: the key of the list whose objects are the rows, such as data.orders, or . for the whole object as one row")
	f.TextVar(&o.existing, "existing", importtrial.Existing(""),
		"`WHAT` becomes of rows that the table has already: add, skip or, with a key, replace")
	f.BoolVar(&o.dryRun, "dry-run", false, "for a table: try the import, keep nothing, show what the table would hold, and fail if the import would")
}

// choose takes the flags that are on by default, if they are written out.
func (o *csvOptions) choose(cmd *cobra.Command) error {
	for _, name := range sheet.Switches {
		if f := cmd.Flags().Lookup(name); f.Changed {
			if err := o.Choose(name, f.Value.String() == "true"); err != nil {
				return cli.UsageOf(cmd, fmt.Errorf("--%w; --column NAME=text keeps a column as text", err))
			}
		}
	}
	return nil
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

// choicesFlag collects one of some words for each column. If its form has the name in brackets, a word alone is
// stored under "".
type choicesFlag struct {
	chosen map[string]string
	form   string
	words  []string
}

func (choicesFlag) String() string { return "" }
func (f choicesFlag) Type() string { return f.form }

func (f choicesFlag) Set(s string) error {
	at := strings.LastIndexByte(s, '=')
	if at < 0 && !strings.HasPrefix(f.form, "[") || !slices.Contains(f.words, s[at+1:]) {
		return fmt.Errorf("write %s, with one of %s", f.form, f.words)
	}
	f.chosen[s[:max(at, 0)]] = s[at+1:]
	return nil
}

func printDialect(w io.Writer, l *sheet.Layout) {
	header := "column names in"
	if l.NoHeader {
		header = "no column names, from"
	}

	switch {
	case l.List != "":
		fmt.Fprintf(w, "%d rows of JSON, from the list under %q; a line below means a record\n", l.Rows, l.List)
	case l.JSON:
		fmt.Fprintf(w, "%d rows of JSON; a line below means a record\n", l.Rows)
	case l.Sheet != "":
		fmt.Fprintf(w, "%d rows, %s line %d of sheet %q\n", l.Rows, header, l.HeaderLine, l.Sheet)
	default:
		fmt.Fprintf(w, "%d rows, %s line %d, separator %q, charset %s\n", l.Rows, header, l.HeaderLine, l.Separator, l.Charset)
	}
}

func printLayout(w io.Writer, l *sheet.Layout) {
	printDialect(w, l)
	if l.EmptyRows > 0 {
		fmt.Fprintf(w, "%d empty rows are skipped\n", l.EmptyRows)
	}

	printSkipped(w, l)
	fmt.Fprintln(w, "COLUMN\tREAD AS\tTYPE\tBECAUSE")
	for _, c := range l.Columns {
		if answers := c.Answers(); answers != nil {
			c.Reading = answers[0]
			for _, other := range answers[1:] {
				c.Reading += " or " + other
			}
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
}

// printPreview prints the first values of each column as they are read.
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

// confirmLayout prints the layout if any of it was guessed and, on a terminal, asks for confirmation.
func (c databaseCommands) confirmLayout(l *sheet.Layout) error {
	if !l.Guessed() || c.JSON {
		return nil
	}

	table := tabwriter.NewWriter(c.Err, 0, 0, 2, ' ', 0)
	printLayout(table, l)
	printPreview(table, l)
	if err := table.Flush(); err != nil || !isTerminal(c.In) || !isTerminal(printable.Unwrap(c.Err)) {
		return err
	}

	fmt.Fprint(c.Err, "Import as shown? [Y/n] ")
	answer, err := bufio.NewReader(c.In).ReadString('\n')
	if err != nil || !strings.HasPrefix("yes", strings.ToLower(strings.TrimSpace(answer))) {
		return errors.New("nothing was imported")
	}
	return nil
}
