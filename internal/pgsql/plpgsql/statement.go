package plpgsql

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/types"
)

// statement is a statement of a body. run returns the jump that ended it, or nil.
type statement interface{ run(*frame) *jump }

type statements []statement

func (list statements) run(f *frame) *jump {
	for _, s := range list {
		if j := s.run(f); j != nil {
			return j
		}
	}
	return nil
}

// jump is EXIT or CONTINUE.
type jump struct {
	label *label
	again bool
	test  *query
}

// returned is the jump of RETURN.
var returned = &jump{}

func (j *jump) run(f *frame) *jump {
	if j.test == nil || f.holds(j.test) {
		return j
	}
	return nil
}

type block struct {
	label          *label
	declarations   []*declaration
	body           statements
	handlers       []handler
	state, message *declaration // SQLSTATE and SQLERRM
}

type handler struct {
	conditions []string
	body       statements
}

func (b *block) run(f *frame) (j *jump) {
	for _, d := range b.declarations {
		f.declare(d)
		if d.initial != nil {
			f.assign(&target{declaration: d}, d.initial)
		}
	}
	opened := f.opened
	if b.handlers == nil {
		j = b.body.run(f)
	} else if err := f.host.Undoable(func() (err error) {
		defer pgsql.Recover(&err)
		f.guarded++
		defer func() { f.guarded-- }()
		j = b.body.run(f)
		return nil
	}); err != nil {
		f.closePortalsAfter(opened)
		j = b.handle(f, err)
	}
	if j != nil && j.label == b.label {
		return nil
	}
	return j
}

func (b *block) handle(f *frame, err error) *jump {
	e := f.host.Explain(err)
	for _, h := range b.handlers {
		covers := func(condition string) bool { return matches(condition, e.State) }
		if isFatal(e.State) && e != f.raised || !slices.ContainsFunc(h.conditions, covers) {
			continue
		}
		f.initialize(b.state, e.State)
		f.initialize(b.message, e.Message)
		defer func(outer error) { f.caught = outer }(f.caught)
		f.caught = err
		return h.body.run(f)
	}
	pgsql.Abort(err)
	return nil
}

type assignment struct {
	target       *target
	index, value *query
}

func (a *assignment) run(f *frame) *jump {
	if a.index == nil {
		f.assign(a.target, a.value)
	} else {
		f.assignElement(a.target, a.index, a.value)
	}
	return nil
}

type conditional struct {
	tests    []*query
	branches []statements // the last may be that of ELSE
}

func (c *conditional) run(f *frame) *jump {
	for i, branch := range c.branches {
		if i == len(c.tests) || f.holds(c.tests[i]) {
			return branch.run(f)
		}
	}
	return nil
}

type choice struct {
	selector *query
	branches []statements
}

func (c *choice) run(f *frame) *jump {
	branch, _ := f.value(c.selector)
	if branch == nil {
		pgsql.Abort(&pgsql.Error{State: "20000", Message: "case not found",
			Hint: "CASE statement is missing ELSE part."})
	}
	return c.branches[types.Int(branch)].run(f)
}

type loop struct {
	label *label
	steps steps
	body  statements
}

// steps sets the variables of a loop, and yields for each pass.
type steps interface {
	each(f *frame, yield func() bool)
}

func (l *loop) run(f *frame) (j *jump) {
	entered := false
	l.steps.each(f, func() bool {
		pgsql.Abort(f.host.Err())
		entered, j = true, l.body.run(f)
		if j == nil || j.label != l.label {
			return j == nil
		}
		again := j.again
		j = nil
		return again
	})
	if _, plain := l.steps.(*while); !plain {
		f.setFound(entered)
	}
	return j
}

// while is the steps of WHILE, or without a test of LOOP.
type while struct{ test *query }

func (w *while) each(f *frame, yield func() bool) {
	for (w.test == nil || f.holds(w.test)) && yield() {
	}
}

type counting struct {
	counter      *declaration
	from, to, by *query
	reverse      bool
}

func (c *counting) each(f *frame, yield func() bool) {
	from, to := f.integer(c.from, "lower bound of FOR loop"), f.integer(c.to, "upper bound of FOR loop")
	by := int64(1)
	if c.by != nil {
		by = f.integer(c.by, "BY value of FOR loop")
	}
	if by <= 0 {
		fail("22023", "BY value of FOR loop must be greater than zero")
	} else if c.reverse {
		by = -by
	}
	for i := from; c.reverse && i >= to || !c.reverse && i <= to; i += by {
		f.initialize(c.counter, i)
		if !yield() {
			return
		}
	}
}

