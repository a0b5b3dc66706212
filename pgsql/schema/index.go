package schema

import (
	"cmp"
	"strings"

	"trivet/internal/pgsql/partition"
	"trivet/pgsql/syntax"
)

// ConstraintMark marks an index that was created by ADD CONSTRAINT … UNIQUE.
const ConstraintMark = "/* CONSTRAINT */"

// Index describes an index, or the key of a constraint.
type Index struct {
	Name       string
	Unique     bool
	Constraint syntax.ConstraintKind // the kind of constraint that it implements, or empty
	Keys       []string              // names of columns, or expressions
	Descending []bool
	Where      string
	// In a postgresql database, Keys and Where are in PostgreSQL's dialect, and these are set.
	IndexInfo
	Source string // what follows the table's name in CREATE INDEX
}

// Indexes returns the table's indexes, including those of its primary key and unique constraints.
func (t *Table) Indexes() (indexes []Index) {
	for _, c := range t.Constraints {
		if c.Kind == syntax.PrimaryKey || c.Kind == syntax.Unique {
			indexes = append(indexes, Index{Name: c.Name, Unique: true, Constraint: c.Kind,
				Keys: c.Columns, Descending: make([]bool, len(c.Columns))})
		}
	}
	for _, o := range t.Dependents {
		if strings.HasPrefix(o.Name, partition.Mark) {
			continue
		}
		if tree, d := o.Definition(); d != nil && d.Index != nil {
			indexes = append(indexes, indexOf(o, d.Index, tree))
		}
	}
	return indexes
}

func indexOf(o Object, d *syntax.Index, tree *syntax.Tree) Index {
	x := Index{Name: o.Name, Unique: d.Unique}
	if strings.Contains(o.SQL, ConstraintMark) {
		x.Constraint = syntax.Unique
	}
	if readComment(o.SQL, &x.IndexInfo) {
		for _, key := range x.Parts {
			x.Keys = append(x.Keys, cmp.Or(key.Column, key.Expr))
			x.Descending = append(x.Descending, key.Desc)
		}
		x.Unique = x.Unique || x.Deferrable
		x.Where, x.Source = x.Predicate, x.IndexInfo.String()
		return x
	}
	if d.Where != nil {
		x.Where = tree.Text(d.Where)
	}
	for _, key := range d.Keys {
		part := key.X
		if collated, ok := part.(*syntax.Unary); ok && collated.Op == "COLLATE" {
			part = collated.X
		}
		text := tree.Text(part)
		if name, ok := part.(*syntax.Name); ok {
			text = name.Name
		}
		x.Keys, x.Descending = append(x.Keys, text), append(x.Descending, key.Desc)
	}
	return x
}
