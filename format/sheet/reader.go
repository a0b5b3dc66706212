package sheet

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"trivet/format/textfile"
	"trivet/internal/base/csvfile"
	"trivet/internal/base/xlsx"
)

// Limits of a file.
const (
	maxRecord  = 64 << 20 // bytes
	maxFields  = 1 << 16  // most fields in a record, including empty ones
	MaxColumns = 2000     // SQLite's column limit
)

// Dialect describes a CSV file's format. Unset fields are detected.
type Dialect struct {
	Charset    string `json:"charset"`
	Separator  string `json:"separator"`       // one character, or "tab"
	HeaderLine int    `json:"header_line"`     // from 1; earlier lines are skipped
	Sheet      string `json:"sheet,omitempty"` // of a workbook
	// Lossless says that Trivet has exported the file as lossless CSV. Nothing is then detected or skipped.
	Lossless bool `json:"lossless,omitempty"`
	// AsShown reads a file as a person would: cells have the meaning of their format, merged cells apply to
	// each of their rows, and years may name columns. [Inspect] does so anyway, but asks about 19% unless it is set.
	AsShown bool `json:"as_shown,omitempty"`
	// NoHeader says that HeaderLine is the first row of data.
	NoHeader bool `json:"no_header,omitempty"`
	// JSON says that the file is JSON or JSON Lines, and can seek. Its keys are the header, and a record's line is
	// its number.
	JSON bool `json:"json,omitempty"`
	// List is the key of the list whose objects are the records of a JSON file. All else in the file is left out.
	// In [Options] it may be [WholeObject].
	List string `json:"list,omitempty"`

	isTyped bool // Trivet has exported the file, as a workbook or as a result of JSON with its types
}

// isExact reports whether the file gives the type of each value, and has only data.
func (d Dialect) isExact() bool { return d.Lossless || d.isTyped }

// Reader reads the records of a file, from its header on.
type Reader struct {
	Dialect
	EmptyRows int   // empty rows skipped so far
	MaxRecord int64 // bytes; it may be lowered

	next  func() (record, error)
	width int        // number of header fields
	sheet *worksheet // nil for CSV

	pads      bool // missing last fields are empty
	shortRows int  // that lack such fields

	// These are for CSV of other programs.
	csv        *csv.Reader
	input      *csvInput
	fenced     bool             // it is in a code block
	overquoted bool             // a field has quotes that it does not need
	limit      io.LimitedReader // bounds the size of one record
}

// NewReader detects the dialect from the beginning of a file and returns a reader. The file may
// also be an Excel workbook.
func NewReader(file io.Reader, d Dialect) (*Reader, error) {
	if d.JSON {
		return newJSONReader(file, d, nil)
	}

	stream := bufio.NewReader(file)
	signature, _ := stream.Peek(len(xlsx.Signature)) // the next read meets the error again

	switch {
	case string(signature) == xlsx.Signature:
		book, err := openWorkbook(file, stream)
		if err != nil {
			return nil, err
		}
		return newWorkbookReader(book, d)
	case d.Sheet != "":
		return nil, errors.New("the file is no workbook, so it has no sheets")
	case d.Lossless && (cmp.Or(d.Separator, ",") != "," || cmp.Or(strings.ToLower(d.Charset), "utf-8") != "utf-8" || d.HeaderLine > 1 || d.NoHeader):
		return nil, errors.New("lossless CSV has commas, UTF-8 and no title; if another program saved it, take .lossless out of its name")
	case d.Lossless:
		return newLosslessReader(textfile.Unmarked(stream)), nil
	}
	if seeker, ok := file.(io.Seeker); ok { // a charset needs a first pass, for which a stream would be copied
		if _, err := seeker.Seek(-int64(stream.Buffered()), io.SeekCurrent); err == nil {
			return newCSVReader(file, d)
		}
	}
	return newCSVReader(stream, d)
}

func newCSVReader(file io.Reader, d Dialect) (*Reader, error) {
	text, err := textfile.NewReader(file, d.Charset)
	if errors.Is(err, textfile.ErrBinary) {
		err = fmt.Errorf("%w: save the spreadsheet as 'CSV UTF-8', or as .xlsx without a password", err)
	}
	if err != nil {
		return nil, err
	}
	head, err := text.Head()
	if err != nil {
		return nil, err
	}
	if len(head) == 0 {
		return nil, errors.New("the file is empty")
	}
	opening := openingFence(head)
	found, err := sniff(blankLines(head, opening), d)
	if err != nil {
		return nil, err
	}
	// Replace the title with empty lines to keep line numbers correct.
	title, _ := cutLines(head, found.line-1)
	blank := strings.NewReader(strings.Repeat("\n", bytes.Count(title, []byte("\n"))))
	r := &Reader{MaxRecord: maxRecord, limit: io.LimitedReader{R: io.MultiReader(blank, text)}}
	r.Charset, r.HeaderLine = cmp.Or(text.Charset, "utf-8"), found.line
	r.Separator = strings.Replace(string(found.separator), "\t", "tab", 1)
	r.AsShown = d.AsShown
	r.next = r.nextCSV
	r.fenced = opening > 0
	r.input = &csvInput{r: &r.limit, separator: []byte(string(found.separator)), spaced: found.spaced}
	r.csv = csv.NewReader(r.input)
	r.csv.Comma, r.csv.TrimLeadingSpace = found.separator, found.spaced
	r.csv.FieldsPerRecord, r.csv.ReuseRecord = -1, true
	_, err = text.Discard(len(title))
	return r, err
}

