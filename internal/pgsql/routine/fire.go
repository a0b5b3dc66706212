package routine

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// The SQL functions through which a statement fires triggers, without their prefix. They share the
// state of one execution of the statement. Where they take rows, those are passed through [Hold]:
// all columns of the old row, and then those of the new one.
const (
	// Hold (values…) passes values to the next of these functions, because SQLite limits the
	// number of arguments.
	Hold = "trigger_hold"
	// Begin (table, event, assigned columns) fires the triggers before the statement. It is true
	// only the first time.
	Begin = "trigger_begin"
	// Queue (row) keeps a row for Next.
	Queue = "trigger_queue"
	// Next fires the triggers before the insertion of the next queued row, and is false if there is
	// none to insert. The statement is executed again while rows remain.
	Next = "trigger_next"
	// Update (rowid, rows) fires the triggers before the update of a row, and keeps their verdict.
	Update = "trigger_update"
	// New (column) returns a value of the row that the triggers last returned.
	New = "trigger_new"
	// Passed (table, rowid) is true if Update has accepted that row.
	Passed = "trigger_passed"
	// Fire (table, event, rowid, rows) fires the triggers before or instead of a change that the
	// statement has not handled, and is true if the change is to be made.
	Fire = "trigger_fire"
	// Changed (table, event, rows) records a change for the triggers after the statement.
	Changed = "trigger_changed"
	// Truncate (table, timing) fires the triggers of TRUNCATE.
	Truncate = "trigger_truncate"
	// Depth is pg_trigger_depth().
	Depth = "trigger_depth"
)

func call(name string, args ...string) string {
	return builtin.Prefix + name + "(" + strings.Join(args, ", ") + ")"
}

// holding returns a call whose last arguments pass values through [Hold].
func holding(name string, values []string, args ...string) string {
	// SQLite may lose the value of a constant that follows 32 other arguments.
	for part := range slices.Chunk(values, 32) {
		args = append(args, call(Hold, part...))
	}
	return call(name, args...)
}

// references returns the SQL for each column of a table that has the given alias.
func references(t *schema.Table, alias string) (values []string) {
	for _, c := range t.Columns {
		values = append(values, alias+"."+syntax.QuoteName(c.Name))
	}
	return values
}

func newValue(t *schema.Table, c *schema.Column, after ...string) string {
	return call(New, append([]string{strconv.Itoa(slices.Index(t.Columns, c))}, after...)...)
}

// Returned returns the SQL for a column of the row that the triggers last returned. A subquery needs the column's
// ordinary reference too, or SQLite would compute it only once.
func Returned(column int, reference string) string { return call(New, strconv.Itoa(column), reference) }

// Install returns the SQLite statements that give a table exactly these triggers. They must run
// again when the table's name or columns change.
func Install(t *schema.Table, triggers []*Trigger) (statements []string) {
	for _, o := range t.Dependents {
		if strings.HasPrefix(o.Name, triggerPrefix) || strings.HasPrefix(o.Name, firePrefix) {
			statements = append(statements, "DROP TRIGGER "+syntax.QuoteName(o.Name))
		}
	}
	create := func(prefix, when, rest string) {
		name := syntax.QuoteName(fmt.Sprint(prefix, t.Name, ":", len(statements)))
		statements = append(statements, "CREATE TRIGGER "+name+" "+when+" ON "+
			syntax.QuoteName(t.Name)+" "+rest+"; END")
	}
	early := Before
	if t.Kind == "view" {
		early = InsteadOf
	}
	for _, g := range triggers {
		create(triggerPrefix, early+" UPDATE OF trivet_never", "BEGIN SELECT "+encode(g))
	}
	for _, event := range []string{"INSERT", "UPDATE", "DELETE"} {
		if slices.ContainsFunc(triggers, firing(event, early, true)) {
			if rest := earlyTrigger(t, event); rest != "" {
				create(firePrefix, early+" "+event, rest)
			}
		}
		if t.Kind != "view" && slices.ContainsFunc(triggers, func(g *Trigger) bool {
			return g.Fires(event) && g.Timing == After
		}) {
			create(firePrefix, "AFTER "+event, "BEGIN SELECT "+holding(Changed, rowsOf(t, event),
				syntax.QuoteText(t.Name), syntax.QuoteText(event)))
		}
	}
	return statements
}

// rowsOf returns the values of the rows that a SQLite trigger has for an event.
func rowsOf(t *schema.Table, event string) (values []string) {
	if event != "INSERT" {
		values = references(t, "OLD")
	}
	if event != "DELETE" {
		values = append(values, references(t, "NEW")...)
	}
	return values
}

