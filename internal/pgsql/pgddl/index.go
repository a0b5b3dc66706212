package pgddl

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/deferrable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// searchMethods are the index methods for searches that a B-tree cannot serve. SQLite's index then
// only records the definition, and stays empty; see [table.invertedFor].
var searchMethods = []string{"gin", "gist", "spgist", "brin"}

func readIndex(r *reader, unique bool) statement {
	r.Accept("CONCURRENTLY")
	x, optional := &index{unique: unique}, r.Accept("IF", "NOT", "EXISTS")
	if optional || !r.Sees("ON") {
		x.name = r.partName()
	}
	r.Expect("ON")
	name := r.tableName()
	r.seeTable(name)
	x.Method = "btree"
	if r.Accept("USING") {
		x.Method = r.identifier()
	}
	if x.Method != "btree" && x.Method != "hash" && !slices.Contains(searchMethods, x.Method) {
		fail("42704", "access method %q does not exist", x.Method)
	} else if unique && x.Method != "btree" {
		fail("0A000", "access method %q does not support unique indexes", x.Method)
	}
	x.Parts = enclosed(r, func() schema.IndexKey { return readIndexKey(r) })
	if r.Accept("INCLUDE") {
		x.Include = enclosed(r, r.identifier)
	}
	x.NullsNotDistinct, x.Options = readNulls(r), r.storage()
	if r.Accept("WHERE") {
		x.Predicate = r.resolved(r.until())
	}
	return func(m *migration) {
		t := m.edit(m.relation(name, "rm"))
		if x.name != "" && t.hasRelation(x.name) {
			m.skip(optional, "42P07", "relation %q already exists", x.name)
			return
		}
		t.addIndex(x)
		x.markSources()
		t.save()
	}
}

func readIndexKey(r *reader) (k schema.IndexKey) {
	from := r.At
	if r.Peek(1).Is(".") && r.Peek(3).Is("(") {
		r.At += 2
	}
	switch {
	case r.Sees("("):
		r.skipTerm()
		k.Expr = r.immutable(r.Since(from))
		if r.At == from+3 && r.Tokens[from+1].Kind != syntax.String && r.Tokens[from+1].Kind != syntax.Number {
			k = schema.IndexKey{Column: r.Tokens[from+1].Folded()}
		}
	case r.Peek(1).Is("("):
		r.Next()
		r.skipTerm()
		k.Expr = r.immutable(r.Since(from))
	default:
		k.Column = r.identifier()
	}
	from = r.At
	r.collation()
	if !r.Done() && !r.SeesAny(",", ")", "ASC", "DESC", "NULLS") {
		readOperatorClass(r)
	}
	k.Desc = !r.Accept("ASC") && r.Accept("DESC")
	if r.Accept("NULLS") && !r.Accept("FIRST") {
		r.Expect("LAST")
	}
	k.Options = r.Since(from)
	return k
}

// readOperatorClass reads an operator class. Those of PostgreSQL agree on which values are equal.
func readOperatorClass(r *reader) {
	r.Accept("pg_catalog", ".")
	if name := r.name(); !strings.HasSuffix(name, "_ops") {
		fail("42704", "operator class %q does not exist", name)
	} else if r.Sees("(") {
		r.skipTerm()
	}
}

// hasRelation reports whether a name is taken in the table's schema, also by its unsaved parts.
func (t *table) hasRelation(name string) bool {
	if key := t.PrimaryKey(); t.index(name) != nil || key != nil && key.Name == name {
		return true
	}
	stored := prefixOf(t.Name) + name
	dropped := t.old != nil && slices.ContainsFunc(t.old.Dependents, func(o schema.Object) bool { return o.Name == stored })
	return !dropped && t.m.taken(stored)
}

func (t *table) index(name string) *index {
	if i := slices.IndexFunc(t.indexes, func(x *index) bool { return x.name == name }); i >= 0 {
		return t.indexes[i]
	}
	return nil
}

func (t *table) addIndex(x *index) {
	var words []string
	for _, k := range x.Parts {
		word := "expr"
		if k.Column != "" {
			word = t.column(k.Column).Name
		} else if tokens := syntax.Tokens(strings.TrimLeft(k.Expr, "( ")); len(tokens) > 1 &&
			(tokens[1].Is("(") || tokens[1].Is("::")) {
			word = tokens[0].Folded()
		}
		words = append(words, word)
	}
	for _, name := range x.Include {
		words = append(words, t.column(name).Name)
	}

	label := "idx"
	if x.constraint {
		label = "key"
	}
	if x.name == "" {
		x.name = chooseName(t.Name, strings.Join(words, "_"), label, t.hasRelation)
	} else if t.hasRelation(x.name) || namespace.IsReserved(x.name) {
		fail("42P07", "relation %q already exists", x.name)
	}
	t.indexes = append(t.indexes, x)
	t.later = append(t.later, func() { t.warnUnlessBuilt(x) })
}

// columns returns the keys of an index on plain columns of all rows, and otherwise nil.
func (x *index) columns() (names []string) {
	for _, k := range x.Parts {
		if k.Column == "" || x.Predicate != "" {
			return nil
		}
		names = append(names, k.Column)
	}
	return names
}

func (x *index) sources() []*string {
	all := []*string{&x.Predicate}
	for i := range x.Parts {
		all = append(all, &x.Parts[i].Expr)
	}
	return all
}

