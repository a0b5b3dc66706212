package bind

import (
	"maps"
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// change is an INSERT, UPDATE or DELETE.
type change struct {
	*syntax.Change
	table       *schema.Table
	insertsMany bool
}

// protectChange chooses the precautions between a change and its functions and triggers.
func (b *binder) protectChange(p *precautions, c change, byFunctions routine.Tables) {
	name := c.table.Name
	givesRows := func(use *routineUse) bool { return use.token < c.Rows.To }

	switch {
	case c.table.Kind != "table":
	case c.Verb != "INSERT" && byFunctions[name]:
		p.guarded[name] = true
	case c.insertsMany && b.readByVolatile(c, givesRows) && !b.readsAfterInsert(c):
		p.streamed[name] = true
		b.protectScans(p, routine.WrittenBy(b.Schema, name, c.Verb), func(scan) bool { return true })
	}

	if c.Verb == "UPDATE" { // the other statements have read all rows before a trigger fires
		b.protectScans(p, b.writtenByTriggers(c), func(s scan) bool { return s.scope.mayRepeat() })
	}
}

// readsAfterInsert reports whether ON CONFLICT or RETURNING may read what an INSERT writes, also through a
// CTE. If such an INSERT ran once for each row, it would copy that table each time.
func (b *binder) readsAfterInsert(c change) bool {
	rest := syntax.Span{From: c.Rows.To, To: c.To}
	beginsQuery := func(t syntax.Token) bool { return t.Is("SELECT") || t.Is("TABLE") }
	if !slices.ContainsFunc(b.tree.Tokens[rest.From:rest.To], beginsQuery) {
		return false
	}

	written := routine.WrittenBy(b.Schema, c.table.Name, c.Verb)
	return slices.ContainsFunc(b.accesses.scans, func(s scan) bool {
		isReached := within(s.token, rest) || s.token < c.Table.From
		return isReached && len(written.Intersect(routine.ReadBy(b.Schema, s.table))) > 0
	})
}

func anyCall(*routineUse) bool { return true }

// readByVolatile reports whether one of the selected calls is VOLATILE and may read the changed table.
func (b *binder) readByVolatile(c change, selects func(*routineUse) bool) bool {
	return slices.ContainsFunc(b.accesses.calls, func(use *routineUse) bool {
		return selects(use) && !use.IsStable(b.Schema) && use.Footprint(b.Schema).Reads[c.table.Name]
	})
}

// readByTriggers reports whether a trigger before each row may read the changed table.
func (b *binder) readByTriggers(c change) bool {
	return slices.ContainsFunc(routine.Triggers(c.table), func(g *routine.Trigger) bool {
		return g.Row && g.Timing == routine.Before && g.Fires(c.Verb) && g.Routine(b.Schema).Footprint(b.Schema).Reads[c.table.Name]
	})
}

// writtenByTriggers returns the tables that triggers may write before a change is finished.
func (b *binder) writtenByTriggers(c change) routine.Tables {
	written := routine.Tables{}
	for _, g := range routine.Triggers(c.table) {
		if g.Timing != routine.After && g.Fires(c.Verb) {
			maps.Copy(written, g.Routine(b.Schema).Footprint(b.Schema).Writes)
		}
	}
	return written
}
