package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// wantsExactWords reports whether a call takes a pattern that may get [pgfunc.ExactWords]. Those in a
// table's definition do not, since stored rows depend on their results, and ON CONFLICT repeats one of them.
func (b *binder) wantsExactWords(name string, m pgfunc.Match) bool {
	takesPattern := pgfunc.TakesPattern(name) && len(m.Params) > 1 && m.Params[1].Type.IsText()
	return takesPattern && b.hasExactTypes() && !b.perRow && !b.namesIndex
}

// useExactWords adds [pgfunc.ExactWords] to a pattern that may need it, unless a search would then miss an index.
func (b *binder) useExactWords(subject, pattern value) {
	if text, isConstant := pattern.constant.(string); isConstant && !pgfunc.HasBoundary(text) {
		return
	}

	if !slices.ContainsFunc(b.plan.Tables, func(t *schema.Table) bool { return b.indexesMatch(t, subject, pattern) }) {
		b.Wrap("("+literal(pgfunc.ExactWords)+" || (", pattern.node, "))")
	}
}

// indexesMatch reports whether an index of a table has the pattern and the columns of a match.
func (b *binder) indexesMatch(t *schema.Table, subject, pattern value) bool {
	sql := "pg_regexp_"
	columns := b.columnsNamedIn(pattern.node, t)
	if text, isConstant := pattern.constant.(string); isConstant {
		sql = literal(text)
	} else if columns == nil {
		return false
	}
	columns = append(columns, b.columnsNamedIn(subject.node, t)...)

	return columns != nil && slices.ContainsFunc(t.Dependents, func(o schema.Object) bool {
		b.spend(1 + len(o.SQL)/64)
		if o.Kind != "index" || !strings.Contains(o.SQL, sql) {
			return false
		}

		missing := slices.Clone(columns)
		for token := range syntax.Scan(o.SQL) {
			missing = slices.DeleteFunc(missing, func(name string) bool { return strings.EqualFold(name, token.Folded()) })
		}
		return len(missing) == 0
	})
}

// columnsNamedIn returns the words of an expression that are columns of a table.
func (b *binder) columnsNamedIn(n syntax.Node, t *schema.Table) (names []string) {
	tokens := b.tree.Tokens[n.Extent().From:n.Extent().To]
	b.spend(len(tokens))

	for _, token := range tokens {
		if token.Kind != syntax.String && t.Column(token.Folded()) != nil {
			names = append(names, token.Folded())
		}
	}
	return names
}
