package bind

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// This file resolves names by PostgreSQL's rules. SQLite's are looser: they ignore case, and accept
// result columns and later tables. So the translation qualifies each name with its table.

// match is a column that a name may refer to.
type match struct {
	scope    *scope
	relation *relation
	*column
}

// lookup finds a column. certain is false if a table with unknown columns might have it.
// It searches from the innermost scope outwards, and aborts if the name is ambiguous.
func (b *binder) lookup(n *syntax.Name) (found match, certain bool) {
	certain = true
	table := b.qualifier(n.Span, n.Qualifier)
	newer := b.newerColumns(n)
	for s := b.scope; s != nil && certain; s = s.outer {
		named := false
		b.spend(len(s.relations))
		for _, r := range s.relations[s.first:] {
			if n.Qualifier == "" || b.isNamed(r, table) {
				named = n.Qualifier != ""
				certain = certain && r.columns != nil
				found = b.matchInRelation(n, found, match{scope: s, relation: r}, newer)
			}
		}

		if found.column != nil || named {
			break
		}
	}
	return found, certain || found.column != nil
}

// matchInRelation returns the match for a name after a further relation is considered.
// found is the match so far. A visible column replaces a hidden one, and two visible ones abort as
// ambiguous. ctid means the rowid.
func (b *binder) matchInRelation(n *syntax.Name, found, next match, ignored []*column) match {
	columns := next.relation.columns
	b.spend(len(columns))
	for i := range columns {
		switch c := &columns[i]; {
		case c.name != n.Name, c.merged && n.Qualifier == "", c.hidden && found.column != nil, slices.Contains(ignored, c):
		case found.column != nil && !found.hidden:
			b.check(n, pgsql.Errorf("42702", "column reference %q is ambiguous", n.Name))
		default:
			found = next
			found.column = c
		}
	}

	if n.Name == "ctid" && found.column == nil && next.relation.hasRowIDs() {
		found = next
		found.column = &column{value: value{Type: bigint, name: n.Name}, stored: pgrewrite.RowID}
	}
	return found
}

// postgreSQLColumn binds a name by PostgreSQL's rules.
func (b *binder) postgreSQLColumn(n *syntax.Name) value {
	b.checkSchema(n.Span, 3)
	m, certain := b.lookup(n)
	b.noteColumn(n, m.relation)
	if m.column == nil {
		b.checkWord(n)
		if v, ok := b.wholeRow(n); ok {
			return v
		}
		v := b.word(n, certain)
		if certain && (v.column || n.Name == "rowid") {
			b.checkUnknown(n)
		} else if v.column {
			b.checkConstant(n)
		}
		return v
	}

	sql := m.relation.reference(*m.column)
	if s := m.scope; s == b.scope && !s.qualifies && m.sql == "" && m.stored == "" {
		b.quoteReserved(n)
		if n.Qualifier != "" && len(s.relations) == 1 { // SQLite may know the table by another name
			b.Replace(n, syntax.Identifier(n.Name))
		}
	} else {
		b.Replace(n, sql)
	}

	m.scope.use(n.Span, m.relation, m.column)
	b.correlate(m.scope)
	b.recordColumn(n.Span, m)
	b.resolveColumn(n, m)
	return value{Type: m.Type, name: m.name, column: true, width: m.width, enum: m.enum, elementEnum: m.elementEnum,
		numericAffinity: m.numericAffinity, base: m.base, notNull: m.notNull && !m.relation.optional,
		traits: traits{address: m.address, envelope: m.envelope}}
}

// checkUnknown refuses a name that is no column, unless it stands for the row of a table. Names in
// the catalogue, and those of windows, are left to SQLite.
func (b *binder) checkUnknown(n *syntax.Name) {
	switch {
	case b.plan.System:
	case n.Qualifier != "" && b.visibleRelation(n, b.qualifier(n.Span, n.Qualifier)) == nil:
		b.check(n, missingTable(n.Qualifier))
	case n.Qualifier != "":
		b.check(n, pgsql.Errorf("42703", "column %s.%s does not exist", n.Qualifier, n.Name))
	case b.visibleRelation(n, n.Name) == nil && !b.namesWindow(n):
		b.check(n, pgsql.Errorf("42703", "column %q does not exist", n.Name))
	}
}

