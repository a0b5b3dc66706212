package pgwire

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"

	"trivet/internal/pgsql/pgsetting"
	"trivet/pgsql/bind"
	"trivet/pgsql/types"
	"trivet/storage"
)

// copyReader reads and converts the rows of COPY FROM. It shares no state with the session, so it can
// run while earlier rows are inserted.
type copyReader struct {
	*copyCommand
	columns []bind.Column
	next    func() ([]storage.SQLValue, error)
	parsers []fieldParser // nil for the binary format
	line    int64
}

// chunk holds the rows for one statement, or an error.
type chunk struct {
	values []storage.SQLValue
	rows   int
	bytes  int
	line   int64 // of the last row
	err    error
}

func (c *copyCommand) newReader(s *session, columns []bind.Column, data io.Reader) *copyReader {
	r := &copyReader{copyCommand: c, columns: columns}
	if c.binary {
		r.next = binaryRows(bufio.NewReaderSize(data, 64<<10), columns)
		return r
	}

	r.next = c.newLineReader(data, columns).next
	for _, column := range columns {
		r.parsers = append(r.parsers, s.fieldParser(column.Type))
	}
	return r
}

// fieldParser converts a field to its column's type.
type fieldParser func(string) (storage.SQLValue, error)

// fieldParser returns the parser for a type under the current settings. In an untyped column, \x begins
// a BLOB.
func (s *session) fieldParser(t types.Type) fieldParser {
	if !t.Known() {
		t = types.Declared("BLOB")
	} else if t.Rigor == types.Strict { // other columns are copied out as stored, in UTC
		t = t.In(s.zone())
	}

	if !s.followsDateStyle(t) {
		return t.Accept
	}

	settings := maps.Clone(s.settings)
	return func(text string) (storage.SQLValue, error) { return t.Accept(pgsetting.MonthFirst(text, settings)) }
}

// row returns the next row, or an error that matches [io.EOF] after the last.
func (r *copyReader) row() ([]storage.SQLValue, error) {
	r.line++
	row, err := r.next()
	switch {
	case err != nil:
		return nil, fmt.Errorf("row %d: %w", r.line, err)
	case r.header && r.line == 1 && !r.binary:
		if err := r.checkHeader(row, r.columns); err != nil {
			return nil, err
		}
		return r.row()
	case len(row) != len(r.columns):
		return nil, &storage.SQLError{State: "22P04",
			Message: fmt.Sprintf("row %d has %d columns, not %d", r.line, len(row), len(r.columns))}
	}

	for i, parse := range r.parsers {
		if row[i] == nil {
			continue
		}
		if row[i], err = parse(types.String(row[i])); err != nil {
			return nil, fmt.Errorf("row %d: %w", r.line, err)
		}
	}
	return row, nil
}

// chunk reads up to most rows, and reports whether more may follow.
func (r *copyReader) chunk(most int) (c chunk, more bool) {
	c.values = make([]storage.SQLValue, 0, most*len(r.columns))
	for ; c.rows < most && c.bytes < batchBytes; c.rows++ {
		row, err := r.row()
		if errors.Is(err, io.EOF) {
			return c, false
		}
		if err != nil {
			return chunk{err: err}, false
		}

		c.values = append(c.values, row...)
		c.line = r.line
		for _, v := range row {
			c.bytes += types.Type{}.FormatSize(v)
		}
	}
	return c, true
}

// chunks yields all rows, up to most at a time.
func (r *copyReader) chunks(most int) iter.Seq[chunk] {
	return func(yield func(chunk) bool) {
		for {
			if c, more := r.chunk(most); !yield(c) || !more {
				return
			}
		}
	}
}

// aheadChunks limits the chunks that are read ahead. With one, the reader and the inserter would take
// turns, because waking a goroutine on another core takes about as long as a chunk.
const aheadChunks = 16
