package pgddl

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// table is the definition of a table or a materialized view while it is changed. Its constraints
// are those that the user has declared, other than UNIQUE, which are among its indexes.
type table struct {
	*schema.Table
	m       *migration
	old     *schema.Table // nil for a new table
	indexes []*index
	values  map[string]string // for [altertable.Change]
	rebuild bool              // the rows must be written again, even without values
	counted []*schema.Table   // the new sequences that values use
	later   []func()          // what follows once the table is saved
}

// index is an index, or a UNIQUE constraint.
type index struct {
	schema.IndexInfo
	name               string // without the prefix of its table
	unique, constraint bool
}

var boolean = types.Of(types.Bool).Exact()

func (m *migration) newTable(name string) *table {
	o := schema.Object{Kind: "table", Name: name, Table: name}
	return &table{m: m, Table: &schema.Table{Object: o, Strict: true, Exact: true}}
}

// edit locks a table against other writers, and returns its definition.
func (m *migration) edit(stored *schema.Table) *table {
	m.redefine(schema.Edit{Name: stored.Name, Table: stored.Name})
	return m.read(m.stored(stored.Name))
}

// read returns a copy of a table's definition.
func (m *migration) read(old *schema.Table) *table {
	if old.Slots == 0 {
		refuse("changing the table "+syntax.QuoteName(old.Name), "it was not created in this dialect")
	}
	t := &table{Table: m.schema().Describe(old.Object), m: m, old: old, values: map[string]string{}}
	t.remove(func(c *schema.Constraint) bool {
		return c.Internal() || c.Kind == syntax.Default || c.Kind == syntax.Generated
	})
	for _, x := range old.Indexes() {
		if x.Constraint != syntax.PrimaryKey {
			t.indexes = append(t.indexes,
				&index{x.IndexInfo, schema.Visible(x.Name), x.Unique, x.Constraint != ""})
		}
	}
	return t
}

func (t *table) visible() string { return schema.Visible(t.Name) }

func (t *table) remove(is func(*schema.Constraint) bool) {
	t.Constraints = slices.DeleteFunc(t.Constraints, is)
}

// has returns the column with exactly this name, or nil.
func (t *table) has(name string) *schema.Column {
	if c := t.Column(name); c != nil && c.Name == name {
		return c
	}
	return nil
}

func (t *table) column(name string) *schema.Column {
	c := t.has(name)
	if c == nil {
		fail("42703", "column %q of relation %q does not exist", name, t.visible())
	}
	return c
}

func (t *table) isEmpty() bool {
	return t.old == nil || t.m.exec("SELECT 1 FROM "+syntax.QuoteName(t.Name)+" LIMIT 1") == nil
}

// save creates or changes the stored table.
func (t *table) save() {
	t.settleMarks()
	if t.PartitionOf != "" {
		t.requireInherited()
	}
	t.prepareDeferredKeys()
	t.store()
	t.m.refreshRoot(t)
	for _, f := range t.later {
		f()
	}
}

// store writes the table and its partitions.
func (t *table) store() {
	t.settleDefaults()
	if t.Partitioning != nil {
		t.checkScheme()
		t.passOn()
	}
	t.write()
}

// write fits SQLite's table and its inverted indexes to the definition.
func (t *table) write() { t.withInverted(t.fit) }

func (t *table) fit() {
	stored := t.render()
	if t.PartitionOf != "" {
		altertable.Empty(t.m, stored)
	} else if t.old == nil {
		t.m.exec(stored.SQL)
		for _, o := range stored.Dependents {
			t.m.exec(o.SQL)
		}
	} else {
		altertable.Change{Old: t.old, New: stored, Values: t.values, Rebuild: t.rebuild,
			Setup: t.lendCounters}.Apply(t.m)
	}
}

// relabel saves a definition in which only names have changed.
func (t *table) relabel() {
	stored := t.render()
	edits := []schema.Edit{{Name: t.Name, Table: t.Name, SQL: stored.SQL}}
	before := slices.DeleteFunc(t.old.Indexes(), func(x schema.Index) bool {
		return x.Constraint == syntax.PrimaryKey
	})
	for i, x := range before {
		o := stored.Dependents[i]
		edit := schema.Edit{Name: x.Name, Table: t.Name, SQL: o.SQL}
		if o.Name != x.Name {
			edit.NewName = o.Name
		}
		edits = append(edits, edit)
	}
	t.m.redefine(edits...)
	t.renewKeyTriggers()
	for _, edit := range edits[1:] {
		if t.correctsIndex(edit) {
			t.m.exec("REINDEX " + syntax.QuoteName(cmp.Or(edit.NewName, edit.Name)))
		}
	}
}

// correctsIndex reports whether an edit may change the rows of an index, because the release that created it
// translated it differently. New names leave the number of tokens as it is.
func (t *table) correctsIndex(edit schema.Edit) bool {
	return slices.ContainsFunc(t.old.Dependents, func(o schema.Object) bool {
		return o.Name == edit.Name && len(syntax.Tokens(o.SQL)) != len(syntax.Tokens(edit.SQL))
	})
}

