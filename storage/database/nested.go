package database

import (
	"maps"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/sqlfunc"
)

// contextual holds the functions that use the connection, by their names without the prefix.
var contextual = func() map[string]sqlfunc.Function {
	all := maps.Clone(sqlfunc.All)
	maps.Copy(all, lockFunctions())
	return all
}()

// invocation is the client's statement that a connection is running. It implements
// [sqlfunc.Connection].
type invocation struct {
	c       *conn
	context *sqlfunc.Context // nil until needed, if the client sent none
	report  *sqlfunc.Report  // nil until needed
	may     Privilege
}

// Context implements [sqlfunc.Connection].
func (v *invocation) Context() *sqlfunc.Context {
	if v.context == nil {
		now := time.Now().UnixMicro()
		v.context = &sqlfunc.Context{Began: now, Received: now}
	}
	return v.context
}

// Report implements [sqlfunc.Connection].
func (v *invocation) Report() *sqlfunc.Report {
	if v.report == nil {
		v.report = &sqlfunc.Report{}
	}
	return v.report
}

// Query implements [sqlfunc.Connection].
func (v *invocation) Query(sql string, args []any, row func([]any) error) (int64, error) {
	c := v.c
	st, _, err := c.prepare(sql, 0)
	if err != nil || st == nil {
		return 0, clientError(c.running, err)
	}
	defer st.finalize()
	if st.info.Transaction != "" || st.info.Savepoint != "" {
		return 0, fail("2D000", "", "a function cannot begin or end a transaction")
	}
	if err := st.permitted(v.may); err != nil {
		return 0, err
	}
	if err := st.bindParameters(Statement{Args: args}); err != nil {
		return 0, clientError(c.running, err)
	}
	before := c.changes()
	more, err := st.step()
	if err == nil && st.width() > 0 {
		err = st.rows(more, rowFunc(row), 0, &Outcome{})
	}
	if err != nil || st.info.ReadOnly || c.changes() == before {
		return 0, clientError(c.running, err)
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
