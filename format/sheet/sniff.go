package sheet

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
)

// sampleSize is the number of records used to detect the separator and header.
const sampleSize = 50

// candidate describes how a file parses with one separator.
type candidate struct {
	separator rune
	spaced    bool // a space follows each separator
	line      int  // line number of the header
	width     int  // number of header fields
	fitting   int  // records as wide as the header, if it has several columns
}

var separatorLine = lazyregexp.New(`^"?sep=(.)"?\r?\n`) // for Excel

// sniff picks the separator with which most records are as wide as their header.
func sniff(head []byte, d Dialect) (best candidate, err error) {
	given, skip := strings.Replace(d.Separator, "tab", "\t", 1), max(d.HeaderLine-1, 0)
	if len([]rune(given)) > 1 {
		return best, fmt.Errorf("invalid separator %q: give one character, or tab", d.Separator)
	}
	if match := separatorLine.FindSubmatch(head); match != nil {
		given, skip = cmp.Or(given, string(match[1])), max(skip, 1)
	}
	if _, head = cutLines(head, skip); len(head) == 0 {
		return best, fmt.Errorf("there is no header in line %d", skip+1)
	}
	for i, separator := range cmp.Or(given, ",;\t|") {
		c := try(head, separator, d)
		if i == 0 || c.width > 1 && cmp.Or(c.fitting-best.fitting, c.width-best.width) > 0 {
			best = c
		}
	}
	if best.width == 1 && given == "" && onlyNumbers(head) {
		best.separator = ';' // the commas are decimal ones
	}
	best.line += skip
	return best, nil
}

func cutLines(text []byte, n int) (first, rest []byte) {
	for rest = text; n > 0 && len(rest) > 0; n-- {
		_, rest, _ = bytes.Cut(rest, []byte("\n"))
	}
	return text[:len(text)-len(rest)], rest
}

// onlyNumbers reports whether every line after the first holds a single number.
func onlyNumbers(head []byte) bool {
	records := sample(head, '\t')
	return len(records) > 1 &&
		!slices.ContainsFunc(records[1:], func(r record) bool { return !isNumber(r.fields[0]) })
}

type record struct {
	fields []string
	kinds  []kind   // may be shorter than fields
	units  []string // of a workbook's numbers; nil for CSV
	line   int
}

func (r record) kind(field int) kind {
	if field >= len(r.kinds) {
		return unknownKind
	}
	return r.kinds[field]
}

func (r record) size() (bytes int) {
	for _, cell := range r.fields {
		bytes += len(cell)
	}
	return bytes
}

// clone returns a record that outlasts the next one.
func (r record) clone() record {
	r.fields = slices.Clone(r.fields)
	return r
}

// sample returns the first records that are not empty.
func sample(head []byte, separator rune) (records []record) {
	r := csv.NewReader(bytes.NewReader(head))
	r.Comma, r.LazyQuotes, r.FieldsPerRecord = separator, true, -1
	for len(records) < sampleSize {
		fields, err := r.Read()
		if err != nil {
			break
		}
		line, _ := r.FieldPos(0)
		if filled(fields) > 0 {
			records = append(records, record{fields: fields, line: line})
		}
	}
	return records
}

func try(head []byte, separator rune, d Dialect) candidate {
	records := sample(head, separator)
	if len(records) == 0 {
		return candidate{separator: separator, line: 1}
	}
	if d.HeaderLine == 0 {
		records = records[titleLength(records, d.AsShown):]
	}
	names := records[0].fields
	c := candidate{separator: separator, line: records[0].line, width: len(names)}
	c.spaced = c.width > 1 && separator != '\t' &&
		!slices.ContainsFunc(names[1:], func(s string) bool { return !strings.HasPrefix(s, " ") })
	for _, r := range records {
		if c.width > 1 && len(r.fields) >= c.width && filled(r.fields[c.width:]) == 0 {
			c.fitting++
		}
	}
	return c
}

var year = lazyregexp.New(`^(19|20)\d\d$`)

// titleLength returns the number of records above the header: single-cell lines, or narrow lines
// that an empty line separates from the table.
func titleLength(records []record, yearsAreNames bool) int {
	widths, usual, most := map[int]int{}, 0, 0
	for _, r := range records {
		// Counting cells lets a short table outweigh a long title of pairs.
		if widths[len(r.fields)] += len(r.fields); len(r.fields) > 1 && widths[len(r.fields)] >= widths[usual] {
			usual = len(r.fields)
		}
		most = max(most, filled(r.fields))
	}
	at := slices.IndexFunc(records, func(r record) bool {
		return len(r.fields) == usual && 2*filled(r.fields) > most
	})
	if at <= 0 || at == len(records)-1 || isNumber(records[at].fields[0]) {
		return 0
	}
	last, header := records[at-1], records[at]
	apart := header.line > last.line+1+strings.Count(strings.Join(last.fields, ""), "\n")
	lone := filled(last.fields[1:]) == 0 || strings.HasPrefix(last.fields[0], "#")
	isData := func(cell string) bool { return isNumber(cell) && !(yearsAreNames && year.MatchString(cell)) }
	if apart || lone && !slices.ContainsFunc(header.fields, isData) {
		return at
	}
	return 0
}
