// Package tablefile writes the rows of a table or a result as an Excel workbook.
package tablefile

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/xuri/excelize/v2"

	"trivet/internal/base/csvfile"
	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/xlsx"
	"trivet/storage/database"
)

// MediaType is the MIME type of a workbook.
const MediaType = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"

const (
	// maxUnpacked limits the XML of a workbook, which is built in memory, in bytes.
	maxUnpacked = 64 << 20
	// cellBytes estimates the XML around each value.
	cellBytes   = 40
	columnWidth = 20 // characters, enough for a time
	sheetName   = "Sheet1"
)

// Writer writes a table. A [Workbook] and a [csvfile.Writer] implement it.
type Writer interface {
	Header(names []string) error
	Write(row []any) error
	Flush() error
}

// Workbook writes one sheet for calculating: numbers and times are the spreadsheet's own, even if it rounds
// them. Text never runs as a formula, and what a sheet cannot hold is an error.
type Workbook struct {
	to      io.Writer
	columns []column
	rows    [][]any // they wait until the kind of each column is known; the first is the header
	bytes   int
	memory  database.Reservation
}

// NewWorkbook returns a workbook for columns of some SQL types. It writes nothing before Flush, and must be closed.
func NewWorkbook(to io.Writer, types []string) *Workbook {
	w := &Workbook{to: to}
	for _, declared := range types {
		w.columns = append(w.columns, newColumn(strings.ToLower(declared)))
	}
	return w
}

// Close releases the workbook's memory.
func (w *Workbook) Close() { w.memory.Release() }

// Header begins the sheet with the names of the columns, which stay in view.
func (w *Workbook) Header(names []string) error {
	cells := make([]any, len(names))
	for i, name := range names {
		cells[i] = name
	}
	return w.add(cells)
}

// Write adds a row of the values that [csvfile.Writer.Write] takes.
func (w *Workbook) Write(row []any) error {
	cells := make([]any, len(row))
	for i, v := range row {
		switch value := v.(type) {
		case []byte:
			v = csvfile.Hex(value)
		case string:
			v = strings.Clone(value) // the caller may reuse its memory
		}
		w.columns[i].observe(v)
		cells[i] = v
	}
	return w.add(cells)
}

func (w *Workbook) add(cells []any) error {
	w.rows = append(w.rows, cells)

	size := cellBytes * len(cells)
	for i, cell := range cells {
		text, _ := cell.(string)
		if problem := problemOf(text); problem != "" {
			return tooMuch("row %d, column %d %s, which a workbook cannot hold", len(w.rows), i+1, problem)
		}
		size += len(text)
	}

	w.bytes += size
	if w.bytes > maxUnpacked || len(w.rows) > excelize.TotalRows {
		return tooMuch("a workbook is limited to %d rows and %d MiB before packing", excelize.TotalRows, maxUnpacked>>20)
	}
	return w.memory.Take(4 * int64(size)) // for the rows, and the library's buffer, which grows by copying
}

func tooMuch(format string, args ...any) error {
	return &database.Error{State: database.StateTooLong, Message: fmt.Sprintf(format, args...), Hint: "export it as CSV"}
}

var overlappingEscapes = lazyregexp.New(`_(x[0-9A-Fa-f]{4}_){2}`)

// problemOf says why the library would cut or change a text, or returns "".
func problemOf(text string) string {
	outsideXML := func(r rune) bool { return r < ' ' && r != '\t' && r != '\n' && r != '\r' || r == 0xfffe || r == 0xffff }

	switch {
	case len(text) > 3*excelize.TotalCellChars,
		len(text) > excelize.TotalCellChars && len(utf16.Encode([]rune(text))) > excelize.TotalCellChars:
		return fmt.Sprintf("has more than %d characters", excelize.TotalCellChars)
	case !utf8.ValidString(text), strings.ContainsFunc(text, outsideXML):
		return "has a control character"
	case overlappingEscapes.MatchString(text):
		return "has a text like _x0041_x0042_"
	}
	return ""
}

// Flush writes the file.
func (w *Workbook) Flush() error {
	// Without a directory, the library makes no temporary file, which encryption at rest would not cover.
	file := excelize.NewFile(excelize.Options{TmpDir: os.DevNull})
	if err := file.SetAppProps(&excelize.AppProperties{Application: xlsx.Trivet}); err != nil { // an import then keeps text
		return err
	}

	stream, err := w.begin(file)
	if err != nil {
		return err
	}

	styles := styles{file, map[string]int{}}
	for n, row := range w.rows[1:] {
		for i, v := range row {
			if row[i], err = styles.apply(w.columns[i].cell(v)); err != nil {
				return err
			}
		}
		if err := stream.SetRow("A"+strconv.Itoa(n+2), row); err != nil {
			return err
		}
		clear(row)
	}

	if err := stream.Flush(); err != nil {
		return err
	}
	return file.Write(w.to)
}

// styles defines a style for each number format that is used.
type styles struct {
	file     *excelize.File
	byFormat map[string]int
}

// apply gives a value a number format, which may be empty.
func (s styles) apply(value any, format string) (_ any, err error) {
	if format == "" {
		return value, nil
	}

	if _, known := s.byFormat[format]; !known {
		s.byFormat[format], err = s.file.NewStyle(&excelize.Style{CustomNumFmt: new(format)})
	}
	return excelize.Cell{StyleID: s.byFormat[format], Value: value}, err
}

// begin sets the widths of the columns, and writes the header.
func (w *Workbook) begin(file *excelize.File) (*excelize.StreamWriter, error) {
	stream, err := file.NewStreamWriter(sheetName)
	if err != nil {
		return nil, err
	}

	width := columnWidth // one for all: the library needs cubic time to set each
	if slices.ContainsFunc(w.columns, func(c column) bool { return c.local }) {
		width += len(" UTC+00:00")
	}
	if err := stream.SetColWidth(1, max(len(w.columns), 1), float64(width)); err != nil {
		return nil, err
	}
	if err := stream.SetPanes(&excelize.Panes{Freeze: true, YSplit: 1, TopLeftCell: "A2", ActivePane: "bottomLeft"}); err != nil {
		return nil, err
	}
	return stream, stream.SetRow("A1", w.rows[0])
}
