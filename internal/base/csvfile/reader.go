package csvfile

import (
	"bufio"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"
)

// Limits of a record.
const (
	maxRecord = 64 << 20 // bytes
	maxFields = 1 << 16
)

// Field is a field of a record in the form [Lossless].
type Field struct {
	Text   string
	Quoted bool // it is text, whatever it looks like
}

// ValueOf returns what a field without quotes stands for: nil, bool, int64, float64, []byte or string.
func ValueOf(field string) any {
	switch field {
	case "":
		return nil
	case "true", "false":
		return field == "true"
	}

	if digits, is := strings.CutPrefix(field, `\x`); is {
		if data, err := hex.DecodeString(digits); err == nil {
			return data
		}
	}
	if !strings.ContainsAny(field[:1], "+-.0123456789") {
		return field
	}

	if n, err := strconv.ParseInt(field, 10, 64); err == nil {
		return n
	}
	if f, err := strconv.ParseFloat(field, 64); err == nil && !math.IsNaN(f) {
		return f
	}
	return field
}

// Reader reads the form [Lossless]. Unlike encoding/csv, it keeps empty lines and the line ends within
// quotes, and reports which fields are quoted.
type Reader struct {
	in    *bufio.Reader
	lines int // that have ended
	size  int // of the current record
}

// NewReader returns a reader of a file.
func NewReader(file io.Reader) *Reader {
	return &Reader{in: bufio.NewReader(file)}
}

// Next returns a record with the line on which it begins, or io.EOF.
func (r *Reader) Next() (record []Field, line int, err error) {
	if _, err := r.in.Peek(1); err != nil {
		return nil, 0, err
	}
	line = r.lines + 1
	r.size = 0

	for more := true; more; {
		var f Field
		if f, more, err = r.field(); err != nil {
			return nil, line, fmt.Errorf("line %d: %w", line, err)
		}

		record = append(record, f)
		if len(record) > maxFields {
			return nil, line, fmt.Errorf("line %d has more than %d fields", line, maxFields)
		}
	}
	return record, line, nil
}

var errQuote = errors.New("a quotation mark is missing or misplaced")

// field reads one field, and reports whether the record has more.
func (r *Reader) field() (f Field, more bool, _ error) {
	var text []byte
	quoted := r.skip(`"`)

	for open := quoted; r.size <= maxRecord; r.size++ {
		c, err := r.in.ReadByte()
		if c == '\r' && !open && r.skip("\n") {
			c = '\n'
		}
		if c == '\n' {
			r.lines++
		}

		switch {
		case err != nil && err != io.EOF:
			return f, false, err
		case !open && (err == io.EOF || c == '\n' || c == ','):
			return Field{string(text), quoted}, c == ',', nil
		case err == io.EOF, !open && (quoted || c == '"'):
			return f, false, errQuote
		case c == '"' && !r.skip(`"`):
			open = false
		default:
			text = append(text, c)
		}
	}
	return f, false, fmt.Errorf("the record is longer than %d MiB", maxRecord>>20)
}

// skip consumes a text if that comes next.
func (r *Reader) skip(text string) bool {
	next, _ := r.in.Peek(len(text)) // the next read meets the error again
	if string(next) != text {
		return false
	}

	r.in.Discard(len(text)) // it is in the buffer
	return true
}
