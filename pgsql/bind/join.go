package bind

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file binds FROM by PostgreSQL's rules, in which a comma binds less tightly than JOIN.

// joins brings the tables of FROM into scope, and returns the columns of *.
func (b *binder) joins(sources []*syntax.Source) (star []match) {
	for len(sources) > 0 {
		n := 1
		for n < len(sources) && !b.tree.Tokens[sources[n].Join.From].Is(",") {
			n++
		}

		tree := sources[:n]
		follows := len(b.scope.relations) > 0
		star = append(star, b.joinTree(tree)...)
		sources = sources[n:]

		if follows && slices.ContainsFunc(tree, func(s *syntax.Source) bool { return s.Right }) {
			b.Wrap("(", through(tree[0], tree[n-1].Condition), ")")
		}
	}
	return star
}

// joinTree binds tables that have JOIN between them. Their conditions see no other table of FROM.
func (b *binder) joinTree(sources []*syntax.Source) (star []match) {
	scope := b.scope
	first := len(b.scope.relations)
	for _, s := range sources {
		before := len(scope.relations)
		scope.followDraws(s)
		right := b.joined(s)
		for i := first; i < len(scope.relations); i++ {
			r := scope.relations[i]
			r.optional = r.optional || s.Left && i >= before || s.Right && i < before
		}

		if s.Natural || s.Using != nil {
			star = b.joinUsing(s, star, right)
		} else {
			star = append(star, right...)
		}

		if s.On != nil {
			outer := scope.first
			scope.first = first
			b.predicate(s.On, "JOIN/ON")
			scope.first = outer
		}
		b.pinDraws()
	}
	return star
}

// joined brings one operand of a join into scope, and returns its columns.
func (b *binder) joined(s *syntax.Source) []match {
	if s.Table == nil && s.Alias == nil {
		return b.joins(s.Nested)
	}

	scope := b.scope
	first := b.scope.first
	if _, call := s.Table.(*syntax.Call); !call && !s.Lateral {
		scope.first = len(scope.relations)
	}

	r := b.relation(s)
	scope.first = first
	b.spend(copyWork*len(r.columns) + len(scope.relations))

	for _, other := range scope.relations {
		if other.name == r.name && r.name != "" {
			b.check(s, pgsql.Errorf("42712", "table name %q specified more than once", r.name))
		} else if strings.EqualFold(other.name, r.name) && r.name != "" {
			b.check(s, pgsql.Unsupported("naming tables so that they differ only in case",
				"give one another alias"))
		}
	}

	b.noteDraw(s, r)
	b.resolveSource(s, r)
	scope.relations = append(scope.relations, r)
	return r.members()
}

// namedJoin binds (a JOIN b) AS name as a subquery, and returns the columns for r.
func (b *binder) namedJoin(s *syntax.Source, r *relation) []column {
	defer b.leave(b.enter())

	inner := through(s.Nested[0], s.Nested[len(s.Nested)-1].Condition)
	b.scope.joins = true
	b.scope.star = b.withoutNewer(b.joins(s.Nested))
	b.resolveNamedJoin(s, r, inner)
	tables := b.Text(inner)
	open := syntax.Span{From: s.From, To: s.From + 1}

	columns := b.postgreSQLStar(&syntax.Star{Span: open})
	if columns == nil {
		b.check(s, pgsql.Errorf("42P01", "a table of the join %q does not exist", s.Alias.Name))
	}

	list := b.Text(open)
	order := ""
	b.noteInputOrder()
	for _, key := range b.scope.input {
		last := len(columns)
		columns = append(columns, hiddenKey(key.value, last))
		markKey(columns, last, key.direction)
		list += ", " + key.sql + " AS " + columns[last].name
	}
	if b.scope.input != nil && len(b.scope.relations) > 1 {
		order = orderBy(b.keysSQL(b.scope.input))
	}
	if b.scope.draws != nil {
		order += " " + pgrewrite.NoLimit
	}

	b.Replace(syntax.Span{From: s.From, To: inner.To + 1}, "(SELECT "+list+" FROM "+tables+order+")")
	return columns
}

// nameColumns gives a table in FROM its name and its columns' names, so that SQLite can tell them
// apart. table is its text before the alias.
func (b *binder) nameColumns(s *syntax.Source, r *relation, table syntax.Node) {
	if r.table != nil && s.Columns == nil {
		return
	}

	list := "*"
	if r.table != nil && r.table.RelKind() != "v" { // it may have dropped columns
		r.columns = b.columnsAsDefined(r)
		list = syntax.Identifiers(columnNames(r.columns))
	}
	if r.table != nil {
		b.resolveColumnAliases(s, r, columnNames(r.columns))
	}

	b.checkAliases(s, r.columns, s.Columns)
	r.columns = renamed(r.columns, s.Columns)

	rows := "SELECT " + list + " FROM " + b.Text(table)
	if r.name == "" {
		r.name = b.newSet()
		b.Wrap("", s, " AS "+r.name)
	}

	_, isTable := s.Table.(*syntax.Name) // a CTE has its own list of names
	if names, changed := disambiguateColumns(r.columns); s.Columns != nil || changed && !isTable {
		r.table = nil
		b.Replace(s, fmt.Sprintf("(WITH pg_rows(%s) AS (%s) SELECT * FROM pg_rows) AS %s",
			syntax.Identifiers(names), rows, syntax.QuoteName(r.name)))
	}
}

