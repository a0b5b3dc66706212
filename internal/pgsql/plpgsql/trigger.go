package plpgsql

import (
	"bytes"
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
)

// triggerVariables are the variables of a trigger function.
var triggerVariables = []struct{ name, typeName string }{
	{"new", routine.Record}, {"old", routine.Record}, {"tg_name", "name"}, {"tg_when", "text"},
	{"tg_level", "text"}, {"tg_op", "text"}, {"tg_relname", "name"}, {"tg_table_name", "name"},
	{"tg_table_schema", "name"}, {"tg_nargs", "integer"}, {"tg_argv", "text[]"},
}

// table is a table or view with its triggers.
type table struct {
	place
	stored    string // the name in SQLite
	generated []int  // the indexes of those columns
	view      bool
	row       routine.Type
	triggers  []*trigger
}

// trigger has its own copy of its function, whose translations depend on the table.
type trigger struct {
	*routine.Trigger
	program *program
	when    *query
	argv    any
	router  *router // nil unless it needs the partition of its row
}

func (in *Interpreter) table(name string) *table {
	s := in.env().Schema
	if t := in.tables[name]; t != nil {
		return t
	}
	found := pgsql.Must(s.Table(name))
	if found == nil {
		fail("42P01", "relation %q does not exist", name)
	}
	t := &table{place: placeOf(s, found), stored: found.Name, view: found.Kind == "view", row: routine.RowOf(s, found)}
	for i, c := range found.Columns {
		if c.Generated != "" {
			t.generated = append(t.generated, i)
		}
	}

	for _, g := range routine.Triggers(found) {
		r := g.Routine(s)
		if r == nil {
			fail("42883", "function %s() of trigger %q does not exist", g.Function, g.Name)
		}
		compiled := &trigger{Trigger: g, program: compile(s, r)}
		if g.When != "" {
			compiled.when = &query{text: "SELECT " + routine.FromHome(s, g.When), scope: compiled.program.entry, ofTrigger: true}
		}
		if g.Row && found.Partitioning != nil && AsksForPlace(r) {
			compiled.router = newRouter(s, found, compiled.program)
		}
		if g.Args != nil {
			compiled.argv = types.ArrayOf(g.Args)
		}
		t.triggers = append(t.triggers, compiled)
	}
	in.tables[name] = t
	return t
}

// event is a change of a row, or without rows a statement.
type event struct {
	*table
	verb     string
	old, new []any
	assigned []string // the SET list of the statement; nil for the action of a foreign key
}

// concerns reports whether an UPDATE names one of the columns.
func (e *event) concerns(columns []string) bool {
	for i, field := range e.row.Fields {
		if !slices.Contains(columns, field.Name) {
			continue
		}
		if e.assigned == nil && (e.old == nil || !same(e.old[i], e.new[i])) ||
			slices.Contains(e.assigned, field.Name) {
			return true
		}
	}
	return false
}

func same(a, b any) bool {
	if blob, ok := a.([]byte); ok {
		other, ok := b.([]byte)
		return ok && bytes.Equal(blob, other)
	}
	return a == b
}

// fire runs the triggers for an event. Those before or instead of a row's change may replace e.new,
// or make fire return false to skip the change.
func (in *Interpreter) fire(e *event, timing string) bool {
	isRow := e.old != nil || e.new != nil
	for _, g := range e.triggers {
		if g.Timing != timing || g.Row != isRow || !g.Fires(e.verb) ||
			e.verb == "UPDATE" && g.Columns != nil && !e.concerns(g.Columns) {
			continue
		}
		switch row, ran := in.runTrigger(g, e); {
		case !ran || !isRow || timing == routine.After:
		case row == nil:
			return false
		case e.new != nil:
			for _, i := range e.generated {
				row[i] = e.new[i]
			}
			e.new = row
		}
	}
	return true
}

func (in *Interpreter) runTrigger(g *trigger, e *event) (row []any, ran bool) {
	f := in.enter(g.program)
	defer f.leave()
	f.trigger = &e.row
	at := f.placeOfEvent(g, e)
	for i, row := range [][]any{e.new, e.old} {
		f.variables[f.implicit[i].slot] = variable{Type: e.row, row: slices.Clone(row)}
	}
	for i, v := range []any{g.Name, g.Timing, g.Level(), e.verb, at.name, at.name, at.schemaName,
		int64(len(g.Args)), g.argv} {
		f.initialize(f.implicit[2+i], v)
	}
	if g.when != nil && !f.holds(g.when) {
		return nil, false
	}

	// Generated values are computed after the triggers. Only WHEN sees the old ones, as stored triggers expect.
	if g.Timing == routine.Before && e.new != nil {
		for _, i := range e.generated {
			f.variables[f.implicit[0].slot].row[i] = nil
		}
	}

	in.triggerDepth++
	defer func() { in.triggerDepth-- }()
	f.run()
	return f.rows[0], true
}

// Firing is the state of the triggers of one execution of a statement. The SQL functions of package
// routine operate on it.
type Firing struct {
	in       *Interpreter
	held     []any
	target   *event          // the statement itself
	queue    [][]any         // the rows that INSERT has yet to insert
	current  []any           // the row that the triggers last returned
	verdicts map[int64][]any // the updated rows by rowid; nil for a row to skip
	rows     []*event        // for the triggers after each row
	events   []*event        // for the triggers after the statement
	reserved int64

	// Whole belongs to the statement of which this one is a step, or is nil. The triggers for a statement
	// fire once for all its steps.
	Whole *Firing

	// Changed counts the rows of all executions, and Replaced those for which triggers ran instead
	// of the change.
	Changed, Replaced int64
}

