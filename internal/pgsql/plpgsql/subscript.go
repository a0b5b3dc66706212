package plpgsql

import (
	"math"
	"slices"
	"strconv"

	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file finds the uses of an array variable that do not need all of it. The interpreter computes
// those, and passes the results to the query in place of the array.

// computation returns a stored value, or [undecided].
type computation = func(*frame) any

// undecided is the result of a computation that fails. The query then gets the whole array, since it
// may never reach that expression.
type undecided struct{}

// update describes an expression that extends or slices an array variable.
type update struct {
	array     input
	addition  *plan // the expression with an empty array in the variable's place; nil for a slice
	prepends  bool
	low, high computation
}

// narrower examines a plan whose text has parameters for its variables.
type narrower struct {
	*plan
	arrays map[int]input // by the number of the parameter
}

// narrow fills the fields narrowed and update of a translated plan.
func (t *translator) narrow() {
	n := narrower{t.plan, map[int]input{}}
	for in, number := range t.numbers {
		if t.Params[number-1].IsArray() {
			n.arrays[number] = in
		}
	}
	if len(n.arrays) > 0 && t.Plan.Call == nil {
		t.narrowed = n.withParts()
		t.update = n.asUpdate()
	}
}

// part is a piece of a plan's text that becomes a further parameter.
type part struct {
	from, to int // in bytes
	value    computation
	t        types.Type
}

// replacing returns the plan with parts replaced, or nil if that cannot be bound.
func (n narrower) replacing(parts ...part) *plan {
	p := &plan{Statement: Statement{Text: n.Text, Params: slices.Clone(n.Params), Stable: n.Stable},
		verb: n.verb, changes: n.changes,
		fields: n.fields, inputs: slices.Clone(n.inputs), env: n.env}
	for _, x := range slices.Backward(parts) {
		p.Params = append(p.Params, x.t)
		p.inputs = append(p.inputs, x.value)
		p.Text = p.Text[:x.from] + " ($" + strconv.Itoa(len(p.Params)) + ")" + p.Text[x.to:]
	}
	tree, err := n.env.Schema.Parse(p.Text)
	if err == nil {
		p.Plan, err = bind.Statement(tree, n.env, p.Params)
	}
	if err != nil { // a key of GROUP BY has got two numbers, for example
		return nil
	}
	for number := range n.arrays {
		name := "$" + strconv.Itoa(number)
		if !slices.ContainsFunc(tree.Tokens, func(t syntax.Token) bool { return t.Text == name }) {
			p.inputs[number-1] = constant(nil)
		}
	}
	return p
}

func constant(v any) computation { return func(*frame) any { return v } }

// withParts returns the plan with parameters for elements and lengths, or nil if it has none.
func (n narrower) withParts() *plan {
	var parts []part
	nested := false
	for c := routine.NewCursor(n.Text); !c.Done(); c.At++ {
		nested = nested || c.Sees("(", "SELECT")
		x, last := n.partAt(*c)
		namesColumn := nested && beforeItem.Has(c.Peek(-1).Text) && afterItem.Has(c.Peek(last-c.At+1).Text)
		if x.value != nil && !namesColumn {
			parts = append(parts, x)
			c.At = last
		}
	}
	if parts == nil {
		return nil
	}
	return n.replacing(parts...)
}

// The words around a result of SELECT that has no alias.
var (
	beforeItem = syntax.NewKeywords("SELECT DISTINCT ,")
	afterItem  = syntax.NewKeywords(", ) FROM WHERE UNION")
)

// maxPart limits the tokens of a part.
const maxPart = 64

// partAt returns the part that begins at a cursor, if any, and the position of its last token.
func (n narrower) partAt(c routine.Cursor) (x part, last int) {
	x.from = c.Peek(0).Pos
	if c.Peek(0).Kind == syntax.Parameter && c.Peek(1).Is("IS") && (c.Peek(2).Is("NULL") || c.Peek(3).Is("NULL")) {
		x.to = c.Peek(0).End()
		if array, ok := n.arrayOf(n.parse(x)); ok && beforeOperand.Has(c.Peek(-1).Text) {
			x.value, x.t = measure(array, lengths["cardinality"]), integer
		}
		return x, c.At
	}
	closer := "]"
	if lengths[c.Peek(0).Folded()] != nil && !c.Peek(-1).Is(".") {
		closer = ")"
	} else if !c.Sees("(") || c.Peek(1).Kind != syntax.Parameter || !c.Peek(3).Is("[") {
		return x, c.At
	}
	for i := range maxPart {
		if c.Peek(i).Is(closer) && !c.Peek(i+1).Is("[") {
			x.to = c.Peek(i).End()
			if node := n.parse(x); node != nil {
				x.value, x.t = n.compile(node)
				return x, c.At + i
			}
		}
	}
	return x, c.At
}

// beforeOperand are the words after which a name is the whole operand of IS NULL.
var beforeOperand = syntax.NewKeywords("SELECT WHERE WHEN AND OR NOT ( ,")

// parse returns a part as an expression, or nil.
func (n narrower) parse(x part) syntax.Node {
	_, node := n.expression("SELECT " + n.Text[x.from:x.to])
	return node
}

// expression returns the only result of a query without clauses, or nil.
func (n narrower) expression(sql string) (*syntax.Tree, syntax.Node) {
	tree, err := n.env.Schema.Parse(sql)
	if err != nil {
		return nil, nil
	}
	if q, ok := tree.Root.(*syntax.Query); ok {
		s, ok := q.Terms[0].(*syntax.Select)
		if ok && len(s.Items) == 1 && s.Items[0].X.Extent() == (syntax.Span{From: 1, To: len(tree.Tokens)}) {
			return tree, sqltree.Unparenthesized(s.Items[0].X)
		}
	}
	return nil, nil
}

func (n narrower) arrayOf(x syntax.Node) (in input, ok bool) {
	if p, isParam := sqltree.Unparenthesized(x).(*syntax.Param); isParam {
		in, ok = n.arrays[p.Number]
	}
	return in, ok
}

// lengths holds the functions that depend only on the length of an array.
var lengths = map[string]func(int64) any{
	"cardinality":  func(length int64) any { return length },
	"array_length": unlessZero,
	"array_upper":  unlessZero,
	"array_lower":  func(length int64) any { return unlessZero(min(length, 1)) },
}

func unlessZero(n int64) any {
	if n == 0 {
		return nil
	}
	return n
}

func measure(in input, of func(int64) any) computation {
	return func(f *frame) any {
		if a := f.array(in); a != nil {
			return of(int64(len(a.items)))
		}
		return nil
	}
}

// compile returns the computation and the type of an element, a length or integer arithmetic, or nil.
func (n narrower) compile(x syntax.Node) (computation, types.Type) {
	switch x := sqltree.Unparenthesized(x).(type) {
	case *syntax.Literal:
		if number, err := strconv.ParseInt(x.Text, 10, 32); err == nil {
			return constant(number), integer
		}
	case *syntax.Param:
		return n.inputs[x.Number-1], n.Params[x.Number-1]
	case *syntax.Binary:
		if left, right := n.integer(x.X), n.integer(x.Y); left != nil && right != nil && arithmetic.Has(x.Op) {
			return func(f *frame) any { return calculate(left(f), x.Op, right(f)) }, integer
		}
	case *syntax.Call:
		if choose := choices[x.Name.Name]; choose != nil && len(x.Args) == 2 {
			return n.choice(choose, x.Args[0], x.Args[1]), integer
		}
		return n.length(x), integer
	case *syntax.Slice:
		if u := n.slicing(x); u != nil {
			_, t := n.compile(x.X)
			return u.sliced, t
		}
	case *syntax.Subscript:
		return n.element(x)
	}
	return nil, types.Type{}
}

// integer is like compile for a subscript.
func (n narrower) integer(x syntax.Node) computation {
	value, t := n.compile(x)
	if value == nil || !t.IsInteger() {
		return nil
	}
	return func(f *frame) any {
		v := value(f)
		if number, ok := v.(int64); ok && (number > math.MaxInt32 || number < math.MinInt32) {
			return undecided{}
		}
		return v
	}
}

// choices holds the functions that return one of their arguments, and skip NULL.
var choices = map[string]func(x, y int64) int64{
	"coalesce": func(x, _ int64) int64 { return x },
	"least":    func(x, y int64) int64 { return min(x, y) },
	"greatest": func(x, y int64) int64 { return max(x, y) },
}

func (n narrower) choice(choose func(x, y int64) int64, first, second syntax.Node) computation {
	left, right := n.integer(first), n.integer(second)
	if left == nil || right == nil {
		return nil
	}
	return func(f *frame) any {
		switch x, y := left(f), right(f); {
		case x == undecided{}, y == nil:
			return x
		case y == undecided{}, x == nil:
			return y
		default:
			return choose(x.(int64), y.(int64))
		}
	}
}

func (n narrower) length(call *syntax.Call) computation {
	of, args := lengths[call.Name.Name], call.Args
	if len(args) == 2 {
		if dimension, ok := args[1].(*syntax.Literal); ok && dimension.Text == "1" {
			args = args[:1]
		}
	}
	if of == nil || len(args) != 1 || call.Name.Qualifier != "" {
		return nil
	}
	if array, ok := n.arrayOf(args[0]); ok {
		return measure(array, of)
	}
	return nil
}

func (n narrower) element(x *syntax.Subscript) (computation, types.Type) {
	array, ok := n.arrayOf(x.X)
	index := n.integer(x.Index)
	if !ok || index == nil {
		return nil, types.Type{}
	}
	_, t := n.compile(x.X)
	return func(f *frame) any {
		at := index(f)
		if position, ok := at.(int64); ok {
			return f.array(array).element(position, t.Element())
		}
		return at
	}, t.Element()
}

var arithmetic = syntax.NewKeywords("+ - * / %")

func calculate(left any, op string, right any) any {
	x, hasX := left.(int64)
	y, hasY := right.(int64)
	switch {
	case left == undecided{}, right == undecided{}:
		return undecided{}
	case !hasX || !hasY:
		return nil
	case op == "+":
		return x + y
	case op == "-":
		return x - y
	case op == "*":
		return x * y
	case y == 0:
		return undecided{}
	case op == "/":
		return x / y
	}
	return x % y
}

// asUpdate returns the plan as an update, or nil.
func (n narrower) asUpdate() *update {
	tree, x := n.expression(n.Text)
	if slice, ok := x.(*syntax.Slice); ok {
		return n.slicing(slice)
	}
	if call, ok := x.(*syntax.Call); ok && call.Name.Name == "trim_array" && len(call.Args) == 2 {
		return n.trimming(call)
	}
	for side, prepends := range []bool{false, true} {
		end := outermost(x, side)
		array, ok := n.arrayOf(end)
		if _, t := n.compile(end); !ok || end == x || t.OID != n.fields[0].Type.OID {
			continue
		}
		tokens := sqltree.Tokens(tree, end)
		addition := n.replacing(part{tokens[0].Pos, tokens[len(tokens)-1].End(), constant("[]"), n.fields[0].Type})
		if addition != nil && tree.Source == n.Text {
			addition.narrowed = narrower{addition, n.arrays}.withParts()
			return &update{array: array, addition: addition, prepends: prepends}
		}
	}
	return nil
}

var concatenations = syntax.NewKeywords("array_append array_prepend array_cat")

// outermost returns the first (side 0) or the last (side 1) operand of a chain of concatenations.
func outermost(x syntax.Node, side int) syntax.Node {
	switch x := sqltree.Unparenthesized(x).(type) {
	case *syntax.Binary:
		if x.Op == "||" {
			return outermost(sqltree.Operands(x)[side], side)
		}
	case *syntax.Call:
		if concatenations.Has(x.Name.Name) && x.Name.Qualifier == "" && len(x.Args) == 2 {
			return outermost(x.Args[side], side)
		}
	}
	return x
}

func (n narrower) slicing(x *syntax.Slice) *update {
	bound := func(x syntax.Node, otherwise int64) computation {
		if x == nil {
			return constant(otherwise)
		}
		return n.integer(x)
	}
	array, ok := n.arrayOf(x.X)
	u := &update{array: array, low: bound(x.Low, 1), high: bound(x.High, types.MaxElements)}
	if !ok || u.low == nil || u.high == nil {
		return nil
	}
	return u
}

func (n narrower) trimming(call *syntax.Call) *update {
	array, ok := n.arrayOf(call.Args[0])
	count := n.integer(call.Args[1])
	if !ok || count == nil {
		return nil
	}
	return &update{array: array, low: constant(int64(1)), high: func(f *frame) any {
		length := int64(len(f.array(array).items))
		if removed, ok := count(f).(int64); ok && 0 <= removed && removed <= length {
			return length - removed
		}
		return undecided{}
	}}
}

// bounds returns the indexes of a slice of a, if they can be computed.
func (u *update) bounds(f *frame, a *array) (from, to int, ok bool) {
	first, knowsFirst := u.low(f).(int64)
	last, knowsLast := u.high(f).(int64)
	to = min(max(int(last), 0), len(a.items))
	return min(max(int(first), 1)-1, to), to, knowsFirst && knowsLast
}

// sliced is the [computation] of a slice.
func (u *update) sliced(f *frame) any {
	if a := f.array(u.array); a != nil {
		if from, to, ok := u.bounds(f, a); ok {
			return types.ArrayOf(a.items[from:to])
		}
	}
	return undecided{}
}
