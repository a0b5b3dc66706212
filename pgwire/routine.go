package pgwire

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
	"trivet/storage"
	"trivet/storage/database"
)

// DO, CALL, and a function that needs DDL or the catalogue and is called by itself, are interpreted
// in the session. All other functions run on the connection of the statement that calls them.

// procedure is the [plpgsql.Host] of such a statement.
type procedure struct {
	e               *executor
	interpreter     *plpgsql.Interpreter
	ownsTransaction bool // the statement began the transaction itself
	wrote           bool
	until           time.Time
	memory          database.Reservation
}

// interpret calls f with the session's PL/pgSQL interpreter, which nested calls share. It begins and ends
// a transaction unless one is open, and hides the mail views meanwhile.
func (e *executor) interpret(f func(*plpgsql.Interpreter) error) error {
	if e.procedure != nil {
		return f(e.procedure.interpreter)
	}

	p := &procedure{e: e, ownsTransaction: e.session.sql.Status() == database.TxIdle}
	p.extend()
	p.interpreter = plpgsql.New(p)
	e.procedure = p
	defer func(ctx context.Context) { e.procedure, e.ctx = nil, ctx }(e.ctx)

	e.ctx = mailview.Without(e.ctx)
	defer p.memory.Release()

	if !p.ownsTransaction {
		return p.call(f)
	}
	if err := e.do("BEGIN"); err != nil {
		return err
	}
	return e.end(p.call(f))
}

func (p *procedure) call(f func(*plpgsql.Interpreter) error) (err error) {
	defer p.e.session.contain(&err)
	return f(p.interpreter)
}

// extend starts the time limit again, as a write or a COMMIT does.
func (p *procedure) extend() { p.until = time.Now().Add(database.DefaultTransactionTime) }

// doBlock runs DO [LANGUAGE plpgsql] body [LANGUAGE plpgsql].
func (e *executor) doBlock(tree *syntax.Tree, allowsSlips bool) (err error) {
	defer pgsql.Recover(&err)

	c := &syntax.Cursor{Source: tree.Source, Tokens: tree.Tokens[:tree.Root.Extent().To],
		At: tree.Root.Extent().From + 1}
	var body syntax.Token
	for !c.Done() || body.Kind == syntax.End {
		if !c.Accept("LANGUAGE") {
			if body.Kind != syntax.End && c.Peek(0).Kind == syntax.String && !allowsSlips {
				pgsql.Abort(e.session.refuseSlip("42601", "DO has several bodies", "write each in a DO of its own"))
			}
			body = c.Peek(0)
			c.Text()
		} else if !strings.EqualFold(c.Next().Value(), "plpgsql") {
			return pgsql.Unsupported("DO in this language", "use PL/pgSQL")
		}
	}

	e.refreshSchema()
	err = e.interpret(func(in *plpgsql.Interpreter) error { return in.Do(body.Value(), allowsSlips) })
	if failure, ok := err.(*pgsql.Error); ok {
		return routine.InBody(failure, body)
	}
	return err
}

// callRoutine runs a statement whose plan has a [routine.Call].
func (e *executor) callRoutine(stmt *statement, args []storage.SQLValue, out *result) (tag string, err error) {
	if e.refreshSchema() {
		return "", errStale
	}

	var rows [][]any
	wrote := false
	err = e.interpret(func(in *plpgsql.Interpreter) (err error) {
		rows, err = in.Call(stmt.Call, args, stmt.Params)
		wrote = e.procedure.wrote
		return err
	})
	if err != nil || stmt.Columns == nil {
		return "CALL", err
	}

	out.names = stmt.callColumns()
	for _, row := range rows {
		switch err := out.Row(row); {
		case err != nil && wrote && e.session.sql.Status() == database.TxIdle:
			return "", database.RowsLost(err)
		case err != nil:
			return "", err
		}
	}
	return stmt.tag(storage.SQLOutcome{Rows: out.count}), nil
}

