package pgwire

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/base/ahead"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// copy runs COPY FROM STDIN or COPY TO STDOUT, and returns the number of rows.
func (s *session) copy(ctx context.Context, stmt *statement) (rows int64, err error) {
	c, err := parseCopy(stmt.Statement)
	if err == nil {
		err = c.omitGenerated(s.executorFor(ctx))
	}
	if err != nil {
		return 0, err
	}
	if c.in {
		return s.copyIn(ctx, c)
	}
	return s.copyOut(ctx, c)
}

// copySink sends rows as CopyData.
type copySink struct {
	session *session
	c       *copyCommand
	count   int64
	buffer  bytes.Buffer
	columns []bind.Column
	scratch []byte
}

// begin starts the output of COPY, with the names of the columns if the command asks for them.
func (s *copySink) begin(columns []bind.Column) error {
	s.columns = columns
	s.session.send(&pgproto3.CopyOutResponse{OverallFormat: s.c.format(), ColumnFormatCodes: s.c.formats(len(columns))})
	if !s.c.header || s.c.binary {
		return nil
	}

	row := make([]storage.SQLValue, len(columns))
	for i, c := range columns {
		row[i] = c.Name
	}
	return s.write(row)
}

// copyBuffers is the number of copies of an outgoing row in memory: as text, escaped, and in the
// connection's buffer.
const copyBuffers = 4

func (s *copySink) row(row []storage.SQLValue) error {
	s.count++
	size := encodedSize(row, s.columns)
	var memory database.Reservation
	defer memory.Release()

	if err := memory.Take(copyBuffers * int64(size)); err != nil {
		return err
	}

	if size > largeRow {
		defer func() { s.buffer, s.scratch = bytes.Buffer{}, nil }()
	}

	if s.c.binary {
		return s.writeBinary(row)
	}
	return s.write(row)
}

func (s *copySink) write(row []storage.SQLValue) error {
	s.buffer.Reset()
	for i, v := range row {
		if i > 0 {
			s.buffer.WriteByte(s.c.delimiter)
		}
		s.field(v, i)
	}

	s.buffer.WriteByte('\n')
	line, err := s.c.encode(s.buffer.Bytes())
	if err != nil {
		return err
	}

	s.session.send(&pgproto3.CopyData{Data: line})
	return s.session.flushIfFull(s.buffer.Len())
}

// field appends a value to the row's buffer, quoted for CSV or escaped for the text format.
func (s *copySink) field(v storage.SQLValue, column int) {
	if v == nil {
		s.buffer.WriteString(s.c.null)
		return
	}

	t := s.columns[column].Type
	if t.Rigor != types.Strict || s.count == 0 { // SQLite's values and the header are sent unchanged
		t = types.Type{}
	}

	v, t = s.session.styled(v, t)
	text := t.Format(v)
	if s.c.csv {
		s.buffer.WriteString(s.c.quoted(text, s.columns[column].Name))
		return
	}

	for i := range len(text) {
		switch c := text[i]; c {
		case '\\':
			s.buffer.WriteString(`\\`)
		case '\n':
			s.buffer.WriteString(`\n`)
		case '\r':
			s.buffer.WriteString(`\r`)
		case '\t':
			s.buffer.WriteString(`\t`)
		case s.c.delimiter:
			s.buffer.WriteByte('\\')
			s.buffer.WriteByte(c)
		default:
			s.buffer.WriteByte(c)
		}
	}
}

// selection returns the query that selects the rows to copy.
func (c *copyCommand) selection() string {
	list := cmp.Or(strings.Join(c.columns, ", "), "*")
	return cmp.Or(c.query, "SELECT "+list+" FROM "+c.table)
}

