package plpgsql

import (
	"context"
	"errors"
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Compiler translates every statement of stored routines, in all branches, and runs none. It leaves
// out what only a run can tell, such as the text of EXECUTE.
type Compiler struct {
	Env     bind.Env
	Prepare func(*Statement) error // checks a statement that was translated
	// Report, if set, gets each error in a statement, and each statement that is left out. The compilation
	// then goes on.
	Report func(Finding)
	// InTrigger says that a trigger calls the routine.
	InTrigger bool
}

// Session is a session of a database with the dialect postgresql.
type Session interface {
	Compiler(context.Context) (Compiler, error)
}

// Finding is about a statement of a body.
type Finding struct {
	Offset    int // in the body
	Err       *pgsql.Error
	Unchecked bool // only a run can tell whether it fails
}

// Beside returns c with the search_path that the callers of an object probably have: its schema, and
// then all others.
func (c Compiler) Beside(object string) Compiler {
	s := c.Env.Schema
	path := append([]string{s.Path.SchemaOf(object)}, s.Path.All...)
	c.Env.Schema = s.OnPath(syntax.Identifiers(path), "")
	return c
}

// Routine returns the first error in a routine. A trigger function is only parsed, because its
// statements depend on the table.
func (c Compiler) Routine(r *routine.Routine) (err error) {
	defer pgsql.Recover(&err)

	switch {
	case r.Aggregate != nil: // it consists of other routines
	case r.Returns == routine.TriggerRow:
		return unplaced(Check(r))
	default:
		c.begin(r).compile()
	}
	return nil
}

// Trigger returns the first error in a trigger's condition and function.
func (c Compiler) Trigger(t *schema.Table, g *routine.Trigger) (err error) {
	defer pgsql.Recover(&err)

	r := g.Routine(c.Env.Schema)
	if r == nil {
		fail("42883", "function %s() does not exist", g.Function)
	}

	run := c.begin(r)
	run.row = routine.RowOf(c.Env.Schema, t)
	if g.When != "" {
		when := &query{text: "SELECT " + routine.FromHome(c.Env.Schema, g.When), scope: run.entry, ofTrigger: true}
		run.queries = append(run.queries, when)
	}
	run.compile()
	return nil
}

// dryRun is the compilation of one routine.
type dryRun struct {
	Compiler
	*parser
	f     *frame
	row   routine.Type            // of a trigger's table
	fills map[*query]*declaration // the variable that takes the rows of a query
}

func (c Compiler) begin(r *routine.Routine) *dryRun {
	p := parse(r.WithSources(func(source string) string { return routine.FromHome(c.Env.Schema, source) }))
	if r.SearchPath != nil {
		c.Env.Schema = c.Env.Schema.OnPath(syntax.Identifiers(r.SearchPath), c.Env.Constants["current_user"])
	}
	return &dryRun{Compiler: c, parser: p, f: New(idleHost{env: c.Env}).enter(p.program),
		fills: map[*query]*declaration{}}
}

func (r *dryRun) compile() {
	r.findSources(r.body)

	for _, d := range r.declarations {
		r.attempt(0, func() { r.f.declare(d) })
		if slices.Contains(r.implicit, d) && d.typeName == routine.Record { // NEW and OLD
			r.f.variables[d.slot] = variable{Type: r.row}
		}
	}

	for _, q := range r.queries {
		var fields []routine.Field
		r.attempt(q.offset, func() { fields = r.compileQuery(q) })
		if q.computed {
			r.leaveOut(q, "the text of EXECUTE is computed")
		}
		if d := r.fills[q]; d != nil && r.f.variables[d.slot].loose {
			r.f.variables[d.slot].Fields = fields
		}
	}
}

// compileQuery returns the fields of a query's rows, or nil if they are unknown.
func (r *dryRun) compileQuery(q *query) []routine.Field {
	if q.variable != nil {
		return r.f.variables[q.variable.slot].Fields
	}

	isExpression := q.added > 0
	if isExpression {
		q = spread(q)
	}
	p := r.f.translate(q, r.Env, nil)
	switch {
	case r.Report != nil && (r.InTrigger || r.Returns == routine.TriggerRow) && !r.bindsWithoutSession(q):
		pgsql.Abort(pgsql.Unsupported("DDL, SET or a use of the catalogues in a trigger", "do it in DO or CALL"))
	case p.Plan == nil:
		r.leaveOut(q, p.verb+" is checked only when it runs")
	case p.Plan.System && !r.bindsWithoutSession(q):
		r.leaveOut(q, "it uses the catalogues, which works only in DO, in CALL, or if the function is selected by itself")
	default:
		pgsql.Abort(unplaced(r.Prepare(&p.Statement)))
	}

	if isExpression {
		return nil
	}
	return p.fields
}

// attempt calls step, and passes its error on unless a run may not have that.
func (r *dryRun) attempt(offset int, step func()) {
	err := func() (err error) {
		defer contain(&err)
		defer pgsql.Recover(&err)
		step()
		return nil
	}()

	switch e, ok := errors.AsType[*pgsql.Error](err); {
	case ok && r.Report != nil:
		r.Report(Finding{Offset: offset, Err: e, Unchecked: r.dependsOnRun(e)})
	case !ok || !r.dependsOnRun(e):
		pgsql.Abort(err)
	}
}

// contain turns a panic of the translator into an error of its statement, so that the others are still checked. It
// must be deferred.
func contain(err *error) {
	if p := recover(); p != nil {
		*err = pgsql.Errorf("XX000", "internal error while the statement was translated: %v", p)
	}
}

// bindsWithoutSession reports whether a valid statement can also run where there is no catalogue.
func (r *dryRun) bindsWithoutSession(q *query) bool {
	defer pgsql.Recover(new(error))
	env := r.Env
	env.System = nil

	p := r.f.translate(q, env, nil)
	return p.Plan != nil && !p.Plan.System
}

func (r *dryRun) leaveOut(q *query, reason string) {
	if r.Report != nil {
		r.Report(Finding{Offset: q.offset, Err: &pgsql.Error{Message: reason}, Unchecked: true})
	}
}

func (r *dryRun) dependsOnRun(e *pgsql.Error) bool {
	defines := func(q *query) bool { return q.computed || definingVerbs.Has(syntax.Verb(q.text)) }

	switch {
	case e.State == "55000": // the fields of a record are unknown
		return true
	case e.State == "42703" && strings.HasPrefix(e.Message, "record "): // the branch may be for another table
		return true
	}
	return undefinedStates.Has(e.State) && slices.ContainsFunc(r.queries, defines)
}

var (
	// definingVerbs begin the statements after which further names may be valid.
	definingVerbs = syntax.NewKeywords("CREATE ALTER SET DO")
	// undefinedStates are the errors for an unknown table, column, function, type or schema.
	undefinedStates = syntax.NewKeywords("42P01 42703 42883 42704 3F000")
)

// findSources notes which queries give records their fields.
func (r *dryRun) findSources(s statement) {
	var nested []statements
	switch s := s.(type) {
	case *block:
		nested = append(nested, s.body)
		for _, h := range s.handlers {
			nested = append(nested, h.body)
		}
	case *conditional:
		nested = s.branches
	case *choice:
		nested = s.branches
	case *loop:
		nested = append(nested, s.body)
		switch steps := s.steps.(type) {
		case *rows:
			r.noteTargets(steps.query, steps.targets...)
		case *cursorRows:
			r.fills[steps.query] = steps.record
		}
	case *execution:
		r.noteTargets(s.query, s.into...)
	case *assignment:
		r.noteTargets(s.value, s.target)
	case *fetching:
		r.noteTargets(s.variable.cursor.query, s.into...)
	}

	for _, inner := range slices.Concat(nested...) {
		r.findSources(inner)
	}
}

func (r *dryRun) noteTargets(q *query, targets ...*target) {
	if len(targets) == 1 && targets[0].field == "" {
		r.fills[q] = targets[0].declaration
	}
}
