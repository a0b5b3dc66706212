package planner

import (
	"regexp"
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

// Functions that commonly refuse some values of a column.
var (
	casts     = regexp.MustCompile(`^pg_(cast|assign)_`)
	divisions = regexp.MustCompile(`^pg_(quotient|remainder|slash|mod|div)_`)
	refusing  = regexp.MustCompile(`^pg_(` + routine.CallImmutable + `|only_row|fail|enum_|to_(date|timestamp|number)_text|` +
		`make_|decode|convert_|sqrt|ln_|log_|power|jsonb?_(array_length|array_elements|object_keys|each))`)
	// parsedTypes matches the types from which a cast depends on the value.
	parsedTypes = regexp.MustCompile(`text|char|json`)
)

// mayFail reports whether an expression calls such a function.
func (s *statement) mayFail(n syntax.Node) bool {
	switch n := n.(type) {
	case *syntax.Subquery:
		return slices.ContainsFunc(sqltree.Tokens(s.tree, n), func(t syntax.Token) bool {
			return casts.MatchString(t.Text) || divisions.MatchString(t.Text) || refusing.MatchString(t.Text)
		})
	case *syntax.Call:
		if s.refuses(n) {
			return true
		}
	}
	return slices.ContainsFunc(sqltree.Operands(n), s.mayFail)
}

func (s *statement) refuses(call *syntax.Call) bool {
	switch name := call.Name.Name; {
	case len(call.Args) > 1 && casts.MatchString(name):
		return parsedTypes.MatchString(s.tree.Text(call.Args[1]))
	case len(call.Args) > 1 && divisions.MatchString(name):
		return s.dependencies(call.Args[1], nil) != dependencies{}
	default:
		return refusing.MatchString(name)
	}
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
