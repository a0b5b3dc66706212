package sql

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"

	"trivet/internal/base/csvfile"
	"trivet/internal/storage/tablefile"
	"trivet/storage"
)

var errNoDownload = &storage.Error{Op: "download", Kind: storage.KindInvalid, Hint: "only what a statement reads can be downloaded"}

// suffixes end the names of the files whose format is not their extension.
var suffixes = map[string]string{"spreadsheet": ".csv", "lossless": csvfile.LosslessSuffix}

// download sends a whole result as a file, or a page of it in Markdown.
func (e *execution) download(ctx context.Context, w http.ResponseWriter, language string) error {
	p := &page{}
	if err := e.describeSQL(ctx, p); err != nil {
		return consoleProblem(err)
	}
	if p.Writes || e.firstSQL == "" {
		return errNoDownload
	}
	if warning := e.valueWarning(ctx); warning != "" {
		w.Header().Set(warningHeader, warning)
	}

	suffix := cmp.Or(suffixes[e.Format], "."+e.Format)
	w.Header().Set("Content-Disposition", `attachment; filename="`+e.Database+suffix+`"`)

	st := e.statement(0, 0)
	var err error
	switch e.Format {
	case "csv":
		err = streamCSV(ctx, w, e.session, st, csvfile.Plain)
	case "lossless":
		err = streamCSV(ctx, w, e.session, st, csvfile.Lossless)
	case "spreadsheet":
		form, _ := csvfile.Spreadsheet(language) // the languages of the pages are valid
		err = stream(ctx, w, e.session, st, fileTypes["csv"], &spreadsheetSink{csvSink{out: csvfile.NewWriter(w, form)}})
	case "xlsx":
		err = e.sendWorkbook(ctx, w, st)
	case "ndjson":
		err = stream(ctx, w, e.session, st, "application/x-ndjson", &ndjsonSink{out: json.NewEncoder(w)})
	case "json":
		err = e.sendJSON(ctx, w, st)
	case "md":
		err = e.sendMarkdown(ctx, w)
	default:
		err = &storage.Error{Op: "download", Kind: storage.KindInvalid,
			Hint: "the formats are csv, lossless, spreadsheet, xlsx, json, ndjson and md"}
	}
	if err != nil {
		w.Header().Del("Content-Disposition")
	}
	return consoleProblem(err)
}

// consoleProblem converts any SQL error, whatever its cause, into a storage error of KindInvalid, for
// the error page. Other errors, and nil, pass unchanged.
func consoleProblem(err error) error {
	sqlErr := &storage.SQLError{}
	if err == nil || !errors.As(err, &sqlErr) {
		return err
	}
	return &storage.Error{Op: "run the statement", Kind: storage.KindInvalid, Err: sqlErr}
}

func (e *execution) sendJSON(ctx context.Context, w http.ResponseWriter, st storage.SQLStatement) error {
	out, err := run(ctx, e.session, st, e.memory)
	if err != nil {
		return err
	}
	writeJSON(w, http.StatusOK, out)
	return nil
}

func (e *execution) sendMarkdown(ctx context.Context, w http.ResponseWriter) error {
	sink, err := e.run(ctx, PageRows)
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "text/markdown; charset=utf-8")
	_, _ = w.Write([]byte(e.grid(sink).markdown())) // fails only when the client has gone away
	return nil
}

func (e *execution) sendWorkbook(ctx context.Context, w http.ResponseWriter, st storage.SQLStatement) error {
	sink := &workbookSink{to: w}
	_, _, err := e.session.Run(ctx, st, &exactSink{to: sink})
	if sink.workbook == nil {
		return cmp.Or(err, error(errNoDownload))
	}
	defer sink.workbook.Close()
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", tablefile.MediaType)
	w.Header().Set("Cache-Control", "no-store")
	return sink.workbook.Flush()
}

// workbookSink collects a result in a workbook.
type workbookSink struct {
	to       io.Writer
	workbook *tablefile.Workbook // nil before the columns are known
}

// Columns implements [storage.SQLSink].
func (s *workbookSink) Columns(columns []storage.SQLColumn) error {
	var types []string
	for _, c := range columns {
		types = append(types, c.Declared)
	}

	s.workbook = tablefile.NewWorkbook(s.to, types)
	return s.workbook.Header(namesOf(columns))
}

// Row implements [storage.SQLSink].
func (s *workbookSink) Row(row []storage.SQLValue) error { return s.workbook.Write(row) }
