// Package tablefile writes the rows of a table or a result as an Excel workbook.
package tablefile

import (
	"encoding/json"
	"fmt"
	"io"
	"math"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/xuri/excelize/v2"

	"trivet/internal/base/csvfile"
	"trivet/internal/base/lazyregexp"
	"trivet/storage/database"
)

// MediaType is the MIME type of a workbook.
const MediaType = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"

const (
	// maxUnpacked limits the XML of a workbook, which is built in memory, in bytes.
	maxUnpacked = 64 << 20
	// cellBytes estimates the XML around each value.
	cellBytes = 40
	// exactDigits is how many digits of a number a spreadsheet keeps.
	exactDigits = 15
	columnWidth = 20 // characters, enough for a time
	sheetName   = "Sheet1"
)

// Writer writes a table. A [Workbook] and a [csvfile.Writer] implement it.
type Writer interface {
	Header(names []string) error
	Write(row []any) error
	Flush() error
}

// Workbook writes one sheet. Text is stored as text, so it never runs as a formula. What a spreadsheet would
// round is stored as text too, and what it cannot hold is an error.
type Workbook struct {
	to     io.Writer
	types  []string
	file   *excelize.File
	stream *excelize.StreamWriter
	memory database.Reservation

	dateStyle, timeStyle int
	rows, bytes          int
}

// NewWorkbook returns a workbook for columns of some SQL types. It writes nothing before Flush, and must be closed.
func NewWorkbook(to io.Writer, types []string) *Workbook {
	// Without a directory, the library makes no temporary file, which encryption at rest would not cover.
	return &Workbook{to: to, types: types, file: excelize.NewFile(excelize.Options{TmpDir: os.DevNull})}
}

// Close releases the workbook's memory.
func (w *Workbook) Close() { w.memory.Release() }

// Header begins the sheet with the names of the columns, which stay in view.
func (w *Workbook) Header(names []string) (err error) {
	if w.dateStyle, err = w.file.NewStyle(&excelize.Style{CustomNumFmt: new("yyyy-mm-dd")}); err != nil {
		return err
	}
	if w.timeStyle, err = w.file.NewStyle(&excelize.Style{CustomNumFmt: new("yyyy-mm-dd hh:mm:ss")}); err != nil {
		return err
	}

	if w.stream, err = w.file.NewStreamWriter(sheetName); err != nil {
		return err
	}
	if err := w.stream.SetColWidth(1, max(len(names), 1), columnWidth); err != nil {
		return err
	}
	if err := w.stream.SetPanes(&excelize.Panes{Freeze: true, YSplit: 1, TopLeftCell: "A2", ActivePane: "bottomLeft"}); err != nil {
		return err
	}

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
		cells[i] = w.cell(v, strings.ToLower(w.types[i]))
	}
	return w.add(cells)
}

func (w *Workbook) add(cells []any) error {
	w.rows++

	size := cellBytes * len(cells)
	for i, cell := range cells {
		text, _ := cell.(string)
		if problem := problemOf(text); problem != "" {
			return tooMuch("row %d, column %d %s, which a workbook cannot hold", w.rows, i+1, problem)
		}
		size += len(text)
	}

	w.bytes += size
	if w.bytes > maxUnpacked || w.rows > excelize.TotalRows {
		return tooMuch("a workbook is limited to %d rows and %d MiB before packing", excelize.TotalRows, maxUnpacked>>20)
	}
	if err := w.memory.Take(3 * int64(size)); err != nil { // the library's buffer grows by copying
		return err
	}

	return w.stream.SetRow("A"+strconv.Itoa(w.rows), cells)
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

// cell converts a value for the library.
func (w *Workbook) cell(v any, declared string) any {
	switch v := v.(type) {
	case int64:
		return numberCell(strconv.FormatInt(v, 10))
	case json.Number:
		if declared == "double precision" { // a spreadsheet's own type
			f, _ := v.Float64()
			return f
		}
		return numberCell(string(v))
	case []byte:
		return csvfile.Hex(v)
	case string:
		if strings.HasPrefix(declared, "date") || strings.HasPrefix(declared, "timestamp") {
			return w.timeCell(v)
		}
	}
	return v
}

// numberCell returns a number as a float, or as text if it has too many digits.
func numberCell(text string) any {
	f, err := strconv.ParseFloat(text, 64)
	digits := strings.Trim(strings.Replace(text, ".", "", 1), "-0")
	if err != nil || len(digits) > exactDigits || math.Abs(f) >= math.Pow10(exactDigits) {
		return text
	}
	return f
}

// firstDate is the first about which spreadsheets agree.
var firstDate = time.Date(1900, 3, 1, 0, 0, 0, 0, time.UTC)

// timeCell returns a date, or a time in UTC to the second, as a spreadsheet's own. Any other stays text.
func (w *Workbook) timeCell(text string) any {
	layout := time.DateOnly
	style := w.dateStyle
	if len(text) > len(layout) {
		layout = time.DateTime
		style = w.timeStyle
	}

	plain := strings.TrimSuffix(strings.TrimSuffix(text, "+00:00"), "+00")
	t, err := time.Parse(layout, strings.Replace(plain, "T", " ", 1))
	if err != nil || t.Before(firstDate) || t.Nanosecond() != 0 {
		return text
	}
	return excelize.Cell{StyleID: style, Value: t}
}

// Flush writes the file.
func (w *Workbook) Flush() error {
	if err := w.stream.Flush(); err != nil {
		return err
	}
	return w.file.Write(w.to)
}
