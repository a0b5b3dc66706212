package pgwire

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/storage"
)

// maxCopyLine limits a row of COPY, in bytes.
const maxCopyLine = 32 << 20

var (
	errLineEnd = &storage.SQLError{State: "22P04", Message: "the line ends in another way than the first",
		Hint: `save the file with one kind of line end; within a value, write \r and \n, or quote it in CSV`}
	errEndMarker = &storage.SQLError{State: "22P04", Message: `the end marker \. is not alone on its line`,
		Hint: "double each backslash in the data, or use FORMAT csv"}
	errOpenQuote = &storage.SQLError{State: "22P04", Message: "unterminated CSV quoted field"}
	errLongRow   = &storage.SQLError{State: "54000", Message: "the row is too long"}
)

// lineReader reads the rows of the text format and of CSV.
type lineReader struct {
	*copyCommand
	lines *bufio.Scanner
	end   string // of the first line: LF, CR LF or CR

	scanned  int  // bytes of the present line
	isQuoted bool // at that position

	forced []bool // by column: FORCE_NULL
	row    []storage.SQLValue
}

func (c *copyCommand) newLineReader(in io.Reader, columns []bind.Column) *lineReader {
	r := &lineReader{copyCommand: c, lines: bufio.NewScanner(in)}
	r.lines.Buffer(make([]byte, 64<<10), maxCopyLine)
	r.lines.Split(r.split)

	for _, column := range columns {
		r.forced = append(r.forced, slices.Contains(c.forceNull, strings.ToLower(column.Name)))
	}
	return r
}

// split is a [bufio.SplitFunc] for lines, whose ends may be quoted or escaped.
func (r *lineReader) split(data []byte, atEOF bool) (size int, line []byte, err error) {
	known := len(data)
	if !atEOF { // the meaning of a byte may depend on the next
		known--
	}

	i := r.scanned
	for ; i < known; i++ {
		switch b := data[i]; {
		case b == '\\' && !r.csv, r.isQuoted && i+1 < len(data) && r.escapes(b, data[i+1]):
			i++
		case b == r.quote && r.csv:
			r.isQuoted = !r.isQuoted
		case (b == '\n' || b == '\r') && !r.isQuoted:
			return r.cut(data, i)
		}
	}

	if !atEOF || len(data) == 0 {
		r.scanned = i
		return 0, nil, nil
	}
	if r.isQuoted {
		return 0, nil, errOpenQuote
	}
	return len(data), data, nil
}

// cut is split for a line that ends at i.
func (r *lineReader) cut(data []byte, i int) (size int, line []byte, err error) {
	end := data[i : i+1]
	if r.end != "\r" && bytes.HasPrefix(data[i:], []byte("\r\n")) {
		end = data[i : i+2]
	}
	if r.end == "" {
		r.end = string(end)
	}

	r.scanned = 0
	switch {
	case (string(end) == "\r") != (r.end == "\r"): // unlike in PostgreSQL, LF may stand beside CR LF
		return 0, nil, errLineEnd
	case string(data[:i]) == `\.`:
		return 0, nil, bufio.ErrFinalToken
	}
	return i + len(end), data[:i], nil
}

// escapes reports whether a byte within the quotes of CSV makes the next one plain.
func (r *lineReader) escapes(b, next byte) bool {
	return b == r.escape && (next == r.quote || next == r.escape)
}

// next returns a row, which is valid until the next call, or [io.EOF].
func (r *lineReader) next() ([]storage.SQLValue, error) {
	if !r.lines.Scan() {
		if errors.Is(r.lines.Err(), bufio.ErrTooLong) {
			return nil, errLongRow
		}
		return nil, cmp.Or(r.lines.Err(), io.EOF)
	}

	line, err := r.decode(r.lines.Bytes())
	if err != nil {
		return nil, err
	}

	r.row = r.row[:0]
	if r.csv {
		r.csvFields(line)
		return r.row, nil
	}
	err = r.textFields(line)
	return r.row, err
}

// textFields cuts a line at the delimiters that no backslash escapes.
func (r *lineReader) textFields(line string) error {
	if line == `\.` { // without a line end
		return io.EOF
	}

	start := 0
	for i := 0; i < len(line); i++ {
		switch {
		case line[i] == r.delimiter:
			r.addText(line[start:i])
			start = i + 1
		case line[i] != '\\':
		case i+1 == len(line): // it escapes nothing
			line = line[:i]
		case line[i+1] == '.':
			return errEndMarker
		default:
			i++
		}
	}

	r.addText(line[start:])
	return nil
}

// withoutUnicode removes the escapes that strings have, but COPY lacks.
var withoutUnicode = strings.NewReplacer(`\\`, `\\`, `\u`, "u", `\U`, "U")

func (r *lineReader) addText(field string) {
	switch {
	case field == r.null:
		r.row = append(r.row, nil)
	case strings.Contains(field, `\`):
		r.row = append(r.row, syntax.Unescape(withoutUnicode.Replace(field)))
	default:
		r.row = append(r.row, field)
	}
}

// csvFields cuts a line at the delimiters outside quotes. A quoted field is NULL only by FORCE_NULL.
func (r *lineReader) csvFields(line string) {
	for start := 0; start <= len(line); {
		text, size := r.csvField(line[start:])
		start += size + 1

		column := len(r.row)
		if text == r.null && (size == len(text) || column < len(r.forced) && r.forced[column]) {
			r.row = append(r.row, nil)
		} else {
			r.row = append(r.row, text)
		}
	}
}

// csvField returns the first field of a line, and its size there.
func (r *lineReader) csvField(line string) (text string, size int) {
	var unquoted []byte
	start := 0
	for inside := false; size < len(line) && (inside || line[size] != r.delimiter); size++ {
		escapes := inside && size+1 < len(line) && r.escapes(line[size], line[size+1])
		if !escapes && line[size] != r.quote {
			continue
		}

		unquoted = append(unquoted, line[start:size]...)
		start = size + 1
		if escapes {
			size++
		} else {
			inside = !inside
		}
	}
	return string(unquoted) + line[start:size], size
}
