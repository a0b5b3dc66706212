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
	if !b.hasExactTypes() {
		return
	}

	if sql := planner.Rewrite(b.plan.SQL, b.storedTable); sql != b.plan.SQL && b.compiles(sql) {
		b.plan.Unplanned = b.plan.SQL
		b.plan.SQL = sql
		b.plan.Origin = func(int) int { return 0 }
	}
}

// compiles reports whether SQLite accepts a rewritten statement, which may exceed one of its limits.
func (b *binder) compiles(sql string) bool {
	if syntax.Verb(sql) != "EXPLAIN" {
		sql = "EXPLAIN QUERY PLAN " + sql
	}

	_, err := b.Schema.Read(sql, make([]any, len(b.plan.Params))...)
	return err == nil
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
func (b *binder) improveStep(step sqlfunc.Step, earlier []sqlfunc.Step) sqlfunc.Step {
	tables := func(n *syntax.Name) *schema.Table {
		t := b.storedTable(n)
		switch {
		case t == nil, t.Kind == "view" && step.With != "":
			return nil
		case slices.Contains(step.Reads, t.Name):
			old := *t
			old.Options = "WITHOUT ROWID" // a lookup by rowids would find the present rows
			if step.Restores != nil && step.Restores.Table == t.Name {
				old.Dependents = step.Restores.UsableDependents(t)
			}
			return &old
		}
		return t
	}

	const before, after = "WITH ", " SELECT 1"
	with := planner.Rewrite(before+step.With+after, tables)
	faster := step
	faster.With = strings.TrimSuffix(strings.TrimPrefix(with, before), after)
	if step.Source == "" {
		faster.SQL = planner.Rewrite(step.SQL, tables)
	} else { // the source must remain a part of the SQL
		faster.Source = planner.Rewrite(step.Source, tables)
		faster.SQL = strings.Replace(step.SQL, step.Source, faster.Source, 1)
	}

	if faster.SQL == step.SQL && faster.With == step.With || !b.compiles(faster.Standalone(earlier)) {
		return step
	}
	return faster
}
