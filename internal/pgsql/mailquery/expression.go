package mailquery

import (
	"slices"

	"trivet/internal/pgsql/textdate"
	"trivet/pgsql/syntax"
)

var (
	comparisons = syntax.NewKeywords("= == <> != < <= > >= IS")
	matches     = syntax.NewKeywords("LIKE ILIKE GLOB SIMILAR ~ ~* ~~ ~~*")
	// textFunctions compute a text or JSON from one row.
	textFunctions = syntax.NewKeywords(`lower upper pg_lower pg_upper trim btrim ltrim rtrim substr substring left right replace
		split_part concat concat_ws format printf initcap quote nullif json_object json_array json_build_object json_build_array
		jsonb_build_object jsonb_build_array`)
)

// condition examines a condition of WHERE, ON or HAVING. reachesViews says that SQLite tells the tables of its conjuncts.
func (r *rewriter) condition(n syntax.Node, s *scope, reachesViews bool) {
	if row, ok := n.(*syntax.Row); ok && len(row.Items) == 1 {
		r.condition(row.Items[0], s, reachesViews)
	} else if both, ok := n.(*syntax.Binary); ok && both.Op == "AND" {
		r.condition(both.X, s, reachesViews)
		r.condition(both.Y, s, reachesViews)
	} else if t, ok := r.testOf(n); ok {
		t.reachesViews = reachesViews
		r.lookUpSpellings(t, r.test(t, s), s)
	} else {
		r.use(n, s)
	}
}

// use examines an expression whose value decides something. n may be nil.
func (r *rewriter) use(n syntax.Node, s *scope) value {
	v := r.expr(n, s)
	if v.seesOneMailbox() {
		r.refuse(n, errOneMailbox)
	}
	return v
}

// expr examines an expression, which may be nil.
func (r *rewriter) expr(n syntax.Node, s *scope) value {
	if t, ok := r.testOf(n); ok {
		r.test(t, s)
		return value{}
	}

	switch n := n.(type) {
	case *syntax.Name:
		return r.lookUp(n, s)
	case *syntax.Row:
		return rowOf(r.exprs(n.Items, s))
	case *syntax.Subquery:
		return r.subquery(n, s)
	case *syntax.Call:
		return r.call(n, s)
	case *syntax.Cast:
		x := r.expr(n.X, s)
		r.checkCast(n, x)
		return textOf(x)
	case *syntax.Unary:
		return r.unary(n, s)
	case *syntax.Binary:
		return r.binary(n, s)
	}

	for _, operand := range operandsOf(n) {
		r.use(operand, s)
	}
	return value{}
}

// operandsOf returns the operands of an expression that has no rule of its own. Some may be nil.
func operandsOf(n syntax.Node) []syntax.Node {
	switch n := n.(type) {
	case *syntax.Case:
		return slices.Concat([]syntax.Node{n.X}, n.Whens, n.Results)
	case *syntax.Array:
		return n.Items
	case *syntax.Subscript:
		return []syntax.Node{n.X, n.Index}
	case *syntax.Slice:
		return []syntax.Node{n.X, n.Low, n.High}
	case *syntax.Field:
		return []syntax.Node{n.X}
	}
	return nil
}

func (r *rewriter) exprs(list []syntax.Node, s *scope) (values []value) {
	for _, n := range list {
		values = append(values, r.expr(n, s))
	}
	return values
}

func rowOf(fields []value) value {
	if len(fields) == 1 {
		return fields[0]
	}
	return value{fields: fields}
}

// textOf returns the value of a text that is computed from some operands.
func textOf(operands ...value) (v value) {
	for _, x := range operands {
		if x.seesOneMailbox() && v.kind == oneMailbox {
			return value{kind: oneMailbox}
		} else if x.seesOneMailbox() {
			v = value{kind: oneMailbox, view: x.view, name: x.name, in: x.in}
		}
	}
	return v
}

func (r *rewriter) subquery(n *syntax.Subquery, s *scope) value {
	var fields []value
	for _, c := range r.query(n.Query, s) {
		fields = append(fields, c.passedOn())
	}

	if n.Keyword == "EXISTS" {
		return value{}
	}
	return rowOf(fields)
}

func (r *rewriter) unary(n *syntax.Unary, s *scope) value {
	x := r.expr(n.X, s)
	switch n.Op {
	case "+":
		return x.passedOn()
	case "-":
		r.checkArithmetic(n.X, x)
	case "ISNULL":
		return value{}
	}
	return textOf(x)
}

func (r *rewriter) binary(n *syntax.Binary, s *scope) value {
	if n.Op == "||" {
		return textOf(r.expr(n.X, s), r.expr(n.Y, s))
	}

	for _, operand := range []syntax.Node{n.X, n.Y, n.Escape} {
		if v := r.use(operand, s); textdate.Operators.Has(n.Op) {
			r.checkArithmetic(operand, v)
		}
	}
	return value{}
}

func (r *rewriter) call(n *syntax.Call, s *scope) value {
	for _, clause := range n.Clauses {
		r.use(clause, s)
	}
	for _, key := range n.Order {
		r.expr(key.X, s)
	}

	if textFunctions.Has(n.Name.Name) {
		return textOf(r.exprs(n.Args, s)...)
	}

	if textdate.Choosers.Has(n.Name.Name) && len(n.Args) > 1 { // so it is no aggregate
		args := r.exprs(n.Args, s)
		if text := textOf(args...); text.seesOneMailbox() {
			return text
		}
		return args[0].passedOn()
	}

	var result value
	for _, arg := range n.Args {
		if v := r.use(arg, s); textdate.Choosers.Has(n.Name.Name) {
			result = v.passedOn()
		}
	}
	return result
}

// test is a comparison or a match of an operand with one or more others.
type test struct {
	node         syntax.Node
	op           string // in upper case; = for IN
	negated      bool
	operands     []syntax.Node
	reachesViews bool
}

// testOf returns the test that an expression is, if it is one.
func (r *rewriter) testOf(n syntax.Node) (t test, ok bool) {
	switch n := n.(type) {
	case *syntax.Binary:
		return test{node: n, op: n.Op, negated: n.Not, operands: []syntax.Node{n.X, n.Y}}, comparisons.Has(n.Op) || matches.Has(n.Op)
	case *syntax.Quantified:
		return test{node: n, op: n.Op, negated: n.Not || n.All, operands: []syntax.Node{n.X, n.Y}}, true
	case *syntax.Among:
		t = test{node: n, op: "=", negated: r.tree.Tokens[n.X.Extent().To].Is("NOT"), operands: append([]syntax.Node{n.X}, n.List...)}
		if n.Between {
			t.op = "<="
		}
		return t, true
	}
	return t, false
}

func (t test) isEquality() bool { return t.op == "=" || t.op == "==" || t.op == "IS" }

// test examines a test, and returns its operands.
func (r *rewriter) test(t test, s *scope) []value {
	values := r.exprs(t.operands, s)
	if !r.tree.PostgreSQL {
		r.ignoreCase(t, values)
		r.checkTimes(t, values)
	}
	if slices.ContainsFunc(values, value.seesOneMailbox) {
		r.testAnyCopy(t, values)
	}
	return values
}
