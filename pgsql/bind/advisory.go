package bind

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql/syntax"
)

// inCatalogAndDatabase reports whether both the catalogue and the database have a function. The catalogue comes
// first, because it does not need the right to write.
func inCatalogAndDatabase(function string) bool {
	return routine.LockFunctions.Has(function) || strings.EqualFold(function, "txid_current")
}

var beforeAllColumns = syntax.NewKeywords("SELECT DISTINCT ALL , .")

// mayName reports whether a statement has a column's name, or a star for all columns.
func mayName(tokens []syntax.Token, column string) bool {
	for i, t := range tokens[1:] {
		if t.Folded() == column || t.Is("*") && beforeAllColumns.Has(tokens[i].Text) {
			return true
		}
	}
	return false
}

// mustLockInside reports whether a bound statement calls a function of [inCatalogAndDatabase] but cannot run on the
// catalogue, because it writes, or may use a column that only the database can compare.
func (b *binder) mustLockInside() bool {
	locks := func(t syntax.Token) bool { return t.Kind != syntax.String && inCatalogAndDatabase(t.Value()) }
	if !b.plan.System || !b.databaseIsPostgreSQL() || !slices.ContainsFunc(b.tree.Tokens, locks) {
		return false
	}
	if _, reads := b.tree.Root.(*syntax.Query); !reads || !onlyReads(b.tree) {
		return true
	}

	for _, table := range b.plan.Tables {
		for _, c := range table.Columns {
			if c.Type.Collation() != "" && mayName(b.tree.Tokens, c.Name) {
				return true
			}
		}
	}
	return false
}

// seeksIndexBuild reports whether a subquery of EXISTS asks pg_locks for the lock of CREATE INDEX CONCURRENTLY, in
// a statement that cannot run on the catalogue. No build takes that lock here, so the condition is false. pg-boss
// has one in a write.
func (b *binder) seeksIndexBuild(n *syntax.Subquery) bool {
	s, ok := n.Query.Terms[0].(*syntax.Select)
	if !ok || !b.hasExactTypes() || n.Keyword != "EXISTS" {
		return false
	}

	isPlain := s.Span == n.Query.Span && s.Groups == nil && s.Having == nil
	if !isPlain || len(s.Items) != 1 || len(s.Sources) != 1 || len(s.Conditions) != 1 {
		return false
	}

	_, constant := s.Items[0].X.(*syntax.Literal)
	table, ok := s.Sources[0].Table.(*syntax.Name)
	if !ok || !constant || table.Name != "pg_locks" || b.commonTable(table) != nil || b.userTable(table) != nil {
		return false
	}
	if _, reads := b.tree.Root.(*syntax.Query); reads && b.System != nil && onlyReads(b.tree) {
		return false
	}

	isParameter := func(t syntax.Token) bool { return t.Kind == syntax.Parameter }
	return !slices.ContainsFunc(b.tree.Tokens[n.From:n.To], isParameter) &&
		requiresBuildMode(s.Conditions[0], cmp.Or(s.Sources[0].Alias, table).Name)
}

// requiresBuildMode reports whether a condition requires the mode of that lock in the table with the alias.
func requiresBuildMode(condition syntax.Node, alias string) bool {
	x, ok := condition.(*syntax.Binary)
	if !ok {
		return false
	}
	if x.Op == "AND" {
		return requiresBuildMode(x.X, alias) || requiresBuildMode(x.Y, alias)
	}

	column, isName := x.X.(*syntax.Name)
	kind, isLiteral := x.Y.(*syntax.Literal)
	return x.Op == "=" && isName && isLiteral && column.Name == "mode" &&
		cmp.Or(column.Qualifier, alias) == alias && kind.Value() == "ShareUpdateExclusiveLock"
}
