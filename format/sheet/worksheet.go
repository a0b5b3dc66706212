package sheet

import (
	"fmt"
	"io"
	"slices"

	"trivet/internal/base/xlsx"
)

// worksheet reads the rows of a sheet as records of the same width.
type worksheet struct {
	rows   *xlsx.Rows
	ahead  []sheetRow // read to find the header
	width  int
	header int  // its line
	hidden bool // the last row

	shown []bool // by field: it is read as the sheet shows it
	notes notes
}

type sheetRow struct {
	cells  []xlsx.Cell
	line   int
	hidden bool
}

// newWorkbookReader returns a reader of a sheet, from its header on.
func newWorkbookReader(book *xlsx.Workbook, d Dialect) (*Reader, error) {
	chosen, err := book.Choose(d.Sheet)
	if err != nil {
		return nil, err
	}
	rows, err := book.Rows(chosen)
	if err != nil {
		return nil, err
	}

	s := &worksheet{rows: rows}
	if err := s.lookAhead(d.HeaderLine); err != nil {
		return nil, err
	}
	if d.HeaderLine == 0 {
		s.skipTitle(d.AsShown)
	}
	joined := 0
	if d.HeaderLine == 0 && d.AsShown && !d.NoHeader {
		joined = s.joinHeader()
	}
	s.header = s.ahead[0].line
	s.shown = slices.Repeat([]bool{d.AsShown}, s.width)

	last := s.header + joined
	r := &Reader{Dialect: Dialect{Sheet: chosen.Name, HeaderLine: s.header, AsShown: d.AsShown}, sheet: s}
	r.isTyped = book.Application == xlsx.Trivet
	r.next = func() (record, error) {
		row, err := s.next()
		r.EmptyRows += max(row.line-last-1, 0)
		last = max(last, row.line)
		return s.recordOf(row), err
	}
	return r, nil
}

// lookAhead reads the first rows from a line on.
func (s *worksheet) lookAhead(from int) error {
	for size := 0; len(s.ahead) < sampleSize && size < lookAheadBytes && s.width <= MaxColumns; {
		row, err := s.read()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}

		if stored := s.recordOf(row); row.line >= from && (s.ahead != nil || filled(stored.fields) > 0) {
			s.ahead = append(s.ahead, row)
			s.width = max(s.width, len(row.cells))
			size += stored.size()
		}
	}

	if s.ahead == nil {
		return fmt.Errorf("there is no header in line %d", max(from, 1))
	}
	if s.width > MaxColumns {
		return fmt.Errorf("the sheet has more than %d columns", MaxColumns)
	}
	return nil
}

// skipTitle drops the rows above the header. A table may begin in any column.
func (s *worksheet) skipTitle(asShown bool) {
	margin := s.width
	for _, row := range s.ahead {
		if first := slices.IndexFunc(row.cells, func(c xlsx.Cell) bool { return c.Stored.Text != "" }); first >= 0 {
			margin = min(margin, first)
		}
	}

	var table []record
	for _, row := range s.ahead {
		table = append(table, record{fields: s.recordOf(row).fields[margin:], line: row.line})
	}

	if !asShown {
		s.ahead = s.ahead[titleLength(table, false):]
		return
	}

	seen := seenTitleLength(table)
	for seen > 0 && filled(table[seen-1].fields) > 1 && continuesHeader(s.ahead[seen-1], s.ahead[seen], s.ahead[seen+1:]) {
		seen--
	}
	s.ahead = s.ahead[seen:]
}

// seenTitleLength is like titleLength, but also finds a header with few cells below several lone ones.
func seenTitleLength(table []record) int {
	length := titleLength(table, true)
	lone := slices.IndexFunc(table, func(r record) bool { return filled(r.fields) > 1 })
	isWide := slices.ContainsFunc(table, func(r record) bool { return filled(r.fields) > 3 })

	if length == 0 && lone > 0 && isWide && !slices.ContainsFunc(table[lone].fields, isValue) {
		return lone
	}
	return length
}

func (s *worksheet) next() (row sheetRow, err error) {
	if len(s.ahead) > 0 {
		row = s.ahead[0]
		s.ahead = s.ahead[1:]
	} else {
		row, err = s.read()
	}

	s.hidden = row.hidden
	if row.line > s.header {
		s.compare(row)
	}
	return row, err
}

func (s *worksheet) read() (sheetRow, error) {
	cells, line, err := s.rows.Next()
	return sheetRow{cells, line, s.rows.Hidden()}, err
}

// inHeader reports whether a cell is merged with the header or the title.
func (s *worksheet) inHeader(c xlsx.Cell) bool { return c.Merged != nil && c.Merged.Top <= s.header }

var cellKinds = map[xlsx.Kind]kind{xlsx.Text: textKind, xlsx.Number: numberKind, xlsx.Time: timeKind,
	xlsx.Duration: durationKind, xlsx.Boolean: booleanKind}

func (s *worksheet) recordOf(row sheetRow) record {
	width := max(s.width, len(row.cells))
	r := record{fields: make([]string, width), kinds: make([]kind, width), units: make([]string, width), line: row.line}

	for i, c := range row.cells {
		v := c.Stored
		if i < len(s.shown) && s.shown[i] && (row.line == s.header || !s.inHeader(c)) {
			v = c.Shown
			r.units[i] = c.Unit
		}
		r.fields[i] = v.Text
		r.kinds[i] = cellKinds[v.Kind]
	}
	return r
}