type elements struct {
	target *target
	array  *query
}

func (e *elements) each(f *frame, yield func() bool) {
	array, t := f.value(e.array)
	if array == nil {
		fail("22004", "FOREACH expression must not be null")
	} else if !t.IsArray() {
		fail("42804", "FOREACH expression must yield an array, not type %s", t)
	}
	defer f.borrow(array)()
	for _, v := range pgsql.Must(types.Elements(array)) {
		v = fromArray(v, t.Element())
		f.store(e.target, v, t.Element())
		if !yield() {
			return
		}
	}
}

// rows is the steps of FOR over a query. All rows are read first, so that the loop does not see its
// own changes.
type rows struct {
	targets []*target
	source
}

func (r *rows) each(f *frame, yield func() bool) {
	result := r.fetch(f, all)
	defer f.release(result)
	if result.rows == nil {
		f.storeRow(r.targets, result.fields, nil)
	}
	for _, row := range result.rows {
		f.storeRow(r.targets, result.fields, row)
		if !yield() {
			return
		}
	}
}

// source is a statement in SQL, or the expression and the values of EXECUTE.
type source struct {
	query   *query
	dynamic bool
	using   []*query
}

// fetch runs the statement, and keeps at most the given number of rows.
func (s source) fetch(f *frame, most int) *result {
	if !s.dynamic {
		return f.fetch(s.query, most)
	}
	sql := f.valueAs(s.query, text)
	if sql == nil {
		fail("22004", "query string argument of EXECUTE is null")
	}
	args, given := make([]any, len(s.using)), make([]types.Type, len(s.using))
	for i, q := range s.using {
		args[i], given[i] = f.value(q)
	}
	return f.execute(types.String(sql), args, given, most)
}

// execution is a statement in SQL, PERFORM or EXECUTE.
type execution struct {
	source
	into     []*target
	strict   bool
	discards bool // it may return rows without INTO
}

func (e *execution) run(f *frame) *jump {
	if len(e.into) == 1 && !e.dynamic && f.assignInPlace(e.into[0], e.query) {
		f.rowCount = 1
		f.setFound(true)
		return nil
	}
	most := 0
	if e.into != nil || !e.discards {
		most = 1
	}
	r := e.fetch(f, most)
	defer f.release(r)
	if r.verb == "CALL" {
		f.storeOutputs(e.query, r)
		return nil
	}
	f.rowCount = r.count
	if !e.dynamic && dataVerbs.Has(r.verb) {
		f.setFound(r.count > 0)
	}
	switch single := e.strict || r.changes && !e.dynamic; {
	case e.into == nil && r.fields != nil && !e.discards:
		pgsql.Abort(&pgsql.Error{State: "42601", Message: "query has no destination for result data",
			Hint: "If you want to discard the results of a SELECT, use PERFORM instead."})
	case e.into == nil:
	case r.fields == nil:
		fail("42601", "INTO used with a command that cannot return data")
	case e.strict && r.count == 0:
		fail("P0002", "query returned no rows")
	case single && r.count > 1:
		fail("P0003", "query returned more than one row")
	default:
		f.rowCount = min(r.count, 1)
		f.storeRow(e.into, r.fields, r.first())
	}
	return nil
}

// storeOutputs assigns the outputs of a procedure to the variables that CALL has passed.
func (f *frame) storeOutputs(q *query, r *result) {
	if q.plan == nil || q.plan.Plan.Call == nil { // EXECUTE
		return
	}
	for i, argument := range q.plan.Plan.Call.Targets {
		p := &parser{Cursor: routine.NewCursor(argument), program: f.program, scope: q.scope}
		f.store(p.target(), r.first()[i], r.fields[i].Type)
	}
}

// evaluation is an expression that is evaluated for its effect.
type evaluation struct{ *query }

func (e evaluation) run(f *frame) *jump {
	f.value(e.query)
	return nil
}

// ending is COMMIT or ROLLBACK.
type ending string

func (e ending) run(f *frame) *jump {
	if f.guarded > 0 || !f.Procedure {
		pgsql.Abort(ErrTermination)
	}
	pgsql.Abort(f.host.End(string(e)))
	return nil
}

// returning is RETURN or RETURN NEXT.
type returning struct {
	value *query
	next  bool
}

func (r *returning) run(f *frame) *jump {
	switch t := f.resultType(); {
	case r.value != nil && t.IsRow():
		f.emit(f.rowAs(r.value, t.Fields))
	case r.value != nil:
		f.emit([]any{f.checked(f.valueAs(r.value, t.Type), t)})
	case r.next:
		f.emit(f.outputs())
	}
	if r.next {
		return nil
	}
	return returned
}

