package ddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/overload"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

func (c routineChange) changeTrigger() {
	if c.Verb == "CREATE" {
		c.createTrigger()
		return
	}
	c.Optional = c.Verb == "DROP" && c.Accept("IF", "EXISTS")
	name := c.Name()
	c.Expect("ON")
	table := c.ObjectName()
	switch {
	case c.Verb == "COMMENT":
		comment := c.commentText()
		c.editTriggers(table, name, func(g *routine.Trigger) { g.Comment = comment })
	case c.Verb == "ALTER":
		c.Expect("RENAME", "TO")
		to := c.Name()
		c.checkFree(c.triggerTable(table), to)
		c.editTriggers(table, name, func(g *routine.Trigger) { g.Name = to })
	default:
		if !c.Accept("CASCADE") {
			c.Accept("RESTRICT")
		}
		if !c.Optional || c.relation(table) != nil {
			c.editTriggers(table, name, func(g *routine.Trigger) { g.Events = nil })
		}
	}
}

// relation returns the table that the client means by a name, which may be temporary, or nil.
func (c routineChange) relation(name string) *schema.Table {
	return pgsql.Must(c.schema().Relation(name))
}

func (c routineChange) triggerTable(name string) *schema.Table {
	t := c.relation(name)
	if t == nil {
		pgsql.Abort(hint.MissingRelation(pgsql.Must(c.session().Schema()), "relation", name))
	}
	return t
}

func (c routineChange) checkFree(t *schema.Table, name string) {
	if slices.ContainsFunc(routine.Triggers(t), func(g *routine.Trigger) bool { return g.Name == name }) {
		fail("42710", "trigger %q for relation %q already exists", name, t.Name)
	}
}

// editTriggers changes the named trigger, or all if name is empty. One without events is dropped.
func (c routineChange) editTriggers(table, name string, edit func(*routine.Trigger)) {
	t, found := c.triggerTable(table), false
	triggers := routine.Triggers(t)
	for _, g := range triggers {
		if name == "" || g.Name == name {
			edit(g)
			found = true
		}
	}
	if found {
		c.execAll(routine.Install(t, slices.DeleteFunc(triggers, func(g *routine.Trigger) bool {
			return g.Events == nil
		})))
	} else if name != "" && !c.Optional {
		fail("42704", "trigger %q for table %q does not exist", name, table)
	}
}

// switchTriggers runs ALTER TABLE … ENABLE or DISABLE TRIGGER.
func (c routineChange) switchTriggers() {
	optional := c.Accept("IF", "EXISTS")
	c.Accept("ONLY")
	table := c.ObjectName()
	for more := true; more; more = c.Accept(",") {
		state, name := "D", ""
		if c.OneOf("ENABLE", "DISABLE") == "ENABLE" {
			state = "O"
			if c.SeesAny("ALWAYS", "REPLICA") {
				state = strings.ToUpper(c.Next().Text[:1])
			}
		}
		c.Expect("TRIGGER")
		if all := c.Accept("ALL"); all && state == "D" {
			c.db.Warn("foreign keys stay in force")
		} else if !all && !c.Accept("USER") {
			name = c.Name()
		}
		if !optional || c.relation(table) != nil {
			c.editTriggers(table, name, func(g *routine.Trigger) { g.Enabled = state })
		}
	}
}

var triggerEvents = []string{"INSERT", "DELETE", "UPDATE", "TRUNCATE"}

func (c routineChange) createTrigger() {
	g := &routine.Trigger{Name: c.Name(), Timing: routine.InsteadOf, Enabled: "O",
		Constraint: c.Tokens[0].Is("CONSTRAINT")}
	if !c.Accept("INSTEAD", "OF") {
		g.Timing = c.OneOf(routine.Before, routine.After)
	}
	for g.Events == nil || c.Accept("OR") {
		if c.SeesAny(g.Events...) {
			c.refuseSlip("duplicate trigger events specified", "name each event once")
		}
		g.Events = append(g.Events, c.OneOf(triggerEvents...))
		for more := c.Peek(-1).Is("UPDATE") && c.Accept("OF"); more; more = c.Accept(",") {
			g.Columns = append(g.Columns, c.Name())
		}
	}
	g.Events = slices.DeleteFunc(slices.Clone(triggerEvents), func(e string) bool {
		return !slices.Contains(g.Events, e)
	})
	c.Expect("ON")
	t := c.triggerTable(c.ObjectName())
	if g.Constraint {
		c.constraintTiming(g)
	}
	if c.Sees("REFERENCING") {
		c.Fail(pgsql.Unsupported("a transition table", "use a trigger FOR EACH ROW"))
	}
	if c.Accept("FOR") {
		c.Accept("EACH")
		g.Row = c.OneOf("ROW", "STATEMENT") == "ROW"
	}
	if c.Accept("WHEN", "(") {
		table := namespace.SQL(c.schema().Path.Full(t.Name))
		g.When = overload.ToHome(c.schema(), c.Until(), overload.Scope{Tables: []string{table + " AS old", table + " AS new"}})
		c.Expect(")")
	}
	c.triggerAction(g)
	c.checkTrigger(t, g)
	if !c.Replace {
		c.checkFree(t, g.Name)
	}
	others := slices.DeleteFunc(routine.Triggers(t), func(old *routine.Trigger) bool { return old.Name == g.Name })
	c.execAll(routine.Install(t, append(others, g)))
}

