package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file binds the calls of users' functions and procedures, and the variables in their bodies.

// variable binds a name as a variable of the routine that the statement is in, or else as a column.
func (b *binder) variable(n *syntax.Name) value {
	if b.Variable == nil {
		return b.column(n)
	}

	m, _ := b.lookup(n)
	number, t := b.Variable(n, m.column != nil)
	if number == 0 {
		return b.column(n)
	}

	b.plan.Params = append(b.plan.Params, make([]types.Type, max(number-len(b.plan.Params), 0))...)
	b.plan.Params[number-1] = t
	b.Replace(n, "$"+strconv.Itoa(number))
	v := b.param(&syntax.Param{Span: n.Span, Number: number})
	v.name = n.Name
	return v
}

// addTriggers adds the calls that fire the triggers of its table to a statement that is bound, and the
// search for its conflicts on deferrable keys.
func (b *binder) addTriggers(n *syntax.Change, t *schema.Table) {
	if arbiters := deferrableArbiters(n, t); arbiters != nil || routine.Triggers(t) != nil {
		b.Replace(n, routine.Rewrite(b.Schema, t, b.Text(n), arbiters))
	}
}

// overload is a routine with the arguments of a call.
type overload struct {
	*routine.Routine
	params []routine.Param // those that take an argument
	args   []*value        // by parameter; nil for its default
	rest   []value         // the arguments for a VARIADIC parameter
	cost   int             // of the conversions
}

// The costs of converting an argument. Any number of exact matches counts more than preferred types.
const (
	toPreferred = 1000
	toOther     = toPreferred + 1
)

// conversionCost returns the cost of passing v for a parameter, or false if that needs a cast.
func conversionCost(v value, to routine.Type) (cost int, possible bool) {
	from, target := v.Type, to.Type
	if from.IsArray() && to.IsArray() {
		from, target = from.Element(), to.Element()
	}

	cost = toOther
	if to.Enum == "" && target.Is(types.Text, types.Float8, types.Timestamptz) {
		cost = toPreferred
	}

	switch {
	case v.open && to.IsText() && to.Enum == "":
		return cost - toPreferred, true
	case v.open, !v.Known(), v.items != nil && to.IsRow():
		return cost, true
	case from.Is(types.Composite) && target.Is(types.Composite):
		return 0, pgfunc.CastContext(from, target) == pgfunc.Implicit
	case to.IsRow():
		return cost, v.IsText() || v.Is(routine.RecordOID)
	case from.OID == target.OID:
		return 0, v.enum == to.Enum || v.IsArray()
	}

	return cost, v.enum == "" && to.Enum == "" &&
		(pgfunc.CastContext(from, target) == pgfunc.Implicit || to.IsReference() && v.IsText())
}

// fit assigns the arguments of a call to the parameters of r, or returns nil.
func (b *binder) fit(r *routine.Routine, c invocation) *overload {
	o := &overload{Routine: r, params: r.Inputs()}
	if r.Procedure {
		o.params = r.Params
	}

	o.args = make([]*value, len(o.params))
	for i := range c.args {
		at := i
		if c.Names != nil && c.Names[i] != "" {
			at = slices.IndexFunc(o.params, func(p routine.Param) bool { return p.Name == c.Names[i] })
		} else if last := len(o.params) - 1; i > last && last >= 0 && o.params[last].Mode == "VARIADIC" {
			at = last
		}

		if at < 0 || at >= len(o.params) || o.args[at] != nil && o.rest == nil {
			return nil
		}

		t := b.typeOf(o.params[at])
		o.args[at] = &c.args[i]
		if o.params[at].Mode == "VARIADIC" {
			t.Type = t.Element()
			o.rest = append(o.rest, c.args[i])
		}

		cost, possible := conversionCost(c.args[i], t)
		o.cost += cost
		if !possible {
			return nil
		}
	}

	for i, p := range o.params {
		if o.args[i] == nil && p.Default == "" {
			return nil
		}
	}
	return o
}

func (b *binder) typeOf(p routine.Param) routine.Type {
	b.spend(copyWork)
	return routine.TypeNamed(b.Schema.Home(), p.Type)
}

