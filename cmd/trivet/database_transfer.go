package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"trivet/cmd/trivet/cli"
	"trivet/format/sheet"
	"trivet/internal/base/csvfile"
	"trivet/internal/base/durable"
	"trivet/internal/base/xlsx"
	"trivet/internal/storage/question"
	"trivet/node/transfer"
	"trivet/storage/sqlfile"
	"trivet/web/sql"
)

// transferOptions holds the flags of 'database import' and 'database export'.
type transferOptions struct {
	sqlOptions
	format, table string
	parts, stdin  bool
	csv           csvOptions
	spreadsheet   string
}

// flags adds the flags that import and export share.
func (o *transferOptions) flags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.format, "format", "",
		"sqlite, csv, xlsx, sql or, for an import, json; default: from the file name extension")
	f.StringVar(&o.table, "table", "", "table to read or write as CSV, a workbook or JSON")
	f.StringVar(&o.csv.Zone, "zone", "",
		"for a table: the time zone, such as Europe/Berlin, of imported times without an offset, or of an export; default: UTC")
	f.BoolVar(&o.csv.Lossless, "lossless", false,
		"for CSV: the form that keeps every value; implied by a name that ends in "+csvfile.LosslessSuffix)
	f.StringVar(&o.connect, "connect", "", "HOST:PORT of the sql listener of a remote node")
	f.StringVar(&o.user, "user", "", "with --connect: account to log in as")
	f.BoolVar(&o.stdin, "password-stdin", false,
		"with --connect: read the password from the first line of standard input")
	f.BoolVar(&o.insecure, "insecure", false, "with --connect: do not check the certificate")
}

// resolve validates the flags, determines the file format and reads the password.
func (o *transferOptions) resolve(
	cmd *cobra.Command, c *cli.Invocation, file string,
) (password string, err error) {
	if o.connect != "" && o.user == "" {
		return "", cli.UsageOf(cmd, errors.New("--connect needs --user"))
	}

	if o.format == "" {
		o.format = sql.FileFormat(file)
	}
	if o.format == "jsonl" || o.format == "ndjson" {
		o.format = "json"
	}
	if o.format == "json" && cmd.Name() == "export" {
		return "", cli.UsageOf(cmd, errors.New("only results are exported as JSON: use the console or the HTTP API, or give --format csv"))
	}
	if err := question.CheckZone(o.csv.Zone); err != nil {
		return "", cli.UsageOf(cmd, fmt.Errorf("--zone: unknown time zone %q; give one such as Europe/Berlin", o.csv.Zone))
	}

	switch o.format {
	case "sqlite", "sql":
		if o.table != "" {
			return "", cli.UsageOf(cmd, errors.New("--table applies only to CSV"))
		}
		if at := slices.IndexFunc(csvFlags, cmd.Flags().Changed); at >= 0 {
			return "", cli.UsageOf(cmd, fmt.Errorf("--%s applies only to CSV", csvFlags[at]))
		}
	case "csv", "xlsx", "json":
		o.csv.Lossless = o.csv.Lossless || o.format != "json" && csvfile.IsLossless(file) && !cmd.Flags().Changed("lossless")
		if o.spreadsheet != "" && (o.csv.Lossless || o.format == "xlsx") {
			return "", cli.UsageOf(cmd, errors.New("--spreadsheet applies neither to lossless CSV nor to a workbook"))
		}
		if o.csv.List != "" && o.format != "json" {
			return "", cli.UsageOf(cmd, errors.New("--list applies only to JSON"))
		}
		if o.table == "" {
			return "", cli.UsageOf(cmd, errors.New(o.format+" needs --table"))
		}
	default:
		return "", cli.UsageOf(cmd, errors.New("cannot tell the file format; give --format sqlite, csv, xlsx, json or sql"))
	}

	return loginPassword(cmd.Context(), c, o.sqlOptions, o.stdin)
}

func (c databaseCommands) databaseImportCommand() *cobra.Command {
	var o transferOptions
	cmd := cli.Command("import NAME FILE", "Import an SQLite, CSV, Excel, JSON or SQL file into a database",
		2, 2, nil)
	o.flags(cmd)
	o.csv.flags(cmd)
	cmd.Flags().BoolVar(&o.parts, "parts", false,
		"commit in parts, for data too large for one transaction; "+
			"run the same command again to resume")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := o.csv.choose(cmd); err != nil {
			return err
		}
		password, err := o.resolve(cmd, c.Invocation, args[1])
		if err != nil {
			return err
		}

		o.database = args[0]
		return c.importDatabase(cmd.Context(), o, args[1], password)
	}
	return cmd
}