type returnQuery struct{ source }

func (r *returnQuery) run(f *frame) *jump {
	result := r.fetch(f, all)
	f.emitAll(result)
	f.rowCount = result.count
	f.setFound(result.count > 0)
	return nil
}

// sqlBody is the body of a routine in the language SQL. Its last query gives the result.
type sqlBody struct{ queries []*query }

func (b *sqlBody) run(f *frame) *jump {
	for i, q := range b.queries {
		switch {
		case i < len(b.queries)-1 || f.Returns == routine.Void:
			f.fetch(q, 0)
		case f.Set:
			f.emitAll(f.unpackResult(f.fetch(q, all), f.resultType()))
		default:
			q.firstRow = true
			f.emitAll(f.unpackResult(f.fetch(q, 1), f.resultType()))
		}
	}
	return returned
}

type raise struct {
	level       string
	format      *string
	args        []*query
	state, name string // of the condition
	options     map[string]*query
}

func (r *raise) run(f *frame) *jump {
	option := func(name string) string {
		if r.options[name] == nil {
			return ""
		}
		v, t := f.value(r.options[name])
		if v == nil {
			fail("22004", "RAISE statement option cannot be null")
		}
		return f.format(v, t)
	}
	code := option("ERRCODE")
	e := &pgsql.Error{State: cmp.Or(conditions[code], code, r.state), Message: r.message(f),
		Detail: option("DETAIL"), Hint: option("HINT"), Table: option("TABLE"), Column: option("COLUMN"),
		Constraint: option("CONSTRAINT")}
	if e.State != "" && (!validState.MatchString(e.State) || e.State[2] == 'T') { // T: Trivet's own
		fail("42704", "unrecognized exception condition %q", e.State)
	}
	if r.format == nil {
		e.Message = cmp.Or(option("MESSAGE"), r.name, code, "P0001")
	}
	if r.level == "EXCEPTION" {
		e.State, f.raised = cmp.Or(e.State, "P0001"), e
		pgsql.Abort(e)
	} else if r.level == "WARNING" {
		e.State = cmp.Or(e.State, "01000")
	}
	f.host.Notify(sqlfunc.Notice{Severity: r.level, State: cmp.Or(e.State, "00000"), Message: e.Message,
		Detail: e.Detail, Hint: e.Hint})
	return nil
}

// maxMessage limits the text of RAISE, in bytes.
const maxMessage = 1 << 20

func (r *raise) message(f *frame) string {
	if r.format == nil {
		return ""
	}
	var out strings.Builder
	args := r.args
	for i, part := range strings.Split(*r.format, "%%") {
		if i > 0 {
			out.WriteByte('%')
		}
		for k, piece := range strings.Split(part, "%") {
			if k > 0 {
				out.WriteString(f.format(f.value(args[0])))
				args = args[1:]
			}
			out.WriteString(piece)
			if out.Len() > maxMessage {
				fail("54000", "the message of RAISE is longer than %d bytes", maxMessage)
			}
		}
	}
	return out.String()
}

// reraise is RAISE without arguments.
type reraise struct{}

func (reraise) run(f *frame) *jump {
	pgsql.Abort(f.caught)
	fail("0Z002", "RAISE without parameters cannot be used outside an exception handler")
	return nil
}

type assertion struct{ test, message *query }

func (a *assertion) run(f *frame) *jump {
	if f.holds(a.test) {
		return nil
	}
	var message any
	if a.message != nil {
		message = f.valueAs(a.message, text)
	}
	fail("P0004", "%s", cmp.Or(types.String(message), "assertion failed"))
	return nil
}

type diagnostics struct {
	stacked bool
	targets []*target
	items   []string
}

func (d *diagnostics) run(f *frame) *jump {
	if d.stacked && f.caught == nil {
		fail("0Z002", "GET STACKED DIAGNOSTICS cannot be used outside an exception handler")
	}
	for i, to := range d.targets {
		if !d.stacked {
			f.store(to, f.rowCount, bigint)
			continue
		}
		e := f.host.Explain(f.caught)
		f.store(to, map[string]string{"RETURNED_SQLSTATE": e.State, "MESSAGE_TEXT": e.Message,
			"PG_EXCEPTION_DETAIL": e.Detail, "PG_EXCEPTION_HINT": e.Hint,
			"PG_EXCEPTION_CONTEXT": "PL/pgSQL function " + f.Key()}[d.items[i]], text)
	}
	return nil
}
