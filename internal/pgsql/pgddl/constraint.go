package pgddl

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/correction"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// constraint is a constraint as a statement declares it.
type constraint struct {
	schema.Constraint
	index schema.IndexInfo // of UNIQUE
	using string           // the index of USING INDEX
}

func seesConstraint(r *reader) bool {
	return r.SeesAny("CONSTRAINT", "PRIMARY", "UNIQUE", "CHECK", "FOREIGN") ||
		r.Sees("EXCLUDE", "USING") || r.Sees("EXCLUDE", "(")
}

// readConstraint reads a constraint of the given column, or of the table if column is nil.
func readConstraint(r *reader, column []string) *constraint {
	c := &constraint{}
	c.Columns = column
	if r.Accept("CONSTRAINT") {
		c.Name = r.partName()
	}
	switch {
	case r.Accept("PRIMARY", "KEY"):
		c.readKey(r, syntax.PrimaryKey)
	case r.Accept("UNIQUE"):
		c.readKey(r, syntax.Unique)
	case r.Accept("CHECK"):
		c.Kind, c.Source = syntax.Check, correction.Mark(r.resolved(r.parenthesised()))
	case r.Sees("EXCLUDE"):
		refuse("an exclusion constraint",
			"use a unique index, or a trigger that takes pg_advisory_xact_lock() and then looks for an overlapping row")
	default:
		if column == nil {
			r.Expect("FOREIGN", "KEY")
			c.Columns = enclosed(r, r.identifier)
		}
		c.readReference(r)
	}
	c.readAttributes(r)
	return c
}

func (c *constraint) readKey(r *reader, kind syntax.ConstraintKind) {
	c.Kind, c.index.NullsNotDistinct = kind, readNulls(r)
	if c.Columns == nil && r.Accept("USING", "INDEX") {
		c.using = r.partName()
		return
	} else if c.Columns == nil {
		c.Columns = enclosed(r, r.identifier)
	}
	for i, name := range c.Columns[:min(len(c.Columns), maxColumns)] {
		if slices.Contains(c.Columns[:i], name) {
			fail("42701", "column %q appears twice in the key", name)
		}
	}

	if r.Accept("INCLUDE") {
		c.index.Include = enclosed(r, r.identifier)
	}
	c.index.Options = r.storage()
}

func readNulls(r *reader) (notDistinct bool) {
	return !r.Accept("NULLS", "DISTINCT") && r.Accept("NULLS", "NOT", "DISTINCT")
}

func (c *constraint) readReference(r *reader) {
	r.Expect("REFERENCES")
	c.Kind, c.Parent, c.ParentColumns = syntax.ForeignKey, r.name(), r.columns()
	if r.Accept("MATCH", "PARTIAL") {
		refuse("MATCH PARTIAL", "use MATCH SIMPLE or FULL")
	}
	c.MatchFull = !r.Accept("MATCH", "SIMPLE") && r.Accept("MATCH", "FULL")
	for given := map[string]bool{}; r.Sees("ON"); {
		if given[r.Peek(1).Folded()] {
			r.Unexpected()
		}
		given[r.Peek(1).Folded()] = true

		if r.Accept("ON", "UPDATE") {
			c.OnUpdate = readAction(r)
			if r.Sees("(") {
				fail("0A000", "a column list with %s is only supported for ON DELETE actions", c.OnUpdate)
			}
		} else {
			r.Expect("ON", "DELETE")
			c.OnDelete = readAction(r)
			c.readSetColumns(r)
		}
	}
}

// readSetColumns reads the columns after ON DELETE SET NULL or SET DEFAULT. SQLite sets all of the key.
func (c *constraint) readSetColumns(r *reader) {
	if strings.HasPrefix(c.OnDelete, "SET ") && r.Sees("(") && !sameColumns(enclosed(r, r.identifier), c.Columns) {
		refuse(c.OnDelete+" of only some columns of the key", "use a trigger")
	}
}

func readAction(r *reader) string {
	for _, action := range []string{"CASCADE", "RESTRICT", "SET NULL", "SET DEFAULT"} {
		if r.Accept(strings.Fields(action)...) {
			return action
		}
	}
	r.Expect("NO", "ACTION")
	return ""
}

func (c *constraint) readAttributes(r *reader) {
	for {
		switch {
		case r.Accept("DEFERRABLE"):
			c.Deferrable = true
		case r.Accept("INITIALLY", "DEFERRED"):
			c.Deferrable, c.Deferred = true, true
		case r.Accept("NOT", "VALID"):
			c.NotValid = true
		case r.Accept("NOT", "DEFERRABLE"), r.Accept("INITIALLY", "IMMEDIATE"), r.Accept("NO", "INHERIT"):
		case c.Deferrable && c.Kind == syntax.Check,
			c.NotValid && (c.Kind == syntax.Unique || c.Kind == syntax.PrimaryKey):
			fail("0A000", "%s constraints cannot be marked in this way", c.Kind)
		default:
			return
		}
	}
}