func (s *session) copyOut(ctx context.Context, c *copyCommand) (int64, error) {
	out := &copySink{session: s, c: c}
	if err := s.executorFor(ctx).runDumped(s.newStatement(c.selection()), nil, out); err != nil {
		return 0, err
	}

	if c.binary {
		s.send(&pgproto3.CopyData{Data: append(out.headerBefore(out.count+1), binaryTrailer...)})
	}

	s.send(&pgproto3.CopyDone{})
	return out.count, nil
}

// copyData reads the client's CopyData messages as a stream.
type copyData struct {
	session *session
	left    []byte
	end     error // io.EOF after CopyDone
}

// errCopyFail is returned when the client sends CopyFail.
var errCopyFail = &storage.SQLError{State: "57014", Message: "COPY from stdin failed: the client gave up"}

func (d *copyData) Read(into []byte) (int, error) {
	for len(d.left) == 0 {
		if d.end != nil {
			return 0, d.end
		}

		message, err := d.session.backend.Receive()
		if err != nil {
			return 0, err
		}

		switch m := message.(type) {
		case *pgproto3.CopyData:
			d.left = m.Data
		case *pgproto3.CopyDone:
			d.end = io.EOF
		case *pgproto3.CopyFail:
			d.end = errCopyFail
		case *pgproto3.Flush, *pgproto3.Sync:
		default:
			return 0, errors.New("unexpected message during COPY")
		}
	}

	size := copy(into, d.left)
	d.left = d.left[size:]
	return size, nil
}

// copyIn inserts rows, in one transaction.
func (s *session) copyIn(ctx context.Context, c *copyCommand) (count int64, err error) {
	e := s.executorFor(ctx)
	rows, err := c.newBatch(e)
	if err == nil {
		err = c.checkForced(rows.columns)
	}
	if err == nil && s.sql.Status() == database.TxIdle {
		err = e.do("BEGIN")
		defer func() { err = e.end(err) }()
	}

	if err != nil {
		return 0, err
	}

	s.send(&pgproto3.CopyInResponse{OverallFormat: c.format(),
		ColumnFormatCodes: c.formats(len(rows.columns))})
	if err := s.flush(); err != nil {
		return 0, err
	}

	e.imported = true
	data := &copyData{session: s}
	count, err = c.insertAll(rows, data)
	_, left := io.Copy(io.Discard, data) // the client keeps sending until it reads the error
	return count, cmp.Or(err, left)
}

// insertAll inserts the rows in data, and returns their number.
func (c *copyCommand) insertAll(rows *batch, data io.Reader) (count int64, err error) {
	chunks := c.newReader(rows.e.session, rows.columns, data).chunks(rows.maxRows)
	if rows.maxRows > 1 {
		chunks = ahead.Read(chunks, aheadChunks, batchBytes, func(c chunk) int { return c.bytes })
	}

	for chunk := range chunks {
		if chunk.err != nil {
			return count, chunk.err
		}
		inserted, err := rows.insert(chunk)
		if err != nil {
			return count, err
		}
		count += inserted
	}
	return count, nil
}

// checkForced refuses a column of FORCE_NULL that is not copied.
func (c *copyCommand) checkForced(columns []bind.Column) error {
	for _, name := range c.forceNull {
		if !slices.ContainsFunc(columns, func(column bind.Column) bool { return strings.EqualFold(column.Name, name) }) {
			return pgsql.Errorf("42P10", "FORCE_NULL column %q not referenced by COPY", name)
		}
	}
	return nil
}

// checkHeader compares the first row with the columns, for HEADER MATCH.
func (c *copyCommand) checkHeader(row []storage.SQLValue, columns []bind.Column) error {
	named := func(v storage.SQLValue, column bind.Column) bool {
		return strings.EqualFold(types.String(v), column.Name)
	}

	if !c.match || slices.EqualFunc(row, columns, named) {
		return nil
	}

	return &storage.SQLError{State: "22P04", Hint: "list the columns after the table name, in the header's order",
		Message: fmt.Sprintf("the header %.60q does not match the columns", row)}
}