// routines returns the routines that a call may mean.
func (b *binder) routines(n *syntax.Call) []*routine.Routine {
	if !b.parsedAsPostgreSQL() {
		return nil
	}
	return routine.OnPath(b.Schema, namespace.Of(b.tree, n.Name))
}

// choose returns the routine that fits a call best, or nil.
// It aborts if several fit equally well.
func (b *binder) choose(c invocation) (best *overload) {
	var fitting []*overload
	for _, r := range b.routines(c.Call) {
		if o := b.fit(r, c); o != nil {
			fitting = append(fitting, o)
		}
	}

	tied := false
	for _, o := range b.routinesAsDefined(fitting) {
		switch {
		case best == nil || o.cost < best.cost:
			best = o
			tied = false
		case o.cost == best.cost && !best.hides(o):
			tied = true
		}
	}

	if tied {
		b.check(c, &pgsql.Error{State: "42725", Message: "function " + c.String() + " is not unique",
			Hint: "add explicit type casts"})
	}
	return best
}

// String returns the function's name with the types of its arguments.
func (c invocation) String() string {
	names := make([]string, len(c.args))
	for i, v := range c.args {
		names[i] = cmp.Or(v.enum, v.Unsized().String())
		if v.open || !v.Known() {
			names[i] = "unknown"
		}
	}

	return c.Name.Name + "(" + strings.Join(names, ", ") + ")"
}

// mustChoose is like choose, but fails unless the call means a routine of the right kind.
func (b *binder) mustChoose(c invocation, procedure bool) *overload {
	kind := (&routine.Routine{Procedure: procedure}).Kind()
	o := b.choose(c)
	switch {
	case o == nil:
		b.check(c, pgsql.Errorf("42883", "%s %s does not exist", kind, c))
	case o.Procedure != procedure:
		b.check(c, pgsql.Errorf("42809", "%s is not a %s", c, kind))
	case o.Aggregate != nil:
		b.check(c, pgsql.Errorf("42803", "aggregate functions are not allowed in this place"))
	case o.Returns == routine.TriggerRow:
		b.check(c, pgsql.Errorf("0A000", "trigger functions can only be called as triggers"))
	case c.Clauses != nil || c.Order != nil || c.Distinct || c.Over:
		b.check(c, pgsql.Errorf("42809", "%s is not an aggregate function", c))
	}
	return o
}

// invoke returns the SQL that calls a routine. If a session has to run it, and the statement does
// nothing else, it also describes the call in the plan.
func (b *binder) invoke(c invocation, o *overload, form routine.Form) string {
	described := &routine.Call{Routine: o.Routine, Form: form}
	var args, casts []string
	input := int64(1)
	for i, p := range o.params {
		v, t := o.args[i], b.typeOf(p)
		if p.IsOutput() && v != nil {
			described.Targets = append(described.Targets, b.tree.Text(v.node))
		}

		switch {
		case !p.IsInput():
			b.coerce(*v, t.Type)
			continue
		case v == nil:
			described.Omitted |= input
		case p.Mode == "VARIADIC":
			var elements []string
			for _, v := range o.rest {
				elements = append(elements, b.sql(b.convert(v, t.Element())))
			}
			args = append(args, pgfunc.ArraySQL(elements))
			casts = append(casts, "ARRAY["+b.tree.Text(through(o.rest[0].node, v.node))+"]::"+routine.FullType(b.Schema, p.Type))
		case t.Is(routine.RecordOID):
			if !v.Is(routine.RecordOID) {
				b.convert(*v, text)
			}
			args = append(args, b.sql(*v))
			casts = append(casts, b.tree.Text(v.node))
		default:
			args = append(args, b.sql(b.convert(*v, t.Type)))
			casts = append(casts, "("+b.tree.Text(v.node)+")::"+routine.FullType(b.Schema, p.Type))
		}

		input <<= 1
	}

	effects := routine.Of(b.Schema).Effects(o.Routine)
	function := routine.CallReading
	if o.Procedure || effects.Session && b.System != nil && isOnlyCall(b.tree, c.Call) {
		described.Arguments = "SELECT " + strings.Join(append(casts, "NULL"), ", ")
		b.plan.Call = described
	}

	if effects.Writes || effects.Locks && b.plan.Call != described {
		function = routine.CallWriting
	} else if o.Volatility == "IMMUTABLE" {
		function = routine.CallImmutable
	}

	b.noteCall(c.Call, o.Routine)
	b.noteChoice(c, o)
	b.expectStored(literal(o.Key()))
	b.resolveCall(c, o)
	args = append([]string{b.afterSnapshots(literal(o.Key())), literal(described.Omitted), literal(int64(form))}, args...)
	b.scope.writes = b.scope.writes || effects.Writes && b.scope.inSelectList

	hasEffect := b.countsCalls(o.Routine, effects)
	if hasEffect || o.Volatility == "VOLATILE" {
		return b.noteVolatile(c.Call, hasEffect, func() bool { return o.Varies(b.Schema) }) + call(function, args...)
	}
	return call(function, args...)
}

