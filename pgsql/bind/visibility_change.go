package bind

import (
	"maps"
	"slices"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// This file chooses the precautions by which the VOLATILE functions and the triggers of a change see the
// rows that it has written so far, while its subqueries do not.

// change is a bound INSERT, UPDATE or DELETE.
type change struct {
	*syntax.Change
	table         *schema.Table
	scope         *scope
	insertsMany   bool
	computesFirst bool // it is an UPDATE of which SQLite computes all rows before it writes one
	returnsMore   bool // RETURNING needs more than the columns of the table
}

// changePrecautions are the [precautions] for one change.
type changePrecautions struct {
	streams  bool                 // see [sqlfunc.Step.Source]
	restores *sqlfunc.Restoration // for the subqueries that run after its first write
}

// of returns the precautions for a change.
func (p precautions) of(n *syntax.Change) changePrecautions { return p.byChange[n.Table.From] }

// protectChange chooses the precautions between a change and its functions, triggers and subqueries.
func (b *binder) protectChange(p *precautions, c *change, byFunctions routine.Tables) {
	if c.Verb == "UPDATE" { // the other statements have read all rows before a trigger fires
		b.protectScans(p, b.writtenByTriggers(c), func(s scan) bool { return s.scope.mayRepeat() })
	}
	if c.table.Kind != "table" {
		return
	}
	if c.Verb != "INSERT" && byFunctions[c.table.Name] {
		p.guarded[c.table.Name] = true
	}

	own := changePrecautions{streams: b.mustStream(c)}
	b.protectLateScans(p, c, &own, byFunctions)

	if own.streams && c.Verb == "INSERT" {
		b.protectScans(p, routine.WrittenBy(b.Schema, c.table.Name, c.Verb), func(scan) bool { return true })
	}
	if own.streams || own.restores != nil {
		p.byChange[c.Table.From] = own
	}
}

// mustStream reports whether SQLite would call a function or a trigger that reads the changed table before it
// has written the earlier rows, or would repeat a volatile subquery.
func (b *binder) mustStream(c *change) bool {
	if c.Verb == "INSERT" {
		return c.insertsMany && b.readByVolatile(c, func(use *routineUse) bool { return use.token < c.Rows.To })
	}
	if b.triggersRepeatSubquery(c) {
		return true
	}
	if c.selectsByKey() {
		return false
	}

	isAssigned := func(use *routineUse) bool { return use.token == 0 || within(use.token, c.assignments()) }
	return b.lateTests(c) != nil || c.computesFirst && (b.readByVolatile(c, isAssigned) || b.readByTriggers(c))
}

// triggersRepeatSubquery reports whether the columns of a SET could come from different rows of one
// subquery. Unless the change is streamed, the call of its triggers has a copy of that for each column.
func (b *binder) triggersRepeatSubquery(c *change) bool { return c.triggersRepeat(b.isVolatile) }

// triggersRepeat reports whether the call of the triggers would copy a subquery that satisfies mayDiffer.
func (c *change) triggersRepeat(mayDiffer func(syntax.Node) bool) bool {
	takesRow := func(g *routine.Trigger) bool { return g.Row && g.Timing == routine.Before && g.Fires("UPDATE") }
	isVolatile := func(a syntax.Assignment) bool { return pgrewrite.SharesSubquery(a) && mayDiffer(a.X) }
	return slices.ContainsFunc(c.Set, isVolatile) && slices.ContainsFunc(routine.Triggers(c.table), takesRow)
}

// lateTests returns the conjuncts of WHERE that must see the rows written so far. In a join there are none,
// since the plan decides when a condition is tested, in PostgreSQL too.
func (b *binder) lateTests(c *change) (tests []syntax.Node) {
	if c.Verb == "INSERT" || c.Sources != nil || c.Conditions == nil {
		return nil
	}

	for _, n := range conjuncts(c.Conditions[0]) {
		if b.isLateTest(c, n) {
			tests = append(tests, n)
		}
	}
	return tests
}

// isLateTest reports whether n has a VOLATILE call that may run for each row and read the changed table.
func (b *binder) isLateTest(c *change, n syntax.Node) bool {
	return b.readByVolatile(c, func(use *routineUse) bool {
		return within(use.token, n) && (use.scope == c.scope || use.scope.mayRepeat())
	})
}

// mustReturnApart reports whether a later step should compute RETURNING, whose subqueries then see the earlier rows.
func (b *binder) mustReturnApart(c *change) bool {
	root, isChange := b.tree.Root.(*syntax.Change)
	if !isChange || root.Table != c.Table || c.returnsMore {
		return false
	}

	scans := b.scansIn(c, c.returning())
	isReturned := func(use *routineUse) bool { return within(use.token, c.returning()) }
	if scans == nil || b.readByVolatile(c, isReturned) {
		return false
	}

	namesTable := func(s scan) bool { return b.rootOf(s.table).Name == c.table.Name }
	return slices.ContainsFunc(scans, namesTable) || len(b.writtenBeyond(c).Intersect(b.readIn(scans))) > 0
}

// protectLateScans hides the writes of a change from the subqueries that run after the first of them. They
// read the changed table restored if that is possible, and otherwise copies.
func (b *binder) protectLateScans(p *precautions, c *change, own *changePrecautions, byFunctions routine.Tables) {
	returning := b.scansIn(c, c.returning())
	late := returning
	if own.streams || c.Upsert {
		late = b.scansIn(c, append(b.lateTests(c), c.assignments(), c.returning())...)
	}
	if late == nil {
		return
	}

	written := b.writtenBeyond(c)
	maps.Copy(written, byFunctions)
	maps.Copy(p.copied, written.Intersect(b.readIn(late)))

	name := c.table.Name
	seesOwnRows := b.readIn(returning)[name] || b.readIn(late)[name] && (own.streams || c.insertsMany)
	if seesOwnRows && !written[name] {
		own.restores = sqlfunc.Restore(c.table, routine.UpdatedColumns(b.Schema, c.table, c.Change))
		for _, s := range late {
			p.restored[s.token] = name
		}
	}

	// No copy lasts from one execution to the next, so a change that runs for each row needs the earlier rows kept.
	repeated := returning
	if c.Verb == "INSERT" {
		repeated = late
	}
	kept := written.Intersect(b.readIn(repeated))
	if len(kept) > 0 && (own.streams || c.insertsMany && routine.ChangesNewRows(c.table)) {
		own.streams = true
		maps.Copy(p.kept, kept)
	}
}

// scansIn returns the scans in some clauses of a change. If those read a CTE, it adds the scans of all CTEs.
func (b *binder) scansIn(c *change, clauses ...syntax.Node) (found []scan) {
	isInside := func(token int) bool {
		b.spend(len(clauses))
		return slices.ContainsFunc(clauses, func(n syntax.Node) bool { return within(token, n) })
	}

	readsCommon := slices.ContainsFunc(b.accesses.commonScans, isInside)
	for _, s := range b.accesses.scans {
		if isInside(s.token) || readsCommon && s.token < c.Table.From {
			found = append(found, s)
		}
	}
	return found
}

// readIn returns the tables that some scans read, also through views.
func (b *binder) readIn(scans []scan) routine.Tables {
	read := routine.Tables{}
	for _, s := range scans {
		maps.Copy(read, routine.ReadBy(b.Schema, s.table))
	}
	return read
}

// writtenBeyond returns the tables in which a running change may do more than a [sqlfunc.Restoration] undoes.
func (b *binder) writtenBeyond(c *change) routine.Tables {
	updated := routine.UpdatedColumns(b.Schema, c.table, c.Change)
	written := b.writtenByTriggers(c)
	if c.Verb == "DELETE" || slices.Contains(updated, c.table.RowID()) {
		written[c.table.Name] = true
	}

	updatesKey := func(x schema.Index) bool {
		return x.Unique && slices.ContainsFunc(updated, func(c *schema.Column) bool { return slices.Contains(x.Keys, c.Name) })
	}
	if c.Verb == "DELETE" {
		maps.Copy(written, routine.WrittenByCascade(b.Schema, c.table.Name, "DELETE"))
	} else if slices.ContainsFunc(c.table.Indexes(), updatesKey) {
		maps.Copy(written, routine.WrittenByCascade(b.Schema, c.table.Name, "UPDATE"))
	}
	return written
}

// returning returns the list of RETURNING, which may be empty.
func (c *change) returning() syntax.Span {
	if c.Returning == nil {
		return syntax.Span{}
	}
	return syntax.Span{From: c.Returning[0].From, To: c.To}
}

// assignments returns the SET list, in an upsert with its condition. It may be empty.
func (c *change) assignments() syntax.Span {
	if c.Set == nil {
		return syntax.Span{}
	}

	list := through(c.Set[0].Columns[0], c.Set[len(c.Set)-1].X)
	if c.Upsert && c.Conditions != nil {
		list.To = max(list.To, c.Conditions[len(c.Conditions)-1].Extent().To)
	}
	return list
}

// selectsByKey reports whether a condition gives the primary key one value, so that at most one row changes.
func (c *change) selectsByKey() bool {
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
		return ok && column.Name == key.Name && isLiteralOrParameter(test.Y)
	})
}

