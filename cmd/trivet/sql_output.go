package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"trivet/internal/base/csvfile"
	"trivet/internal/base/printable"
)

// show prints one result.
func (s *sqlShell) show(r *pgconn.ResultReader) error {
	columns := r.FieldDescriptions()
	var err error
	switch {
	case len(columns) == 0:
		tag, err := r.Close()
		if err == nil && s.options.table {
			fmt.Fprintln(s.cli.Out, tag.String())
		}
		return err
	case s.cli.JSON:
		err = s.showJSON(r, columns)
	case s.options.csv:
		err = s.showCSV(r, columns)
	default:
		err = s.showTable(r, columns)
	}

	_, end := r.Close()
	return errors.Join(err, end)
}

func (s *sqlShell) showCSV(r *pgconn.ResultReader, columns []pgconn.FieldDescription) error {
	form := csvfile.Plain
	value := func(v []byte, _ uint32) any { return string(v) }
	if s.options.spreadsheet != "" {
		form, _ = csvfile.Spreadsheet(s.options.spreadsheet) // the flag has been checked
		value = sheetValue
	}
	w := csvfile.NewWriter(s.cli.Out, form)

	row := make([]any, len(columns))
	for i, c := range columns {
		row[i] = c.Name
	}
	if err := w.Write(row); err != nil {
		return err
	}

	for r.NextRow() {
		for i, v := range r.Values() {
			row[i] = value(v, columns[i].DataTypeOID)
		}
		if err := w.Write(row); err != nil {
			return err
		}
	}
	return w.Flush()
}

// isNumber reports whether the values of a PostgreSQL type are numbers.
func isNumber(oid uint32) bool {
	switch oid {
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID, pgtype.Float4OID, pgtype.Float8OID,
		pgtype.NumericOID:
		return true
	}
	return false
}

// sheetValue converts a value in PostgreSQL's text format for a spreadsheet: to nil for NULL, to a
// number if the type oid is numeric, and otherwise to a string.
func sheetValue(v []byte, oid uint32) any {
	if v == nil {
		return nil
	}

	if isNumber(oid) {
		if n, err := strconv.ParseInt(string(v), 10, 64); err == nil {
			return n
		}
		if n, err := strconv.ParseFloat(string(v), 64); err == nil {
			return n
		}
	}
	return string(v)
}

// showJSON prints an array of objects, a row each.
func (s *sqlShell) showJSON(r *pgconn.ResultReader, columns []pgconn.FieldDescription) error {
	separator := "["
	for r.NextRow() {
		var b strings.Builder
		b.WriteString(separator)
		for i, v := range r.Values() {
			name, err := json.Marshal(columns[i].Name)
			if err != nil {
				return err
			}

			value, err := jsonValue(v, columns[i].DataTypeOID)
			if err != nil {
				return err
			}

			if i == 0 {
				b.WriteString("{")
			} else {
				b.WriteString(",")
			}
			b.Write(name)
			b.WriteString(":")
			b.Write(value)
		}

		b.WriteString("}")
		if _, err := io.WriteString(s.cli.Out, b.String()); err != nil {
			return err
		}
		separator = ",\n"
	}

	if separator == "[" {
		separator = "[]\n"
	} else {
		separator = "]\n"
	}

	_, err := io.WriteString(s.cli.Out, separator)
	return err
}

func jsonValue(v []byte, oid uint32) ([]byte, error) {
	if v == nil {
		return []byte("null"), nil
	}

	switch {
	case isNumber(oid), oid == pgtype.JSONOID:
		if json.Valid(v) { // NaN and Infinity are not valid JSON
			return v, nil
		}
	case oid == pgtype.BoolOID:
		if string(v) == "t" {
			return []byte("true"), nil
		}
		if string(v) == "f" {
			return []byte("false"), nil
		}
	}
	return json.Marshal(string(v))
}

// tableRows is the number of rows after which a table is flushed and its column widths are
// recomputed.
const tableRows = 1000

func (s *sqlShell) showTable(r *pgconn.ResultReader, columns []pgconn.FieldDescription) error {
	names := make([]string, len(columns))
	rules := make([]string, len(columns))
	for i, c := range columns {
		names[i] = printable.Escape(c.Name)
		rules[i] = strings.Repeat("-", max(len(names[i]), 1))
	}

	w := tabwriter.NewWriter(s.cli.Out, 0, 8, 2, ' ', 0)
	fmt.Fprintln(w, strings.Join(names, "\t"))
	fmt.Fprintln(w, strings.Join(rules, "\t"))

	count := 0
	for r.NextRow() {
		row := make([]string, len(columns))
		for i, v := range r.Values() {
			row[i] = printable.Escape(string(v))
			if v == nil {
				row[i] = "∅"
			}
		}

		fmt.Fprintln(w, strings.Join(row, "\t"))
		count++
		if count%tableRows == 0 {
			if err := w.Flush(); err != nil {
				return err
			}
		}
	}

	if s.options.table {
		noun := "rows"
		if count == 1 {
			noun = "row"
		}
		fmt.Fprintf(w, "(%d %s)\n", count, noun)
	}
	return w.Flush()
}