// earlyTrigger returns the end of the SQLite trigger for the row triggers before or instead of an
// event, or "" if [Rewrite] does all the work.
func earlyTrigger(t *schema.Table, event string) string {
	table := syntax.QuoteText(t.Name)
	fire := func(rowid string) string {
		return holding(Fire, rowsOf(t, event), table, syntax.QuoteText(event), rowid)
	}
	switch {
	case event == "INSERT" && t.Kind == "view":
		return "BEGIN SELECT NULL"
	case event == "INSERT":
		return ""
	case event == "DELETE" && t.Kind != "view":
		return "BEGIN SELECT " + call("lock_row", table, "OLD._rowid_", "4") + "; SELECT RAISE(IGNORE) WHERE NOT " + fire("NULL")
	case t.Kind == "view":
		return "BEGIN SELECT RAISE(IGNORE) WHERE NOT " + fire("NULL")
	}
	// The row is to be skipped, or a foreign key's action updates it. A SQLite trigger cannot
	// change NEW, so it makes that update itself.
	var set []string
	for _, c := range t.Stored() {
		set = append(set, syntax.QuoteName(c.Name)+" = "+newValue(t, c))
	}
	return "WHEN NOT " + call(Passed, table, "OLD._rowid_") + " BEGIN UPDATE " +
		syntax.QuoteName(t.Name) + " SET " + strings.Join(set, ", ") +
		" WHERE _rowid_ = OLD._rowid_ AND " + fire("OLD._rowid_") + "; SELECT RAISE(IGNORE)"
}

// rewriter adds the calls that fire triggers to a statement.
type rewriter struct {
	*syntax.Writer
	*syntax.Change
	schema   *schema.Schema
	table    *schema.Table
	triggers []*Trigger
	arbiters []schema.Index
}

// NoAssignment is the column in the SET list of a DO UPDATE that stands for DO NOTHING.
const NoAssignment = "_rowid_"

// Rewrite returns an INSERT, UPDATE or DELETE of t, which is in SQLite's dialect, with the calls
// that fire the table's triggers. arbiters are the deferrable keys that its ON CONFLICT covers. It
// fails through [pgsql.Abort].
func Rewrite(s *schema.Schema, t *schema.Table, sql string, arbiters []schema.Index) string {
	triggers := Triggers(t)
	tree := pgsql.Must(syntax.Parse(sql))
	tree.Noise = nil
	w := rewriter{syntax.NewWriter(tree), tree.Root.(*syntax.Change), s, t, triggers, arbiters}
	if w.Upsert && w.Set != nil && w.Set[0].Columns[0].Name == NoAssignment {
		w.Set = nil
	}

	var assigned []string
	for _, a := range w.Set {
		for _, name := range a.Columns {
			if c := t.Column(name.Name); c != nil { // the translation has the client's spelling
				assigned = append(assigned, c.Name)
			}
		}
	}
	begin := call(Begin, syntax.QuoteText(t.Name), syntax.QuoteText(w.Verb),
		syntax.QuoteText(types.ArrayOf(assigned)))
	if w.Set != nil && slices.ContainsFunc(triggers, firing("UPDATE", Before, true)) {
		w.assignments(tree)
	}
	if w.Verb == "INSERT" {
		w.insertion(begin)
	} else {
		w.beginWhere(once(begin))
	}
	return w.String()
}

// ChangesNewRows reports whether triggers may change the rows that are inserted into t.
func ChangesNewRows(t *schema.Table) bool {
	return slices.ContainsFunc(Triggers(t), firing("INSERT", Before, true))
}

// once returns a true condition that SQLite evaluates before it looks for rows, even if there are none.
func once(sql string) string { return "max(" + sql + ", 1)" }

func (w rewriter) beginWhere(begin string) {
	end := w.To
	if w.Returning != nil {
		end = w.Returning[0].From - 1
	}
	if w.Conditions != nil {
		w.Wrap(begin+" AND (", w.Conditions[0], ")")
	} else {
		w.Wrap("", syntax.Span{From: w.From, To: end}, " WHERE "+begin)
	}
}

