package sheet

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"strings"

	"golang.org/x/text/language"
	"golang.org/x/text/message"
)

// Writer writes CSV that a spreadsheet opens correctly: with a byte order mark, a language's
// separator and decimal mark, and an apostrophe before text that would run as a formula.
type Writer struct {
	w               *bufio.Writer
	separator, mark string
}

// NewWriter returns a writer for spreadsheets in a language such as "de" or "en-GB".
func NewWriter(to io.Writer, lang string) (*Writer, error) {
	tag, err := language.Parse(lang)
	if err != nil {
		return nil, fmt.Errorf("unknown language %q: give one like en or de", lang)
	}
	w := &Writer{bufio.NewWriter(to), ",", "."}
	if strings.Contains(message.NewPrinter(tag).Sprint(0.5), ",") {
		w.separator, w.mark = ";", ","
	}
	_, err = w.w.WriteString("\ufeff")
	return w, err
}

// Header writes the names of the columns.
func (w *Writer) Header(names []string) error {
	row := make([]any, len(names))
	for i, name := range names {
		row[i] = name
	}
	return w.Write(row)
}

// Write writes a row of nil, int64, float64, string and []byte.
func (w *Writer) Write(row []any) error {
	cells := make([]string, len(row))
	for i, v := range row {
		switch v := v.(type) {
		case int64:
			cells[i] = strconv.FormatInt(v, 10)
		case float64:
			cells[i] = strings.Replace(strconv.FormatFloat(v, 'f', -1, 64), ".", w.mark, 1)
		case json.Number:
			cells[i] = strings.Replace(string(v), ".", w.mark, 1)
		case bool:
			cells[i] = strconv.FormatBool(v)
		case []byte:
			cells[i] = `\x` + hex.EncodeToString(v)
		case string:
			cells[i] = quote(v)
		}
	}
	_, err := w.w.WriteString(strings.Join(cells, w.separator) + "\r\n")
	return err
}

// quote quotes all text: a spreadsheet may split at more than the separator.
func quote(text string) string {
	if strings.IndexAny(strings.TrimSpace(text), "=+-@＝＋－＠") == 0 {
		text = "'" + text
	}
	return `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
}

// Flush writes what is buffered.
func (w *Writer) Flush() error { return w.w.Flush() }
