// Package csvfile writes all the forms of CSV that Trivet offers, and reads the lossless one. Package
// sheet reads the files of other programs.
package csvfile

import (
	"bufio"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"path"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// Form says how values are spelt. NULL is an empty field in every form.
type Form struct {
	start, separator, end string
	loneNull              string // a row that has only one NULL
	text                  func(string) string
	float                 func(float64) string
	decimalMark           string
	bytes                 func([]byte) string
}

var (
	// Plain is the form of query results for programs. It does not tell NULL from an empty text.
	Plain = Form{separator: ",", end: "\n", decimalMark: ".",
		text: plainText, float: func(f float64) string { return fmt.Sprint(f) }, bytes: base64.StdEncoding.EncodeToString}

	// Copy is the form of PostgreSQL's COPY, except that it has no empty lines, which readers skip.
	Copy = Form{separator: ",", end: "\n", decimalMark: ".", loneNull: `""`,
		text: copyText, float: shortFloat, bytes: Hex}

	// Lossless is like Copy, but also quotes text that looks like another type. [Reader] reads it back.
	Lossless = Form{separator: ",", end: "\n", decimalMark: ".",
		text: losslessText, float: losslessFloat, bytes: Hex}
)

// LosslessSuffix ends the names of files in the form [Lossless].
const LosslessSuffix = ".lossless.csv"

// IsLossless reports whether a file's name says that it has the form [Lossless]. A browser may have added
// a number.
func IsLossless(name string) bool { return strings.Contains(path.Base(name), ".lossless") }

// Spreadsheet returns the form that the spreadsheets of a language such as "de" open correctly: with a byte
// order mark, that language's separator and decimal mark, and an apostrophe before text that would run as a
// formula.
func Spreadsheet(lang string) (Form, error) {
	tag, err := language.Parse(lang)
	if err != nil {
		return Form{}, fmt.Errorf("unknown language %q: give one like en or de", lang)
	}

	form := Form{start: "\ufeff", separator: ",", end: "\r\n", decimalMark: ".",
		text: guardedText, float: func(f float64) string { return strconv.FormatFloat(f, 'f', -1, 64) }, bytes: Hex}
	if strings.Contains(message.NewPrinter(tag).Sprint(0.5), ",") {
		form.separator = ";"
		form.decimalMark = ","
	}
	return form, nil
}

// Hex spells bytes as PostgreSQL does.
func Hex(data []byte) string { return `\x` + hex.EncodeToString(data) }

func shortFloat(f float64) string { return strconv.FormatFloat(f, 'g', -1, 64) }

func losslessFloat(f float64) string {
	text := shortFloat(f)
	if strings.Trim(text, "-0123456789") == "" {
		return text + ".0"
	}
	return text
}

func quoteIf(needed bool, text string) string {
	if needed || text == `\.` || strings.ContainsAny(text, "\",\r\n") { // \. ends the data of COPY
		return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	}
	return text
}

func plainText(text string) string {
	return quoteIf(strings.IndexFunc(text, unicode.IsSpace) == 0, text)
}

func copyText(text string) string { return quoteIf(text == "", text) }

func losslessText(text string) string {
	_, isText := ValueOf(text).(string)
	return quoteIf(!isText || strings.HasPrefix(text, "\ufeff"), text)
}

// NeedsQuotes reports whether the form [Lossless] quotes a text.
func NeedsQuotes(text string) bool { return losslessText(text) != text }

// guardedText quotes all text, because a spreadsheet may split at more than the separator.
func guardedText(text string) string {
	if strings.IndexAny(strings.TrimSpace(text), "=+-@＝＋－＠") == 0 {
		text = "'" + text
	}
	return quoteIf(true, text)
}

// Writer writes rows in one form.
type Writer struct {
	out    *bufio.Writer
	form   Form
	fields []string
}

// NewWriter returns a writer, which must be flushed.
func NewWriter(to io.Writer, form Form) *Writer {
	w := &Writer{out: bufio.NewWriter(to), form: form}
	w.out.WriteString(form.start) // it only fills the buffer
	return w
}

// Header writes the names of the columns.
func (w *Writer) Header(names []string) error {
	row := make([]any, len(names))
	for i, name := range names {
		row[i] = name
	}
	return w.Write(row)
}

// Write writes a row of nil, bool, int64, float64, json.Number, string and []byte.
func (w *Writer) Write(row []any) error {
	w.fields = w.fields[:0]
	for _, v := range row {
		w.fields = append(w.fields, w.form.field(v))
	}

	if len(row) == 1 && row[0] == nil {
		w.fields[0] = w.form.loneNull
	}
	_, err := w.out.WriteString(strings.Join(w.fields, w.form.separator) + w.form.end)
	return err
}

func (f *Form) field(v any) string {
	switch v := v.(type) {
	case nil:
		return ""
	case string:
		return f.text(v)
	case []byte:
		return f.bytes(v)
	case float64:
		return strings.Replace(f.float(v), ".", f.decimalMark, 1)
	case json.Number:
		return strings.Replace(string(v), ".", f.decimalMark, 1)
	case int64, bool:
		return fmt.Sprint(v)
	}
	return f.text(fmt.Sprint(v))
}

// Flush writes what is buffered.
func (w *Writer) Flush() error { return w.out.Flush() }
