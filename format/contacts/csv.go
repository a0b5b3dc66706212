package contacts

import (
	"bytes"
	"encoding/csv"
	"errors"
	"io"
	"slices"
	"strings"

	"trivet/format/sheet"
)

// maxCell is the size limit of a cell in bytes. A longer cell has probably absorbed others.
const maxCell = 32 << 10

// table turns the rows of a CSV file into cards.
type table struct {
	*sheet.Reader
	columns []column
	order   dateOrder
	noted   map[string]bool // columns already reported as unknown and copied into the card's note
}

func openTable(file io.Reader) (*table, error) {
	r, err := sheet.NewReader(file, sheet.Dialect{AsShown: true})
	if err != nil {
		return nil, errors.Join(ErrFormat, err)
	}
	r.MaxRecord = 1 << 20
	header, _, err := r.Next()
	t := &table{Reader: r, columns: columnsOf(header), noted: map[string]bool{}}
	if !slices.ContainsFunc(t.columns, func(c column) bool {
		return c.role == email || c.role == phone
	}) {
		return nil, errors.Join(ErrFormat, err)
	}
	return t, nil
}

// learnDates infers the order of day and month from a row's dates.
func (t *table) learnDates(row []string) {
	for i, c := range t.columns[:min(len(row), len(t.columns))] {
		if c.role == birthday || c.role == anniversary {
			t.order.learn(strings.TrimSpace(row[i]))
		}
	}
}

// orderOf infers the order of day and month from the beginning of a file.
func orderOf(head []byte) dateOrder {
	t, err := openTable(bytes.NewReader(head))
	if err != nil {
		return dateOrder{}
	}
	for row, _, err := t.Next(); err == nil; row, _, err = t.Next() {
		t.learnDates(row)
	}
	return t.order
}

// lookAhead is the number of bytes scanned for the date order before the first card is built.
const lookAhead = 4 << 20

func readCSV(file io.Reader, emit func(Card) error) error {
	head, err := io.ReadAll(io.LimitReader(file, lookAhead))
	if err != nil {
		return err
	}
	t, err := openTable(io.MultiReader(bytes.NewReader(head), file))
	if err != nil {
		return err
	}
	for t.order = orderOf(head); ; {
		cells, line, err := t.Next()
		switch wrong, isWrong := errors.AsType[*csv.ParseError](err); {
		case errors.Is(err, io.EOF):
			return nil
		case isWrong: // an unclosed quote consumes several lines; report each
			err = nil
			for line := wrong.StartLine; line <= wrong.Line && err == nil; line++ {
				err = emit(Card{Line: line, Problem: Damaged})
			}
		case err != nil:
			return errors.Join(ErrFormat, err)
		default:
			t.learnDates(cells)
			err = emit(t.cardOf(cells, line))
		}
		if err != nil {
			return err
		}
	}
}
