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
	scope       *scope
}

// protectChange chooses the precautions by which the VOLATILE functions and the triggers of a change see
// the rows that it has written so far, and its subqueries do not.
func (b *binder) protectChange(p *precautions, c change, byFunctions routine.Tables) {
	switch {
	case c.table.Kind != "table":
	case c.Verb == "INSERT":
		b.protectInsert(p, c)
	default:
		b.protectModification(p, c, byFunctions)
	}

	written := b.writtenByTriggers(c)
	if c.Verb == "UPDATE" { // the other statements have read all rows before a trigger fires
		b.protectScans(p, written, func(s scan) bool { return s.scope.mayRepeat() })
	}

	written[c.table.Name] = true
	b.protectScans(p, written, c.returns)
}

func (b *binder) protectInsert(p *precautions, c change) {
	if !c.insertsMany {
		return
	}

	read := b.readAfterWrite(c)
	maps.Copy(p.copied, read)

	losesSnapshots := len(read) > 0 && routine.ChangesNewRows(c.table) // such an INSERT runs once for each row
	givesRows := func(use *routineUse) bool { return use.token < c.Rows.To }
	if losesSnapshots || b.readByVolatile(c, givesRows) {
		b.stream(p, c)
	}
}

// protectModification chooses the precautions for an UPDATE or a DELETE.
func (b *binder) protectModification(p *precautions, c change, byFunctions routine.Tables) {
	name := c.table.Name
	if byFunctions[name] {
		p.guarded[name] = true
	}
	if c.selectsByKey() {
		return
	}

	// In a join, the plan decides when a condition is tested, in PostgreSQL too.
	testsEachRow := func(use *routineUse) bool {
		return within(use.token, c.Filter) && (use.scope == c.scope || use.scope.mayRepeat())
	}
	if c.Sources == nil && b.readByVolatile(c, testsEachRow) {
		p.guarded[name] = true
		b.stream(p, c)
	}

	isAssigned := func(use *routineUse) bool { return use.token == 0 || within(use.token, c.assignments()) }
	if c.Verb == "UPDATE" && (b.readByVolatile(c, isAssigned) || b.readByTriggers(c)) {
		p.rowByRow[name] = true
		b.protectScans(p, routine.Tables{name: true}, b.feedsAssignments(c))
	}
}

// stream makes a change run once for each of its rows. No snapshot lasts from one execution to the next, so
// the step keeps the earlier rows for the subqueries of SET and RETURNING.
func (b *binder) stream(p *precautions, c change) {
	p.streamed[c.table.Name] = true
	maps.Copy(p.kept, b.readAfterWrite(c))
	b.protectScans(p, routine.WrittenBy(b.Schema, c.table.Name, c.Verb), func(scan) bool { return true })
}

// readAfterWrite returns the tables that a change or its triggers write, and that SET or RETURNING reads.
func (b *binder) readAfterWrite(c change) routine.Tables {
	written := b.writtenByTriggers(c)
	written[c.table.Name] = true

	read := routine.Tables{}
	feedsAssignments := b.feedsAssignments(c)
	for _, s := range b.accesses.scans {
		if feedsAssignments(s) || c.returns(s) {
			maps.Copy(read, routine.ReadBy(b.Schema, s.table))
		}
	}
	return read.Intersect(written)
}

// returns reports whether a scan is in RETURNING.
func (c change) returns(s scan) bool {
	return c.Returning != nil && c.Returning[0].From <= s.token && s.token < c.To
}

// assignments returns the SET list, in an upsert with its condition. It may be empty.
func (c change) assignments() syntax.Span {
	if c.Set == nil {
		return syntax.Span{}
	}

	list := through(c.Set[0].X, c.Set[len(c.Set)-1].X)
	if c.Upsert && c.Conditions != nil {
		list.To = max(list.To, c.Conditions[len(c.Conditions)-1].Extent().To)
	}
	return list
}

// feedsAssignments returns a test for the scans that a SET list may read, also through a CTE.
func (b *binder) feedsAssignments(c change) func(scan) bool {
	list := c.assignments()
	hasQuery := slices.ContainsFunc(b.tree.Tokens[list.From:list.To], func(t syntax.Token) bool {
		return t.Is("SELECT") || t.Is("TABLE")
	})
	return func(s scan) bool { return hasQuery && (within(s.token, list) || s.token < c.Table.From) }
}

// selectsByKey reports whether a condition gives the primary key one value, so that at most one row changes.
func (c change) selectsByKey() bool {
	key := c.table.Key()
	if key == nil || c.Sources != nil || c.Conditions == nil {
		return false
	}

	return slices.ContainsFunc(conjuncts(c.Conditions[0]), func(n syntax.Node) bool {
		test, ok := unparenthesized(n).(*syntax.Binary)
		if !ok || test.Op != "=" {
			return false
		}

		column, ok := test.X.(*syntax.Name)
		return ok && column.Name == key.Name && c.isFixed(test.Y)
	})
}

// isFixed reports whether an expression is a literal, a parameter or a variable.
func (c change) isFixed(n syntax.Node) bool {
	switch n := n.(type) {
	case *syntax.Literal, *syntax.Param:
		return true
	case *syntax.Cast:
		return c.isFixed(n.X)
	case *syntax.Name:
		return c.table.Column(n.Name) == nil
	}
	return false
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
