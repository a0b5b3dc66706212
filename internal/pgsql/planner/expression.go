package planner

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
)

// isVolatile reports whether a function may have effects, or different results for equal arguments.
func isVolatile(function string) bool {
	name, own := strings.CutPrefix(function, builtin.Prefix)
	if !own {
		return strings.HasPrefix(sqltree.Fold(function), "random")
	}
	if f, ok := sqlfunc.All[name]; ok {
		return f.Kind != sqlfunc.Stable
	}
	_, isScalar := builtin.All[name]
	_, isAggregate := pgfunc.Accumulators[strings.TrimSuffix(name, pgfunc.Moving)]
	return !isScalar && !isAggregate && name != routine.CallImmutable
}

// safeFunctions begin the names of the functions that accept any value of a column, overflows aside.
var safeFunctions = strings.Fields(`lower upper btrim checked_ plus_ minus_ star_ like_ ilike_ date_trunc now
	jsonb_object_field jsonb_contains jsonb_exists atgt_ andand_ atat_ inverted_`)

// mayFail reports whether an expression calls one of Trivet's functions that refuses some values.
func (s *statement) mayFail(n syntax.Node) bool {
	tokens := sqltree.Tokens(s.tree, n)
	for i, t := range tokens[1:] {
		name, own := strings.CutPrefix(tokens[i].Text, builtin.Prefix)
		begins := func(prefix string) bool { return strings.HasPrefix(name, prefix) }
		if own && t.Is("(") && !slices.ContainsFunc(safeFunctions, begins) {
			return true
		}
	}
	return false
}

// set has a bit for each relation of a block.
type set uint64

const maxRelations = 64

func (r *relation) bit() set { return 1 << slices.Index(r.block.relations, r) }

// dependencies describes what the value of an expression depends on.
type dependencies struct {
	relations set  // of its own block
	outer     bool // a column of an enclosing block
	fixed     bool // see [statement.fixed]
}

// dependencies returns those of a node in the block b.
func (s *statement) dependencies(n syntax.Node, b *block) (d dependencies) {
	span := n.Extent()
	s.spend(span.To - span.From)
	for i := span.From; i < span.To; i++ {
		d.fixed = d.fixed || s.fixed[i]
		switch r := s.owners[i]; {
		case r == nil, r.source != nil && within(r.source, span):
		case r.block == b:
			d.relations |= r.bit()
		default:
			d.outer = true
		}
	}
	return d
}

// only returns the one relation of b that an expression depends on, or nil.
func (s *statement) only(n syntax.Node, b *block) *relation {
	d := s.dependencies(n, b)
	for i, r := range b.relations {
		if d == (dependencies{relations: 1 << i}) {
			return r
		}
	}
	return nil
}

// independent reports whether an expression can be computed before r is read.
func (s *statement) independent(n syntax.Node, r *relation) bool {
	d := s.dependencies(n, r.block)
	return !d.fixed && d.relations&r.bit() == 0
}

func within(n syntax.Node, span syntax.Span) bool {
	return span.From <= n.Extent().From && n.Extent().To <= span.To
}

// has reports whether a node contains a keyword.
func (s *statement) has(n syntax.Node, word string) bool {
	return slices.ContainsFunc(sqltree.Tokens(s.tree, n), func(t syntax.Token) bool { return t.Is(word) })
}

// collation returns the COLLATE clause that ends an expression, or "".
func (s *statement) collation(n syntax.Node) string {
	if u, ok := sqltree.Unparenthesized(n).(*syntax.Unary); ok && u.Op == "COLLATE" {
		return " COLLATE " + s.tree.Tokens[u.To-1].Text
	}
	return ""
}

// columnOf returns an expression as the name of a column, with its relation, or nil.
func (s *statement) columnOf(n syntax.Node) (*syntax.Name, *relation) {
	if name, ok := sqltree.Bare(n).(*syntax.Name); ok {
		return name, s.owners[name.From]
	}
	return nil, nil
}

// split returns the operands of a chain of AND or of OR. n may be nil.
func split(n syntax.Node, op string) []syntax.Node {
	if n == nil {
		return nil
	}
	n = sqltree.Unparenthesized(n)
	if chain, ok := n.(*syntax.Binary); ok && chain.Op == op {
		return append(split(chain.X, op), split(chain.Y, op)...)
	}
	return []syntax.Node{n}
}

// chain is the reverse of split, for SQL.
func chain(operands []string, op string) string {
	return "(" + strings.Join(operands, ") "+op+" (") + ")"
}
