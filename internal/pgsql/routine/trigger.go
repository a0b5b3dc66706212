package routine

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Prefixes of the SQLite triggers that store a [Trigger], and of those that fire them.
const (
	triggerPrefix = "trivet_trigger:"
	firePrefix    = "trivet_fire:"
)

// The timings of triggers.
const (
	Before    = "BEFORE"
	After     = "AFTER"
	InsteadOf = "INSTEAD OF"
)

// Trigger is a trigger that executes a function. It is stored as JSON.
type Trigger struct {
	Name     string   `json:"name"`
	Timing   string   `json:"timing"`
	Events   []string `json:"events"`            // INSERT, DELETE, UPDATE and TRUNCATE, in this order
	Columns  []string `json:"columns,omitempty"` // of UPDATE OF
	Row      bool     `json:"row,omitempty"`     // FOR EACH ROW
	When     string   `json:"when,omitempty"`
	Function string   `json:"function"`
	Args     []string `json:"args,omitempty"`
	Enabled  string   `json:"enabled"` // as pg_trigger.tgenabled: O, D, R or A
	Comment  string   `json:"comment,omitempty"`

	Constraint bool `json:"constraint,omitempty"` // of CREATE CONSTRAINT TRIGGER
}

// Triggers returns the triggers of a table or view in the order of their names, in which they fire.
// It fails through [pgsql.Abort].
func Triggers(t *schema.Table) (all []*Trigger) {
	for _, o := range t.Dependents {
		if strings.HasPrefix(o.Name, triggerPrefix) {
			all = append(all, decode[Trigger](o.SQL))
		}
	}
	slices.SortFunc(all, func(a, b *Trigger) int { return cmp.Compare(a.Name, b.Name) })
	return all
}

// Fires reports whether the trigger is enabled and is for an event.
func (g *Trigger) Fires(event string) bool {
	return g.Enabled != "D" && g.Enabled != "R" && slices.Contains(g.Events, event)
}

// Level returns ROW or STATEMENT.
func (g *Trigger) Level() string {
	if g.Row {
		return "ROW"
	}
	return "STATEMENT"
}

// Action returns the trigger's clause EXECUTE FUNCTION.
func (g *Trigger) Action() string {
	var args []string
	for _, arg := range g.Args {
		args = append(args, syntax.QuoteText(arg))
	}
	return "EXECUTE FUNCTION " + namespace.SQL(g.Function) + "(" +
		strings.Join(args, ", ") + ")"
}

// Definition returns the statement that creates the trigger, as pg_get_triggerdef prints it. table
// is written as it is given.
func (g *Trigger) Definition(table string) string {
	events := strings.Join(g.Events, " OR ")
	if g.Columns != nil {
		events = strings.Replace(events, "UPDATE", "UPDATE OF "+syntax.Identifiers(g.Columns), 1)
	}
	create := "CREATE TRIGGER "
	if g.Constraint {
		create = "CREATE CONSTRAINT TRIGGER "
		table += " NOT DEFERRABLE INITIALLY IMMEDIATE"
	}
	text := create + syntax.Identifier(g.Name) + " " + g.Timing + " " + events + " ON " +
		table + " FOR EACH " + g.Level() + " "
	if g.When != "" {
		text += "WHEN (" + g.When + ") "
	}
	return text + g.Action()
}

// Routine returns the trigger's function, which may be one of PostgreSQL's own, or nil.
func (g *Trigger) Routine(s *schema.Schema) *Routine {
	if r := Of(s).Find(syntax.Identifier(g.Function) + "()"); r != nil {
		return r
	}
	r := &Routine{Name: g.Function, Returns: TriggerRow, Language: "plpgsql"}
	switch {
	case g.Function == "suppress_redundant_updates_trigger":
		r.Body = "BEGIN IF NEW::text = OLD::text THEN RETURN NULL; END IF; RETURN NEW; END"
	case g.Function == "tsvector_update_trigger" && len(g.Args) >= 3:
		var texts []string
		for _, column := range g.Args[2:] {
			texts = append(texts, "NEW."+syntax.QuoteName(column))
		}
		r.Body = "BEGIN NEW." + syntax.QuoteName(g.Args[0]) + " := to_tsvector(" +
			syntax.QuoteText(g.Args[1]) + ", concat_ws(' ', " + strings.Join(texts, ", ") +
			")); RETURN NEW; END"
	default:
		return nil
	}
	return r
}

// firing returns a test for the triggers that fire for an event.
func firing(event, timing string, row bool) func(*Trigger) bool {
	return func(g *Trigger) bool { return g.Fires(event) && g.Timing == timing && g.Row == row }
}

// Mentioned returns the columns that the trigger's definition names.
func (g *Trigger) Mentioned() []string {
	names := slices.Clone(g.Columns)
	for _, t := range g.whenColumns() {
		names = append(names, t.Folded())
	}
	return names
}

// whenColumns returns the names that follow NEW or OLD in the condition.
func (g *Trigger) whenColumns() (names []syntax.Token) {
	for c := NewCursor(g.When); !c.Done(); c.At++ {
		if c.SeesAny("NEW", "OLD") && c.Peek(1).Is(".") && isName(c.Peek(2)) {
			names = append(names, c.Peek(2))
		}
	}
	return names
}

// RenameColumn replaces the name of a column in the trigger's definition.
func (g *Trigger) RenameColumn(from, to string) {
	if i := slices.Index(g.Columns, from); i >= 0 {
		g.Columns[i] = to
	}
	for _, t := range slices.Backward(g.whenColumns()) {
		if t.Folded() == from {
			g.When = g.When[:t.Pos] + syntax.Identifier(to) + g.When[t.End():]
		}
	}
}
