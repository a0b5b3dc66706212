package bind

import (
	"cmp"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file resolves the names that may have a schema.

// findTable returns the table that a name means, or nil. Views disregard temporary tables.
func (b *binder) findTable(n *syntax.Name) (*schema.Table, error) {
	ofSQLite := strings.EqualFold(n.Qualifier, "main") && !b.hasSchema(n.Qualifier)
	switch {
	case ofSQLite, n.Qualifier == "" && !b.databaseIsPostgreSQL():
		return b.Schema.Relation(n.Name)
	case !b.databaseIsPostgreSQL():
		return nil, nil
	case b.nesting > 0 && !namespace.IsReserved(n.Name):
		return b.Schema.Table(b.Schema.Path.Stored(namespace.Of(b.tree, n)))
	}

	return b.Schema.Relation(namespace.Of(b.tree, n))
}

func (b *binder) hasSchema(space string) bool {
	return b.parsedAsPostgreSQL() && b.databaseIsPostgreSQL() && b.Schema.Path.Exists(space)
}

// withStoredType returns a cast whose type has its stored name.
func (b *binder) withStoredType(n *syntax.Cast) *syntax.Cast {
	if !b.parsedAsPostgreSQL() {
		return n
	}

	name := routine.StoredType(b.Schema, namespace.OfType(b.tree, n.Type))
	if name == n.Type.Name {
		return n
	}

	resolved := *n
	resolved.Type.Name = name
	return &resolved
}

// callersSchema returns the schema on the statement's search path, also within a view or a default.
func (b *binder) callersSchema() *schema.Schema { return cmp.Or(b.caller, b.Schema) }

// typeLabel returns the name of a user's type, with its schema unless the search path finds it.
// It records that the translation depends on that path.
func (b *binder) typeLabel(stored string) string {
	b.usesPath = b.usesPath || stored != ""
	if bare := namespace.Bare(stored); bare == "" || routine.StoredType(b.callersSchema(), bare) == stored {
		return bare
	}
	return namespace.SQL(b.Schema.Path.Full(stored))
}

// nameApart gives a table in FROM another name in SQLite, if one of another schema has the same name
// in the query.
func (b *binder) nameApart(s *syntax.Source, r *relation) {
	if !b.hasNamesake(r) {
		return
	}

	r.name = namespace.Join(b.Schema.Path.SchemaOf(r.table.Name), r.name)
	if s.Alias != nil {
		b.Replace(s.Alias, syntax.QuoteName(r.name))
	} else {
		b.Replace(s.Table, syntax.QuoteName(r.table.Name)+" AS "+syntax.QuoteName(r.name))
	}
}

// hasNamesake reports whether a table of another schema is in scope under the name of r.
func (b *binder) hasNamesake(r *relation) bool {
	if r.table == nil || !b.databaseIsPostgreSQL() || len(b.Schema.Path.All) == 1 {
		return false
	}

	space := b.Schema.Path.SchemaOf(r.table.Name)
	for s := b.scope; s != nil; s = s.outer {
		b.spend(len(s.relations))
		for _, other := range s.relations {
			if namespace.Bare(other.name) == namespace.Bare(r.name) && other.table != nil &&
				b.Schema.Path.SchemaOf(other.table.Name) != space {
				return true
			}
		}
	}
	return false
}

// qualifier returns the written name of the table in table.column or table.*.
// In schema.table.column, which has five tokens, the name includes the schema.
func (b *binder) qualifier(n syntax.Span, table string) string {
	if n.To-n.From < 5 || !b.hasSchema(b.tree.Tokens[n.To-5].Folded()) {
		return table
	}
	return namespace.Join(b.tree.Tokens[n.To-5].Folded(), table)
}

// isNamed reports whether a written name refers to a relation in scope.
func (b *binder) isNamed(r *relation, written string) bool {
	space, name := namespace.Split(written)
	return namespace.Bare(r.name) == name && (space == "" || r.table == nil || b.Schema.Path.SchemaOf(r.table.Name) == space)
}