// covers reports whether an index uses a column.
func (t *table) covers(x *index, column string) bool {
	return slices.Contains(x.Include, column) ||
		slices.ContainsFunc(x.Parts, func(k schema.IndexKey) bool { return k.Column == column }) ||
		slices.ContainsFunc(x.sources(), func(source *string) bool { return t.mentions(*source, column) })
}

func (t *table) renderIndex(x *index, name string) schema.Object {
	var keys []string
	for _, k := range x.Parts {
		keys = append(keys, t.renderKey(k, x.NullsNotDistinct && x.unique))
	}
	where := ""
	if x.Predicate != "" {
		where = " WHERE " + requireImmutable(t.m.bindStored(x.Predicate, t.Table, boolean).sql, "index predicate")
	}
	if slices.Contains(searchMethods, x.Method) {
		where = " WHERE 0"
		if !strings.Contains(strings.Join(keys, ""), routine.CallImmutable) { // or else they record a dependency
			keys = []string{"(0)"}
		}
	}
	o := schema.Object{Kind: "index", Name: name, Table: t.Name}
	o.SQL = "INDEX " + syntax.Identifier(o.Name) + " "
	if x.Deferrable {
		o.SQL += deferrable.Mark + " "
	} else if x.unique {
		o.SQL = "UNIQUE " + o.SQL
	}
	if x.constraint {
		o.SQL += schema.ConstraintMark + " "
	}
	o.SQL = "CREATE " + o.SQL + x.Comment() + " ON " + syntax.Identifier(t.Name) + " (" +
		strings.Join(keys, ", ") + ")" + where
	return o
}

// keyValue returns the SQL and the type of a key.
func (t *table) keyValue(k schema.IndexKey) (string, types.Type) {
	if k.Column != "" {
		return syntax.Identifier(k.Column), t.column(k.Column).Type
	}
	b := t.m.bindStored(k.Expr, t.Table, types.Type{})
	return "(" + requireImmutable(b.sql, "index expression") + ")", b.kind
}

// renderKey returns SQLite's key for one of an index, or two keys if NULLs are to be equal.
func (t *table) renderKey(k schema.IndexKey, equalNulls bool) string {
	sql, kind := t.keyValue(k)
	if equalNulls {
		return schema.EqualNulls(sql, kind)
	} else if k.Desc {
		return sql + " DESC"
	}
	return sql
}

// tableOfIndex returns the table that has the index or the primary key with a written name, or nil.
func (m *migration) tableOfIndex(name string) *schema.Table {
	s, tables := m.searched(), m.mentioning(name)
	candidates := s.Path.Candidates(name)
	if space, bare := namespace.Split(name); s.Temporary != "" && (space == "" || space == namespace.Temporary) {
		candidates = slices.Insert(candidates, 0, s.Temporary+bare)
	}
	for _, stored := range candidates {
		for _, t := range tables {
			named := func(x schema.Index) bool { return prefixOf(t.Name)+schema.Visible(x.Name) == stored }
			if slices.ContainsFunc(t.Indexes(), named) {
				return t
			}
		}
	}
	return nil
}

// editIndex returns the table of an index. It is nil if there is none, and that is optional.
func (m *migration) editIndex(name string, optional bool, state string) *table {
	if t := m.tableOfIndex(name); t != nil {
		return m.edit(t)
	} else if m.find(name) != nil {
		fail("42809", "%q is not an index", name)
	}
	m.skip(optional, state, "index %q does not exist", name)
	return nil
}

func (m *migration) dropIndex(name string, optional, cascade bool) {
	t := m.editIndex(name, optional, "42704")
	name = namespace.Bare(name)
	if t == nil {
		return
	} else if t.index(name) == nil || t.index(name).constraint {
		err := pgsql.Errorf("2BP01", "cannot drop index %s because a constraint on %s requires it", name,
			describe(t.Table))
		err.Hint = "drop the constraint instead"
		pgsql.Abort(err)
	}
	t.indexes = slices.DeleteFunc(t.indexes, func(x *index) bool { return x.name == name })
	t.releaseKeys("index "+name, cascade)
	m.notes().DropComments(prefixOf(t.Name) + name)
	t.save()
}

// skipIndexActions reads the actions of ALTER INDEX that have no effect here.
func skipIndexActions(r *reader) {
	for more := true; more; more = r.Accept(",") {
		if r.Accept("ALTER", "COLUMN") {
			r.Next()
			r.Expect("SET", "STATISTICS")
		} else if !r.Accept("OWNER", "TO") && !r.Accept("SET", "TABLESPACE") && !r.AcceptAny("SET", "RESET") {
			r.Unexpected()
		}
		r.skipOption()
	}
}

func readAlterIndex(r *reader, name string, optional bool) statement {
	if r.Accept("ATTACH", "PARTITION") {
		return readAttachIndex(r, name)
	}
	to := ""
	if r.Accept("RENAME", "TO") {
		to = r.partName()
	} else {
		skipIndexActions(r)
	}
	return func(m *migration) {
		if t := m.editIndex(name, optional, "42P01"); t != nil && to != "" {
			t.renameIndex(namespace.Bare(name), to)
		}
	}
}

// renameIndex renames an index or the primary key.
func (t *table) renameIndex(from, to string) {
	if t.hasRelation(to) || namespace.IsReserved(to) {
		fail("42P07", "relation %q already exists", to)
	}
	if x := t.index(from); x != nil {
		x.name = to
	} else {
		t.PrimaryKey().Name = to
	}
	t.m.notes().MoveComments(prefixOf(t.Name)+from, prefixOf(t.Name)+to)
	t.relabel()
	t.m.refreshRoot(t)
}