func isLiteralOrParameter(n syntax.Node) bool {
	switch n := n.(type) {
	case *syntax.Literal, *syntax.Param:
		return true
	case *syntax.Cast:
		return isLiteralOrParameter(n.X)
	}
	return false
}

func anyCall(*routineUse) bool { return true }

// readByVolatile reports whether one of the selected calls is VOLATILE and may read the changed table.
func (b *binder) readByVolatile(c *change, selects func(*routineUse) bool) bool {
	b.spend(len(b.accesses.calls))
	return slices.ContainsFunc(b.accesses.calls, func(use *routineUse) bool {
		return selects(use) && !use.IsStable(b.Schema) && use.Footprint(b.Schema).Reads[c.table.Name]
	})
}

// readByTriggers reports whether a trigger before each row may read the changed table.
func (b *binder) readByTriggers(c *change) bool {
	return slices.ContainsFunc(routine.Triggers(c.table), func(g *routine.Trigger) bool {
		return g.Row && g.Timing == routine.Before && g.Fires(c.Verb) && g.Routine(b.Schema).Footprint(b.Schema).Reads[c.table.Name]
	})
}

// earlyTriggers returns the footprints of the triggers that fire before a change is finished.
func (b *binder) earlyTriggers(c *change) (footprints []routine.Footprint) {
	for _, g := range routine.Triggers(c.table) {
		fires := g.Fires(c.Verb) || c.Set != nil && g.Fires("UPDATE")
		if fires && g.Timing != routine.After {
			footprints = append(footprints, g.Routine(b.Schema).Footprint(b.Schema))
		}
	}
	return footprints
}

// triggerSetsZone reports whether a trigger may change the time zone before a change is finished.
func (b *binder) triggerSetsZone(c *change) bool {
	return slices.ContainsFunc(b.earlyTriggers(c), func(f routine.Footprint) bool { return f.SetsZone })
}

// writtenByTriggers returns the tables that triggers may write before a change is finished.
func (b *binder) writtenByTriggers(c *change) routine.Tables {
	written := routine.Tables{}
	for _, f := range b.earlyTriggers(c) {
		maps.Copy(written, f.Writes)
	}
	return written
}
