package sqlfile

import (
	"context"
	"encoding/json"
	"io"
	"strconv"

	"trivet/format/sheet"
	"trivet/internal/base/crypt"
	"trivet/internal/base/csvfile"
	"trivet/internal/storage/csvtype"
	"trivet/internal/storage/tablefile"
)

// Inspect determines how to read a CSV file into its table, which may already exist. The import
// fails unless o answers the layout's questions.
func Inspect(ctx context.Context, to Peer, file File, o sheet.Options) (*sheet.Layout, error) {
	o.Types = map[string]string{}
	o.TableColumns = nil
	o.JSON = file.Format == "json"
	to, postgreSQL, err := prepare(ctx, to, true)
	if err == nil {
		file, err = file.withStoredTable(ctx, to)
	}
	if err != nil {
		return nil, err
	}
	err = to.ask(ctx, csvtype.ColumnsQuery(quoteText(file.Table)), func(row []string) { csvtype.AddColumn(&o, row[0], row[1], row[2]) })
	if err != nil {
		return nil, err
	}
	in, err := crypt.Open(file.Path)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	defer context.AfterFunc(ctx, func() { in.Close() })()
	csvtype.SetDialect(&o, postgreSQL)
	l, err := sheet.Inspect(in, o)
	if err == nil && !postgreSQL {
		csvtype.FitClocksToSQLite(l)
	}
	return l, err
}

// oneTable reports whether the file's format holds a single table.
func (f File) oneTable() bool { return f.Format == "csv" || f.Format == "xlsx" || f.Format == "json" }

// form returns the form of an exported CSV file.
func (f File) form() (csvfile.Form, error) {
	switch {
	case f.Spreadsheet != "":
		return csvfile.Spreadsheet(f.Spreadsheet)
	case f.Lossless:
		return csvfile.Lossless, nil
	}
	return csvfile.Copy, nil
}

// writeTable writes the rows of a table.
func (x *exporter) writeTable(out io.Writer, to File, c *tableColumns) error {
	form, err := to.form()
	if err != nil {
		return err
	}

	var w tablefile.Writer = csvfile.NewWriter(out, form)
	if to.Format == "xlsx" {
		workbook := tablefile.NewWorkbook(out, c.types)
		defer workbook.Close()
		w = workbook
	}
	if err := w.Header(c.names); err != nil {
		return err
	}

	cells := make([]any, len(c.names))
	err = x.values(to.Table, c, func(row [][]byte) error {
		c.convert(cells, row)
		x.rows++
		return w.Write(cells)
	})
	if err != nil {
		return err
	}
	return w.Flush()
}

// cellOf converts a value's bytes according to the name of its SQLite type.
func cellOf(kind string, value []byte) any {
	switch kind {
	case "null":
		return nil
	case "integer":
		n, _ := strconv.ParseInt(string(value), 10, 64) // SQLite wrote it
		return n
	case "real":
		return realOf(value)
	case "numeric":
		if json.Valid(value) {
			return json.Number(value)
		}
		return string(value) // NaN or infinite
	case "boolean":
		return string(value) == "true"
	case "bytea":
		return csvfile.ValueOf(string(value))
	case "text":
		return string(value)
	}
	return value
}
