package database

import (
	"maps"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/spill"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
)

// contextualFunctions holds the functions that use the connection, by their names without the prefix.
var contextualFunctions = func() map[string]sqlfunc.Function {
	all := maps.Clone(sqlfunc.All)
	maps.Copy(all, lockFunctions())
	maps.Copy(all, plpgsql.Functions)
	all["btree_size"] = sqlfunc.Function{Signature: "text -> int8", Kind: sqlfunc.Volatile, Body: btreeSize}
	all[blockFunction] = sqlfunc.Function{Signature: "-> bool", Kind: sqlfunc.Writing, Body: runBlock}
	return all
}()

// invocation is the client's statement that a connection is running. It implements
// [sqlfunc.Connection].
type invocation struct {
	c         *conn
	context   *sqlfunc.Context // nil until needed, if the client sent none
	report    *sqlfunc.Report  // nil until needed
	privilege Privilege
	viewer    *mailview.Viewer
	refreshed bool // the connection has checked the schema's version
}

// Context implements [sqlfunc.Connection].
func (v *invocation) Context() *sqlfunc.Context {
	if v.context == nil {
		now := time.Now().UnixMicro()
		v.context = &sqlfunc.Context{Began: now, Received: now}
	}
	return v.context
}

// btreeSize returns the bytes of a table's or an index's pages, which it reads.
func btreeSize(caller sqlfunc.Connection, a builtin.Args) (size any) {
	c := caller.(*invocation).c
	defer func(before bool) { c.authorizer.internal = before }(c.authorizer.internal)
	c.authorizer.internal = true

	pgsql.Must(c.row("SELECT pgsize FROM dbstat('main', 1) WHERE name = ?", func(st *stmt) { size = st.int(0) }, a.Text(0)))
	return size
}

// TemporaryFile implements [sqlfunc.Connection].
func (v *invocation) TemporaryFile() *spill.File { return v.c.space.NewFileFor(v.c.account) }

// Report implements [sqlfunc.Connection].
func (v *invocation) Report() *sqlfunc.Report {
	if v.report == nil {
		v.report = &sqlfunc.Report{}
	}
	return v.report
}

// nesting is a connection's state for the statements that functions run.
type nesting struct {
	outermost, current *stmt // of those that are within a step
	// idle caches nested statements by their text. One that is running is not in it, so a recursive
	// call prepares its own.
	idle  map[string]*stmt
	stamp int64 // of idle
	host  routineHost
}

// Limits of [nesting.idle].
const (
	idleStatements = 256
	idleText       = 16 << 10 // bytes of one statement
)

func (n *nesting) clear() {
	for _, st := range n.idle {
		st.finalize()
	}
	n.idle = map[string]*stmt{}
}

// step advances to the next row. At the end of the statement it fires the remaining triggers.
func (s *stmt) step() (row bool, err error) {
	n := &s.c.nesting
	outer := n.current
	n.current = s

	if outer == nil {
		n.outermost = s
	}
	if row, err = s.advance(); s.firing != nil && !row {
		row, err = s.finishFiring(outer, err)
	}

	n.current = outer
	if r := s.c.invocation.report; err != nil && outer == nil && r != nil && r.Notices != nil {
		noticed := *asError(s.c.context(), err)
		noticed.Report = &sqlfunc.Report{Notices: r.Notices}
		r.Notices = nil
		err = &noticed
	}
	return row, err
}

// nestedStatement returns a prepared statement for sql, which the caller must pass to putBack.
func (c *conn) nestedStatement(sql string) (*stmt, error) {
	n := &c.nesting
	if stamp := c.SchemaStamp(); stamp != n.stamp || n.idle == nil || len(n.idle) >= idleStatements {
		n.clear()
		n.stamp = stamp
	}

	if st := n.idle[sql]; st != nil {
		delete(n.idle, sql)
		return st, nil
	}

	if c.authorizer != nil { // a client may run it later
		defer func(was bool) { c.authorizer.internal = was }(c.authorizer.internal)
		c.authorizer.internal = false
	}

	st, _, err := c.prepareWithMail(sql, 0)
	if e, ok := err.(*sqliteError); ok {
		e.offset = -1 // the client has not written this text
	}
	return st, err
}

// putBack returns a statement of [conn.nestedStatement] to the cache, or finalizes it if it cannot be
// kept.
func (c *conn) putBack(sql string, st *stmt) {
	keep := c.nesting.idle[sql] == nil && c.nesting.stamp == c.SchemaStamp() &&
		len(sql) <= idleText && st.mail == nil
	st.free(keep)
	if keep {
		c.nesting.idle[sql] = st
	}
}

// Query implements [sqlfunc.Connection].
// It runs a function's statement within the client's, with the same privilege, and returns the number of
// changed rows. A write runs to its end even if row wants no more.
func (v *invocation) Query(sql string, args []any, row func([]any) error) (int64, error) {
	c := v.c
	st, err := c.nestedStatement(sql)
	if err != nil || st == nil {
		return 0, clientError(c.context(), err)
	}
	defer c.putBack(sql, st)

	if st.info.Transaction != "" || st.info.Savepoint != "" {
		return 0, fail("2D000", "", "a function cannot begin or end a transaction")
	}
	if !st.info.ReadOnly && c.nesting.outermost.info.ReadOnly {
		return 0, fail(StateReadOnly, "declare it VOLATILE, and create the views that call it again",
			"a function that was taken to only read has tried to write")
	}
	// Trivet's own statements have no privilege, but may evaluate the function of an index.
	if err := st.permitted(max(v.privilege, PrivilegeRead)); err != nil {
		return 0, err
	}
	if err := st.bindParameters(Statement{Args: args}); err != nil {
		return 0, clientError(c.context(), err)
	}
	if err := st.lockTables(); err != nil {
		return 0, err
	}

	st.refreshStatistics(true)
	defer st.countSteps()

	before := c.changes()
	more, err := st.step()
	if err == nil && st.width() > 0 {
		err = st.rows(more, rowFunc(func(values []Value) error {
			if err := rowFunc(row).Row(values); err != plpgsql.ErrEnough || st.info.ReadOnly {
				return err
			}
			return nil
		}), 0, &Outcome{})
	}

	c.observer.noteReads(st, err)
	if err != nil || st.info.ReadOnly || c.changes() == before {
		return 0, clientError(c.context(), err)
	}
	return lib.Xsqlite3_changes64(c.tls, c.db), nil
}

// rowFunc is a sink that calls a function, which may be nil.
type rowFunc func([]Value) error

func (rowFunc) Columns([]Column) error { return nil }

func (f rowFunc) Row(row []Value) error {
	if f == nil {
		return nil
	}
	return f(row)
}
