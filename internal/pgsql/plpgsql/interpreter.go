package plpgsql

import (
	"errors"
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Host executes the SQL of routines.
type Host interface {
	// Env returns the context for translating a statement now.
	Env() (bind.Env, error)
	// Run executes a statement, and returns the number of rows that it changed.
	Run(s *Statement, args []any, row func([]any) error) (changed int64, err error)
	// SetPath changes search_path until restore is called.
	SetPath(path string) (restore func())
	// Undoable calls f, and undoes its changes if it fails.
	Undoable(f func() error) error
	// End runs COMMIT or ROLLBACK, and begins another transaction.
	End(verb string) error
	// Explain returns the fields of an error. It returns a [pgsql.Error] itself.
	Explain(err error) *pgsql.Error
	// Notify sends a message to the client.
	Notify(sqlfunc.Notice)
	// Reserve counts memory against the statement's limit. A negative size releases it.
	Reserve(bytes int64) error
	// Err returns an error once the statement is cancelled or out of time.
	Err() error
}

// Statement is a statement of a routine, with parameters in the place of its variables.
type Statement struct {
	Text     string       // in PostgreSQL's dialect
	Params   []types.Type // of Text
	Plan     *bind.Plan   // nil unless the statement reads or changes rows
	Stable   bool         // see [routine.Routine.IsStable]
	Prepared any          // for the host's use

	AllowsSlips bool // see [bind.Env.AllowsSlips]
}

// ErrTermination is the error of COMMIT or ROLLBACK where the transaction cannot end.
var ErrTermination = pgsql.Errorf("2D000", "invalid transaction termination")

// ErrEnough tells [Host.Run] that no further row is needed. A statement that only reads may stop.
var ErrEnough = errors.New("enough rows")

// maxDepth limits the routines that are running within each other.
const maxDepth = 200

// Interpreter runs routines on a host. It is not safe for concurrent use.
type Interpreter struct {
	host Host

	// Caches for one version of the schema.
	schema   *schema.Schema
	programs map[string]*program // by key
	tables   map[string]*table

	depth, triggerDepth int
	guarded             int          // the number of running blocks that have handlers
	raised              *pgsql.Error // the last error of RAISE
}

// New returns an interpreter for a host.
func New(host Host) *Interpreter { return &Interpreter{host: host} }

func fail(state, format string, args ...any) { pgsql.Abort(pgsql.Errorf(state, format, args...)) }

// env returns the host's context, and empties the caches if the schema has changed.
func (in *Interpreter) env() bind.Env {
	env := pgsql.Must(in.host.Env())
	if env.Schema != in.schema && env.Schema.Home() != in.schema.Home() {
		in.programs, in.tables = map[string]*program{}, map[string]*table{}
	}
	in.schema = env.Schema
	return env
}

// compile parses a routine. A position in its body would mean nothing to the caller.
func compile(s *schema.Schema, r *routine.Routine) *program {
	r = r.WithSources(func(source string) string { return routine.FromHome(s, source) })
	p, err := func() (p *program, err error) {
		defer pgsql.Recover(&err)
		return parse(r).program, nil
	}()
	pgsql.Abort(unplaced(err))
	return p
}

// unplaced returns err without its position.
func unplaced(err error) error {
	if e, ok := err.(*pgsql.Error); ok && e.Offset != 0 {
		copied := *e
		copied.Offset = 0
		return &copied
	}
	return err
}

// Do runs the body of a DO block. The offset of a syntax error is that in the body.
// allowsSlips is set for a block within a routine of an earlier release.
func (in *Interpreter) Do(body string, allowsSlips bool) (err error) {
	defer pgsql.Recover(&err)
	requireClosed(body)
	p := parse(&routine.Routine{Name: "inline_code_block", Procedure: true, Returns: routine.Void,
		Language: "plpgsql", Body: body, RefusesSlips: !allowsSlips})
	if !allowsSlips {
		p.refuseSlips()
	}

	f := in.enter(p.program)
	defer f.leave()
	f.run()
	return nil
}

// Call runs a statement that only calls a routine, and returns its rows. args and given are the
// statement's parameters and their types.
func (in *Interpreter) Call(c *routine.Call, args []any, given []types.Type) (rows [][]any, err error) {
	defer pgsql.Recover(&err)
	f := in.enter(&program{})
	defer f.leave()
	inputs := f.execute(c.Arguments, args, given, 1).first()
	in.call(c.Routine.Key(), c.Omitted, c.Form, inputs, func(result [][]any) { rows = result })
	return rows, nil
}

// call runs the routine with a key, and passes its rows to use. Unless the form is AsRows, they have
// one column.
func (in *Interpreter) call(key string, omitted int64, form routine.Form, args []any,
	use func([][]any)) {
	s := in.env().Schema
	p := in.programs[key]
	if p == nil {
		r := routine.Of(s).Find(key)
		if r == nil {
			fail("42883", "function %s does not exist", key)
		}
		p = compile(s, r)
		in.programs[key] = p
	}
	f := in.enter(p)
	defer f.leave()
	if p.Aggregate != nil && len(args) == 1 {
		f.emit([]any{f.fold(args[0])})
	} else if f.pass(omitted, args) {
		f.run()
	}
	if f.rows == nil && !p.Set {
		f.rows = [][]any{nil}
	}
	t := f.resultType()
	for i, row := range f.rows {
		switch {
		case t.IsRow() && form != routine.AsRows:
			f.rows[i] = []any{f.pack(t, row)}
		case row == nil:
			f.rows[i] = make([]any, max(len(t.Fields), 1))
		}
	}
	use(f.rows)
}

// frame is one execution of a routine.
type frame struct {
	*Interpreter
	*program
	variables []variable
	trigger   *routine.Type // the rows of a trigger's table
	rows      [][]any       // the result; a NULL row is nil
	rowCount  int64
	caught    error // by the running handler
	portals   map[string]*portal
	opened    int   // the number of portals so far
	held      int64 // bytes of reserved memory
}

func (in *Interpreter) enter(p *program) *frame {
	if in.depth == maxDepth {
		pgsql.Abort(&pgsql.Error{State: "54001", Message: "stack depth limit exceeded",
			Hint: "functions and triggers can call each other 200 levels deep"})
	}
	in.depth++
	return &frame{Interpreter: in, program: p, variables: make([]variable, p.slots)}
}

func (f *frame) leave() {
	f.depth--
	f.reserve(-f.held)
}

func (f *frame) reserve(bytes int64) {
	pgsql.Abort(f.host.Reserve(bytes))
	f.held += bytes
}

// borrow reserves the memory of values, and returns a function that releases it.
func (f *frame) borrow(values ...any) (release func()) {
	size := sizeOf(values...)
	f.reserve(size)
	return func() { f.reserve(-size) }
}

// sizeOf returns the approximate memory of values in bytes.
func sizeOf(values ...any) (size int64) {
	for _, v := range values {
		size += 32
		switch v := v.(type) {
		case string:
			size += int64(len(v))
		case []byte:
			size += int64(len(v))
		}
	}
	return size
}

// pass sets the parameters. It returns false if the routine is strict and an input is NULL.
func (f *frame) pass(omitted int64, args []any) (runs bool) {
	runs = true
	for i, d := range f.params {
		f.declare(d)
		if !f.Params[i].IsInput() {
			continue
		}
		v := &f.variables[d.slot]
		if omitted&1 != 0 && f.defaults[i] != nil {
			f.assign(&target{declaration: d}, f.defaults[i])
		} else if omitted&1 != 0 || len(args) == 0 {
			fail("42883", "function %s has no default for parameter %d", f.Key(), i+1)
		} else if v.IsRow() {
			fields, row := f.unpack(args[0], v.Type.Type, v.Fields)
			f.setRow(v, fields, row)
			args = args[1:]
		} else {
			f.set(v, &v.value, f.checked(args[0], v.Type))
			args = args[1:]
		}
		omitted, runs = omitted>>1, runs && (v.value != nil || v.row != nil || !f.Strict)
	}
	return runs
}

// run executes the body, and completes the result.
func (f *frame) run() {
	if f.SearchPath != nil {
		restore := f.host.SetPath(syntax.Identifiers(f.SearchPath))
		defer restore()
	}
	if f.found != nil {
		f.initialize(f.found, int64(0))
	}
	j := f.body.run(f)
	switch {
	case f.Set || f.rows != nil:
	case f.Returns == routine.Void:
		f.emit([]any{""})
	case f.Language == "sql":
	case slices.ContainsFunc(f.Params, routine.Param.IsOutput):
		f.emit(f.outputs())
	case j != returned:
		fail("2F005", "control reached end of function %s without RETURN", f.Name)
	}
}

// resolved caches a type for one version of the schema.
type resolved struct {
	in *schema.Schema
	t  routine.Type
}

func (f *frame) resultType() routine.Type {
	if f.trigger != nil {
		return *f.trigger
	}
	if s := f.env().Schema.Home(); f.result.in != s {
		f.result = resolved{s, f.Result(s)}
	}
	return f.result.t
}

// outputs returns the values of the output parameters.
func (f *frame) outputs() (row []any) {
	for i, d := range f.params {
		switch v := &f.variables[d.slot]; {
		case !f.Params[i].IsOutput():
		case !v.IsRow():
			row = append(row, f.get(v))
		case f.Returns != routine.Record: // the only output is the result itself
			return slices.Clone(v.row)
		default:
			row = append(row, f.pack(v.Type, v.row))
		}
	}
	return row
}

// emit adds a row to the result.
func (f *frame) emit(row []any) {
	f.reserve(sizeOf(row...) + sizeOf(nil))
	f.rows = append(f.rows, row)
}

// emitAll adds the rows of a query to the result.
func (f *frame) emitAll(r *result) {
	t := f.resultType()
	fields := t.Fields
	if !t.IsRow() {
		fields = []routine.Field{{Type: t.Type}}
	}
	if len(r.fields) != len(fields) {
		fail("42804", "structure of query does not match the result type of function %s: "+
			"it returns %d columns, not %d", f.Name, len(r.fields), len(fields))
	}
	f.release(r)
	for _, row := range r.rows {
		f.emit(f.convertRow(row, r.fields, fields))
	}
}
