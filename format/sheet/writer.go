package sheet

import (
	"io"

	"trivet/internal/base/csvfile"
)

// Writer writes CSV that a spreadsheet opens correctly: with a byte order mark, a language's
// separator and decimal mark, and an apostrophe before text that would run as a formula.
type Writer struct{ out *csvfile.Writer }

// NewWriter returns a writer for spreadsheets in a language such as "de" or "en-GB".
func NewWriter(to io.Writer, lang string) (*Writer, error) {
	form, err := csvfile.Spreadsheet(lang)
	if err != nil {
		return nil, err
	}
	return &Writer{csvfile.NewWriter(to, form)}, nil
}

// Header writes the names of the columns.
func (w *Writer) Header(names []string) error { return w.out.Header(names) }

// Write writes a row of nil, int64, float64, string and []byte.
func (w *Writer) Write(row []any) error { return w.out.Write(row) }

// Flush writes what is buffered.
func (w *Writer) Flush() error { return w.out.Flush() }