// addConstraints adds keys before foreign keys, which may refer to them.
func (t *table) addConstraints(constraints []*constraint) {
	for _, kind := range []syntax.ConstraintKind{syntax.Check, syntax.PrimaryKey, syntax.Unique, syntax.ForeignKey} {
		for _, c := range constraints {
			if c.Kind == kind {
				t.addConstraint(c)
			}
		}
	}
}

// hasConstraint reports whether the table has a constraint with this name.
func (t *table) hasConstraint(name string) bool {
	return t.Constraint(name) != nil || t.index(name) != nil && t.index(name).constraint
}

func (t *table) addConstraint(c *constraint) {
	if c.Name != "" && t.hasConstraint(c.Name) {
		if c.Kind == syntax.Unique || c.Kind == syntax.PrimaryKey {
			fail("42P07", "relation %q already exists", c.Name)
		}
		fail("42710", "constraint %q for relation %q already exists", c.Name, t.visible())
	} else if c.Name != "" && c.Internal() {
		fail("42939", "the name %q is reserved; choose another beginning", c.Name)
	}
	if c.using != "" {
		t.adoptIndex(c)
	}
	if c.Deferrable && !t.canDefer(c) {
		c.Deferrable, c.Deferred = false, false
		t.m.Notice("01000", "this key cannot be deferred: each row is checked at once")
	}
	c.NotValid = c.NotValid && t.old != nil
	for _, name := range c.Columns {
		if c.Kind != syntax.Check && t.has(name) == nil {
			fail("42703", "column %q named in key does not exist", name)
		}
	}
	switch c.Kind {
	case syntax.Check:
		t.nameCheck(c)
	case syntax.PrimaryKey:
		t.addPrimaryKey(c)
	case syntax.Unique:
		t.addUnique(c)
		return
	case syntax.ForeignKey:
		t.addForeignKey(c)
	}
	t.Constraints = append(t.Constraints, &c.Constraint)
}

func (t *table) nameCheck(c *constraint) {
	c.Columns = slices.DeleteFunc(t.Mentioned(c.Source), func(name string) bool {
		return !t.mentions(c.Source, name)
	})
	column := ""
	if len(c.Columns) == 1 {
		column = c.Columns[0]
	}
	c.Name = cmp.Or(c.Name, chooseName(t.Name, column, "check", t.hasConstraint))
}

func (t *table) addPrimaryKey(c *constraint) {
	if t.PrimaryKey() != nil {
		fail("42P16", "multiple primary keys for table %q are not allowed", t.visible())
	}
	if c.Name == "" {
		c.Name = chooseName(t.Name, "", "pkey", t.hasRelation)
	}
	for _, name := range c.Columns {
		t.require(t.column(name))
	}
}

func (t *table) addUnique(c *constraint) {
	x := &index{IndexInfo: c.index, name: c.Name, unique: true, constraint: true}
	x.Method = "btree"
	x.Deferrable, x.Deferred = c.Deferrable, c.Deferred
	for _, name := range c.Columns {
		x.Parts = append(x.Parts, schema.IndexKey{Column: name})
	}
	repeats := func(other *index) bool { return other.constraint && other.String() == x.String() }
	key := t.PrimaryKey()
	if t.old != nil || c.Name != "" || // CREATE TABLE ignores a repeated key
		!slices.ContainsFunc(t.indexes, repeats) && (key == nil || !slices.Equal(key.Columns, c.Columns)) {
		t.addIndex(x)
	}
}

// adoptIndex replaces an index by the constraint that names it in USING INDEX.
func (t *table) adoptIndex(c *constraint) {
	x := t.index(c.using)
	if x == nil {
		fail("42704", "index %q does not exist", c.using)
		return
	}
	if c.Columns = x.columns(); !x.unique || x.constraint || c.Columns == nil {
		fail("42809", "%q is not a plain unique index", c.using)
	}
	c.Name, c.index = cmp.Or(c.Name, x.name), x.IndexInfo
	c.index.Parts = nil
	t.indexes = slices.DeleteFunc(t.indexes, func(other *index) bool { return other == x })
}

