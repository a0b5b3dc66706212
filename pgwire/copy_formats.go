package pgwire

import (
	"bufio"
	"encoding/binary"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql/bind"
	"trivet/storage"
)

// The binary format of COPY: a header, rows with the sizes of their fields, a trailer
// (https://www.postgresql.org/docs/current/sql-copy.html, "Binary Format").
var (
	binaryHeader  = []byte("PGCOPY\n\xff\r\n\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	binaryTrailer = []byte{0xff, 0xff}
)

// format returns the format code for CopyInResponse and CopyOutResponse.
func (c *copyCommand) format() byte {
	if c.binary {
		return formatBinary
	}
	return formatText
}

func (c *copyCommand) formats(columns int) []uint16 {
	return slices.Repeat([]uint16{uint16(c.format())}, columns)
}

func (s *copySink) writeBinary(row []storage.SQLValue) (err error) {
	b := wire.AppendUint16(s.headerBefore(s.count), uint16(len(row)))
	for i, v := range row {
		if b, err = appendField(b, v, s.columns[i].Type); err != nil {
			return err
		}
	}

	s.scratch = b
	s.session.send(&pgproto3.CopyData{Data: b})
	return s.session.flushIfFull(len(b))
}

// headerBefore returns a buffer for the message with this number. The first has the header of the binary format:
// some clients expect it together with a row, as PostgreSQL sends it.
func (s *copySink) headerBefore(number int64) []byte {
	if number == 1 {
		return append(s.scratch[:0], binaryHeader...)
	}
	return s.scratch[:0]
}

var errBinaryCopy = &storage.SQLError{State: "22P04", Message: "this is not the binary format of COPY"}

// binaryRows returns a function that reads one row of the binary format, using the columns' types.
func binaryRows(r *bufio.Reader, columns []bind.Column) func() ([]storage.SQLValue, error) {
	began := false
	return func() ([]storage.SQLValue, error) {
		if !began {
			began = true
			head := make([]byte, len(binaryHeader))
			if _, err := io.ReadFull(r, head); err != nil || string(head[:11]) != string(binaryHeader[:11]) {
				return nil, errors.Join(errBinaryCopy, err)
			}
			if _, err := io.CopyN(io.Discard, r, int64(binary.BigEndian.Uint32(head[15:]))); err != nil {
				return nil, errBinaryCopy
			}
		}

		var count int16
		if err := binary.Read(r, binary.BigEndian, &count); err != nil {
			return nil, err // io.EOF: the trailer may be missing
		} else if count < 0 {
			return nil, endOfBinary(r, count)
		}

		row := make([]storage.SQLValue, count)
		for i := range row {
			var size int32
			if err := binary.Read(r, binary.BigEndian, &size); err != nil || size > maxCopyLine || i >= len(columns) {
				return nil, errBinaryCopy
			}
			if size < 0 {
				continue
			}

			data := make([]byte, size)
			if _, err := io.ReadFull(r, data); err != nil {
				return nil, errBinaryCopy
			}

			v, err := decodeBinary(data, columns[i].Type)
			if err != nil {
				return nil, err
			}
			row[i] = v
		}
		return row, nil
	}
}

// endOfBinary returns io.EOF if a count of fields is the trailer, and nothing follows it.
func endOfBinary(r *bufio.Reader, count int16) error {
	if _, err := r.Peek(1); err != nil && count == -1 {
		return err
	}
	return &storage.SQLError{State: "22P04", Message: "received copy data after the end marker"}
}

// quoted formats a CSV field. A text that would be read as NULL is quoted.
func (c *copyCommand) quoted(text, column string) string {
	quote, escape := string(c.quote), string(c.escape)
	if text != c.null && text != `\.` && !strings.ContainsAny(text, quote+"\r\n"+string(c.delimiter)) && !slices.Contains(c.forceQuote, "*") && !slices.Contains(c.forceQuote, strings.ToLower(column)) {
		return text
	}

	if escape != quote {
		text = strings.ReplaceAll(text, escape, escape+escape)
	}
	return quote + strings.ReplaceAll(text, quote, escape+quote) + quote
}