// meansRoutine reports whether a call is of a user's function. One of PostgreSQL's comes first,
// unless the call has a schema, only the user's fits exactly, or earlier releases lacked the built-in one.
// It may abort if the call is ambiguous among the user's functions.
func (b *binder) meansRoutine(c invocation) bool {
	if b.routines(c.Call) == nil || !pgfunc.Exists(c.name) {
		return b.routines(c.Call) != nil
	}

	builtIn, err := pgfunc.Resolve(c.name, typesOf(c.args))
	o := b.choose(c)
	if o == nil {
		return false
	}

	isQualified := c.Name.To-c.Name.From > 1
	if err == nil && !isQualified && b.isNewerRoutine(o.Routine) {
		b.definition.differs = true
		return false
	}
	return err != nil || isQualified || builtIn.Late || o.cost < toPreferred && !b.isHidden(c, o.Routine)
}

// isHidden applies [routine.Routine.IsHidden] to a call, unless that is in a stored source or repeats one.
func (b *binder) isHidden(c invocation, r *routine.Routine) bool {
	if b.defining || b.stored || b.nesting > 0 || c.Names != nil {
		return false
	}

	calls := func(o schema.Object) bool { return o.Kind == "index" && strings.Contains(o.SQL, literal(r.Key())) }
	if b.namesIndex && slices.ContainsFunc(b.changing.Dependents, calls) {
		return false
	}
	return r.IsHidden(b.Schema)
}

// routineCall binds a call of a user's function in an expression.
// It also binds pg_trigger_depth and built-in calls with named arguments, and reports whether it has
// handled the call.
func (b *binder) routineCall(c invocation) (value, bool) {
	if c.name == "pg_trigger_depth" && b.parsedAsPostgreSQL() {
		return b.replaceTyped(c, call(routine.Depth), integer), true
	}

	if !b.meansRoutine(c) {
		b.resolveBuiltIn(c)
		if c.Names != nil {
			return b.namedInterval(c), true
		}
		return value{}, false
	}

	o := b.mustChoose(c, false)
	t := o.Result(b.Schema)
	if !o.Set {
		b.Replace(c, b.invoke(c, o, routine.AsValue))
	} else if b.scope.inSelectList {
		b.Replace(c, decoded(b.expand(b.invoke(c, o, routine.AsArray)), t.Type))
	} else {
		b.check(c, pgsql.Unsupported(c.name+"() in this place", "move it into FROM"))
	}

	return value{Type: t.Type, enum: t.Enum, name: c.name}, true
}

// namedInterval binds a call with named arguments, which only make_interval takes of PostgreSQL's
// functions here.
func (b *binder) namedInterval(c invocation) value {
	names := []string{"years", "months", "weeks", "days", "hours", "mins", "secs"}
	operands := slices.Repeat([]operand{{"0", integer}}, len(names))
	for i, v := range c.args {
		at := i
		if c.Names[i] != "" {
			at = slices.Index(names, c.Names[i])
		}

		if c.name != "make_interval" || at < 0 || at >= len(names) {
			b.check(c, pgsql.Errorf("42883", "function %s does not exist with these names of arguments", c))
		} else if names[at] == "secs" {
			v = b.coerce(v, float)
		}

		v = b.coerce(v, integer)
		operands[at] = operand{b.sql(v), v.Type}
	}

	sql, t := b.operation(c.name, operands...)
	return b.replaceTyped(c, sql, t)
}

