package planner

import (
	"slices"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/sqltree"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// index is a B-tree of a table.
type index struct {
	keys   []string // their forms
	unique bool
	tree   *syntax.Tree
	where  syntax.Node // in tree; nil unless the index is partial
}

func (p *planner) indexesOf(t *schema.Table) []index {
	if all := p.indexes[t]; all != nil {
		return all
	}
	all := []index{{keys: []string{sqltree.NameForm(pgrewrite.RowID)}, unique: true}}
	if key := t.PrimaryKey(); key != nil {
		x := index{unique: true}
		for _, name := range key.Columns {
			x.keys = append(x.keys, sqltree.NameForm(name))
		}
		all = append(all, x)
	}
	for _, o := range t.Dependents {
		if o.Kind != "index" {
			continue
		}
		if tree, d := o.Definition(); d != nil {
			x := index{unique: d.Index.Unique, tree: tree, where: d.Index.Where}
			for _, key := range d.Index.Keys {
				x.keys = append(x.keys, sqltree.Form(tree, key.X))
			}
			all = append(all, x)
		}
	}
	if p.indexes == nil {
		p.indexes = map[*schema.Table][]index{}
	}
	p.indexes[t] = all
	return all
}

// access says how SQLite finds the rows in which a key has a given value.
type access uint8

const (
	scanned   access = iota
	automatic        // by a temporary index, if it expects enough lookups
	indexed
)

// accessBy returns the access to r by an expression over its columns. known has the forms of the
// keys whose values are given too; nil stands for all.
func (s *statement) accessBy(key syntax.Node, r *relation, known []string) access {
	name, _ := s.columnOf(key)
	if name == nil {
		if r.isStored() && s.isIndexed(r.table, sqltree.Form(s.tree, key), known) {
			return indexed
		}
		return scanned
	}
	if !r.isStored() { // a subquery may give the other values itself
		known = nil
	}
	switch c, _ := r.column(name); {
	case c.table == nil:
		return scanned
	case c.table.Kind == mailview.Schema, s.isIndexed(c.table, sqltree.NameForm(c.stored), known):
		return indexed
	}
	return automatic
}

func (p *planner) isIndexed(t *schema.Table, key string, known []string) bool {
	return slices.ContainsFunc(p.indexesOf(t), func(x index) bool {
		p.spend(1 + len(known))
		i := slices.Index(x.keys, key)
		return i >= 0 && (known == nil || containsAll(known, x.keys[:i]))
	})
}

func containsAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(item string) bool { return !slices.Contains(list, item) })
}

// isSingle reports whether a unique index selects one row of r, whatever the other relations of its
// block have.
func (s *statement) isSingle(r *relation) bool {
	dependent := func(e equality) bool { return e.needs.relations != 0 }
	return r.isStored() && s.hasUniqueKey(r, slices.DeleteFunc(s.equalities(r), dependent))
}

// hasUniqueKey reports whether equalities give all keys of a unique index of a table.
func (s *statement) hasUniqueKey(r *relation, given []equality) bool {
	known := s.keysOf(given)
	return slices.ContainsFunc(s.indexesOf(r.table), func(x index) bool {
		return x.unique && containsAll(known, x.keys)
	})
}

// equality is a condition that gives the value of an expression over one relation.
type equality struct {
	*syntax.Binary
	key, value syntax.Node
	needs      dependencies // of value
	access     access
	constant   syntax.Node // equals value; may be nil
}

// joins reports whether the value comes from another relation.
func (e equality) joins() bool { return e.needs.relations != 0 || e.needs.outer }

// conditions returns the conjuncts that a row of r must meet to be joined.
func (r *relation) conditions() []syntax.Node {
	all := split(r.block.where, "AND")
	sources := r.block.sources
	for sources != nil {
		level := sources
		sources = nil
		for _, source := range level {
			if !isOuter(source) {
				all = append(all, split(source.On, "AND")...)
			}
		}
		for _, source := range level {
			if r.source == nil || !within(r.source, source.Span) {
				continue
			}
			if isOuter(source) {
				all = split(source.On, "AND")
			}
			sources = source.Nested
		}
	}
	return all
}

// isOptional reports whether an outer join may give the relation a row of NULLs.
func (r *relation) isOptional() bool {
	return r.source != nil && slices.ContainsFunc(flattened(r.block.sources), func(source *syntax.Source) bool {
		return source.Right || source.Left && within(r.source, source.Span)
	})
}

func isOuter(source *syntax.Source) bool { return source.Left || source.Right }

// equalities returns the conditions by which rows of r can be looked up.
func (s *statement) equalities(r *relation) (all []equality) {
	for _, n := range r.conditions() {
		s.spend(1)
		test, ok := n.(*syntax.Binary)
		if !ok || test.Not || test.Op != "=" && test.Op != "IS" {
			continue
		}
		for _, e := range []equality{{key: test.X, value: test.Y}, {key: test.Y, value: test.X}} {
			_, isRow := sqltree.Bare(e.key).(*syntax.Row)
			if isRow || s.only(e.key, r.block) != r || s.has(e.key, "SELECT") || !s.independent(e.value, r) {
				continue
			}
			e.Binary = test
			e.needs = s.dependencies(e.value, r.block)
			all = append(all, e)
		}
	}
	known := s.keysOf(all)
	for i, e := range all {
		if e.joins() {
			all[i].access = s.accessBy(e.key, r, known)
		}
	}
	return all
}

// keysOf returns the forms of the keys of equalities. It never returns nil.
func (s *statement) keysOf(given []equality) []string {
	forms := make([]string, len(given))
	for i, e := range given {
		forms[i] = sqltree.Form(s.tree, e.key)
	}
	return forms
}