// NewFiring returns the state for a statement that fires triggers.
func (in *Interpreter) NewFiring() *Firing { return &Firing{in: in, verdicts: map[int64][]any{}} }

// Again reports whether the statement must be executed again, to insert its next row.
func (s *Firing) Again() bool { return len(s.queue) > 0 }

// Finish runs the triggers after the statement.
func (s *Firing) Finish() error {
	_, err := builtin.Function{Signature: "=> any", Body: func(builtin.Args) any { // which recovers
		for _, e := range slices.Concat(s.rows, s.events) {
			pgsql.Abort(s.in.host.Err())
			s.in.fire(e, routine.After)
		}
		return nil
	}}.Call(nil)
	return err
}

// Adopt takes over the triggers that are to run after a step of the statement.
func (s *Firing) Adopt(step *Firing) {
	s.rows = append(s.rows, step.rows...)
	s.reserved, step.reserved = s.reserved+step.reserved, 0

	for _, e := range step.events {
		if known := s.eventLike(e); known == nil {
			s.events = append(s.events, e)
		} else if known.assigned != nil {
			known.assigned = slices.Compact(slices.Sorted(slices.Values(slices.Concat(known.assigned, e.assigned))))
		}
	}
}

// eventLike returns the statement's event with the same table and verb, or nil.
func (s *Firing) eventLike(e *event) *event {
	for _, known := range s.events {
		if known.stored == e.stored && known.verb == e.verb {
			return known
		}
	}
	return nil
}

// Release releases the memory of the rows.
func (s *Firing) Release() { s.reserve(-s.reserved) }

func (s *Firing) reserve(bytes int64) {
	pgsql.Abort(s.in.host.Reserve(bytes))
	s.reserved += bytes
}

// event returns the change of a row whose values are held.
func (s *Firing) event(t *table, verb string) *event {
	e, values, width := &event{table: t, verb: verb}, s.held, len(t.row.Fields)
	s.reserve(-sizeOf(values...))
	s.held = nil
	if s.target != nil && s.target.table == t {
		e.assigned = s.target.assigned
	}
	switch {
	case verb == "UPDATE" && len(values) == 2*width:
		e.old, e.new = values[:width], values[width:]
	case verb == "INSERT" && len(values) == width:
		e.new = values
	case verb == "DELETE" && len(values) == width:
		e.old = values
	default:
		pgsql.Abort(&pgsql.Error{State: "55000", Hint: "create one of them again",
			Message: "the triggers of " + t.name + " do not match its columns"})
	}
	return e
}

// statement returns the statement's own event.
func (s *Firing) statement() *event {
	if s.target == nil {
		fail("39P01", "this function is only for the use of triggers")
	}
	return s.target
}

func (s *Firing) begin(t *table, verb string, assigned []string) {
	s.target = &event{table: t, verb: verb, assigned: assigned}
	s.events = append(s.events, s.target)
	if verb == "INSERT" && assigned != nil { // ON CONFLICT
		s.events = slices.Insert(s.events, 0, &event{table: t, verb: "UPDATE", assigned: assigned})
	}
	for _, e := range slices.Backward(s.events) {
		if s.Whole == nil || s.Whole.eventLike(e) == nil {
			s.in.fire(e, routine.Before)
		}
	}
}

// before runs the triggers before or instead of the change of a row.
func (s *Firing) before(e *event) (passed bool) {
	if !e.view {
		passed = s.in.fire(e, routine.Before)
	} else if passed = s.in.fire(e, routine.InsteadOf); passed {
		s.Replaced++
	}
	s.current = e.new
	return passed
}

func (s *Firing) next() bool {
	for len(s.queue) > 0 {
		pgsql.Abort(s.in.host.Err())
		s.held, s.queue[0], s.queue = s.queue[0], nil, s.queue[1:]
		if s.before(s.event(s.statement().table, "INSERT")) {
			return true
		}
	}
	return false
}

// update runs the triggers before the update of a row, once even if a join finds it several times.
func (s *Firing) update(rowid int64) {
	e := s.event(s.statement().table, "UPDATE")
	verdict, known := s.verdicts[rowid]
	if !known {
		if s.before(e) {
			verdict = e.new
		}
		s.reserve(sizeOf(verdict...) + sizeOf(nil))
		s.verdicts[rowid] = verdict
	}
	s.current = verdict
	if verdict == nil {
		s.current = e.old
	}
}

// verdict returns what update has decided for a row. It forgets the decision if it is the wanted
// one.
func (s *Firing) verdict(t *table, rowid int64, wanted bool) bool {
	row, known := s.verdicts[rowid]
	if !known || s.target.table != t || (row != nil) != wanted {
		return false
	}
	delete(s.verdicts, rowid)
	s.reserve(-sizeOf(row...) - sizeOf(nil))
	return true
}

func (s *Firing) changed(e *event) {
	if slices.ContainsFunc(e.triggers, func(g *trigger) bool {
		return g.Row && g.Timing == routine.After && g.Fires(e.verb)
	}) {
		s.reserve(sizeOf(e.old...) + sizeOf(e.new...) + 4*sizeOf(nil))
		s.rows = append(s.rows, e)
	}
	if s.eventLike(e) == nil {
		s.events = append(s.events, &event{table: e.table, verb: e.verb}) // the action of a foreign key
	}
}