// insertion makes an INSERT with triggers before each row insert one row in each execution, so that
// a trigger sees the rows before its own. The search for a conflict on a deferrable key needs the same.
func (w rewriter) insertion(begin string) {
	t, listed := w.table, w.table.Stored()
	rows, replaced := "SELECT 1", w.Defaults
	if w.Rows != nil {
		rows, replaced = w.Text(w.Rows), w.Rows.Span
	}
	if w.Columns != nil || w.Rows == nil {
		listed = nil
	}
	for _, name := range w.Columns {
		listed, replaced.From = append(listed, t.Column(name.Name)), w.Columns[0].From-1
	}
	if w.Rows != nil && !slices.ContainsFunc(w.triggers, firing("INSERT", Before, true)) &&
		t.Kind != "view" && w.arbiters == nil {
		w.Replace(w.Rows, "SELECT * FROM ("+rows+") WHERE "+once(begin))
		return
	}
	names := []string{"c0"}
	for i := 1; i < len(listed); i++ {
		names = append(names, "c"+strconv.Itoa(i))
	}
	var given, columns, values []string
	for _, c := range t.Columns {
		value := "NULL"
		if i := slices.Index(listed, c); i >= 0 {
			value = names[i]
		} else if clause := t.Clause(c, syntax.Default); clause != nil {
			value = clause.Expr
		}
		given = append(given, value)
	}
	for _, c := range t.Stored() {
		columns = append(columns, syntax.QuoteName(c.Name))
		values = append(values, t.RequireKey(c, newValue(t, c)))
	}
	if w.arbiters != nil {
		columns, values = w.conflictOnRowID(columns, values)
	}
	queue := fmt.Sprintf("CASE WHEN %s THEN (WITH pg_given(%s) AS (%s) SELECT count(%s) FROM pg_given) END",
		begin, strings.Join(names, ", "), rows, holding(Queue, given))
	w.Replace(replaced, "("+strings.Join(columns, ", ")+") SELECT "+strings.Join(values, ", ")+
		" WHERE "+call(Next, queue))
}

// assignments passes the SET list through the triggers, and adds the columns that they may change.
func (w rewriter) assignments(tree *syntax.Tree) {
	t, alias := w.table, syntax.QuoteName(w.table.Name)
	if w.Alias != nil {
		alias = syntax.QuoteName(w.Alias.Name)
	}
	values := references(t, alias)
	changed := map[string]bool{}
	for _, a := range w.Set {
		for i, name := range a.Columns {
			if c := t.Column(name.Name); c != nil {
				values[slices.Index(t.Columns, c)] = pgrewrite.AssignedValue(w.Writer, a, i)
				changed[c.Name] = true
			} else {
				pgsql.Abort(pgsql.Errorf("42703", "column %q of relation %q does not exist", name.Name, t.Name))
			}
		}
	}
	whole := assignedByTriggers(w.schema, w.triggers, changed)
	columns := slices.DeleteFunc(t.Stored(), func(c *schema.Column) bool { return !whole && !changed[c.Name] })
	// The first value fires the triggers. SQLite computes the rowid first, and then the columns in
	// the order of the table.
	if i := slices.Index(columns, t.RowID()); i > 0 {
		columns = slices.Insert(slices.Delete(columns, i, i+1), 0, t.RowID())
	}
	fire := []string{holding(Update, append(references(t, alias), values...), alias+"._rowid_")}
	var set []string
	for _, c := range columns {
		set, fire = append(set, syntax.QuoteName(c.Name)+" = "+newValue(t, c, fire...)), nil
	}
	list := syntax.Span{From: w.Set[0].Columns[0].From, To: w.Set[len(w.Set)-1].X.Extent().To}
	if tree.Tokens[list.From-1].Is("(") {
		list.From--
	}
	w.Replace(list, strings.Join(set, ", "))
}

// UpdatedColumns returns the columns of t that a SET list may change, also through triggers and as generated ones.
func UpdatedColumns(s *schema.Schema, t *schema.Table, n *syntax.Change) []*schema.Column {
	if n.Set == nil {
		return nil
	}

	byTriggers := map[string]bool{}
	whole := assignedByTriggers(s, Triggers(t), byTriggers)
	stored := t.Stored()
	return slices.DeleteFunc(slices.Clone(t.Columns), func(c *schema.Column) bool {
		return !whole && !byTriggers[c.Name] && !pgrewrite.Assigns(n, c.Name) && slices.Contains(stored, c)
	})
}

// assignedByTriggers adds the columns that the triggers before an UPDATE may assign to a set, and reports
// whether they may assign any.
func assignedByTriggers(s *schema.Schema, triggers []*Trigger, columns map[string]bool) (whole bool) {
	for _, g := range triggers {
		if r := g.Routine(s); r != nil && firing("UPDATE", Before, true)(g) {
			whole = assignedFields(r.Body, columns) || whole
		}
	}
	return whole
}

// FireTruncate returns the SQLite statement that fires the triggers before or after TRUNCATE.
func FireTruncate(t *schema.Table, timing string) string {
	return "SELECT " + call(Truncate, syntax.QuoteText(t.Name), syntax.QuoteText(timing))
}
