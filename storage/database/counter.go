package database

import "trivet/internal/sqlfunc"

// Counter implements [sqlfunc.Connection].
func (v *invocation) Counter(id int64) (c sqlfunc.Counter, err error) {
	found, err := v.c.row("SELECT last, called FROM "+sqlfunc.CounterTable+" WHERE id = ?",
		func(st *stmt) { c = sqlfunc.Counter{Last: st.int(0), Called: st.int(1) != 0} }, id)
	if err == nil && !found {
		err = fail(StateUndefined, "", "the sequence does not exist")
	}
	return c, err
}

// SetCounter implements [sqlfunc.Connection].
func (v *invocation) SetCounter(id int64, c sqlfunc.Counter) error {
	_, err := v.Query("UPDATE "+sqlfunc.CounterTable+" SET last = ?, called = ? WHERE id = ?",
		[]any{c.Last, c.Called, id}, nil)
	return err
}

func (c *conn) callContextual(_ string, f sqlfunc.Function, args []Value) (Value, error) {
	c.invocation.c = c
	return f.Call(&c.invocation, args)
}
