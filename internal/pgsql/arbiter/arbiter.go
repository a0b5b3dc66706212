// Package arbiter finds the partial unique indexes that the target of ON CONFLICT means.
//
// PostgreSQL takes each index whose condition follows from that of the target, once the parameters are known.
// SQLite takes only one whose condition is spelled like the target's. So the translation gets a clause with the
// stored condition of each index that may be meant, and tests at each execution whether it is.
//
// All SQL is in SQLite's dialect. The package fails through [pgsql.Abort].
package arbiter

import (
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// index is a partial unique index that a target may mean.
type index struct {
	where string
	meant proof
}

// Indexes are those that a target may mean. They are nil if SQLite is left to decide.
type Indexes []index

// upsert is a parsed INSERT whose ON CONFLICT has a condition.
type upsert struct {
	*syntax.Change
	*syntax.Writer
	tree *syntax.Tree
}

func parse(sql string) upsert {
	tree := pgsql.Must(syntax.Parse(sql))
	tree.Noise = nil
	return upsert{tree.Root.(*syntax.Change), syntax.NewWriter(tree), tree}
}

// Infer returns the indexes of t that an INSERT may mean, whose ON CONFLICT has a condition.
func Infer(t *schema.Table, sql string) (found Indexes) {
	u := parse(sql)
	p := &prover{table: t}
	for _, o := range t.Dependents {
		tree, d := o.Definition()
		if d == nil || d.Index == nil || !d.Index.Unique || !u.hasKeys(tree, d.Index.Keys) {
			continue
		}
		if d.Index.Where == nil {
			return nil
		}

		x := index{tree.Text(d.Index.Where), p.implies(expression{u.tree, u.Conditions[0]}, expression{tree, d.Index.Where})}
		if x.meant != never {
			found = append(found, x)
		}
	}
	return found
}

// hasKeys reports whether the target has the keys of an index, in any order.
func (u upsert) hasKeys(tree *syntax.Tree, keys []*syntax.Ordering) bool {
	isMissing := func(key *syntax.Ordering) bool {
		return !slices.ContainsFunc(u.Keys, func(named *syntax.Ordering) bool {
			return alike(expression{u.tree, named.X}, expression{tree, key.X}) == always
		})
	}
	return len(keys) == len(u.Keys) && !slices.ContainsFunc(keys, isMissing)
}

// require returns SQL that is true if a proof holds, and otherwise fails.
func require(p proof, state, message string) string {
	return "CASE WHEN " + string(p) + " THEN 1 ELSE " + schema.Failure(state, message) + " END"
}

// Require returns the INSERT in a form that fails if it means none of the indexes, also without a conflict.
func (all Indexes) Require(sql string) string {
	var proofs []proof
	for _, x := range all {
		proofs = append(proofs, x.meant)
	}

	u, meansOne := parse(sql), either(proofs...)
	if meansOne == always || u.Rows == nil {
		return sql
	}

	u.Wrap("SELECT * FROM (", u.Rows, ") WHERE "+require(meansOne, "42P10",
		"there is no unique or exclusion constraint matching the ON CONFLICT specification"))
	return u.String()
}

// Name returns the INSERT with a clause of ON CONFLICT for each index. A conflict on one that is not meant is an error.
func (all Indexes) Name(sql string) string {
	u := parse(sql)
	clause := syntax.Span{From: u.Keys[0].From - len([]string{"ON", "CONFLICT", "("}), To: u.To}
	if u.Returning != nil {
		clause.To = u.Returning[0].From - 1
	}

	var clauses []string
	for _, x := range all {
		w := syntax.NewWriter(u.tree)
		w.Replace(u.Conditions[0], x.where)
		if x.meant != always && len(u.Conditions) > 1 {
			isMeant := require(x.meant, "23505", "duplicate key value violates a unique index that ON CONFLICT does not name")
			w.Wrap("CASE WHEN "+isMeant+" THEN ", u.Conditions[1], " END")
		}
		clauses = append(clauses, w.Text(clause))
	}

	u.Replace(clause, strings.Join(clauses, " "))
	return u.String()
}