// decoded returns the SQL for a value that a routine has returned within JSON.
func decoded(sql string, t types.Type) string {
	if t.Is(types.Bytea) {
		return "unhex(substr(" + sql + ", 3))"
	}
	return sql
}

// routineRows returns the SQL of a table with the rows of a routine, and its columns. A single column
// gets the given name unless it is an output parameter.
func (b *binder) routineRows(c invocation, o *overload, name string) (sql, table string, columns []column) {
	table = b.newSet()
	t := o.Result(b.Schema)
	fields := t.Fields
	if !t.IsRow() {
		if outputs := o.Outputs(); outputs != nil {
			name = cmp.Or(outputs[0].Name, name)
		}
		fields = []routine.Field{{Name: name, Type: t.Type, Enum: t.Enum}}
	}

	for i, f := range fields {
		columns = append(columns, column{value: value{Type: f.Type, name: f.Name, enum: f.Enum},
			sql: decoded(field(table, i), f.Type)})
	}
	return "json_each(" + b.onceForArguments(c.Call, b.invoke(c, o, routine.AsRows)) + ") AS " + table, table, columns
}

// routineField binds n, one field of the row that a user's function returns.
func (b *binder) routineField(n *syntax.Field, c invocation) value {
	o := b.mustChoose(c, false)
	if o.Set {
		b.check(c, pgsql.Unsupported("a field of a function that returns rows", "move it into FROM"))
	}

	sql, _, columns := b.routineRows(c, o, "")
	field := b.find(columns, c.field)
	if field == nil {
		return value{}
	}

	if rows := b.recordRows(o.Result(b.Schema), 0); rows.table != "" {
		b.record(Reference{Span: n.Span, Table: rows.table, Column: c.field})
	}

	b.Replace(c, "(SELECT "+field.sql+" FROM "+sql+")")
	return field.value
}

// routineInFrom binds a user's function in FROM, and completes its relation, which has a name.
func (b *binder) routineInFrom(s *syntax.Source, n *syntax.Call, r *relation) {
	name := r.name
	c := b.invocation(n)
	o := b.mustChoose(c, false)
	sql, table, columns := b.routineRows(c, o, name)
	b.Replace(s, sql)
	whole := columns[0] // the name of a table with one column also refers to that
	whole.name = name
	whole.hidden = true

	if s.Ordinality {
		columns = append(columns, column{value: value{Type: bigint, name: "ordinality"},
			sql: fmt.Sprintf("(%s.key + 1)", table)})
	}

	result := o.Result(b.Schema)
	r.columns = renamed(columns, s.Columns)
	r.hasRowType = o.Returns != routine.Record && result.IsRow()
	r.rows = b.recordRows(result, len(s.Columns))
	if o.Returns != routine.Record && !result.IsRow() {
		r.columns = append(r.columns, whole)
	}
}

// procedure binds CALL, and returns the procedure's outputs.
func (b *binder) procedure(n *syntax.Call) []column {
	c := b.invocation(n)
	o := b.mustChoose(c, true)

	sql, _, columns := b.routineRows(c, o, "")
	var list []string
	for _, c := range columns {
		list = append(list, c.sql)
	}

	b.Replace(syntax.Span{To: n.To}, "SELECT "+strings.Join(list, ", ")+" FROM "+sql)
	if o.Outputs() == nil {
		return nil
	}
	return columns
}

// isOnlyCall reports whether the statement is SELECT n, or SELECT * FROM n.
func isOnlyCall(tree *syntax.Tree, n *syntax.Call) bool {
	q, ok := tree.Root.(*syntax.Query)
	if !ok {
		return false
	}

	s, ok := q.Terms[0].(*syntax.Select)
	if !ok || s.Span != q.Span || s.SourcesEnd != s.To || len(s.Items) != 1 || len(s.Sources) > 1 {
		return false
	}
	if _, star := s.Items[0].X.(*syntax.Star); star && s.Sources != nil {
		return s.Sources[0].Table == syntax.Node(n) && !s.Sources[0].Ordinality
	}

	return s.Sources == nil && s.Items[0].X == syntax.Node(n)
}
