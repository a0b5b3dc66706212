package routine

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// Tables is a set of stored names of tables and views.
type Tables map[string]bool

// Intersect returns the names that are in both sets.
func (t Tables) Intersect(other Tables) Tables {
	both := Tables{}
	for name := range t {
		if other[name] {
			both[name] = true
		}
	}
	return both
}

// Footprint has the tables that some code may read and write, also through views, functions, triggers
// and foreign keys. Like [Effects] it is found in the words of bodies, so it may have too many. Callers
// must not modify it.
type Footprint struct {
	Reads, Writes Tables
	SetsZone      bool // the code may change the session's time zone
}

// Footprint returns the footprint of a call. It fails through [pgsql.Abort], like the other functions
// of this file.
func (r *Routine) Footprint(s *schema.Schema) Footprint {
	return trace(s, r, func(t *tracer) { t.call(r) })
}

// ReadBy returns a table, or a view with all that it reads.
func ReadBy(s *schema.Schema, relation *schema.Table) Tables {
	return trace(s, relation, func(t *tracer) { t.read(relation.Name) }).Reads
}

// WrittenBy returns the tables that an INSERT, UPDATE or DELETE may write.
func WrittenBy(s *schema.Schema, table, verb string) Tables {
	return trace(s, write{table, verb}, func(t *tracer) { t.write(write{table, verb}) }).Writes
}

// WrittenByCascade returns the tables that the actions of foreign keys may write for an UPDATE or a DELETE.
func WrittenByCascade(s *schema.Schema, table, verb string) Tables {
	type cascadeOf write
	return trace(s, cascadeOf{table, verb}, func(t *tracer) { t.cascade(write{table, verb}) }).Writes
}

// write is a statement that changes a table.
type write struct{ table, verb string }

// tracer collects a footprint.
type tracer struct {
	Footprint
	schema *schema.Schema
	seen   map[any]bool // routines and writes
}

// trace returns the footprint that begin collects, which is cached under key.
func trace(s *schema.Schema, key any, begin func(*tracer)) Footprint {
	known := Of(s).footprints
	if known[key].Reads == nil {
		t := &tracer{Footprint{Reads: Tables{}, Writes: Tables{}}, s, map[any]bool{}}
		begin(t)
		known[key] = t.Footprint
	}
	return known[key]
}

// anyName stands for a name that only a run can tell.
const anyName = ""

// named returns the relations that have a name, in whichever schema.
func (t *tracer) named(name string) []string {
	set := Of(t.schema)
	if set.relations == nil {
		all := map[string][]string{}
		for _, o := range pgsql.Must(t.schema.Objects("type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'")) {
			if bare := schema.Visible(o.Name); !namespace.IsReserved(bare) {
				all[bare] = append(all[bare], o.Name)
				all[anyName] = append(all[anyName], o.Name)
			}
		}
		set.relations = all
	}
	return set.relations[name]
}

// root returns the relation that has the rows of the named one, or nil if that was dropped meanwhile.
func (t *tracer) root(name string) *schema.Table {
	table := pgsql.Must(t.schema.Table(name))
	if table != nil {
		table, _ = t.schema.Root(table)
	}
	return table
}

func (t *tracer) call(r *Routine) {
	if r == nil || t.seen[r] {
		return
	}
	t.seen[r] = true
	t.code(r.Body)
	for _, p := range r.Params {
		t.code(p.Default)
	}

	tokens := NewCursor(r.Body).Tokens
	if !slices.ContainsFunc(tokens, func(t syntax.Token) bool { return t.Is("EXECUTE") }) {
		return
	}
	for _, name := range t.named(anyName) {
		t.Reads[name] = true
		if Of(t.schema).Effects(r).Lasts {
			t.Writes[name] = true
		}
	}
}

// code adds what a body or the query of a view names.
func (t *tracer) code(source string) {
	reads := false
	verb := "" // of the write whose table comes next
	for c := NewCursor(source); !c.Done(); c.At++ {
		switch word := c.Peek(0); {
		case word.Is(";"):
			reads, verb = false, ""
		case writingWords.Has(word.Text):
			verb = strings.ToUpper(word.Text)
		case c.SeesAny("FROM", "TABLE", "USING"):
			reads = true
		case !isName(word), c.SeesAny("INTO", "ONLY"), c.Peek(1).Is("."):
		case verb != "":
			t.writeNamed(c, verb)
			verb = ""
		case c.Sees("set_config", "("):
			name := c.Peek(2)
			t.SetsZone = t.SetsZone || name.Kind != syntax.String || strings.EqualFold(name.Value(), "timezone")
		case c.Peek(1).Is("("):
			for _, called := range Of(t.schema).callable(namespace.At(c.Tokens, c.At)) {
				t.call(called)
			}
		case reads:
			for _, name := range t.named(word.Folded()) {
				t.read(name)
			}
		}
	}
}

// writeNamed adds a write of the table at the cursor.
func (t *tracer) writeNamed(c *Cursor, verb string) {
	verbs := []string{verb}
	mayUpsert := verb == "INSERT" && slices.ContainsFunc(c.Tokens[c.At:], func(t syntax.Token) bool { return t.Is("CONFLICT") })
	if verb == "MERGE" || mayUpsert {
		verbs = []string{"INSERT", "UPDATE", "DELETE"}
	}

	for _, name := range t.named(c.Peek(0).Folded()) {
		for _, verb := range verbs {
			t.write(write{name, verb})
			if verb != "INSERT" {
				t.read(name)
			}
		}
	}
}

func (t *tracer) read(name string) {
	table := t.root(name)
	if table == nil || t.Reads[table.Name] {
		return
	}

	t.Reads[table.Name] = true
	if table.RelKind() == "v" {
		t.code(table.Source)
	}
}

func (t *tracer) write(w write) {
	table := t.root(w.table)
	if table == nil || t.seen[w] {
		return
	}
	t.seen[w] = true
	t.Writes[table.Name] = true

	if w.verb == "INSERT" {
		for _, c := range table.Columns {
			t.code(c.Default)
		}
	}
	for _, g := range Triggers(table) {
		if g.Fires(w.verb) {
			t.call(g.Routine(t.schema))
		}
	}
	if w.verb != "INSERT" {
		t.cascade(write{table.Name, w.verb})
	}
}

// cascade adds the actions of the foreign keys that refer to a table.
func (t *tracer) cascade(w write) {
	const mayRefer = "type = 'table' AND instr(sql, ?) AND instr(sql, ?)"
	for _, o := range pgsql.Must(t.schema.Objects(mayRefer, " ON "+w.verb, w.table)) {
		for _, key := range t.schema.Describe(o).Constraints {
			action := key.OnUpdate
			if w.verb == "DELETE" {
				action = key.OnDelete
			}

			switch {
			case key.Parent != w.table:
			case action == "CASCADE":
				t.write(write{o.Name, w.verb})
			case strings.HasPrefix(action, "SET "):
				t.write(write{o.Name, "UPDATE"})
			}
		}
	}
}
