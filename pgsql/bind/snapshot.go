package bind

import (
	"fmt"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// snapshot is a CTE with the rows that a table or a view in FROM had before the statement's first
// call. It has only those that pass the conditions which concern nothing else.
type snapshot struct {
	name       string
	query      string
	conditions []string
}

const (
	snapshotPrefix = "pg_snapshot"
	// takeSnapshots is a true condition that makes SQLite compute all snapshots when it is first tested.
	takeSnapshots = "(SELECT taken FROM " + snapshotPrefix + "s)"
)

// copies reports whether the statement reads any table from a [snapshot].
func (p precautions) copies() bool { return len(p.copied)+len(p.guarded) > 0 }

// noteScan records a table or a view in FROM, and replaces it by a snapshot if that is needed.
func (b *binder) noteScan(s *syntax.Source, r *relation, t *schema.Table) {
	if t == nil || t.Kind != "table" && t.Kind != "view" || !b.hasExactTypes() || !b.tracksEffects() {
		return
	}

	a := b.accesses
	if b.nesting == 0 {
		a.scans = append(a.scans, scan{t, s.From, b.scope})
	}

	// A view with effects is bound again, and has snapshots of its own tables.
	if !a.copies() || b.hasEffect(s) {
		return
	}

	copied := a.copied.Intersect(routine.ReadBy(b.Schema, t))
	if b.nesting == 0 {
		delete(copied, a.restored[s.From])
	}
	if len(copied) > 0 {
		a.addSnapshot(r, b.Text(s))
		b.Replace(s, r.snapshot.name+" AS "+syntax.QuoteName(r.name))
	}
}

// noteCommonScan records a CTE in FROM.
func (b *binder) noteCommonScan(s *syntax.Source) {
	if b.nesting == 0 {
		b.accesses.commonScans = append(b.accesses.commonScans, s.From)
	}
}

// addSnapshot gives a relation a snapshot. from is its SQL with its alias.
func (a *accesses) addSnapshot(r *relation, from string) {
	list := "*"
	if r.hasRowIDs() {
		list += ", " + r.rowID() + " AS " + pgrewrite.RowID
	}

	r.snapshot = &snapshot{name: fmt.Sprint(snapshotPrefix, len(a.snapshots)), query: "SELECT " + list + " FROM " + from,
		conditions: []string{"true"}}
	a.snapshots = append(a.snapshots, r.snapshot)
}

// narrowSnapshots copies the conjuncts of a bound WHERE into the snapshots that can test them.
func (b *binder) narrowSnapshots(where syntax.Node) {
	for _, r := range b.scope.relations {
		if r.snapshot == nil || r.optional {
			continue
		}
		for _, n := range conjuncts(where) {
			if b.usesOnly(n, r) {
				r.snapshot.conditions = append(r.snapshot.conditions, "("+b.Text(n)+")")
			}
		}
	}
}

// noteColumn records the relation of a column for [binder.usesOnly].
func (b *binder) noteColumn(n *syntax.Name, r *relation) {
	if !b.accesses.copies() {
		return
	}

	if b.columnUses == nil {
		b.columnUses = map[int]*relation{}
	}
	b.columnUses[n.From] = r
}

// usesOnly reports whether a bound expression depends on nothing but constants and the columns of r.
func (b *binder) usesOnly(n syntax.Node, r *relation) bool {
	sql := b.Text(n)
	b.spend(len(sql))

	usesRow := false
	for token := n.Extent().From; token < n.Extent().To; token++ {
		used, isColumn := b.columnUses[token]
		if isColumn && used != r || b.tree.Tokens[token].Is("SELECT") || b.tree.Tokens[token].Is("TABLE") {
			return false
		}
		usesRow = usesRow || isColumn
	}
	return usesRow && b.callsIn(n) == nil && !strings.Contains(sql, takeSnapshots)
}

// afterSnapshots returns SQL for the same value, which first takes the statement's snapshots.
func (b *binder) afterSnapshots(sql string) string {
	if !b.accesses.copies() {
		return sql
	}
	return "CASE WHEN " + takeSnapshots + " THEN " + sql + " END"
}

// definitions returns the CTEs of the snapshots.
func (a *accesses) definitions() string {
	var with, counts string
	for _, s := range a.snapshots {
		with += s.name + " AS MATERIALIZED (" + s.query + " WHERE " + strings.Join(s.conditions, " AND ") + "), "
		counts += " + (SELECT count(*) FROM " + s.name + ")"
	}
	return with + snapshotPrefix + "s(taken) AS MATERIALIZED (SELECT 1" + counts + ")"
}

// defineSnapshots adds the snapshots to a bound statement that has no steps.
func (b *binder) defineSnapshots(n syntax.Node) {
	if b.accesses.copies() {
		b.Replace(n, syntax.PrependWith(b.accesses.definitions(), b.Text(n)))
		b.plan.Keys, b.plan.OldKeys = nil, nil
	}
}