// Next returns the next record in UTF-8 and its line number. The record is valid until the next
// call. Empty rows are skipped, except in a single-column table, which has no other way to write
// NULL.
func (r *Reader) Next() (record []string, line int, err error) {
	row, err := r.nextRecord()
	for i, unit := range row.units {
		row.fields[i] = withUnit(row.fields[i], unit)
	}
	return row.fields, row.line, err
}

func (r *Reader) nextRecord() (record, error) {
	row, err := r.next()
	if err != nil {
		return record{}, err
	}

	r.width = cmp.Or(r.width, len(row.fields))
	return row, nil
}

// unread makes a record the next one.
func (r *Reader) unread(row record) {
	next := r.next
	r.next = func() (record, error) {
		r.next = next
		return row, nil
	}
}

func (r *Reader) nextCSV() (record, error) {
	row, err := r.readCSV()
	for err == nil && !slices.ContainsFunc(row.fields, isFilled) && r.width != 1 {
		r.EmptyRows++
		row, err = r.readCSV()
	}
	if err != nil {
		return row, err
	}

	if r.fenced && len(row.fields) == 1 && fence.MatchString(row.fields[0]) {
		if _, err := r.readCSV(); err != io.EOF {
			return row, fmt.Errorf("text follows the code block that ends in line %d; remove it", row.line)
		}
		return row, io.EOF
	}
	return row, nil
}

func (r *Reader) readCSV() (row record, err error) {
	r.limit.N = r.MaxRecord
	row.fields, err = r.csv.Read()
	text, masked := r.input.take(r.csv.InputOffset())
	if masked && err == nil {
		row.fields, err = r.unmask(row.fields, text)
	}
	if r.limit.N <= 0 {
		err = fmt.Errorf("a record is longer than %d MiB; is a quotation mark missing?", r.MaxRecord>>20)
	}
	if err != nil {
		return row, err
	}

	row.line, _ = r.csv.FieldPos(0)
	if !r.overquoted && bytes.IndexByte(text, '"') >= 0 {
		r.noteQuotes(&row, text)
	}
	return row, nil
}

// noteQuotes finds the quoted fields of a record in its text.
func (r *Reader) noteQuotes(row *record, text []byte) {
	quoted, _, err := csvfile.NewReader(bytes.NewReader(bytes.TrimLeft(text, "\r\n"))).Next()
	if err != nil || r.Separator != "," || len(quoted) != len(row.fields) {
		r.overquoted = true
		return
	}

	row.kinds = make([]kind, len(quoted))
	for i, f := range quoted {
		if f.Quoted && f.Text == "" {
			row.kinds[i] = quotedEmpty
		}
		r.overquoted = r.overquoted || f.Quoted && !csvfile.NeedsQuotes(f.Text)
	}
}

func isFilled(field string) bool { return strings.TrimSpace(field) != "" }

func filled(record []string) (n int) {
	for _, field := range record {
		if isFilled(field) {
			n++
		}
	}
	return n
}

// rows calls f for each record below the header, and invalid for each line of a record that is
// malformed or does not fit the header.
func (r *Reader) rows(
	f func(record) error, invalid func(line int, problem error) error,
) error {
	for {
		row, err := r.nextRecord()
		if err == nil && len(row.fields) < r.width {
			r.shortRows++
			if r.pads {
				row.fields = append(row.fields, make([]string, r.width-len(row.fields))...)
			}
		}

		switch wrong, isWrong := errors.AsType[*csv.ParseError](err); {
		case errors.Is(err, io.EOF):
			return nil
		case isWrong: // an unclosed quote consumes several lines
			err = invalid(wrong.StartLine, wrong)
			for line := wrong.StartLine + 1; line <= wrong.Line && err == nil; line++ {
				err = invalid(line, fmt.Errorf("line %d continues a quotation from line %d", line,
					wrong.StartLine))
			}
		case err != nil:
		case len(row.fields) < r.width || filled(row.fields[r.width:]) > 0:
			err = invalid(row.line, fmt.Errorf(
				"wrong number of fields: line %d has %d, the header in line %d has %d",
				row.line, len(row.fields), r.HeaderLine, r.width))
		default:
			row.fields = row.fields[:r.width]
			err = f(row)
		}
		if err != nil {
			return err
		}
	}
}