// render returns the table as SQLite stores it, with its indexes and then its triggers.
func (t *table) render() *schema.Table {
	stored := *t.Table
	stored.Slots, stored.Constraints, stored.Dependents = max(t.Slots, 1), nil, nil
	for _, c := range t.Columns {
		t.m.renewComposite(c)
		if isHstore(c.Type) {
			t.m.requireHstore()
		}
		c.Declared = c.Type.String()
		if c.Type.Is(types.Int4, types.Int2) {
			c.Declared = c.Type.Info().Name // "integer" would make it the rowid
		}
		if c == t.Key() && c.Type.Is(types.Int4, types.Int8) && c.Generated == "" && t.Partitioning == nil {
			c.Declared = "INTEGER"
		}
		stored.Constraints = append(stored.Constraints, t.clauses(c)...)
	}
	for _, c := range t.Constraints {
		if c.Kind != syntax.NotNull {
			stored.Constraints = append(stored.Constraints, t.renderConstraint(*c)...)
		}
	}
	added := t.partitionAdditions()
	stored.Constraints = append(stored.Constraints, added.constraints...)
	stored.SQL = stored.Create()
	for _, x := range t.indexes {
		stored.Dependents = append(stored.Dependents, t.renderIndex(x, prefixOf(t.Name)+x.name))
	}
	stored.Dependents = slices.Concat(stored.Dependents, added.indexes, t.keyTriggers())
	if t.old != nil {
		for _, o := range t.old.Dependents {
			if o.Kind == "trigger" && !isKeyTrigger(o) {
				stored.Dependents = append(stored.Dependents, o)
			}
		}
	}
	return &stored
}

// clauses returns SQLite's clauses for a column.
func (t *table) clauses(c *schema.Column) (clauses []*schema.Constraint) {
	add := func(kind syntax.ConstraintKind, name, rest string) {
		clauses = append(clauses, &schema.Constraint{Owner: c, Named: name != "",
			Constraint: syntax.Constraint{Kind: kind, Name: name},
			SQL:        strings.TrimSpace(string(kind) + " " + rest)})
	}
	if t.Clause(c, syntax.NotNull) != nil {
		add(syntax.NotNull, "", "")
	}
	if c.Generated != "" {
		sql := t.m.bindValue(c.Generated, t.Table, c.Type)
		add(syntax.Generated, "", "("+requireImmutable(sql, "a generation expression")+") STORED")
	} else if value := cmp.Or(c.Fallback, t.constantDefault(c)); value != "" {
		add(syntax.Default, "", value)
	}
	for _, check := range t.m.typeChecks(t.Table, c) {
		add(syntax.Check, check.Name, "("+check.Expr+")")
		clauses[len(clauses)-1].NotValid = check.NotValid
	}
	return clauses
}

// defaultValue returns the SQL of a column's default, or "" if it has none.
func (t *table) defaultValue(c *schema.Column) string {
	source := pgsql.Must(t.m.schema().DefaultOf(c))
	if source == "" {
		return ""
	}
	return t.m.bindValue(source, &schema.Table{Strict: true}, c.Type)
}

// DefaultCalls reports whether the translation of a column's default contains the text of a call.
// It fails through [pgsql.Abort].
func DefaultCalls(s Session, c *schema.Column, call string) bool {
	return strings.Contains((&table{m: &migration{Session: s}}).defaultValue(c), call)
}

func (t *table) constantDefault(c *schema.Column) string {
	if c.Identity != "" || len(c.Sequences) > 0 && c.Default == schema.Nextval(c.Sequences[0]) {
		return ""
	}

	value := constant(t.defaultValue(c))
	if value == "" || constant(c.Default) != "" {
		return value
	}

	// A conversion may be constant only in the time zone of this session.
	stored := t.m.bindStored(pgsql.Must(t.m.schema().DefaultOf(c)), &schema.Table{Strict: true}, c.Type)
	if calls(stored.sql, func(name string) bool { return name == "pg_session_zone" }) {
		return ""
	}
	return value
}

// sources returns the addresses of all expressions in the definition.
func (t *table) sources() (all []*string) {
	for _, c := range t.Columns {
		all = append(all, &c.Default, &c.Generated)
	}
	for _, c := range t.Constraints {
		all = append(all, &c.Source)
	}
	for _, x := range t.indexes {
		all = append(all, x.sources()...)
	}
	for i := 0; t.Partitioning != nil && i < len(t.Partitioning.Keys); i++ {
		all = append(all, &t.Partitioning.Keys[i])
	}
	return slices.DeleteFunc(all, func(source *string) bool { return *source == "" })
}

// mentions reports whether an expression, which may be empty, uses a column.
func (t *table) mentions(source, column string) bool {
	return source != "" && slices.Contains(t.Mentioned(source), column) &&
		t.m.bindStored(source, t.Table, types.Type{}).uses(local(t.Name), column)
}
