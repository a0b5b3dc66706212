package querymail

import (
	"bytes"
	"errors"
	"fmt"
	"html/template"
	"net/mail"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
	"unicode"

	"trivet/format/sheet"
	"trivet/internal/feature/querymail/state"
	"trivet/internal/mail/compose"
	"trivet/storage"
)

// Limits of a result. The table in the message is shortened; the CSV file is complete, or not sent.
const (
	maxFile    = 8 << 20 // bytes
	tableRows  = 100
	tableCells = 2000
	cellLength = 200 // characters
)

// result is a sink that builds the table and the file.
type result struct {
	language Language
	to       []string // the recipients who read that language
	names    []string
	table    [][]cell
	count    int
	warning  string
	file     bytes.Buffer
	csv      *sheet.Writer
}

// results is a sink that builds a result in several languages.
type results []*result

// Columns implements [storage.SQLSink].
func (all results) Columns(columns []storage.SQLColumn) error {
	for _, r := range all {
		if err := r.Columns(columns); err != nil {
			return err
		}
	}
	return nil
}

// Row implements [storage.SQLSink].
func (all results) Row(values []storage.SQLValue) error {
	for _, r := range all {
		if err := r.Row(values); err != nil {
			return err
		}
	}
	return nil
}

type cell struct {
	Text   string
	Number bool
}

func newResult(language Language) (r *result, err error) {
	r = &result{language: language}
	r.csv, err = sheet.NewWriter(&r.file, language.Tag)
	return r, err
}

// Columns implements [storage.SQLSink].
func (r *result) Columns(columns []storage.SQLColumn) error {
	for _, c := range columns {
		r.names = append(r.names, c.Name)
	}
	return r.csv.Header(r.names)
}

// Row implements [storage.SQLSink].
func (r *result) Row(values []storage.SQLValue) error {
	if r.count++; r.count <= tableRows && r.count*len(values) <= tableCells {
		row := make([]cell, len(values))
		for i, v := range values {
			row[i] = cellOf(v)
		}
		r.table = append(r.table, row)
	}
	if err := r.csv.Write(values); err != nil || r.file.Len() <= maxFile {
		return err
	}
	return &storage.SQLError{State: "54000",
		Message: fmt.Sprintf("the result exceeds %d MiB; select fewer rows or columns", maxFile>>20)}
}

func cellOf(value storage.SQLValue) cell {
	switch v := value.(type) {
	case nil:
		return cell{}
	case bool:
		return cell{Text: strconv.FormatBool(v)}
	case float64:
		return cell{strconv.FormatFloat(v, 'f', -1, 64), true}
	case []byte:
		return cellOf(fmt.Sprintf(`\x%.*x`, cellLength, v))
	case string:
		text := fmt.Sprintf("%.*s", cellLength, v)
		if len(text) < len(v) {
			text += "…"
		}
		return cell{Text: strings.Join(strings.FieldsFunc(strings.ToValidUTF8(text, "\ufffd"), unicode.IsControl), " ")}
	}
	return cell{fmt.Sprint(value), true}
}

var page = template.Must(template.New("").Parse(`<!doctype html><html lang="{{.Language}}">
<body style="font-family:sans-serif"><p dir="auto">{{.Summary}}</p>
<table border="1" cellpadding="6" style="border-collapse:collapse;border-color:#bbb">
<tr>{{range .Names}}<th scope="col">{{.}}</th>{{end}}</tr>
{{range .Table}}<tr>{{range .}}<td{{if .Number}} align="right"{{end}}>{{.Text}}</td>{{end}}</tr>
{{end}}</table></body></html>`))

// message returns the mail for a complete result.
func (r *result) message(in state.Schedule, now time.Time) ([]byte, error) {
	summary := r.language.T("schedule.summary", in.Database, r.count)
	if len(r.table) < r.count {
		summary += " " + r.language.T("schedule.shortened", len(r.table))
	}
	if r.warning != "" {
		summary += " " + r.language.T("schedule.warning", r.warning)
	}
	var html strings.Builder
	if err := errors.Join(r.csv.Flush(), page.Execute(&html,
		map[string]any{"Language": r.language.Tag, "Summary": summary, "Names": r.names, "Table": r.table})); err != nil {
		return nil, err
	}
	now = in.InZone(now.UnixMilli())
	day := now.Format(time.DateOnly)
	words := strings.FieldsFunc(in.Name, func(r rune) bool { return !unicode.In(r, unicode.L, unicode.M, unicode.N) })
	return (&compose.Message{
		From: mail.Address{Address: in.Address}, To: compose.Addresses(in.To...), Subject: in.Name + ", " + day,
		Date: now, ID: compose.NewID(in.Address), AutoSubmitted: "auto-generated",
		Body: compose.Mixed(
			compose.Alternative(compose.Text(summary+"\n\n"+r.text()), compose.HTML(html.String())),
			compose.Attachment(strings.Join(append(words, day), "-")+".csv", "text/csv; charset=utf-8",
				compose.Data(r.file.Bytes()))),
	}).Bytes()
}

// text returns the table in aligned columns.
func (r *result) text() string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, name := range r.names {
		fmt.Fprint(w, cellOf(name).Text, "\t")
	}
	for _, row := range r.table {
		fmt.Fprintln(w)
		for _, c := range row {
			fmt.Fprint(w, c.Text, "\t")
		}
	}
	fmt.Fprintln(w)
	w.Flush()
	return out.String()
}
