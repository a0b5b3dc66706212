package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/correction"
	"trivet/internal/pgsql/pgfunc"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// corrections returns those that the expression which is being bound gets. They are not the newest if stored rows
// depend on its results. ON CONFLICT repeats the expression of a unique index. See package correction.
func (b *binder) corrections() (r correction.Round) {
	switch {
	case b.namesIndex:
		for _, o := range b.changing.Dependents {
			if strings.HasPrefix(o.SQL, "CREATE UNIQUE INDEX") {
				r = max(r, correction.RoundOf(o.SQL))
			}
		}
		return r
	case b.inBounds:
		return correction.None
	case b.perRow:
		return correction.RoundOf(b.tree.Source)
	}
	return correction.Second
}

// keepsEarlierResults reports whether the expression that is being bound gets no correction.
func (b *binder) keepsEarlierResults() bool { return b.corrections() == correction.None }

// lacksSecondCorrections reports whether the expression that is being bound keeps the results of release 0.7.0.
func (b *binder) lacksSecondCorrections() bool { return b.corrections() < correction.Second }

// isNew reports whether the text is a statement or a new definition. A stored one is never refused for a form
// that an earlier release has accepted.
func (b *binder) isNew() bool {
	return b.hasExactTypes() && b.nesting == 0 && (!b.defining || correction.IsMarked(b.tree.Source))
}

// wantsExactWords reports whether a call takes a pattern that may get [pgfunc.ExactWords].
func (b *binder) wantsExactWords(name string, m pgfunc.Match) bool {
	takesPattern := pgfunc.TakesPattern(name) && len(m.Params) > 1 && m.Params[1].Type.IsText()
	return takesPattern && b.hasExactTypes() && !b.keepsEarlierResults()
}

// useExactWords adds [pgfunc.ExactWords] to a pattern that may need it, unless a search would then miss an index.
// For a call that finds several matches, it also adds [pgfunc.EmptyMatches] if that may be needed.
func (b *binder) useExactWords(subject, pattern value, findsSeveral bool) {
	prefix := pgfunc.ExactWords
	switch text, isConstant := pattern.constant.(string); {
	case isConstant && pgfunc.HasBoundary(text):
	case findsSeveral && !b.lacksSecondCorrections() && (!isConstant || pgfunc.MatchesEmpty(text)):
		prefix += pgfunc.EmptyMatches
	case isConstant:
		return
	}

	if !slices.ContainsFunc(b.plan.Tables, func(t *schema.Table) bool { return b.indexesMatch(t, subject, pattern) }) {
		b.Wrap("("+literal(prefix)+" || (", pattern.node, "))")
	}
}

// indexesMatch reports whether an uncorrected index of a table has the pattern and the columns of a match.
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
		if o.Kind != "index" || correction.IsMarked(o.SQL) || !strings.Contains(o.SQL, sql) {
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
