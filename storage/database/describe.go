package database

import (
	"context"
	"errors"
	"time"
)

// Description describes a prepared statement.
type Description struct {
	Kind       StatementKind
	Parameters int // numbered ones
	Named      []string
	Columns    []Column
	Empty      bool   // the text has no statement
	Rest       string // the text after the statement
	Schema     int64  // the schema_version for which the description is valid
}

// Describe prepares the first statement of sql without running it.
func (s *Session) Describe(ctx context.Context, sql string) (d Description, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if err := s.unreported(); err != nil {
		return d, err
	}

	if c := s.lockingClient(); c != nil && c.redefined {
		r, err := c.run(ctx, stepDescribe, Statement{SQL: sql}, &Rows{})
		s.checkOpen(err)
		if err != nil {
			return d, err
		}
		return *r.Description, nil
	}

	describe := func(c *conn) error { return c.describe(ctx, sql, &d) }
	if err = s.borrow(ctx, describe); err == nil || !s.Confirm || s.tx != nil && s.tx.w != nil {
		return d, err
	}

	if err := s.catchUp(ctx, 0); err != nil { // its table may just have been created elsewhere
		return d, err
	}
	err = s.borrow(ctx, describe)
	return d, err
}

func (c *conn) describe(ctx context.Context, sql string, d *Description) error {
	c.forget(sql) // a cached statement may have outdated columns
	if err := c.refreshSchema(); err != nil {
		return clientError(ctx, err)
	}

	st, rest, kept, err := c.clientStatement(sql)
	if err != nil {
		return clientError(ctx, err)
	}

	d.Rest = rest
	d.Schema = c.schemaVersion()
	if d.Empty = st == nil; d.Empty {
		return nil
	}
	defer st.free(kept)

	d.Kind = st.info
	d.Columns = st.describe()
	d.Parameters, d.Named = st.parameters()
	return nil
}

// peekTime is the time limit of Peek.
const peekTime = 50 * time.Millisecond

// errEnough ends a statement after its first row.
var errEnough = errors.New("enough")

// firstRow is a sink for one row.
type firstRow struct{ row []Value }

func (f *firstRow) Columns([]Column) error { return nil }
func (f *firstRow) Row(row []Value) error {
	f.row = append([]Value{}, row...)
	return errEnough
}

// Peek returns the first row of a read statement, or nil if there is none or the statement fails.
func (s *Session) Peek(ctx context.Context, sql string, args []Value) []Value {
	s.mu.Lock()
	defer s.mu.Unlock()

	ctx, cancel := s.db.withTimeout(ctx, peekTime)
	defer cancel()

	var first firstRow
	// An error only means that there is no row to return.
	_ = s.borrow(ctx, func(c *conn) error {
		return c.read(ctx, Statement{SQL: sql, Args: args, Viewer: s.Viewer.In(ctx), Account: s.Account}, &first)
	})
	return first.row
}

// read executes a statement if it is read-only, and otherwise does nothing.
func (c *conn) read(ctx context.Context, in Statement, sink Sink) error {
	st, _, kept, err := c.clientStatement(in.SQL)
	if err != nil || st == nil {
		return err
	}
	defer st.free(kept)

	if !st.info.ReadOnly || st.info.Transaction != "" || st.info.Savepoint != "" {
		return nil
	}
	if err := st.fill(in, PrivilegeRead); err != nil {
		return err
	}

	_, err = st.run(ctx, sink, 0)
	return err
}

// borrow calls f with the transaction's connection, or else a read-only one.
func (s *Session) borrow(ctx context.Context, f func(*conn) error) error {
	if s.tx != nil && s.tx.w != nil {
		return f(s.tx.w.conn)
	}

	r, err := s.db.reader(ctx)
	if err != nil {
		return err
	}
	defer r.done()
	return f(r.conn)
}
