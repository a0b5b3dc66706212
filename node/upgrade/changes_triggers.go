package upgrade

import (
	"errors"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/plpgsql"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/schema"
)

var (
	errGeneratedInNew = errors.New("before an UPDATE, the generated columns of NEW are now NULL, as in PostgreSQL; " +
		"read them from OLD, and compare the other columns one by one")
	errPartitionName = errors.New("TG_TABLE_NAME is now the row's partition, as in PostgreSQL; " +
		"pass the table's name as an argument of the trigger")
)

// nameChangedTrigger names a trigger of an earlier release whose function now sees other values.
func (d definitions) nameChangedTrigger(s *schema.Schema, t *schema.Table, g *routine.Trigger) {
	r := g.Routine(s)
	if r == nil || r.RefusesSlips || !g.Row {
		return
	}

	subject := "database " + d.name + ": trigger " + g.Name + " on " + namespace.Label(t.Name) + " may give other results"
	if g.Timing == routine.Before && g.Fires("UPDATE") && readsGenerated(r, t) {
		d.report(subject, errGeneratedInNew)
	}
	if t.Partitioning != nil && plpgsql.AsksForPlace(r) {
		d.report(subject, errPartitionName)
	}
}

// readsGenerated reports whether a function reads a generated column of NEW, by its name or with the whole row.
func readsGenerated(r *routine.Routine, t *schema.Table) bool {
	for _, column := range t.Columns {
		for c := routine.NewCursor(r.Body); column.Generated != "" && !c.Done(); c.At++ {
			isWhole := c.Sees("NEW", ".", "*") || c.Sees("NEW") && !c.Peek(1).Is(".") && !c.Peek(-1).Is("RETURN")
			if isWhole || c.Sees("NEW", ".") && c.Peek(2).Folded() == column.Name {
				return true
			}
		}
	}
	return false
}