func sameColumns(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// isKey reports whether these columns, in any order, are those of a unique index.
func (t *table) isKey(columns []string) bool {
	same := func(others []string) bool { return sameColumns(columns, others) }
	return t.PrimaryKey() != nil && same(t.PrimaryKey().Columns) ||
		slices.ContainsFunc(t.indexes, func(x *index) bool {
			return x.unique && !x.Deferrable && !x.NullsNotDistinct && same(x.columns())
		})
}

// HidesParent reports whether a table's name hides the parent's row from an action of its foreign key.
// SQLite runs the action as a trigger, in which old.id would mean a column of that table.
func HidesParent(table string, c *schema.Constraint) bool {
	return strings.EqualFold(table, "old") && c.OnDelete+c.OnUpdate != "" || strings.EqualFold(table, "new") && c.OnUpdate == "CASCADE"
}

func refuseShadowedAction(table string, c *schema.Constraint) {
	if HidesParent(table, c) {
		refuse("a foreign key with this action in a table named "+syntax.QuoteName(table), "give the table another name")
	}
}

func (t *table) addForeignKey(c *constraint) {
	refuseShadowedAction(t.Name, &c.Constraint)

	parent := t
	if !t.isNamed(c.Parent) {
		parent = t.m.read(t.m.relation(c.Parent, "r"))
	}
	if parent.PartitionOf != "" {
		refuseKeyToPartition()
	}
	if altertable.IsTemporary(parent.Name) != altertable.IsTemporary(t.Name) {
		fail("42P16", "constraints cannot join temporary and permanent tables")
	}
	c.Parent = parent.Name
	if c.ParentColumns == nil && parent.PrimaryKey() != nil {
		c.ParentColumns = parent.PrimaryKey().Columns
	}
	for _, name := range c.ParentColumns {
		parent.column(name)
	}
	parent = t.undeferParent(parent, c.ParentColumns)
	switch {
	case c.ParentColumns == nil:
		fail("42704", "there is no primary key for referenced table %q", parent.visible())
	case !parent.isKey(c.ParentColumns):
		fail("42830", "there is no unique constraint matching given keys for referenced table %q",
			parent.visible())
	case len(c.Columns) != len(c.ParentColumns):
		fail("42830", "number of referencing and referenced columns for foreign key disagree")
	}
	c.Name = cmp.Or(c.Name, chooseName(t.Name, strings.Join(c.Columns, "_"), "fkey", t.hasConstraint))
	requireComparable(t.Table, parent.Table, &c.Constraint)
	if t.old != nil && !c.NotValid {
		t.later = append(t.later, func() { t.m.validateKey(t.Name, &c.Constraint) })
	}
}

// requireComparable aborts unless a foreign key's columns are stored like those that it refers to.
func requireComparable(child, parent *schema.Table, key *schema.Constraint) {
	for i, name := range key.Columns {
		a, b := child.Column(name).Type, parent.Column(key.ParentColumns[i]).Type
		if a.OID != b.OID && !(a.IsInteger() && (b.IsInteger() || b.Is(types.Numeric))) &&
			!(a.IsText() && b.IsText()) {
			fail("42804", "foreign key constraint %q cannot be implemented: the types %s and %s are "+
				"incompatible", key.Name, a, b)
		}
	}
}

// validateKey checks the rows of a table against one of its foreign keys.
func (m *migration) validateKey(table string, key *schema.Constraint) {
	var present, equal []string
	for i, name := range key.Columns {
		column := "c." + syntax.QuoteName(name)
		present = append(present, column+" NOT NULL")
		equal = append(equal, "p."+syntax.QuoteName(key.ParentColumns[i])+" = +"+column)
	}
	if m.exec("SELECT 1 FROM (SELECT *"+m.rowsOf(table)+") AS c WHERE "+strings.Join(present, " AND ")+
		" AND NOT EXISTS (SELECT 1 FROM "+syntax.QuoteName(key.Parent)+" AS p WHERE "+
		strings.Join(equal, " AND ")+") LIMIT 1") != nil {
		fail("23503", "insert or update on table %q violates foreign key constraint %q",
			schema.Visible(table), key.Name)
	}
}

// checkForeignKeys checks the keys from and to a column whose type has changed.
func (t *table) checkForeignKeys(column string) {
	for _, child := range t.m.mayReferTo(t.Name) {
		for _, key := range child.Constraints {
			if key.Kind != syntax.ForeignKey || !(child.Name == t.Name && key.Covers(column) ||
				key.Parent == t.Name && slices.Contains(key.ParentColumns, column)) {
				continue
			}
			requireComparable(child, t.m.stored(key.Parent), key)
			if t.values[column] != "" && !key.NotValid {
				t.m.validateKey(child.Name, key)
			}
		}
	}
}

// foreignKeysTo returns the foreign keys that refer to the table and satisfy is.
func (t *table) foreignKeysTo(is func(*schema.Constraint) bool) (dependents []dependent) {
	others := slices.DeleteFunc(t.m.mayReferTo(t.Name), func(other *schema.Table) bool { return other.Name == t.Name })
	for _, child := range slices.Insert(others, 0, t.Table) {
		for _, key := range child.Constraints {
			if key.Parent != t.Name || key.Internal() || !is(key) || t.m.dropping[child.Name] {
				continue
			}
			dependents = append(dependents, dependent{"constraint " + key.Name + " on " + describe(child), func() {
				owner := t
				if child.Name != t.Name {
					owner = t.m.edit(t.m.stored(child.Name))
					defer owner.save()
				}
				owner.remove(func(c *schema.Constraint) bool { return c.Name == key.Name })
			}})
		}
	}
	return dependents
}

// releaseKeys handles the foreign keys that have lost their unique index.
func (t *table) releaseKeys(what string, cascade bool) {
	t.m.release(what, t.foreignKeysTo(func(c *schema.Constraint) bool { return !t.isKey(c.ParentColumns) }), cascade)
}

func (t *table) dropConstraint(name string, optional, cascade bool) {
	if !t.hasConstraint(name) {
		t.m.skip(optional, "42704", "constraint %q of relation %q does not exist", name, t.visible())
		return
	}
	c := t.Constraint(name)
	t.remove(func(other *schema.Constraint) bool { return other == c })
	t.indexes = slices.DeleteFunc(t.indexes, func(x *index) bool { return x.constraint && x.name == name })
	t.m.notes().SetComment(t.Name, constraintPart+name, "")
	if c == nil || c.Kind == syntax.PrimaryKey {
		t.releaseKeys("constraint "+name+" on "+describe(t.Table), cascade)
	}
}

// constraintOf returns a constraint of one of the kinds.
func (t *table) constraintOf(name string, kinds ...syntax.ConstraintKind) *schema.Constraint {
	c := t.Constraint(name)
	if !t.hasConstraint(name) {
		fail("42704", "constraint %q of relation %q does not exist", name, t.visible())
	} else if c == nil || !slices.Contains(kinds, c.Kind) {
		fail("42809", "constraint %q of relation %q is of the wrong kind", name, t.visible())
	}
	return c
}

func (t *table) validate(name string) {
	c := t.constraintOf(name, syntax.Check, syntax.ForeignKey)
	if c.NotValid && c.Kind == syntax.ForeignKey {
		t.later = append(t.later, func() { t.m.validateKey(t.Name, c) })
	}
	c.NotValid = false
}

// renderConstraint returns SQLite's constraints for one of the table.
func (t *table) renderConstraint(c schema.Constraint) []*schema.Constraint {
	columns := "(" + syntax.Identifiers(c.Columns) + ")"
	c.Named, c.Owner = true, nil
	switch c.Kind {
	case syntax.Check:
		c.SQL = "CHECK (" + t.m.bindStored(c.Source, t.Table, boolean).sql + ")"
	case syntax.PrimaryKey:
		c.SQL = "PRIMARY KEY " + columns
	case syntax.ForeignKey:
		c.SQL = "FOREIGN KEY " + columns + " REFERENCES " + syntax.Identifier(c.Parent) + " (" +
			syntax.Identifiers(c.ParentColumns) + ")" + renderActions(&c)
	}
	if !c.MatchFull || len(c.Columns) == 1 {
		return []*schema.Constraint{&c}
	}
	var alike []string
	for _, name := range c.Columns[1:] {
		alike = append(alike, "("+syntax.Identifier(c.Columns[0])+" IS NULL) = ("+syntax.Identifier(name)+" IS NULL)")
	}
	match := &schema.Constraint{Named: true, SQL: "CHECK (" + orFail(strings.Join(alike, " AND "), "23503",
		"MATCH FULL does not allow mixing of null and nonnull key values") + ")"}
	match.Kind, match.Name, match.NotValid = syntax.Check, schema.MatchMark+c.Name, c.NotValid
	return []*schema.Constraint{&c, match}
}

// settleDefaults makes SQLite's default the real one for the columns that a foreign key may set to
// their default. Rows that are older than such a column get their value stored.
func (t *table) settleDefaults() {
	for _, key := range t.Constraints {
		if key.OnUpdate != "SET DEFAULT" && key.OnDelete != "SET DEFAULT" {
			continue
		}
		for _, name := range key.Columns {
			c := t.Column(name)
			value := constant(cmp.Or(t.defaultValue(c), "NULL"))
			if value == "" {
				refuse("SET DEFAULT in a foreign key whose default is not constant", "use a trigger")
			} else if c.Fallback != "" && c.Fallback != value {
				t.values[name] = syntax.QuoteName(name)
				if t.old.Column(name) == nil {
					t.values[name] = c.Fallback
				}
				c.Fallback = ""
			}
		}
	}
}

func renderActions(key *schema.Constraint) (sql string) {
	if key.OnUpdate != "" {
		sql += " ON UPDATE " + key.OnUpdate
	}
	if key.OnDelete != "" {
		sql += " ON DELETE " + key.OnDelete
	}
	if key.Deferred {
		sql += " DEFERRABLE INITIALLY DEFERRED"
	}
	return sql
}