func missingTable(name string) error {
	return pgsql.Errorf("42P01", "missing FROM-clause entry for table %q", name)
}

// namesWindow reports whether n is the name in OVER (name …) or WINDOW w AS (name …).
func (b *binder) namesWindow(n *syntax.Name) bool {
	t := b.tree.Tokens
	return n.From > 1 && t[n.From-1].Is("(") && (t[n.From-2].Is("OVER") || t[n.From-2].Is("AS"))
}

// visibleRelation returns the relation that n names, or nil. It records the reference.
func (b *binder) visibleRelation(n syntax.Node, name string) *relation {
	for s := b.scope; s != nil; s = s.outer {
		b.spend(len(s.relations))
		for _, r := range s.relations[s.first:] {
			if b.isNamed(r, name) {
				r.lastUse = n.Extent().From
				b.correlate(s)
				return r
			}
		}
	}
	return nil
}

// postgreSQLStar returns the columns of *, and lists them in its place. SQLite would order them
// differently, include dropped ones, and let a view grow with its table.
func (b *binder) postgreSQLStar(n *syntax.Star) (columns []column) {
	b.checkSchema(n.Span, 3)
	members := b.scope.star
	if n.Table != "" {
		r := b.visibleRelation(n, b.qualifier(n.Span, n.Table))
		if r == nil {
			b.check(n, missingTable(n.Table))
		}
		members = r.members()
	} else if members == nil {
		b.check(n, pgsql.Errorf("42601", "SELECT * with no tables specified is not valid"))
	}

	var list []string
	for _, m := range members {
		if m.column == nil {
			return nil
		}

		b.spend(copyWork + len(m.relation.name) + len(m.name))
		if slices.Contains(b.scope.relations, m.relation) {
			b.scope.use(n.Span, m.relation, m.column)
		}

		sql := b.rules.withCollation(m.relation.reference(*m.column), m.Type)
		at := len(list)
		edit := func(function func(string) string) {
			list[at] = function(list[at])
			b.Replace(n, aliased(list, columns))
		}

		list = append(list, sql)
		columns = append(columns, column{origin: sql, value: value{Type: m.Type, name: m.name, edit: edit,
			column: true, width: m.width, enum: m.enum, elementEnum: m.elementEnum, base: m.base,
			numericAffinity: m.numericAffinity, notNull: m.notNull && !m.relation.optional, traits: traits{address: m.address, envelope: m.envelope}}})
	}

	b.recordStar(n, members)
	b.Replace(n, aliased(list, columns))
	return columns
}

// members returns the columns of relation.*, or one without a column if they are unknown.
func (r *relation) members() (all []match) {
	if r.columns == nil {
		return []match{{relation: r}}
	}

	for i := range r.columns {
		if !r.columns[i].hidden {
			all = append(all, match{relation: r, column: &r.columns[i]})
		}
	}
	return all
}

// disambiguateColumns gives other names in SQLite to the columns whose names it cannot tell apart. It
// returns the names of all columns there, and whether it has changed any.
func disambiguateColumns(columns []column) (names []string, changed bool) {
	taken := map[string]bool{"": true, "true": true, "false": true}
	for i, c := range columns {
		name := c.name
		columns[i].stored = ""
		if taken[strings.ToLower(name)] {
			name = fmt.Sprint("pg_column", i+1)
			changed = true
			columns[i].stored = name
		}
		names = append(names, name)
		taken[strings.ToLower(name)] = true
	}
	return names, changed
}

// checkAliases refuses more names than there are columns.
func (b *binder) checkAliases(n syntax.Node, columns []column, names []string) {
	if names == nil || columns == nil {
		return
	}
	if columns = visible(columns); len(names) > len(columns) {
		b.check(n, pgsql.Errorf("42P10", "%d columns are available but %d are specified",
			len(columns), len(names)))
	}
}
