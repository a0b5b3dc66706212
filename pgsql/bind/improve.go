package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/mailview"
	"trivet/internal/pgsql/planner"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file passes finished translations to package planner.

// improve rewrites the plan's SQL for speed.
func (b *binder) improve() {
	if !b.checks() {
		return
	}
	if sql := planner.Rewrite(b.plan.SQL, b.storedTable); sql != b.plan.SQL {
		b.plan.SQL = sql
		b.plan.Origin = func(int) int { return 0 }
	}
}

// storedTable returns the table or view that a name in a translation refers to, or nil.
func (b *binder) storedTable(n *syntax.Name) *schema.Table {
	if strings.EqualFold(n.Qualifier, mailview.Schema) && b.Mail != nil {
		return b.Mail(n.Name)
	}
	return pgsql.Must(b.Schema.Table(n.Name))
}

// improveStep is like [binder.improve] for a step. When that runs, CTEs may stand in for its views and
// for the tables that it reads, so the rewriting must not depend on those.
func (b *binder) improveStep(step *sqlfunc.Step) {
	tables := func(n *syntax.Name) *schema.Table {
		t := b.storedTable(n)
		switch {
		case t == nil, t.Kind == "view" && step.With != "":
			return nil
		case slices.Contains(step.Reads, t.Name):
			earlier := *t
			earlier.Options = "WITHOUT ROWID" // a lookup by rowids would find the present rows
			return &earlier
		}
		return t
	}
	step.SQL = planner.Rewrite(step.SQL, tables)
	const before, after = "WITH ", " SELECT 1"
	with := planner.Rewrite(before+step.With+after, tables)
	step.With = strings.TrimSuffix(strings.TrimPrefix(with, before), after)
}
