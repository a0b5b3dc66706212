package planner

import (
	"slices"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// The stored SQL of a view is never rewritten, because the best form depends on the present indexes.

// view is a view that a statement reads.
type view struct {
	columns  []column
	volatile bool
	tables   []string // the names of the tables that it reads, also through other views
	improved string   // its rewritten query; empty if that equals the stored one
}

func (p *planner) view(t *schema.Table) *view {
	if v := p.views[t]; v != nil {
		return v
	}
	if p.views == nil {
		p.views = map[*schema.Table]*view{}
	}
	v := &view{volatile: true}
	p.views[t] = v
	tree, d := t.Definition()
	if d == nil || d.Query == nil || p.depth == maxDepth {
		return v
	}
	p.depth++
	defer func() { p.depth-- }()
	sql := tree.Text(d.Query)
	s := p.parse(sql)
	v.columns = renamed(s.results, columnNames(t))
	v.volatile = s.dependencies(s.tree.Root, nil).fixed
	v.tables = slices.Compact(slices.Sorted(slices.Values(s.tableNames)))
	if improved := p.rewrite(sql); improved != sql && !v.volatile {
		v.improved = improved
	}
	return v
}

func columnNames(t *schema.Table) []string {
	names := make([]string, len(t.Columns))
	for i, c := range t.Columns {
		names[i] = c.Name
	}
	return names
}

// inlineViews replaces the name of each view by its query, if that has been improved.
func (s *statement) inlineViews() {
	isHidden := func(name string) bool { return s.commonNames[name] }
	for _, b := range s.blocks {
		for _, r := range b.relations {
			v := s.views[r.table]
			if v == nil || v.improved == "" || r.source == nil || slices.ContainsFunc(v.tables, isHidden) {
				continue
			}
			s.Replace(r.source, "(WITH pg_view("+syntax.Identifiers(columnNames(r.table))+") AS ("+v.improved+
				") SELECT * FROM pg_view) AS "+syntax.QuoteName(r.name))
		}
	}
}
