package bind

import (
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file resolves the FROM of a view's source.

// resolveSource writes the alias of an item of FROM, if that gets another one. A user's function always gets
// one, since it may be renamed.
func (b *binder) resolveSource(s *syntax.Source, of *relation) {
	r := b.resolver
	if r == nil {
		return
	}

	call, isCall := s.Table.(*syntax.Call)
	isRoutine := isCall && s.Columns == nil && b.routines(call) != nil

	alias := func() string {
		name := namespace.Bare(of.name)
		if r.aliases[of] != "" && isCall && s.Columns == nil && of.columns[0].name == name {
			return r.nameOf(of) + "(" + syntax.Identifier(name) + ")" // the alias has named the column too
		}
		return r.nameOf(of)
	}

	switch {
	case s.Alias == nil:
		b.rewriteSource(s, aliasAfter, func(text string) string {
			if r.aliases[of] == "" && !isRoutine {
				return text
			}
			return text + " " + alias()
		})
	case r.edits[editKey{s.Span, ownText}] == nil: // see [binder.resolveAsSubquery]
		b.rewriteSource(s.Alias, ownText, func(text string) string {
			if r.aliases[of] == "" {
				return text
			}
			return alias()
		})
	}
}

// resolveAsSubquery replaces an item of FROM that has all columns of its tables, by position or under one alias.
// A subquery lists those that the view uses. tables is the text of the tables, and sources has the expression of
// each column.
func (b *binder) resolveAsSubquery(s *syntax.Source, of *relation, tables syntax.Node, sources []func() string) {
	r := b.resolver
	var from string
	b.rewriteSource(tables, textSeen, func(text string) string {
		from = text
		return text
	})

	r.edits[editKey{s.Span, ownText}] = func(string) string {
		var list []string
		for i, source := range sources {
			if c := &of.columns[i]; r.used[c] {
				list = append(list, source()+" AS "+syntax.Identifier(c.name))
			}
		}
		if list == nil {
			list = []string{"1"}
		}
		return "(SELECT " + strings.Join(list, ", ") + " FROM " + from + ") " + r.nameOf(of)
	}
}

// resolveNamedJoin resolves (a JOIN b) AS name, whose columns are in scope.
func (b *binder) resolveNamedJoin(s *syntax.Source, of *relation, tables syntax.Node) {
	if b.resolver == nil {
		return
	}

	var sources []func() string
	for _, m := range b.scope.star {
		m.scope = b.scope
		sources = append(sources, b.qualified(m))
	}
	b.resolveAsSubquery(s, of, tables, sources)
}

// resolveColumnAliases resolves a table whose columns get other names. own has their own.
func (b *binder) resolveColumnAliases(s *syntax.Source, of *relation, own []string) {
	if b.resolver == nil {
		return
	}

	var sources []func() string
	for _, name := range own {
		sources = append(sources, func() string { return syntax.Identifier(name) })
	}
	b.resolveAsSubquery(s, of, s.Table, sources)
}

// mergedColumn is the column that USING or NATURAL makes of two.
type mergedColumn struct {
	join        *syntax.Source
	left, right match
	types.Type
}

const coalesce = "COALESCE("

// isFull reports whether the column has values of both sides.
func (c mergedColumn) isFull() bool { return c.join.Left && c.join.Right }

// side returns the column whose values it has otherwise.
func (c mergedColumn) side() match {
	if c.join.Right {
		return c.right
	}
	return c.left
}

// qualifiedMerged is [binder.qualified] for such a column, whose tables are in a scope.
func (b *binder) qualifiedMerged(c mergedColumn, in *scope) func() string {
	if b.definition.doubtful[c.join.Span] {
		return func() string { return syntax.Identifier(c.left.name) }
	}

	c.left.scope, c.right.scope = in, in
	left, right, side := b.qualified(c.left), b.qualified(c.right), b.qualified(c.side())

	return func() string {
		switch {
		case c.isFull():
			return coalesce + left() + ", " + right() + ")"
		case c.side().OID != c.OID, c.side().Sized && !c.Sized:
			return side() + "::" + c.Info().Name
		}
		return side()
	}
}

// resolveMergedKey writes a key of GROUP BY without the cast of [binder.qualifiedMerged], if that only widens an
// integer. PostgreSQL lets subqueries and primary keys rely on grouped columns, but not on grouped casts. x is the
// expression that the key stands for.
func (b *binder) resolveMergedKey(key, x syntax.Node) {
	name, isName := unparenthesized(x).(*syntax.Name)
	if b.resolver == nil || !isName || b.scope.selection.Sets != nil { // GROUPING must repeat its key
		return
	}

	m, _ := b.lookup(name)
	origin := m
	for {
		c, isMerged := b.resolver.merged[origin.column]
		if !isMerged || c.isFull() || b.definition.doubtful[c.join.Span] {
			break
		}
		origin = c.side()
	}

	isCast := origin.column != m.column && origin.OID != m.OID
	if isCast && origin.IsInteger() && (m.IsInteger() || m.Is(types.Numeric)) {
		origin.scope = m.scope
		text := b.qualified(origin)
		b.rewriteSource(unparenthesized(key), ownText, func(string) string { return text() })
	}
}

// resolveJoin replaces USING or NATURAL by ON. merged has the columns that the join makes of the pairs.
func (b *binder) resolveJoin(s *syntax.Source, merged *relation, pairs [][2]match) {
	if b.resolver == nil {
		return
	}

	var tests []func() string
	for i, pair := range pairs {
		c := &merged.columns[i]
		b.resolver.merged[c] = mergedColumn{s, pair[0], pair[1], c.Type}

		pair[0].scope, pair[1].scope = b.scope, b.scope
		left, right := b.qualified(pair[0]), b.qualified(pair[1])
		tests = append(tests, func() string { return left() + " = " + right() })
	}
	if tests == nil {
		tests = []func() string{func() string { return "true" }}
	}

	condition := func() string { return "ON " + joinTexts(tests, " AND ") }
	switch {
	case b.definition.doubtful[s.Span]:
	case s.Natural:
		natural := b.tree.Tokens[s.Join.From].Text
		b.rewriteSource(s.Join, ownText, func(text string) string { return strings.TrimSpace(text[len(natural):]) })
		b.rewriteSource(s, conditionAfter, func(text string) string { return text + " " + condition() })
	default:
		b.rewriteSource(s.Condition, ownText, func(string) string { return condition() })
	}
}
