package upgrade

import (
	"fmt"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// nameOpenJoinsInView names a view or a materialized view whose join lacks a condition.
func (d definitions) nameOpenJoinsInView(s *schema.Schema, kind string, view *schema.Table) {
	if tree, err := s.Parse(view.Source); err == nil { // compiling it reports the error
		d.nameOpenJoin(kind+" "+view.Name, tree, true)
	}
}

// nameOpenJoinsInRoutine names a function or a procedure of an earlier release whose join lacks a condition.
func (d definitions) nameOpenJoinsInRoutine(r *routine.Routine) {
	if r.RefusesSlips || r.Aggregate != nil {
		return
	}

	for _, tree := range plpgsql.Trees(r) {
		if d.nameOpenJoin(r.Kind()+" "+r.Key(), tree, r.Inline) {
			return
		}
	}
}

// nameOpenJoin names an object if a tree of it has a join without a condition, and reports whether it has.
// wasRepaired says that release 0.7.0 has stored such a join with ON true.
func (d definitions) nameOpenJoin(object string, tree *syntax.Tree, wasRepaired bool) bool {
	problem := ""
	for _, s := range tree.Slips {
		if !s.Join.Empty() {
			problem = s.Problem
		}
	}
	if problem == "" && wasRepaired && len(tree.TrueJoins) > 0 {
		problem = fmt.Sprintf("the join of %.60s has only ON true, which 0.7.0 added where ON was missing", tree.Text(tree.TrueJoins[0]))
	}
	if problem == "" {
		return false
	}

	d.report("database "+d.name+": "+namespace.Labels(object)+" keeps its results, which may be wrong",
		fmt.Errorf("%s, so it pairs every row with every row; add the condition, or write CROSS JOIN", problem))
	return true
}
