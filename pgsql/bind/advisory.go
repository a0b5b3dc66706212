package bind

import (
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql/syntax"
)

// mustLockInside reports whether a bound statement takes advisory locks but cannot run on the
// catalogue, because it writes, or may use a column that only the database can compare.
func (b *binder) mustLockInside() bool {
	locks := func(t syntax.Token) bool { return t.Kind != syntax.String && routine.LockFunctions.Has(t.Value()) }
	if !b.plan.System || !b.exact() || !slices.ContainsFunc(b.tree.Tokens, locks) {
		return false
	}
	if _, reads := b.tree.Root.(*syntax.Query); !reads || !onlyReads(b.tree) {
		return true
	}
	for _, table := range b.plan.Tables {
		for _, c := range table.Columns {
			names := func(t syntax.Token) bool { return t.Is("*") || t.Folded() == c.Name }
			if c.Type.Collation() != "" && slices.ContainsFunc(b.tree.Tokens, names) {
				return true
			}
		}
	}
	return false
}
