package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql/syntax"
)

// inBoth reports whether both the catalogue and the database have a function. The catalogue comes
// first, because it needs neither the right to write nor a leader of this release.
func inBoth(function string) bool {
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

// mustLockInside reports whether a bound statement calls a function of [inBoth] but cannot run on the
// catalogue, because it writes, or may use a column that only the database can compare.
func (b *binder) mustLockInside() bool {
	locks := func(t syntax.Token) bool { return t.Kind != syntax.String && inBoth(t.Value()) }
	if !b.plan.System || !b.exact() || !slices.ContainsFunc(b.tree.Tokens, locks) {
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
