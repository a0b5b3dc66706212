package pgwire

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/storage"
	"trivet/storage/database"
)

// MaxCursors is how many cursors a connection may hold.
const MaxCursors = 100

// cursor is the result of DECLARE. Its query runs immediately, so that it sees no later changes.
type cursor struct {
	hold    bool // stays when the transaction ends
	binary  bool
	columns []bind.Column
	rows    *heldRows
}

func (c *cursor) begin(columns []bind.Column) error {
	c.columns = columns
	return nil
}

func (c *cursor) row(row []storage.SQLValue) error { return c.rows.put(row) }

// objectName returns the name of a cursor or a prepared statement.
func (s *session) objectName(t syntax.Token) string {
	if s.lexicalDialect() == pgsql.PostgreSQL {
		return t.Folded()
	}
	return t.Value()
}

// splitDeclare returns the tokens of a DECLARE before FOR, and its query.
func (s *session) splitDeclare(stmt *statement) (head []syntax.Token, query *statement, err error) {
	tokens := stmt.Tokens()
	at := slices.IndexFunc(tokens, func(t syntax.Token) bool { return t.Is("FOR") })
	if at < 3 {
		return nil, nil, &storage.SQLError{State: "42601", Message: "write DECLARE name CURSOR FOR query"}
	}
	return tokens[:at], cmp.Or(stmt.query, s.newStatement(stmt.Text[tokens[at].End():])), nil
}

// prepareCursor gives a DECLARE the parameters of its query, if that has any.
func (s *session) prepareCursor(ctx context.Context, name string, stmt *statement) error {
	if !slices.ContainsFunc(stmt.Tokens(), func(t syntax.Token) bool { return t.Kind == syntax.Parameter }) {
		return nil
	}

	_, query, err := s.splitDeclare(stmt)
	if err != nil {
		return err
	}

	query.declaredParams = stmt.declaredParams
	err = s.executorFor(ctx).prepareAs(name, query)
	stmt.query, stmt.params = query, query.params
	return err
}

// declare runs DECLARE name [BINARY] [INSENSITIVE] [[NO] SCROLL] CURSOR [WITH[OUT] HOLD] FOR query.
func (s *session) declare(ctx context.Context, stmt *statement, args []storage.SQLValue) error {
	tokens, query, err := s.splitDeclare(stmt)
	if err != nil {
		return err
	}

	c := &cursor{}
	name := s.objectName(tokens[1])
	for i, t := range tokens[2:] {
		switch strings.ToUpper(t.Text) {
		case "BINARY":
			c.binary = true
		case "SCROLL":
			if !tokens[i+1].Is("NO") {
				return &storage.SQLError{State: "0A000", Message: "cursors go forward only", Hint: "leave out SCROLL"}
			}
		case "HOLD":
			c.hold = tokens[i+1].Is("WITH")
		}
	}

	if !c.hold && s.sql.Status() == database.TxIdle {
		return &storage.SQLError{State: "25P01", Message: "DECLARE CURSOR can only be used in transaction blocks", Hint: "begin one, or write WITH HOLD"}
	}
	if s.cursors[name] != nil {
		return &storage.SQLError{State: "42P03", Message: fmt.Sprintf("cursor %q already exists", name)}
	}
	if len(s.cursors) >= MaxCursors {
		return tooMany("cursors")
	}

	c.rows = s.newHeldRows()
	if err := s.executorFor(ctx).runDumped(query, args, c); err != nil {
		c.rows.Close()
		return err
	}

	s.cursors[name] = c
	return nil
}

// fetch runs FETCH or MOVE [NEXT | FORWARD | count | ALL | FORWARD count | FORWARD ALL] [FROM | IN]
// name.
func (s *session) fetch(ctx context.Context, stmt *statement, out *stream) (int64, error) {
	tokens := stmt.Tokens()
	verb := strings.ToUpper(tokens[0].Text)
	if len(tokens) < 2 {
		return 0, &storage.SQLError{State: "42601", Message: "write " + verb + " count FROM name"}
	}

	name := s.objectName(tokens[len(tokens)-1])
	count := int64(1)
	for _, t := range tokens[1 : len(tokens)-1] {
		switch up := strings.ToUpper(t.Text); up {
		case "NEXT", "FORWARD", "FROM", "IN":
		case "ALL":
			count = math.MaxInt64
		default:
			number, err := strconv.ParseInt(up, 10, 64)
			if err != nil {
				return 0, &storage.SQLError{State: "0A000",
					Message: "cursors go forward only; " + up + " is not supported"}
			}
			count = number
		}
	}

	c := s.cursors[name]
	if c == nil {
		return 0, &storage.SQLError{State: "34000",
			Message: fmt.Sprintf("cursor %q does not exist", name)}
	}
	return c.send(ctx, out, count, verb == "MOVE")
}

// send sends up to count further rows, or discards them if skip is set, as for MOVE. It returns their
// number.
func (c *cursor) send(ctx context.Context, out *stream, count int64, skip bool) (done int64, err error) {
	if c.binary {
		out.formats = []int16{formatBinary}
	}
	if !skip {
		if err := out.begin(c.columns); err != nil {
			return 0, err
		}
	}

	row := make([]storage.SQLValue, len(c.columns))
	for ; done < count; done++ {
		if err := c.rows.take(row); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return done, err
		}

		if skip {
			continue
		}
		if err := errors.Join(ctx.Err(), out.row(row)); err != nil {
			return done, err
		}
	}
	return done, nil
}

// closeCursor runs CLOSE name or CLOSE ALL.
func (s *session) closeCursor(stmt *statement) error {
	tokens := stmt.Tokens()
	if len(tokens) != 2 {
		return &storage.SQLError{State: "42601", Message: "write CLOSE name"}
	}
	if tokens[1].Is("ALL") {
		s.dropCursors(true)
		return nil
	}

	name := s.objectName(tokens[1])
	c := s.cursors[name]
	if c == nil {
		return &storage.SQLError{State: "34000", Message: fmt.Sprintf("cursor %q does not exist", name)}
	}

	c.rows.Close()
	delete(s.cursors, name)
	return nil
}

// dropCursors closes the cursors without HOLD, or all cursors.
func (s *session) dropCursors(all bool) {
	for name, c := range s.cursors {
		if all || !c.hold {
			c.rows.Close()
			delete(s.cursors, name)
		}
	}
}
