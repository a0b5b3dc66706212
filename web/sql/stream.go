package sql

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/csvfile"
	"trivet/storage"
)

// flusher is a sink that buffers.
type flusher interface {
	storage.SQLSink
	// end flushes the output, and reports an error that occurred after the first row.
	end(err error) error
	begun() bool
}

// stream sends rows as they are produced. After the first row, an error is reported by aborting the
// connection and, in NDJSON, in the last line.
func stream(ctx context.Context, w http.ResponseWriter, session storage.SQLSession, st storage.SQLStatement, kind string, sink flusher) error {
	w.Header().Set("Content-Type", kind)
	w.Header().Set("Cache-Control", "no-store")
	st.Alone = true

	out, _, err := session.Run(ctx, st, meteredSink{sink})
	warnInHeader(w, out.Warning)

	if err != nil && !sink.begun() {
		w.Header().Del("Content-Type")
		return err
	}

	if end := sink.end(err); end != nil || err != nil {
		_ = http.NewResponseController(w).Flush() // the error goes first, though the reset that ends HTTP/1.0 may drop it
		panic(http.ErrAbortHandler)               // so that a partial result is never mistaken for a whole one
	}
	return nil
}

const warningHeader = "Trivet-Warning"

// warnInHeader adds a statement's warning to the header, which is too late if its rows have sent that.
func warnInHeader(w http.ResponseWriter, warning string) {
	if warning != "" {
		w.Header().Set(warningHeader, bothWarnings(warning, w.Header().Get(warningHeader)))
	}
}

// bothWarnings joins two warnings, which may be empty.
func bothWarnings(first, second string) string { return strings.Trim(first+"; "+second, "; ") }

// csvSink writes a result as CSV.
type csvSink struct {
	out     *csvfile.Writer
	columns []storage.SQLColumn // nil until the header is written
}

func streamCSV(ctx context.Context, w http.ResponseWriter, session storage.SQLSession, st storage.SQLStatement, form csvfile.Form) error {
	return stream(ctx, w, session, st, fileTypes["csv"], &csvSink{out: csvfile.NewWriter(w, form)})
}

func (s *csvSink) begun() bool { return s.columns != nil }

// Columns implements [storage.SQLSink].
func (s *csvSink) Columns(columns []storage.SQLColumn) error {
	s.columns = columns
	return s.out.Header(namesOf(columns))
}

// Row implements [storage.SQLSink].
func (s *csvSink) Row(row []storage.SQLValue) error { return s.out.Write(exactNumbers(row, s.columns)) }

func (s *csvSink) end(error) error { return s.out.Flush() }

func namesOf(columns []storage.SQLColumn) (names []string) {
	for _, c := range columns {
		names = append(names, c.Name)
	}
	return names
}

func exactNumbers(row []storage.SQLValue, columns []storage.SQLColumn) []any {
	cells := make([]any, len(row))
	for i, v := range row {
		cells[i] = exactNumber(v, columns[i])
	}
	return cells
}

type ndjsonSink struct {
	out   *json.Encoder
	names []string
	types []storage.SQLColumn
	start bool
}

func (s *ndjsonSink) begun() bool { return s.start }

// Columns implements [storage.SQLSink].
func (s *ndjsonSink) Columns(columns []storage.SQLColumn) error {
	taken := map[string]bool{}
	for _, c := range columns {
		taken[c.Name] = true
	}

	s.names = make([]string, len(columns))
	s.types = columns

	seen := map[string]bool{}
	for i, c := range slices.Backward(columns) { // among columns with the same name, the last keeps it
		name := c.Name
		for seen[c.Name] && taken[name] {
			name += ":" + strconv.Itoa(i+1)
		}
		s.names[i] = name
		seen[c.Name] = true
		taken[name] = true
	}
	return nil
}

// Row implements [storage.SQLSink].
func (s *ndjsonSink) Row(row []storage.SQLValue) error {
	s.start = true
	object := make(map[string]any, len(row))
	for i, v := range row {
		object[s.names[i]] = typedValue(v, s.types[i])
	}
	return s.out.Encode(object)
}

func (s *ndjsonSink) end(err error) error {
	if err == nil {
		return nil
	}
	p, _ := problemOf(err)
	return s.out.Encode(map[string]any{"error": p})
}
