package bind

import (
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// deferrableArbiters returns the deferrable keys on which a statement looks for conflicts. PostgreSQL
// refuses these, but earlier releases deferred no key, and accepted them.
func deferrableArbiters(n *syntax.Change, t *schema.Table) (arbiters []schema.Index) {
	if !n.Upsert || t == nil {
		return nil
	}

	for _, x := range t.Indexes() {
		if x.Deferrable && coversKey(n, x) {
			arbiters = append(arbiters, x)
		}
	}
	return arbiters
}

// coversKey reports whether ON CONFLICT applies to a key of plain columns. SQLite does not check this
// for a deferrable key.
func coversKey(n *syntax.Change, x schema.Index) bool {
	if n.Keys == nil {
		return n.Constraint == nil || namesIndex(n, x)
	}

	named := map[string]bool{}
	for _, key := range n.Keys {
		name, ok := unparenthesized(key.X).(*syntax.Name)
		if !ok || !slices.Contains(x.Keys, name.Name) {
			return false
		}
		named[name.Name] = true
	}
	return len(named) == len(x.Keys)
}

// mayReferAhead reports whether an upsert on a deferrable key inserts rows that may refer to later
// ones. It inserts them one by one, so its foreign keys must wait for the last, as they do in steps.
func (b *binder) mayReferAhead(statement syntax.Node) bool {
	n, ok := statement.(*syntax.Change)
	if !ok || !n.Upsert {
		return false
	}

	t := pgsql.Must(b.findTable(n.Table))
	return deferrableArbiters(n, t) != nil &&
		slices.ContainsFunc(t.Constraints, func(c *schema.Constraint) bool { return c.Parent == t.Name })
}

// excluded returns the relation for the row that an upsert has proposed.
func excluded(n *syntax.Change, target *relation) *relation {
	r := &relation{name: "excluded", columns: target.columns}
	if deferrableArbiters(n, target.table) != nil {
		r.columns = slices.Clone(r.columns)
		for i, c := range r.columns {
			if stored := target.table.Column(c.name); stored != nil {
				r.columns[i].sql = routine.Proposed(target.table, stored)
			}
		}
	}
	return r
}