func (c databaseCommands) importDatabase(
	ctx context.Context, o transferOptions, path, password string,
) (err error) {
	file := sqlfile.File{Path: path, Format: o.format, Charset: o.csv.Charset, Table: o.table, Existing: o.csv.existing}
	target := sqlTarget(c.Invocation, o.sqlOptions, password)
	target.Mail = false // the file may be somebody else's

	if file.Table != "" {
		file.Layout, err = target.Inspect(ctx, file, o.csv.Options)
		if _, several := errors.AsType[*xlsx.ChoiceError](err); several {
			return fmt.Errorf("%w, or choose it with --sheet", err)
		}
		if err != nil {
			return err
		}
		if o.csv.dryRun {
			result := dryRun{file.Layout, file.Layout.Questions(), target.Try(ctx, file, o.parts)}
			return errors.Join(c.Print(result, result.print), result.err(file.Existing))
		}

		if err := file.Layout.Err(); err != nil {
			return fmt.Errorf("%w; nothing was imported", err)
		}
		if err := c.confirmLayout(file.Layout); err != nil {
			return err
		}
	}

	result, err := target.ImportFile(ctx, file, o.parts, cli.NewProgressBar(c.Err, false))
	if _, isRow := errors.AsType[*sqlfile.ScriptError](err); isRow && file.Layout != nil && !o.parts {
		c.explainRefusal(ctx, target, file)
	}
	if err != nil {
		return err
	}
	if err := printCopied(c.Invocation, result); err != nil {
		return err
	}
	if l := file.Layout; l != nil && l.Invalid() > 0 {
		return fmt.Errorf("%d invalid rows were skipped; all others were imported, so import only "+
			"these once they are corrected", l.Invalid())
	}
	return nil
}

// tableCount returns "1 table", "2 tables" and so on.
func tableCount(n int) string {
	if n == 1 {
		return "1 table"
	}
	return fmt.Sprintf("%d tables", n)
}

// printCopied prints the result of copying into a database. It also fails if the copy is incomplete.
func printCopied(c *cli.Invocation, r transfer.Copied) error {
	err := c.Print(r, func(w io.Writer) {
		fmt.Fprintf(w, "%d rows of %s are in %s\n", r.Rows, tableCount(r.Tables), r.Database)
		cli.PrintBalance(w, r.Imported, r.Already, r.Skipped)
		if r.Replaced > 0 {
			fmt.Fprintf(w, "%d of them replaced rows with the same key\n", r.Replaced)
		}
		if r.Layout != nil {
			printSkipped(w, r.Layout)
		}
	})
	return errors.Join(err, r.Incomplete())
}

func printSkipped(w io.Writer, l *sheet.Layout) {
	for _, row := range l.Skipped {
		fmt.Fprintln(w, sql.WhySkipped(row))
	}

	if len(l.Skipped) > l.Invalid() {
		fmt.Fprintln(w, "--keep-all-rows imports totals, units and further headers too")
	}

	for _, n := range l.Notes {
		remark := strings.TrimPrefix(n.Column+": "+strings.TrimSuffix(sql.Remark(n).String(), "."), ": ")
		if n.Kind == "century" || n.Kind == "zone" {
			remark += "; --" + n.Kind + " chooses another"
		}
		fmt.Fprintln(w, remark)
	}
}

func (c databaseCommands) databaseExportCommand() *cobra.Command {
	var o transferOptions
	cmd := cli.Command("export NAME FILE", "Export a snapshot of a database as SQLite, CSV, Excel or SQL",
		2, 2, nil)
	o.flags(cmd)
	cmd.Flags().StringVar(&o.spreadsheet, "spreadsheet", "",
		"for CSV: write it for the spreadsheets of a language, such as en or de")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		password, err := o.resolve(cmd, c.Invocation, args[1])
		if err != nil {
			return err
		}

		o.database = args[0]
		if _, err := os.Lstat(args[1]); err == nil {
			return fmt.Errorf("%s already exists; nothing was written", args[1])
		}
		return c.exportDatabase(cmd.Context(), o, args[1], password)
	}
	return cmd
}

// exportDatabase exports to a temporary file next to path and renames it when it is complete.
func (c databaseCommands) exportDatabase(
	ctx context.Context, o transferOptions, path, password string,
) (err error) {
	conn, err := sqlTarget(c.Invocation, o.sqlOptions, password).OpenForExport(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	dir, err := os.MkdirTemp(filepath.Dir(path), ".trivet-export-*")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	bar := cli.NewProgressBar(c.Err, false)
	whole := filepath.Join(dir, "whole")
	result := transfer.Copied{Database: o.database}
	file := sqlfile.File{Path: whole, Format: o.format, Table: o.table, Spreadsheet: o.spreadsheet, Lossless: o.csv.Lossless, Zone: o.csv.Zone,
		Omit: func(problem string) { result.Omitted = append(result.Omitted, problem) }}
	done, err := sqlfile.Export(ctx, sqlfile.Remote(conn), file, bar)
	bar.End()
	if err != nil {
		return transfer.SQLError(err)
	}

	if err := durable.Sync(whole); err != nil {
		return transfer.SQLError(err)
	}
	if err := durable.Replace(whole, path); err != nil {
		return err
	}

	result.Tables = done.Tables
	result.Rows = done.Rows
	err = c.Print(result,
		cli.Line("%d rows of %s of %s are in %s", result.Rows, tableCount(result.Tables),
			result.Database, path))
	return errors.Join(err, result.Incomplete())
}

func isTerminal(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
