package bind

import (
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// In PostgreSQL a statement and its STABLE functions see the tables as they were before it, and its
// VOLATILE functions see the rows that it has written so far. In SQLite everything sees the present
// rows. So the binder records what a statement reads, writes and calls. If those meet in a table, it
// binds the statement again with [precautions].

// accesses records the uses of tables and users' functions in a statement, its views and its defaults.
type accesses struct {
	scans       []scan
	commonScans []int // the tokens that name a CTE in FROM
	calls       []*routineUse
	changes     []*change

	precautions
	snapshots []*snapshot
}

// scan is a table or a view in FROM.
type scan struct {
	table *schema.Table
	token int
	scope *scope
}

// routineUse is a call of a user's function.
type routineUse struct {
	*routine.Routine
	token int // 0 in a view or a default
	scope *scope
	after syntax.Span // the part of the statement that is finished before the first call
}

// precautions say how a translation keeps writes from the reads that must not see them.
type precautions struct {
	copied  routine.Tables // the statement reads a [snapshot] of these
	guarded routine.Tables // it changes these, and so do its functions; see [sqlfunc.Step.Guarded]
	kept    routine.Tables // see [sqlfunc.Step.Keeps]

	byChange map[int]changePrecautions // by the token of the changed table
	restored map[int]string            // the table that a scan reads restored, and so need not copy; by its token

	// writesLast makes it compute all rows before it writes one, which is cheaper than kept.
	writesLast bool
	readsZone  bool // a function may change the time zone, so the translation must not contain it
}

func (p precautions) needSteps() bool { return len(p.guarded)+len(p.byChange)+len(p.kept) > 0 }

func (p precautions) needed() bool {
	return p.needSteps() || len(p.copied) > 0 || p.writesLast || p.readsZone
}

// noteCall records a call of a user's function.
func (b *binder) noteCall(n *syntax.Call, r *routine.Routine) {
	use := &routineUse{Routine: r, scope: b.scope}
	if b.nesting == 0 {
		use.token = n.From
	}
	if b.nesting == 0 && !b.scope.hasRows() { // it runs once, after its arguments
		use.after = n.Span
	}

	b.accesses.calls = append(b.accesses.calls, use)
}

// notePostponed records that the calls in a result run only when the rest of a query has.
func (b *binder) notePostponed(result syntax.Node, q *syntax.Query) {
	for _, use := range b.accesses.calls {
		if b.nesting == 0 && within(use.token, result) && !b.scope.mayRepeat() {
			use.after = q.Span
		}
	}
}

// mayRepeat reports whether the scope or an enclosing one is correlated or recursive, and so may run
// several times.
func (s *scope) mayRepeat() bool { return s != nil && (s.repeats || s.outer.mayRepeat()) }

// choosePrecautions returns the precautions for a statement that has been bound without any.
func (b *binder) choosePrecautions() (p precautions) {
	a := b.accesses
	p.readsZone = slices.ContainsFunc(a.changes, b.triggerSetsZone)

	computesFirst := func(c *change) bool { return c.computesFirst }
	mayStream := slices.ContainsFunc(a.changes, computesFirst) || slices.ContainsFunc(a.changes, b.triggersRepeatSubquery)
	if a.calls == nil && (a.changes == nil || a.scans == nil) && !mayStream {
		return p
	}

	p = precautions{copied: routine.Tables{}, guarded: routine.Tables{}, kept: routine.Tables{},
		byChange: map[int]changePrecautions{}, restored: map[int]string{}, readsZone: p.readsZone}
	byFunctions := routine.Tables{}
	for _, use := range a.calls {
		effects := routine.Of(b.Schema).Effects(use.Routine)
		p.readsZone = p.readsZone || effects.Acts && use.Footprint(b.Schema).SetsZone
		if effects.Writes {
			maps.Copy(byFunctions, use.Footprint(b.Schema).Writes)
			b.protectScans(&p, use.Footprint(b.Schema).Writes, func(s scan) bool { return !within(s.token, use.after) })
		}
	}

	for _, c := range a.changes {
		b.protectChange(&p, c, byFunctions)
	}
	if a.changes != nil || len(byFunctions) > 0 {
		b.protectStable(&p, byFunctions)
	}
	return p
}

// protectScans marks for copying each written table that an exposed scan reads.
func (b *binder) protectScans(p *precautions, written routine.Tables, exposed func(scan) bool) {
	for _, s := range b.accesses.scans {
		b.spend(len(written))
		if len(written) > 0 && exposed(s) {
			maps.Copy(p.copied, written.Intersect(routine.ReadBy(b.Schema, s.table)))
		}
	}
}

// protectStable hides the statement's writes from its STABLE functions.
func (b *binder) protectStable(p *precautions, byFunctions routine.Tables) {
	written := maps.Clone(byFunctions)
	for _, c := range b.accesses.changes {
		maps.Copy(written, routine.WrittenBy(b.Schema, c.table.Name, c.Verb))
	}

	kept := routine.Tables{}
	lastCall := 0
	for _, use := range b.accesses.calls {
		met := use.Footprint(b.Schema).Reads.Intersect(written)
		if use.IsStable(b.Schema) && len(met) > 0 {
			maps.Copy(kept, met)
			lastCall = max(lastCall, use.token)
		}
	}

	if len(kept) > 0 && len(kept.Intersect(byFunctions)) == 0 && len(p.byChange) == 0 && b.canWriteLast(kept, lastCall) {
		p.writesLast = true
	} else {
		maps.Copy(p.kept, kept)
	}
}

// canWriteLast reports whether the statement is one change that can make all its calls, up to the one
// at a token, before anything writes the tables.
func (b *binder) canWriteLast(tables routine.Tables, lastCall int) bool {
	if pgrewrite.NeedsSteps(b.tree.Root) {
		return false
	}

	c := b.accesses.changes[0]
	if c.Verb == "UPDATE" && c.Sources == nil && b.readByTriggers(c) {
		return false
	}

	inReturning := c.Returning != nil && lastCall >= c.Returning[0].From
	return !inReturning && !b.readByVolatile(c, anyCall) && len(tables.Intersect(b.writtenByTriggers(c))) == 0
}

// protectStep applies the precautions to the step of a part.
func (b *binder) protectStep(step sqlfunc.Step, p *part) sqlfunc.Step {
	a := b.accesses
	if a.copies() && strings.Contains(step.With+step.SQL, snapshotPrefix) {
		step.With = strings.TrimSuffix(a.definitions()+", "+step.With, ", ")
	}
	if p.target != nil {
		step.Guarded = a.guarded[p.target.Name] && p.change.Verb != "INSERT"
		step.Source = b.script.sources[p.change]
		step.Restores = a.of(p.change).restores
	}
	if step.Source != "" && p.change.With != nil {
		with := p.change.With
		step.SourceWith = "WITH " + b.Text(through(with[0], with[len(with)-1])) + " "
	}
	if step.Source != "" && len(a.kept) == 0 { // the rest runs for each row, and needs no snapshots
		before, after, _ := strings.Cut(step.SQL, step.Source)
		skip := strings.NewReplacer(takeSnapshots, "true")
		step.SQL = skip.Replace(before) + step.Source + skip.Replace(after)
	}
	if len(a.kept) == 0 {
		return step
	}

	read := routine.Tables{}
	for _, use := range a.calls {
		maps.Copy(read, use.Footprint(b.Schema).Reads)
	}
	var views []*schema.Table
	for _, name := range slices.Sorted(maps.Keys(read)) {
		if t := pgsql.Must(b.Schema.Table(name)); t != nil && t.RelKind() == "v" {
			views = append(views, t)
		}
	}

	_, definitions := b.throughViews(views, nil)
	step.Keeps = slices.Sorted(maps.Keys(a.kept))
	step.Views = strings.Join(definitions, ", ")
	return step
}

// protectRows applies the precautions to the rows of an INSERT, once they are bound with their defaults.
func (b *binder) protectRows(c *change) {
	switch {
	case c.Rows == nil:
	case b.accesses.of(c.Change).streams:
		b.script.sources[c.Change] = "SELECT * FROM (" + b.Text(c.Rows) + ") AS pg_source"
		b.Replace(c.Rows, "SELECT * FROM ("+b.script.sources[c.Change]+") WHERE "+b.afterSnapshots("true"))
	case b.accesses.copies() && (c.Set != nil || c.Returning != nil):
		b.Replace(c.Rows, pgrewrite.MaterializedFence("("+b.Text(c.Rows)+")")+" WHERE "+takeSnapshots)
	case c.insertsMany && b.accesses.writesLast:
		b.Replace(c.Rows, pgrewrite.MaterializedFence("("+b.Text(c.Rows)+")")+" WHERE true")
	}
}

// protectFilter applies the precautions to the bound condition of an UPDATE or DELETE.
func (b *binder) protectFilter(f *filter) {
	if s := f.target.snapshot; s != nil {
		among := f.target.rowID() + " IN (SELECT " + pgrewrite.RowID + " FROM " + s.name + " AS " + syntax.QuoteName(f.Alias)
		if f.Tables == "" {
			f.Where = among + " WHERE " + f.Where + ")"
		} else {
			f.Where = among + ") AND " + f.Where
		}
	}

	if b.accesses.copies() {
		f.Where = takeSnapshots + " AND " + f.Where
	}
	if b.accesses.writesLast { // SQLite finds all rows of a DELETE first if its condition has a subquery
		f.Where += " AND (SELECT true)"
	}
}