func (t *translation) callColumns() (columns []storage.SQLColumn) {
	for _, c := range t.Columns {
		columns = append(columns, storage.SQLColumn{Name: c.Name})
	}
	return columns
}

// Env implements [plpgsql.Host].
func (p *procedure) Env() (bind.Env, error) {
	current, err := p.e.Schema()
	return bind.Env{Schema: current, Dialect: pgsql.PostgreSQL, Zone: p.e.Zone(), Constants: p.e.session.constants,
		System: p.e.catalog}, err
}

// rowSink is a sink that calls a function.
type rowSink func([]storage.SQLValue) error

func (rowSink) begin([]bind.Column) error { return nil }

func (f rowSink) row(values []storage.SQLValue) error {
	if err := f(values); err != plpgsql.ErrEnough { // an error would abort the transaction
		return err
	}
	return nil
}

// Run implements [plpgsql.Host].
// It runs a statement of the body in the session, and returns the count of its command tag. Errors lose
// their positions, which are not in the client's text.
func (p *procedure) Run(in *plpgsql.Statement, args []any, row func([]any) error) (int64, error) {
	stmt, ok := in.Prepared.(*statement)
	if !ok {
		stmt = p.e.session.newStatement(in.Text)
		stmt.declaredParams = in.Params
		stmt.params = in.Params
		stmt.allowsSlips = in.AllowsSlips
		in.Prepared = stmt
	}
	if !strings.Contains(in.Text, "$") {
		args = nil
	}

	var tag string
	err := p.Err()
	if err == nil && stmt.isCommand() {
		_, err = p.e.session.runCommand(p.e.ctx, stmt, nil, &stream{session: p.e.session})
	} else if err == nil {
		tag, err = p.e.run(stmt, args, rowSink(row))
	}

	return countOf(tag), mapOffset(err, func(int) int { return 0 })
}

// countOf returns the number of rows in a command tag, or 0 if it has none.
func countOf(tag string) int64 { return types.Int(tag[strings.LastIndexByte(tag, ' ')+1:]) }

// Undoable implements [plpgsql.Host].
// It runs f in a savepoint, and rolls back to that if f fails.
func (p *procedure) Undoable(f func() error) error {
	if err := p.e.do("SAVEPOINT trivet_block"); err != nil {
		return err
	}

	err := f()
	if err != nil && p.e.do("ROLLBACK TO trivet_block") != nil {
		return err // the transaction is lost, which the next statement reports
	}
	return cmp.Or(p.e.do("RELEASE trivet_block"), err)
}

// End implements [plpgsql.Host].
// It runs COMMIT or ROLLBACK and begins a new transaction. It refuses to end one that the procedure has
// not begun.
func (p *procedure) End(verb string) error {
	if !p.ownsTransaction {
		return plpgsql.ErrTermination
	}
	if err := p.e.do(verb); err != nil {
		return err
	}

	p.e.session.cleanUpTransaction()
	p.extend()
	return p.e.do("BEGIN")
}

// Explain implements [plpgsql.Host].
// It converts an error to the form that an exception handler sees.
func (p *procedure) Explain(err error) *pgsql.Error {
	if e, ok := err.(*pgsql.Error); ok {
		return e
	}
	r := errorResponse("ERROR", err)
	return &pgsql.Error{State: r.Code, Message: r.Message, Hint: r.Hint, Detail: r.Detail}
}

// Notify implements [plpgsql.Host].
func (p *procedure) Notify(notice sqlfunc.Notice) { p.e.session.raise(notice) }

// Reserve implements [plpgsql.Host].
func (p *procedure) Reserve(bytes int64) error { return p.memory.Take(bytes) }

// Err implements [plpgsql.Host].
// It returns an error once the statement is cancelled or out of time.
func (p *procedure) Err() error {
	if cause, ok := errors.AsType[*storage.SQLError](context.Cause(p.e.ctx)); ok {
		return cause
	}
	if p.e.ctx.Err() != nil || time.Now().After(p.until) {
		return pgsql.ErrCanceled
	}
	return nil
}
