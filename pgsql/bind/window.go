package bind

import (
	"strings"

	"trivet/pgsql/syntax"
)

// window has the positions of the clauses in a window's definition, or 0 for those that it lacks.
type window struct {
	partition, order, frame int
}

var (
	frameUnits = syntax.NewKeywords("ROWS RANGE GROUPS")
	// positional functions depend on the order of rows that the window does not tell apart.
	positional = syntax.NewKeywords("row_number ntile lag lead first_value last_value nth_value")
	// rankings give all such rows the same result.
	rankings = syntax.NewKeywords("rank dense_rank percent_rank cume_dist")
)

// windowAt returns the window that ends with a token, with the clauses that it takes from WINDOW.
func (b *binder) windowAt(last int) (w window) {
	tokens := b.tree.Tokens
	name := tokens[last]
	if name.Is(")") {
		name = w.read(tokens, last)
	}

	n := b.scope.selection
	b.spend(n.To - n.Grouping.To)
	for end := n.To - 1; end > n.Grouping.To && tokens[end].Is(")"); { // a definition names only earlier ones
		open := opening(tokens, end)
		if !tokens[open-1].Is("AS") {
			break
		}
		if tokens[open-2].Folded() == name.Folded() {
			name = w.read(tokens, end)
		}
		end = open - 4 // skips ", name AS ("
	}
	return w
}

// read adds the clauses of the definition that ends at a parenthesis, and returns its first token.
func (w *window) read(tokens []syntax.Token, end int) syntax.Token {
	for i := end - 1; ; i-- {
		switch t := tokens[i]; {
		case t.Is("("):
			return tokens[i+1]
		case t.Is(")"):
			i = opening(tokens, i)
		case t.Is("PARTITION"):
			w.partition = i
		case t.Is("ORDER"):
			w.order = i
		case frameUnits.Has(t.Text) && !beforeColumn.Has(tokens[i-1].Text):
			w.frame = i
		}
	}
}

var beforeColumn = syntax.NewKeywords("BY , .")

// opening returns the position of the parenthesis that the one at end closes.
func opening(tokens []syntax.Token, end int) int {
	for i, depth := end, 0; ; i-- {
		if tokens[i].Is(")") {
			depth++
		} else if tokens[i].Is("(") {
			depth--
		}
		if depth == 0 {
			return i
		}
	}
}

// closing returns the position of the parenthesis that closes the one around a token.
func closing(tokens []syntax.Token, at int) int {
	for ; !tokens[at].Is(")"); at++ {
		if tokens[at].Is("(") {
			at = closing(tokens, at+1)
		}
	}
	return at
}

// sortWindow gives a window without ORDER BY the order of FROM, if the call depends on that.
func (b *binder) sortWindow(c invocation) {
	s := b.scope
	if !c.Over || s.input == nil || s.hasKeys || s.aggregated {
		return
	}

	const allRows = "ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING"
	w := b.windowAt(c.To - 1)
	s.resorts = s.resorts || w.order > 0 || w.partition > 0
	order := orderBy(b.keysSQL(s.input))
	last := syntax.Span{From: c.To - 1, To: c.To}

	switch {
	case w.order > 0, rankings.Has(c.name), w.partition == 0 && !b.mayReorder(s):
	case w.frame > 0 && b.tree.Tokens[w.frame].Is("ROWS"):
		b.Replace(syntax.Span{From: w.frame, To: w.frame + 1}, order+"ROWS")
	case w.frame > 0, !positional.Has(c.name) && !strings.HasSuffix(c.name, "_agg"):
	case b.tree.Tokens[last.From].Is(")"):
		b.Wrap(order+allRows, last, "")
	default:
		b.Wrap("(", last, order+allRows+")")
	}
}

// shiftByOffset corrects lag and lead for an offset that may be negative or NULL, and returns the name of the
// function to call. SQLite's lag cannot look ahead, but its lead can look back.
func (b *binder) shiftByOffset(c invocation, name string) string {
	if c.name != "lag" && c.name != "lead" || len(c.args) < 2 {
		return name
	}

	offset, isConstant := c.args[1].constant.(int64)
	if !isConstant && len(c.args) == 3 {
		b.Wrap("iif(("+b.sql(c.args[1])+") ISNULL, NULL, ", c.args[2].node, ")")
	}
	if c.name == "lag" && (!isConstant || offset < 0) {
		b.Wrap("-(", c.args[1].node, ")")
		return "lead"
	}
	return name
}
