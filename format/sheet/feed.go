package sheet

import (
	"errors"

	"trivet/internal/base/ahead"
	"trivet/internal/base/concurrent"
)

// Limits of the rows that the guesses get at once.
const (
	fedCells = 8 << 10
	fedBytes = 256 << 10
	feeders  = 4 // goroutines
)

type fedRows struct {
	rows  []record
	bytes int
}

var errFedEnough = errors.New("the guesses take no more rows")

// feed runs read, and adds the rows that it passes on to the guesses. Reading and the columns run side by side.
func feed(guesses []*guess, read func(pass func(record) error) error) (err error) {
	batches := func(yield func(fedRows) bool) {
		var b fedRows
		err = read(func(row record) error {
			b.rows, b.bytes = append(b.rows, row), b.bytes+row.size()
			if len(b.rows)*len(guesses) < fedCells && b.bytes < fedBytes {
				return nil
			}

			full := b
			if b = (fedRows{rows: make([]record, 0, len(b.rows))}); !yield(full) {
				return errFedEnough
			}
			return nil
		})
		if err == nil {
			yield(b)
		}
	}

	var columns []int
	for i := range min(feeders, len(guesses)) {
		columns = append(columns, i)
	}
	for b := range ahead.Read(batches, feeders, feeders*fedBytes, func(b fedRows) int { return b.bytes }) {
		concurrent.Each(columns, func(first int) {
			for i := first; i < len(guesses); i += feeders {
				for _, row := range b.rows {
					guesses[i].add(row.fields[i], row.kind(i), row.line)
				}
			}
		})
	}
	return err
}
