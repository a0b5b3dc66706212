package sheet

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"trivet/format/textfile"
	"trivet/storage/message"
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
	Separator  string `json:"separator"`   // one character, or "tab"
	HeaderLine int    `json:"header_line"` // from 1; earlier lines are skipped
}

// Reader reads the records of a file, from its header on.
type Reader struct {
	Dialect
	CharsetLine int   // the first line read as Windows-1252 because it is not UTF-8, or 0
	EmptyRows   int   // empty rows skipped so far
	MaxRecord   int64 // bytes; it may be lowered

	csv   *csv.Reader
	limit io.LimitedReader // bounds the size of one record
	width int              // number of header fields
}

// NewReader detects the dialect from the beginning of a file and returns a reader.
func NewReader(file io.Reader, d Dialect) (*Reader, error) {
	text, err := textfile.NewReader(file, d.Charset)
	if errors.Is(err, textfile.ErrBinary) {
		err = fmt.Errorf("%w: save the spreadsheet as 'CSV UTF-8'", err)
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
	found, err := sniff(head, d)
	if err != nil {
		return nil, err
	}
	// Replace the title with empty lines to keep line numbers correct.
	title, _ := cutLines(head, found.line-1)
	blank := strings.NewReader(strings.Repeat("\n", bytes.Count(title, []byte("\n"))))
	r := &Reader{MaxRecord: maxRecord, limit: io.LimitedReader{R: io.MultiReader(blank, text)}}
	r.Charset, r.HeaderLine = cmp.Or(text.Charset, "utf-8"), found.line
	r.Separator = strings.Replace(string(found.separator), "\t", "tab", 1)
	r.csv = csv.NewReader(&fieldLimiter{r: &r.limit, separator: string(found.separator)[0]})
	r.csv.Comma, r.csv.TrimLeadingSpace = found.separator, found.spaced
	r.csv.FieldsPerRecord, r.csv.ReuseRecord = -1, true
	_, err = text.Discard(len(title))
	return r, err
}

// Next returns the next record in UTF-8 and its line number. The record is valid until the next
// call. Empty rows are skipped, except in a single-column table, which has no other way to write
// NULL.
func (r *Reader) Next() (record []string, line int, err error) {
	for {
		r.limit.N = r.MaxRecord
		if record, err = r.csv.Read(); r.limit.N <= 0 {
			err = fmt.Errorf("a record is longer than %d MiB; is a quotation mark missing?",
				r.MaxRecord>>20)
		}
		if err != nil {
			return nil, 0, err
		}
		if filled(record) > 0 || r.width == 1 {
			break
		}
		r.EmptyRows++
	}
	line, _ = r.csv.FieldPos(0)
	r.width = cmp.Or(r.width, len(record))
	for i, field := range record {
		if !utf8.ValidString(field) {
			record[i] = message.DecodeRaw("", field)
			r.Charset, r.CharsetLine = "windows-1252", cmp.Or(r.CharsetLine, line)
		}
	}
	return record, line, nil
}

// fieldLimiter fails on a record with too many fields, each of which costs csv.Reader 40 bytes.
type fieldLimiter struct {
	r         io.Reader
	separator byte
	quoted    bool
	fields    int
}

func (l *fieldLimiter) Read(p []byte) (int, error) {
	n, err := l.r.Read(p)
	for i, c := range p[:n] {
		switch {
		case c == '"':
			l.quoted = !l.quoted
		case l.quoted:
		case c == '\n':
			l.fields = 0
		case c == l.separator:
			if l.fields++; l.fields >= maxFields {
				return i, fmt.Errorf("a record has more than %d fields", maxFields)
			}
		}
	}
	return n, err
}

func filled(record []string) (n int) {
	for _, field := range record {
		if strings.TrimSpace(field) != "" {
			n++
		}
	}
	return n
}

// rows calls f for each record below the header, and invalid for each line of a record that is
// malformed or does not fit the header.
func (r *Reader) rows(
	f func(row []string, line int) error, invalid func(line int, problem error) error,
) error {
	for {
		row, line, err := r.Next()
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
		case len(row) < r.width || filled(row[r.width:]) > 0:
			err = invalid(line, fmt.Errorf(
				"wrong number of fields: line %d has %d, the header in line %d has %d",
				line, len(row), r.HeaderLine, r.width))
		default:
			err = f(row[:r.width], line)
		}
		if err != nil {
			return err
		}
	}
}
