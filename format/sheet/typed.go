package sheet

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"trivet/internal/base/csvfile"
	"trivet/internal/base/xlsx"
)

// kind is a cell's type according to its file.
type kind uint8

const (
	unknownKind kind = iota // only the spelling can tell
	quotedEmpty             // in CSV: NULL, or an empty text if the file quotes nothing needlessly
	textKind
	numberKind // in SQL's notation
	timeKind   // in ISO 8601
	booleanKind
	bytesKind
)

// maxStreamedWorkbook limits a workbook that is not a file, and so must be held in memory.
const maxStreamedWorkbook = 32 << 20

// newLosslessReader returns a reader of the form [csvfile.Lossless].
func newLosslessReader(file io.Reader) *Reader {
	in := csvfile.NewReader(file)
	r := &Reader{Dialect: Dialect{Charset: "utf-8", Separator: ",", HeaderLine: 1, Lossless: true}}

	r.next = func() (record, error) {
		fields, line, err := in.Next()
		row := record{line: line}
		for _, f := range fields {
			row.fields = append(row.fields, f.Text)
			row.kinds = append(row.kinds, kindOfField(f))
		}
		return row, err
	}
	return r
}

func kindOfField(f csvfile.Field) kind {
	if f.Quoted {
		return textKind
	}

	switch csvfile.ValueOf(f.Text).(type) {
	case nil:
		return unknownKind
	case int64, float64:
		return numberKind
	case bool:
		return booleanKind
	case []byte:
		return bytesKind
	}
	return textKind
}

// openWorkbook opens a file of which stream has read only into its buffer.
func openWorkbook(file, stream io.Reader) (*xlsx.Workbook, error) {
	type randomAccess interface {
		io.ReaderAt
		io.Seeker
	}
	if f, ok := file.(randomAccess); ok {
		if size, err := f.Seek(0, io.SeekEnd); err == nil {
			return xlsx.Open(f, size)
		}
	}

	data, err := io.ReadAll(io.LimitReader(stream, maxStreamedWorkbook+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxStreamedWorkbook {
		return nil, fmt.Errorf("the workbook is larger than %d MiB; save it as CSV", maxStreamedWorkbook>>20)
	}
	return xlsx.Open(bytes.NewReader(data), int64(len(data)))
}

// worksheet reads the rows of a sheet as records of the same width.
type worksheet struct {
	rows  *xlsx.Rows
	ahead []record // read to find the header
	width int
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
		s.skipTitle()
	}

	last := s.ahead[0].line
	r := &Reader{Dialect: Dialect{Sheet: chosen.Name, HeaderLine: last}}
	r.next = func() (record, error) {
		row, err := s.next()
		r.EmptyRows += max(row.line-last-1, 0)
		last = row.line
		return row, err
	}
	return r, nil
}

// lookAhead reads the first records from a line on.
func (s *worksheet) lookAhead(from int) error {
	for size := 0; len(s.ahead) < sampleSize && size < lookAheadBytes; {
		row, err := s.read()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}

		if row.line >= from && (s.ahead != nil || filled(row.fields) > 0) {
			s.ahead = append(s.ahead, row)
			s.width = max(s.width, len(row.fields))
			size += row.size()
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

// skipTitle drops the records above the header. A table may begin in any column.
func (s *worksheet) skipTitle() {
	margin := s.width
	for _, row := range s.ahead {
		if first := slices.IndexFunc(row.fields, func(cell string) bool { return cell != "" }); first >= 0 {
			margin = min(margin, first)
		}
	}

	var table []record
	for _, row := range s.ahead {
		table = append(table, record{fields: s.padded(row).fields[margin:], line: row.line})
	}
	s.ahead = s.ahead[titleLength(table):]
}

func (s *worksheet) next() (record, error) {
	if len(s.ahead) > 0 {
		row := s.ahead[0]
		s.ahead = s.ahead[1:]
		return s.padded(row), nil
	}

	row, err := s.read()
	return s.padded(row), err
}

var cellKinds = map[xlsx.Kind]kind{xlsx.Text: textKind, xlsx.Number: numberKind, xlsx.Time: timeKind, xlsx.Boolean: booleanKind}

func (s *worksheet) read() (record, error) {
	cells, line, err := s.rows.Next()
	row := record{fields: make([]string, len(cells)), kinds: make([]kind, len(cells)), line: line}
	for i, c := range cells {
		row.fields[i] = c.Text
		row.kinds[i] = cellKinds[c.Kind]
	}
	return row, err
}

func (s *worksheet) padded(row record) record {
	row.fields = append(row.fields, make([]string, max(s.width-len(row.fields), 0))...)
	return row
}
