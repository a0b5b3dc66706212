package pgwire

import (
	"math"
	"net"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql/bind"
	"trivet/pgwire/catalog"
	"trivet/storage"
	"trivet/storage/database"
)

// stream is a sink that sends rows as they come.
type stream struct {
	session  *session
	columns  []bind.Column // as described to the client
	formats  []int16
	quiet    bool // omit RowDescription; the client uses Describe
	count    int64
	message  pgproto3.DataRow
	scratch  []byte
	maxRows  int64     // rows to send; 0: all
	overflow *heldRows // receives the rows beyond maxRows
	local    sink      // if set, receives the result instead of the connection
}

func (s *stream) begin(columns []bind.Column) error {
	if s.local != nil {
		return s.local.begin(columns)
	}

	if len(s.columns) != len(columns) {
		s.columns = columns
	}
	if !s.quiet {
		s.session.send(description(s.columns, s.formats))
	}
	return nil
}

// row sends a DataRow. A local session passes the row to its sink instead, and rows beyond the count that
// Execute asked for are held.
func (s *stream) row(row []storage.SQLValue) (err error) {
	if s.local != nil {
		return s.local.row(row)
	}
	if s.maxRows > 0 && s.count >= s.maxRows {
		return s.overflow.put(row)
	}

	s.count++
	size := encodedSize(row, s.columns)
	var memory database.Reservation
	defer memory.Release()

	if err := memory.Take(int64(size)); err != nil {
		return err
	}

	if cap(s.scratch) <= size { // never nil: an empty value is not NULL
		s.scratch = make([]byte, 0, size+1)
	}

	values := s.message.Values[:0]
	b := s.scratch[:0]
	for i, v := range row {
		from := len(b)
		if v == nil {
			values = append(values, nil)
			continue
		}

		t, format := s.columns[i].Type, formatOf(s.formats, i)
		if err := s.session.checkWidth(s.columns[i], v, format); err != nil {
			return err
		}

		if format == formatText {
			v, t = s.session.styled(v, t)
		}

		if b, err = encode(b, v, t, format); err != nil {
			return err
		}
		values = append(values, b[from:])
	}

	if size > largeRow {
		s.message.Values = nil
		s.scratch = nil
		return s.session.writeRow(values)
	}

	s.message.Values = values
	s.scratch = b
	s.session.send(&s.message)
	return s.session.flushIfFull(len(b) + 8*len(row))
}

// largeRow is the size above which a row is written directly and its buffer is not reused.
const largeRow = 1 << 20

// encodedSize returns an upper bound of the bytes that a row is sent as.
func encodedSize(row []storage.SQLValue, columns []bind.Column) (size int) {
	for i, v := range row {
		size += columns[i].Type.FormatSize(v)
	}
	return size
}

// writeRow flushes the buffer and writes a DataRow directly to the connection.
func (s *session) writeRow(values [][]byte) error {
	message := net.Buffers{nil}
	size := 6
	for _, v := range values {
		length := uint32(len(v))
		if v == nil {
			length = math.MaxUint32
		}
		message = append(message, wire.AppendUint32(nil, length), v)
		size = size + 4 + len(v)
	}

	message[0] = wire.AppendUint16(wire.AppendUint32([]byte{'D'}, uint32(size)), uint16(len(values)))
	if err := s.flush(); err != nil {
		return err
	}

	_, err := message.WriteTo(s.conn)
	return s.closeOnFailure(err)
}

// description returns the RowDescription for columns, or NoData if columns is nil.
func description(columns []bind.Column, formats []int16) pgproto3.BackendMessage {
	if columns == nil {
		return &pgproto3.NoData{}
	}

	fields := make([]pgproto3.FieldDescription, len(columns))
	for i, c := range columns {
		fields[i] = pgproto3.FieldDescription{Name: []byte(c.Name), DataTypeOID: clientOID(c.Type),
			DataTypeSize: c.Type.Info().Size, TypeModifier: c.Type.Modifier(),
			Format: formatOf(formats, i)}
		if c.Base.Table != "" {
			fields[i].TableOID = uint32(catalog.OID("class", c.Base.Table))
			fields[i].TableAttributeNumber = uint16(c.Base.Number)
		}
	}

	return &pgproto3.RowDescription{Fields: fields}
}

// formatOf returns the format of value i. In Bind, no code means text, and a single one applies to all
// values.
func formatOf(formats []int16, i int) int16 {
	switch {
	case len(formats) == 1:
		return formats[0]
	case i < len(formats):
		return formats[i]
	}
	return formatText
}
