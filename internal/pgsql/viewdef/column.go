package viewdef

import (
	"reflect"
	"slices"

	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// column is a column of a table with a stored name. That of a subquery has the alias in place of the table.
type column struct{ table, alias, name string }

// HasColumns reports whether the columns that the SQL reads are known.
func (s *Stored) HasColumns() bool { return s.columns() != nil }

// Reads reports whether the SQL reads a column of a table, which the source knows by this alias. If so, the
// column is older than the SQL.
func (s *Stored) Reads(t *schema.Table, alias, name string) bool {
	isPartition := t.PartitionOf != "" // it is read through a subquery of its root
	return s.columns()[column{table: t.Name, name: name}] || isPartition && s.columns()[column{alias: alias, name: name}]
}

// columnsIn returns the columns that a view's SQL reads, or nil if it cannot be parsed.
func columnsIn(t *schema.Table) map[column]bool {
	_, d := t.Definition()
	if d == nil || d.Query == nil {
		return nil
	}

	f := finder{found: map[column]bool{}, seen: map[any]bool{}}
	f.walk(reflect.ValueOf(d.Query))
	return f.found
}

// finder collects the columns in a tree.
type finder struct {
	found  map[column]bool
	seen   map[any]bool // a node may be in several lists
	scopes [][]column   // the items of FROM, from the outermost query inwards
}

func (f *finder) walk(v reflect.Value) {
	switch v.Kind() {
	case reflect.Interface:
		f.walk(v.Elem())
	case reflect.Pointer:
		if !v.IsNil() && v.CanInterface() && !f.seen[v.Interface()] {
			f.seen[v.Interface()] = true
			f.visit(v.Interface())
		}
	case reflect.Slice:
		for i := range v.Len() {
			f.walk(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f.walk(v.Field(i))
		}
	}
}

func (f *finder) visit(node any) {
	defer func(outer [][]column) { f.scopes = outer }(f.scopes)

	switch n := node.(type) {
	case *syntax.Query: // its sort keys see the tables of a single SELECT
		f.walk(reflect.ValueOf(n.With))
		f.walk(reflect.ValueOf(n.Terms))
		if s, isSelect := n.Terms[0].(*syntax.Select); isSelect {
			f.scopes = append(f.scopes, f.tables(s.Sources))
		}
	case *syntax.Select:
		f.scopes = append(f.scopes, f.tables(n.Sources))
	case *syntax.Item:
		f.seen[n.Alias] = true
	case *syntax.Call:
		f.seen[n.Name] = true
	case *syntax.Name:
		f.note(n)
	}

	f.walk(reflect.ValueOf(node).Elem())
}

// tables returns the items of FROM.
func (f *finder) tables(sources []*syntax.Source) (all []column) {
	for _, s := range sources {
		var item column
		if name, isTable := s.Table.(*syntax.Name); isTable {
			item = column{table: name.Name, alias: name.Name}
			f.seen[name] = true
		}
		if s.Alias != nil {
			item.alias = s.Alias.Name
			f.seen[s.Alias] = true
		}

		all = append(append(all, item), f.tables(s.Nested)...)
	}
	return all
}

// note records the column that a name refers to. A translation omits the table only in a query with one.
func (f *finder) note(n *syntax.Name) {
	for _, items := range slices.Backward(f.scopes) {
		for _, item := range items {
			if n.Qualifier == "" && len(items) > 1 || n.Qualifier != "" && n.Qualifier != item.alias {
				continue
			}

			if item.table != "" {
				item.alias = ""
			}
			item.name = n.Name
			f.found[item] = true
			return
		}

		if n.Qualifier == "" {
			return
		}
	}
}