// joinUsing rewrites USING or NATURAL to ON, and returns the columns of the join.
func (b *binder) joinUsing(s *syntax.Source, left, right []match) []match {
	if slices.ContainsFunc(slices.Concat(left, right), func(m match) bool { return m.column == nil }) {
		return []match{{}} // SQLite decides
	}

	names := s.Using
	tests := []string{"true"}
	merged := &relation{columns: []column{}}
	var pairs [][2]match

	joinedLeft, joinedRight := b.joinedAsDefined(s, left, right)
	if s.Natural {
		names = b.commonNames(joinedLeft, joinedRight)
		b.Replace(s.Join, strings.Replace(b.Text(s.Join), b.tree.Tokens[s.Join.From].Text, "", 1))
	}

	for _, name := range names {
		x := b.joinColumn(s, joinedLeft, name)
		y := b.joinColumn(s, joinedRight, name)
		c, test := b.mergeColumns(s, x, y)
		b.joinDraws(s, test, true)
		tests = append(tests, test)
		merged.columns = append(merged.columns, c)
		pairs = append(pairs, [2]match{x, y})
		x.merged, y.merged = true, true
		b.recordColumn(syntax.Span{}, x)
		b.recordColumn(syntax.Span{}, y)
	}

	on := " ON " + strings.Join(tests, " AND ")
	if s.Natural {
		b.Wrap("", s, on)
	} else {
		b.Replace(s.Condition, on)
	}

	b.resolveJoin(s, merged, pairs)
	b.scope.relations = append(b.scope.relations, merged)
	return slices.DeleteFunc(slices.Concat(merged.members(), left, right),
		func(m match) bool { return m.merged })
}

func (b *binder) commonNames(left, right []match) (names []string) {
	for _, x := range left {
		b.spend(len(right))
		if slices.ContainsFunc(right, func(y match) bool { return y.name == x.name }) {
			names = append(names, x.name)
		}
	}
	return names
}

// joinColumn returns the column that USING names on one side of a join.
// It aborts if the name is missing, ambiguous or repeated.
func (b *binder) joinColumn(s *syntax.Source, side []match, name string) match {
	b.spend(len(side))
	named := func(m match) bool { return m.name == name }
	switch i := slices.IndexFunc(side, named); {
	case i < 0:
		b.check(s, pgsql.Errorf("42703", "column %q of USING does not exist on both sides", name))
	case slices.ContainsFunc(side[i+1:], named):
		b.check(s, pgsql.Errorf("42702", "common column name %q appears more than once", name))
	case side[i].merged:
		b.check(s, pgsql.Errorf("42701", "column name %q appears more than once in USING", name))
	}
	return side[slices.IndexFunc(side, named)]
}

// mergeColumns returns the column that USING makes of two, and the condition that compares them.
func (b *binder) mergeColumns(s *syntax.Source, x, y match) (c column, test string) {
	c = column{value: value{Type: x.Type, name: x.name, enum: x.enum}, owner: x.relation}
	c.numericAffinity = x.numericAffinity || y.numericAffinity

	left := x.relation.reference(*x.column)
	right := y.relation.reference(*y.column)
	if x.OID != y.OID && x.Known() && y.Known() && !b.plan.System {
		t, ok := pgfunc.Common([]types.Type{x.Type, y.Type})
		if !ok {
			b.check(s, pgsql.Errorf("42804", "JOIN/USING types %s and %s cannot be matched",
				x.Unsized(), y.Unsized()))
		}
		c.Type = t.Exact()
		left = collated(pgfunc.CastSQL(left, x.Type, c.Type, pgfunc.Implicit, b.zoneSQL()), c.Type)
		right = collated(pgfunc.CastSQL(right, y.Type, c.Type, pgfunc.Implicit, b.zoneSQL()), c.Type)
	}

	c.sql = left
	switch {
	case s.Left && s.Right:
		c.sql = "coalesce(" + left + ", " + right + ")"
		c.owner = nil
	case s.Right:
		c.sql = right
		c.owner = y.relation
	}

	c.address, c.envelope = x.address && y.address, x.envelope || y.envelope
	if x.address != y.address || c.envelope {
		left = "(" + left + ") COLLATE " + mailview.AddressCollation
	}
	return c, left + " = " + right
}
