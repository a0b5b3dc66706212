package pgwire

import (
	"context"
	"math"
	"net"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgwire/catalog"
	"trivet/storage"
	"trivet/storage/database"
)

// triggerVerbs are the keywords that may follow a semicolon inside CREATE TRIGGER.
var triggerVerbs = syntax.NewKeywords("SELECT VALUES WITH INSERT REPLACE UPDATE DELETE END")

// simpleQuery answers a Query message by running its statements in order.
func (s *session) simpleQuery(ctx context.Context, sql string) error {
	first := s.partialTrigger == ""
	stray := !first && syntax.Verb(sql) != "" && !triggerVerbs.Has(syntax.Verb(sql))
	sql, s.partialTrigger = s.partialTrigger+sql, ""
	stmt, rest := s.nextStatement(sql)

	switch open := stmt.Open && !s.databaseIsPostgreSQL(); {
	case open && stray:
		return &storage.SQLError{State: "42601", Hint: "end its body with END;",
			Message: "an earlier CREATE TRIGGER is not complete, so nothing since then has run"}
	case open && len(sql) < maxPending: // psql cuts a trigger at its semicolons
		if first && s.settings["application_name"] != "psql" {
			s.notice("01000", "CREATE TRIGGER is not complete: nothing runs until its END; arrives")
		}
		s.partialTrigger = sql + "\n"
		fallthrough
	case stmt.Verb == "":
		s.send(&pgproto3.EmptyQueryResponse{})
		return nil
	case s.databaseIsPostgreSQL() || !s.hasStatement(rest) || s.sql.Status() != 'I' || !oneTransaction(sql):
		return s.runScript(ctx, sql, stmt)
	}

	if err := s.executorFor(ctx).do("BEGIN"); err != nil {
		return err
	}

	err := s.runScript(ctx, sql, stmt)
	return s.executorFor(ctx).end(err)
}

// oneTransaction reports whether a batch can run as one transaction, that is, whether it has no
// transaction control, VACUUM or COPY.
func oneTransaction(sql string) bool {
	for s, rest := syntax.Next(pgsql.Mixed, sql); s.Verb != ""; s, rest = syntax.Next(pgsql.Mixed, rest) {
		if transactionVerbs.Has(s.Verb) || s.Verb == "VACUUM" || s.Verb == "COPY" {
			return false
		}
	}
	return true
}

// runScript runs the statements of a Query, given the first.
func (s *session) runScript(ctx context.Context, sql string, stmt *statement) error {
	for at := 0; ; {
		rest := sql[at+len(stmt.Source):]
		more := s.hasStatement(rest)
		s.cleanUpTransaction()
		if more && s.mayBegin(stmt) {
			if err := s.beginImplicit(ctx); err != nil {
				return err
			}
		}
		if more {
			s.executorFor(ctx).lookAtScript(stmt, rest)
		}
		tag, err := s.run(ctx, stmt, nil, &stream{session: s})
		if err != nil {
			return mapOffset(err, func(offset int) int {
				return offset + utf8.RuneCountInString(sql[:at])
			})
		}
		s.complete(tag)
		if !more {
			return nil
		}

		at += len(stmt.Source)
		stmt = s.nextInScript(rest)
	}
}

// run runs a statement and returns its command tag.
func (s *session) run(ctx context.Context, stmt *statement, args []storage.SQLValue, out *stream) (
	tag string, err error) {
	ctx, cancel := s.withStatementTimeout(ctx)
	defer cancel()

	s.recordQuery(stmt.Source)
	if stmt, err = s.expand(stmt); err != nil {
		return "", err
	}

	if begins := stmt.Verb == "BEGIN" || stmt.Verb == "START"; begins && s.databaseIsPostgreSQL() && !s.block.implicit &&
		s.sql.Status() == 'T' {
		s.notice("25001", "there is already a transaction in progress")
		_, err := s.controlBlock(stmt)
		return "BEGIN", err
	} else if s.block.implicit && transactionVerbs.Has(stmt.Verb) {
		if done, err := s.controlBlock(stmt); done {
			return "BEGIN", err
		}
	}

	if stmt.isCommand() {
		return s.runCommand(ctx, stmt, out)
	}
	return s.executorFor(ctx).run(stmt, args, out)
}

func (s *session) complete(tag string) { s.send(&pgproto3.CommandComplete{CommandTag: []byte(tag)}) }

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

func formatOf(formats []int16, i int) int16 {
	switch {
	case len(formats) == 1:
		return formats[0]
	case i < len(formats):
		return formats[i]
	}
	return formatText
}
