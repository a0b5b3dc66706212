package database

import (
	"cmp"
	"context"
	"time"

	lib "modernc.org/sqlite/lib"

	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/storage/cptr"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/types"
)

// routineHost runs the statements of users' functions and triggers within the statement that called
// them. It implements [plpgsql.Host].
type routineHost struct {
	c           *conn
	interpreter *plpgsql.Interpreter
	env         bind.Env
	stamp       int64  // of env
	zone        string // the name of env.Zone
	block       func() error
}

// Interpreter implements [plpgsql.Connection].
func (v *invocation) Interpreter() *plpgsql.Interpreter {
	h := &v.c.nesting.host
	if h.c == nil {
		h.c = v.c
		h.interpreter = plpgsql.New(h)
	}
	return h.interpreter
}

// Firing implements [plpgsql.Connection].
func (v *invocation) Firing() *plpgsql.Firing { return v.c.nesting.current.triggers() }

// triggers returns the state of the statement's triggers, and creates it on first use. That of a step of
// Combine is linked to the calling statement's.
func (s *stmt) triggers() *plpgsql.Firing {
	if s.firing != nil {
		return s.firing
	}

	s.firing = s.c.invocation.Interpreter().NewFiring()
	if k := s.c.combining; k != nil && k.caller != s && !k.inVolatile {
		s.firing.Whole = k.caller.triggers()
	}
	return s.firing
}

// finishFiring continues a statement with triggers that SQLite has finished: it executes it again
// while rows remain to be inserted, and then fires the triggers after it. Those after a step
// of Combine wait for the statement that called it, which is outer.
func (s *stmt) finishFiring(outer *stmt, err error) (row bool, _ error) {
	for err == nil {
		s.firing.Changed += lib.Xsqlite3_changes64(s.c.tls, s.c.db)
		if !s.firing.Again() {
			break
		}
		if row, err = s.advance(); row {
			return true, nil
		}
	}
	defer s.dropFiring()

	if k := s.c.combining; k != nil && k.caller == outer {
		outer.triggers().Adopt(s.firing)
	} else if err == nil {
		err = Translated(s.firing.Finish())
	}

	// The triggers' statements have overwritten the count, which also lacks the rows of a view.
	db := cptr.At[lib.Tsqlite3](s.c.db)
	db.FnChange = s.firing.Changed + s.firing.Replaced
	db.FnTotalChange += s.firing.Replaced
	return false, err
}

func (s *stmt) dropFiring() {
	if s.firing != nil {
		s.firing.Release()
		s.firing = nil
	}
}

// Env implements [plpgsql.Host].
// It returns the context for binding a function's statements, with the present schema, time zone and
// search path.
func (h *routineHost) Env() (_ bind.Env, err error) {
	v := &h.c.invocation
	if !v.refreshed { // a statement without tables has not checked the schema's version
		if _, err := v.Query("SELECT 1 FROM sqlite_schema LIMIT 1", nil, nil); err != nil {
			return h.env, err
		}
		v.refreshed = true
	}

	if stamp := h.c.SchemaStamp(); h.env.Schema == nil || stamp != h.stamp ||
		h.env.Schema.Temporary != v.Context().Temporary {
		h.env.Dialect = pgsql.PostgreSQL
		h.stamp = stamp
		if h.env.Schema, err = schema.Open(h.read); err != nil {
			h.env.Schema = nil
			return h.env, err
		}
		h.env.Schema.Temporary = v.Context().Temporary
	}

	if name, _ := sqlfunc.Setting(v, "timezone"); name != h.zone {
		if h.env.Zone, err = types.NamedZone(name); h.env.Zone == time.UTC {
			h.env.Zone = nil
		}
		h.zone = name
	}

	h.env.Schema = sqlfunc.OnPath(v, h.env.Schema)
	return h.env, err
}

func (h *routineHost) read(sql string, args ...any) ([][]any, error) {
	var rows Rows
	_, err := h.c.invocation.Query(sql, args, rows.Row)
	return rows.Data, err
}

// Run implements [plpgsql.Host].
// It runs a statement of a function, and checks the deferrable keys that are due after it. It refuses
// statements that need a session.
func (h *routineHost) Run(s *plpgsql.Statement, args []any, row func([]any) error) (int64, error) {
	if s.Plan == nil || s.Plan.System {
		return 0, fail(StateUnsupported, "use DO or CALL, or SELECT the function by itself",
			"a function that a statement or trigger calls cannot run this: %.60s", s.Text)
	}

	defer func(outer string) { h.c.inRoutine = outer }(h.c.inRoutine)
	h.c.inRoutine = s.Text

	unique := h.c.checkUnique(afterStatement) == nil // or the calling statement has yet to resolve a duplicate
	changed, err := h.c.queryInRoutine(s, args, row)
	if err == nil && unique {
		err = h.c.checkUnique(afterStatement)
	}
	return changed, err
}

// blockFunction names the SQL function that calls [routineHost.block].
const blockFunction = "block"

// runBlock is the body of [blockFunction]. It runs the block that [routineHost.Undoable] has set, once,
// and returns false so that no row is inserted.
func runBlock(c sqlfunc.Connection, _ builtin.Args) any {
	h := &c.(*invocation).c.nesting.host
	if block := h.block; block != nil {
		h.block = nil
		pgsql.Abort(block())
	}
	return false
}

// Undoable implements [plpgsql.Host]. SQLite allows no savepoint while a write is running, but it
// undoes a failed INSERT with all that its functions did.
func (h *routineHost) Undoable(f func() error) error {
	if h.c.nesting.outermost.info.ReadOnly {
		return f()
	}

	var failure error
	h.block = func() error {
		restore := h.c.invocation.Report().Mark()
		if failure = h.c.observer.undoable(f); failure != nil {
			restore()
		}
		return failure
	}

	_, err := h.c.invocation.Query("INSERT INTO "+routine.BlockTable+" SELECT NULL WHERE "+
		builtin.Prefix+blockFunction+"()", nil, nil)
	h.block = nil

	if err != nil && !h.c.inTransaction() && StateOf(failure) != StateCanceled {
		return fail(StateAborted, "", "the transaction was rolled back: %v", err)
	}
	return cmp.Or(failure, err)
}

// SetPath implements [plpgsql.Host].
func (h *routineHost) SetPath(path string) (restore func()) {
	return h.c.invocation.Report().Override("search_path", path)
}

// End implements [plpgsql.Host].
func (h *routineHost) End(string) error { return plpgsql.ErrTermination }

// Explain implements [plpgsql.Host].
func (h *routineHost) Explain(err error) *pgsql.Error {
	if e, ok := err.(*pgsql.Error); ok {
		return e
	}
	e := asError(h.c.context(), err)
	return &pgsql.Error{State: string(e.State), Message: e.Message, Hint: e.Hint, Detail: e.Detail}
}

// Notify implements [plpgsql.Host].
func (h *routineHost) Notify(n sqlfunc.Notice) { h.c.invocation.Report().Notify(n) }

// Reserve implements [plpgsql.Host].
func (h *routineHost) Reserve(bytes int64) error { return h.c.heap.take(bytes) }

// Err implements [plpgsql.Host].
// It returns an error if the running statement must end, and lets it yield to others.
func (h *routineHost) Err() error {
	if progress(h.c.tls, h.c.handle) == 0 {
		return nil
	}
	return clientError(h.c.running, &sqliteError{code: lib.SQLITE_INTERRUPT, offset: -1})
}

// context returns the context of the running statement.
func (c *conn) context() context.Context { return cmp.Or(c.running, context.Background()) }
