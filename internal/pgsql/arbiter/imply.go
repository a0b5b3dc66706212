package arbiter

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// A proof is SQL without columns that is true if one condition follows from another. It may have parameters.
type proof string

const (
	always proof = "1"
	never  proof = "0"
)

// both returns the proof that holds if all the given ones do.
func both(all ...proof) proof { return combine(all, " AND ", never, always) }

// either returns the proof that holds if one of the given ones does.
func either(all ...proof) proof { return combine(all, " OR ", always, never) }

func combine(all []proof, operator string, decisive, neutral proof) proof {
	var open []string
	for _, p := range all {
		if p == decisive {
			return decisive
		} else if p != neutral {
			open = append(open, string(p))
		}
	}

	if open == nil {
		return neutral
	}
	return proof("(" + strings.Join(open, operator) + ")")
}

// expression is a part of a parsed statement.
type expression struct {
	tree *syntax.Tree
	syntax.Node
}

func (e expression) part(n syntax.Node) expression { return expression{e.tree, n} }

func (e expression) sql() string { return "(" + e.tree.Text(e) + ")" }

// form returns the tokens without parentheses and the names of tables, in which two spellings may differ.
func (e expression) form() (tokens []syntax.Token) {
	for _, t := range sqltree.Tokens(e.tree, sqltree.Bare(e.Node)) {
		if t.Is(".") {
			tokens = tokens[:len(tokens)-1]
		} else if !t.Is("(") && !t.Is(")") {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// operands returns the operands of AND or OR, or nil if the expression has another operator.
func (e expression) operands(operator string) []expression {
	if b, ok := sqltree.Unparenthesized(e.Node).(*syntax.Binary); ok && b.Op == operator {
		return []expression{e.part(b.X), e.part(b.Y)}
	}
	return nil
}

// maxSteps limits the comparisons of two conditions, which multiply if both mix AND and OR.
const maxSteps = 10_000

// prover compares the conditions on one table.
type prover struct {
	table *schema.Table
	steps int
}

// implies returns the proof that a row which meets given also meets wanted.
func (p *prover) implies(given, wanted expression) proof {
	if p.steps++; p.steps > maxSteps {
		pgsql.Abort(pgsql.Errorf("54001", "the condition of ON CONFLICT is too complex"))
	}

	same := alike(given, wanted)
	if same == always {
		return always
	}
	if all := wanted.operands("AND"); all != nil {
		return both(p.implies(given, all[0]), p.implies(given, all[1]))
	}
	if cases := given.operands("OR"); cases != nil {
		return both(p.implies(cases[0], wanted), p.implies(cases[1], wanted))
	}

	proofs := []proof{same, p.byComparison(given, wanted)}
	for _, part := range given.operands("AND") {
		proofs = append(proofs, p.implies(part, wanted))
	}
	for _, choice := range wanted.operands("OR") {
		proofs = append(proofs, p.implies(given, choice))
	}
	return either(proofs...)
}

// alike returns the proof that two expressions are the same, once a's parameters are known.
func alike(a, b expression) proof {
	x, y := a.form(), b.form()
	if len(x) != len(y) {
		return never
	}

	var proofs []proof
	for i, t := range x {
		switch other := y[i]; {
		case t.Kind == syntax.Parameter && (other.Kind == syntax.String || other.Kind == syntax.Number):
			proofs = append(proofs, proof(t.Text+" IS "+other.Text))
		case t.Text != other.Text && !(isName(t) && isName(other) && strings.EqualFold(t.Value(), other.Value())):
			return never
		}
	}
	return both(proofs...)
}

func isName(t syntax.Token) bool { return t.Kind == syntax.Word || t.Kind == syntax.Quoted }

func (p *prover) isConstant(sql string) bool { return len(p.table.Mentioned(sql)) == 0 }

// comparison is x op value, where x has columns. op is one of the keys of commuted.
type comparison struct {
	x     expression
	op    string
	value string
}

var commuted = map[string]string{"=": "=", "<>": "<>", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

// comparisonOf reads a condition as a comparison, which for a boolean column is one with 1 or 0.
func (p *prover) comparisonOf(e expression) (c comparison, ok bool) {
	switch n := sqltree.Unparenthesized(e.Node).(type) {
	case *syntax.Name:
		return comparison{e, "=", "1"}, !p.isConstant(e.sql())
	case *syntax.Unary:
		return comparison{e.part(n.X), "=", "0"}, n.Op == "NOT" && !p.isConstant(e.sql())
	case *syntax.Binary:
		x, op, y := e.part(n.X), strings.Replace(n.Op, "!=", "<>", 1), e.part(n.Y)
		ok = commuted[op] != ""
		if p.isConstant(x.sql()) {
			x, op, y = y, commuted[op], x
		}
		return comparison{x, op, y.sql()}, ok && !p.isConstant(x.sql())
	}
	return c, false
}

// byComparison returns the proof that a comparison, or a list after IN or BETWEEN, implies a condition.
func (p *prover) byComparison(given, wanted expression) proof {
	if c, ok := p.comparisonOf(given); ok {
		return p.follows(c, wanted)
	}

	among, ok := sqltree.Unparenthesized(given.Node).(*syntax.Among)
	if !ok || given.tree.Tokens[among.X.Extent().To].Is("NOT") {
		return never
	}

	var proofs []proof
	for i, item := range among.List {
		if _, isQuery := item.(*syntax.Subquery); isQuery {
			return never
		}

		c := comparison{given.part(among.X), "=", given.part(item).sql()}
		if among.Between {
			c.op = []string{">=", "<="}[i]
		}
		proofs = append(proofs, p.follows(c, wanted))
	}

	if among.Between {
		return either(proofs...)
	}
	return both(proofs...)
}

// follows returns the proof that a comparison implies a condition.
func (p *prover) follows(given comparison, wanted expression) proof {
	if isNotNull(wanted, given.x) {
		return always
	}

	other, compares := p.comparisonOf(wanted)
	if !p.isConstant(given.value) { // as in a < b and b > a
		if compares && other.op == commuted[given.op] && sameColumns(given, other) {
			return always
		}
		return never
	}

	// With state = $1, the condition state IN ('a', 'b') follows if $1 IN ('a', 'b').
	if given.op == "=" {
		return both(proof(given.value+" IS NOT NULL"), p.holdsFor(wanted, given, ""))
	}

	// With n > $1, the condition n > 5 follows if $1 >= 5.
	if op := bounds[[2]string{given.op, other.op}]; compares && op != "" {
		return p.holdsFor(other.x, given, op+" "+other.value)
	}
	return never
}

// bounds has, for a given operator and a wanted one, the operator that must hold between their values.
var bounds = map[[2]string]string{
	{">", ">"}: ">=", {">", ">="}: ">=", {">", "<>"}: ">=", {">=", ">"}: ">", {">=", ">="}: ">=", {">=", "<>"}: ">",
	{"<", "<"}: "<=", {"<", "<="}: "<=", {"<", "<>"}: "<=", {"<=", "<"}: "<", {"<=", "<="}: "<=", {"<=", "<>"}: "<",
	{"<>", "<>"}: "=",
}

// sameColumns reports whether each comparison has as its value what the other one compares.
func sameColumns(a, b comparison) bool {
	isValueOf := func(x expression, c comparison) bool {
		tree := pgsql.Must(syntax.Parse("SELECT " + c.value))
		return alike(x, expression{tree, tree.Root.(*syntax.Query).Terms[0].(*syntax.Select).Items[0].X}) == always
	}
	return isValueOf(a.x, b) && isValueOf(b.x, a)
}

func isNotNull(condition, x expression) bool {
	b, ok := sqltree.Unparenthesized(condition.Node).(*syntax.Binary)
	return ok && b.Op == "IS" && b.Not && strings.EqualFold(condition.tree.Text(b.Y), "NULL") &&
		alike(x, condition.part(b.X)) == always
}

// holdsFor returns the proof that an expression, followed by a test, is true with the value of a comparison in
// place of what that compares.
func (p *prover) holdsFor(e expression, c comparison, test string) proof {
	w := syntax.NewWriter(e.tree)
	var proofs []proof
	var substitute func(n syntax.Node)
	substitute = func(n syntax.Node) {
		if same := alike(c.x, e.part(n)); same != never && n == sqltree.Bare(n) { // a collation stays
			w.Replace(n, c.value)
			proofs = append(proofs, same)
			return
		}
		for _, operand := range slices.DeleteFunc(sqltree.Operands(n), func(n syntax.Node) bool { return n == nil }) {
			substitute(operand)
		}
	}
	substitute(e.Node)

	sql := "((" + w.Text(e.Node) + ") " + test + ")"
	if proofs == nil || !p.isConstant(sql) {
		return never
	}
	return both(append(proofs, proof(sql+" IS TRUE"))...)
}