// constraintTiming parses when a constraint trigger fires. Unless it is deferrable, it fires as any
// other AFTER trigger does.
func (c routineChange) constraintTiming(g *routine.Trigger) {
	c.Accept("NOT", "DEFERRABLE")
	c.Accept("INITIALLY", "IMMEDIATE")
	if c.SeesAny("DEFERRABLE", "INITIALLY", "FROM") {
		c.Fail(pgsql.Unsupported("a constraint trigger that is deferrable or has FROM",
			"omit these clauses, so that it fires at the end of each statement"))
	}
	if g.Timing != routine.After || !c.Sees("FOR", "EACH", "ROW") {
		fail("42601", "a constraint trigger must be AFTER and FOR EACH ROW")
	}
}

func (c routineChange) triggerAction(g *routine.Trigger) {
	c.Expect("EXECUTE")
	c.OneOf("FUNCTION", "PROCEDURE")
	g.Function = c.schema().Path.Resolve(routine.Permanent(c.ObjectName()), func(stored string) bool {
		return c.routines().Find(syntax.Identifier(stored)+"()") != nil
	})
	for c.Expect("("); !c.Accept(")"); {
		if g.Args != nil {
			c.Expect(",")
		}
		if c.Peek(0).Kind == syntax.Symbol {
			c.Unexpected()
		}
		g.Args = append(g.Args, c.Next().Folded())
	}
}

func (c routineChange) checkTrigger(t *schema.Table, g *routine.Trigger) {
	switch r, instead := g.Routine(c.schema()), g.Timing == routine.InsteadOf; {
	case t.PartitionOf != "":
		refuse("a trigger on a partition", "create it on the partitioned table")
	case instead && t.Kind != "view", t.Kind == "view" && !instead && g.Row:
		fail("42809", "%q is a %s, which cannot have this trigger", t.Name, t.Kind)
	case instead && (!g.Row || g.When != "" || g.Columns != nil):
		fail("0A000", "INSTEAD OF triggers must be FOR EACH ROW, without WHEN and a column list")
	case g.Row && slices.Contains(g.Events, "TRUNCATE"):
		fail("0A000", "TRUNCATE FOR EACH ROW triggers are not supported")
	case r == nil:
		fail("42883", "function %s() does not exist", g.Function)
	case r.Returns != routine.TriggerRow:
		fail("42P17", "function %s must return type trigger", g.Function)
	}
	if g.When != "" {
		c.checkExpression(g.When)
	}
	for when := routine.NewCursor(g.When); !when.Done(); when.At++ {
		if when.SeesAny("NEW", "OLD") && !g.Row || when.Sees("OLD") && slices.Contains(g.Events, "INSERT") ||
			when.Sees("NEW") && slices.Contains(g.Events, "DELETE") {
			fail("42P17", "the WHEN condition of this trigger cannot refer to %s", when.Peek(0).Text)
		}
		if column := t.Column(when.Peek(2).Folded()); when.Sees("NEW", ".") && g.Timing == routine.Before && column != nil && column.Generated != "" {
			fail("42P17", "the WHEN condition of a BEFORE trigger cannot refer to the generated column NEW.%s", column.Name)
		}
	}
	for _, name := range g.Mentioned() {
		if t.Column(name) == nil {
			fail("42703", "column %q of relation %q does not exist", name, t.Name)
		}
	}
}

// runWithTriggers runs a statement without the triggers of the tables that it changes, and then
// installs them again.
func (c routineChange) runWithTriggers() {
	var before []*schema.Table
	if c.tree.PostgreSQL && (c.Verb == "ALTER" || c.Replace) {
		for _, n := range c.Names {
			if t := c.relation(namespace.Of(c.tree, n)); t != nil && routine.Triggers(t) != nil {
				pgsql.Abort(c.db.Begin())
				before = append(before, t)
			}
		}
	}
	for _, t := range before {
		c.execAll(routine.Install(t, nil))
	}
	typed := c.routinesWithUserTypes()
	c.run()
	c.dropOrphans(typed)
	for _, t := range before {
		c.adaptTriggers(t)
	}
}

// execAll runs statements at once.
func (c routineChange) execAll(statements []string) {
	for _, sql := range statements {
		c.exec(sql)
	}
	c.flush()
}

// adaptTriggers makes triggers follow the changes of their table, which was old.
func (c routineChange) adaptTriggers(old *schema.Table) {
	name, triggers := c.written(old.Name), routine.Triggers(old)
	words := routine.CursorOn(c.tree)
	words.Until("RENAME", "SET")
	if words.Accept("RENAME", "TO") {
		name = namespace.Beside(name, words.Name())
	} else if words.Accept("SET", "SCHEMA") {
		name = namespace.Join(words.Name(), namespace.Bare(name))
	} else if words.Accept("RENAME") && !words.Sees("CONSTRAINT") {
		words.Accept("COLUMN")
		from := words.Name()
		words.Expect("TO")
		to := words.Name()
		for _, g := range triggers {
			g.RenameColumn(from, to)
		}
	}
	t := c.relation(name)
	triggers = slices.DeleteFunc(triggers, func(g *routine.Trigger) bool {
		i := slices.IndexFunc(g.Mentioned(), func(name string) bool { return t.Column(name) == nil })
		if i >= 0 && !c.cascades() {
			fail("2BP01", "trigger %q depends on column %q; drop it first, or use CASCADE", g.Name,
				g.Mentioned()[i])
		}
		return i >= 0
	})
	c.execAll(routine.Install(t, triggers))
}
