package plpgsql

import (
	"errors"
	"math"
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// dataVerbs begin the statements that read or change rows, and can refer to variables.
var dataVerbs = syntax.NewKeywords("SELECT VALUES TABLE WITH ( INSERT UPDATE DELETE MERGE CALL")

// query is a statement in SQL, or SELECT followed by an expression.
type query struct {
	text      string
	offset    int // in the body
	added     int // the length of what precedes the body's text
	scope     *declaration
	variable  *declaration // set if the expression is nothing but this variable
	firstRow  bool         // PostgreSQL computes only its first row
	computed  bool         // its value is the text of EXECUTE
	ofTrigger bool         // it is the condition of a trigger, which may be older than the function
	plan      *plan
	spread    *query // selects the fields of the expression ROW(…)
}

// all is the number of rows to keep of a result that is needed whole.
const all = math.MaxInt

// result is the result of a statement. Its rows count against the memory limit until it is released.
type result struct {
	verb    string
	changes bool            // it is INSERT, UPDATE or DELETE
	fields  []routine.Field // nil if it returns no rows
	rows    [][]any
	count   int64 // of the rows that it returned or changed
	held    int64
}

func (r *result) first() []any {
	if r.rows == nil {
		return nil
	}
	return r.rows[0]
}

func (f *frame) release(r *result) {
	f.reserve(-r.held)
	r.held = 0
}

// fetch runs a query, and keeps none, one or all of its rows. If it keeps one, it may stop counting
// at two.
func (f *frame) fetch(q *query, most int) *result { return f.runWithInputs(f.planOf(q), most) }

func (f *frame) planOf(q *query) *plan {
	if env := f.env(); q.plan == nil || !q.plan.fits(f, env) {
		q.plan = f.translate(q, env, nil)
	}
	return q.plan
}

// runWithInputs runs a plan with the present values of its variables.
func (f *frame) runWithInputs(p *plan, most int) *result {
	if p.narrowed != nil {
		if args := p.narrowed.arguments(f); !slices.Contains(args, any(undecided{})) {
			return f.runPlan(p.narrowed, args, most)
		}
	}
	return f.runPlan(p, p.arguments(f), most)
}

func (p *plan) arguments(f *frame) []any {
	args := make([]any, len(p.inputs))
	for i, input := range p.inputs {
		args[i] = input(f)
	}
	return args
}

// execute runs the statements of EXECUTE, and returns the result of the last.
func (f *frame) execute(sql string, args []any, given []types.Type, most int) *result {
	r := &result{}
	for s, rest := syntax.Next(pgsql.PostgreSQL, sql); s.Verb != ""; s, rest = syntax.Next(pgsql.PostgreSQL, rest) {
		if !dataVerbs.Has(s.Verb) && !sqlVerbs.Has(s.Verb) {
			pgsql.Abort(pgsql.Unsupported("EXECUTE of "+s.Verb, "send it by itself"))
		}
		f.release(r)
		r = f.runPlan(f.translate(&query{text: s.Text}, f.env(), append([]types.Type{}, given...)), args, most)
	}
	return r
}

func (f *frame) runPlan(p *plan, args []any, most int) *result {
	r := &result{verb: p.verb, changes: p.changes, fields: p.fields}
	changed, err := f.host.Run(&p.Statement, args, func(row []any) (err error) {
		defer pgsql.Recover(&err)
		if r.count++; most == 1 && r.count > 1 {
			return ErrEnough
		} else if most == 0 || r.verb == "CALL" && r.fields == nil {
			return nil
		}
		if len(r.fields) != len(row) {
			fail("0A000", "the columns of this query cannot be determined: %.60s", p.Text)
		}
		size := sizeOf(row...) + sizeOf(nil)
		f.reserve(size)
		r.rows, r.held = append(r.rows, slices.Clone(row)), r.held+size
		return nil
	})
	if err != nil && !errors.Is(err, ErrEnough) {
		f.release(r)
		pgsql.Abort(err)
	}
	if r.changes && r.fields == nil {
		r.count = changed
	}
	return r
}

// value evaluates an expression.
func (f *frame) value(q *query) (any, types.Type) {
	if q.variable != nil {
		if v := &f.variables[q.variable.slot]; !v.IsRow() {
			return f.get(v), v.Type.Type
		}
	}
	r := f.fetch(q, 1)
	f.release(r)
	switch {
	case len(r.fields) != 1:
		fail("42601", "query %.60q returned %d columns", q.text[q.added:], len(r.fields))
	case r.count > 1:
		fail("21000", "query %.60q returned more than one row", q.text[q.added:])
	case r.count == 0:
		return nil, r.fields[0].Type
	}
	return r.rows[0][0], r.fields[0].Type
}

// valueAs evaluates an expression, and converts it as an assignment does.
func (f *frame) valueAs(q *query, to types.Type) any {
	v, from := f.value(q)
	return f.convert(v, from, to)
}

func (f *frame) holds(q *query) bool { return f.valueAs(q, boolean) == int64(1) }

func (f *frame) integer(q *query, what string) int64 {
	v := f.valueAs(q, integer)
	if v == nil {
		fail("22004", "%s cannot be null", what)
	}
	return types.Int(v)
}

// row evaluates an expression whose value is a row. expected are its fields, unless the expression
// is a variable or ROW(…).
func (f *frame) row(q *query, expected []routine.Field) ([]routine.Field, []any) {
	if q.variable != nil {
		if v := &f.variables[q.variable.slot]; v.IsRow() {
			return v.Fields, v.row
		}
	}
	if q.spread == nil {
		q.spread = spread(q)
	}
	if q.spread == q {
		v, t := f.value(q)
		return f.unpack(v, t, expected)
	}
	r := f.fetch(q.spread, 1)
	f.release(r)
	return r.fields, r.first()
}

// spread returns the query for the fields of ROW(a, b) or (a, b), or else q.
func spread(q *query) *query {
	c := routine.NewCursor(q.text)
	c.Expect("SELECT")
	explicit := c.Accept("ROW")
	if c.Accept("(") && !c.Sees("SELECT") {
		from := c.At
		c.Until(",")
		several := c.Sees(",")
		c.Until()
		list := c.Since(from)
		if c.Accept(")") && c.Done() && (explicit || several) {
			return &query{text: "SELECT " + list, scope: q.scope}
		}
	}
	return q
}

// rowAs evaluates an expression whose value is a row, and converts it to the given fields.
func (f *frame) rowAs(q *query, to []routine.Field) []any {
	from, row := f.row(q, to)
	if row != nil && len(from) != len(to) {
		fail("42804", "a row of %d columns stands where one of %d is expected", len(from), len(to))
	}
	return f.convertRow(row, from, to)
}
