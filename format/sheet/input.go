package sheet

import (
	"bytes"
	"encoding/csv"
	"fmt"
	"io"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// csvInput makes up for three shortcomings of the csv.Reader that reads from it:
//   - It fails on a record with too many fields, each of which costs 40 bytes.
//   - It keeps the text of the records, which tells the quoted fields.
//   - It masks a quote within an unquoted field, as in 27". LazyQuotes would also let an unclosed
//     quotation swallow the following rows.
type csvInput struct {
	r         io.Reader
	separator []byte
	spaced    bool // spaces may precede an opening quote

	place  place
	fields int

	text       []byte // from offset on
	offset     int64
	lastMasked int64 // the offset after that quote
}

// place says where in a field the input is.
type place uint8

const (
	atStart place = iota
	afterSpaces
	inText
	inQuotes
	afterQuote
	afterError // csv.Reader drops the rest of the line
)

func (in *csvInput) Read(p []byte) (int, error) {
	n, err := in.r.Read(p)
	for i := 0; i < n; i++ {
		if c := p[i]; c == '\n' && in.place != inQuotes {
			plain := plainLines(p[i:n])
			in.text = append(in.text, p[i:i+plain]...)
			i += plain
		}

		in.text = append(in.text, p[i])
		if p[i] == '"' && in.place == inText {
			p[i] = '_'
			in.lastMasked = in.offset + int64(len(in.text))
		}

		in.advance(p[i])
		if in.fields >= maxFields {
			return i, fmt.Errorf("a record has more than %d fields", maxFields)
		}
	}
	return n, err
}

// plainLines returns how far a text, which begins with a line end, has only short lines without quotes.
func plainLines(text []byte) int {
	text, _, _ = bytes.Cut(text[:min(len(text), maxFields)], []byte(`"`))
	return bytes.LastIndexByte(text, '\n')
}

// advance moves past c, the last byte of the text.
func (in *csvInput) advance(c byte) {
	switch {
	case in.place == inQuotes:
		if c == '"' {
			in.place = afterQuote
		}
	case c == '\n':
		in.place, in.fields = atStart, 0
	case in.place == afterError:
	case c == in.separator[len(in.separator)-1] && bytes.HasSuffix(in.text, in.separator):
		in.place = atStart
		in.fields++
	case c == '"' && (in.place != afterSpaces || in.spaced):
		in.place = inQuotes
	case c == '"', in.place == afterQuote && c != in.separator[0]:
		in.place = afterError
	case (c == ' ' || c == '\t') && in.place != inText:
		in.place = afterSpaces
	default:
		in.place = inText
	}
}

// take returns the text that is left before an offset, and whether a quote in it may have been masked.
func (in *csvInput) take(offset int64) (text []byte, masked bool) {
	text = in.text[:offset-in.offset]
	masked = in.lastMasked > in.offset && bytes.IndexByte(text, '"') >= 0

	in.text = in.text[len(text):]
	in.offset = offset
	return text, masked
}

var (
	// textualQuotes matches a field whose quotes are inch marks or pairs. Others suggest a split quotation.
	textualQuotes = lazyregexp.New(`^([^"]|\pN"|"[^"]*")*$`)
	// prefixedQuote matches a formula, as in ="007", and the start of a file that was appended to another.
	prefixedQuote = lazyregexp.New(`^\s*[=\x{feff}]"`)
)

// unmask returns a record's fields with the quotes that [csvInput] has masked. It fails unless they are plain text.
func (r *Reader) unmask(masked []string, text []byte) ([]string, error) {
	lazy := csv.NewReader(bytes.NewReader(text))
	lazy.Comma, lazy.TrimLeadingSpace, lazy.LazyQuotes = r.csv.Comma, r.csv.TrimLeadingSpace, true
	fields, err := lazy.Read()

	for i, field := range fields[:min(len(fields), len(masked))] {
		if field != masked[i] && (prefixedQuote.MatchString(field) || !textualQuotes.MatchString(field)) {
			start, _ := r.csv.FieldPos(0)
			line, column := r.csv.FieldPos(i)
			return nil, &csv.ParseError{StartLine: start, Line: line, Column: column + strings.IndexByte(field, '"'), Err: csv.ErrBareQuote}
		}
	}
	return fields, err
}
