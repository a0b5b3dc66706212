package pgddl

import (
	"maps"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/bind"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

const temporaryViewHint = "use a WITH clause or a temporary table"

func readView(r *reader, c creation) statement {
	if c.temporary {
		refuse("a temporary view", temporaryViewHint)
	}
	columns := r.columns()
	r.storage()
	r.Expect("AS")
	// Views are read-only, so CHECK OPTION has nothing to check.
	query, _ := readQuery(r, "WITH CHECK OPTION", "WITH LOCAL CHECK OPTION", "WITH CASCADED CHECK OPTION")
	return func(m *migration) {
		source := m.viewSource(query, columns)
		if full := m.schema().Path.Full(Place(m, c.name)); c.replace && m.find(full) != nil {
			m.replaceView(m.relation(full, "v"), source)
		} else if name := m.claim(c); name != "" {
			m.exec(m.viewSQL(name, source))
			m.exec("SELECT 1 FROM " + syntax.QuoteName(name) + " WHERE 0") // SQLite checks it only now
		}
	}
}

// viewSource returns the query to store for a view: it has the names of the columns, and is resolved.
func (m *migration) viewSource(query string, names []string) string {
	b := m.bindQuery(query, true, true)
	if len(names) > len(b.columns) {
		fail("42601", "CREATE VIEW specifies more column names than columns")
	} else if b.tree.Params > 0 {
		fail("42P02", "a view cannot have parameters")
	}
	for _, r := range b.references {
		if altertable.IsTemporary(r.Table) {
			refuse("a view of a temporary table", temporaryViewHint)
		}
	}
	if !slices.EqualFunc(names, b.columns[:len(names)], func(name string, c *schema.Column) bool { return c.Name == name }) {
		b = m.bindQuery("SELECT * FROM ("+query+") v("+syntax.Identifiers(names)+")", true, true)
	}

	resolved := bind.ResolveView(m.viewEnv(), &schema.Table{Info: schema.Info{Source: b.frozen()}})
	if resolved.Doubt != "" {
		m.Notice(warning, "a later column may change this view: "+resolved.Doubt)
	}
	return resolved.Source
}

func (m *migration) viewSQL(name, source string) string {
	b := m.bindQuery(source, false, true)
	t := m.newTable(name)
	for _, c := range b.columns {
		t.appendColumn(c.Name)
	}
	return createView(name, source, t.Columns, b.sql)
}

func createView(name, source string, columns []*schema.Column, translation string) string {
	return "CREATE VIEW " + syntax.Identifier(name) + " " + schema.Info{Source: source}.Comment() +
		" (" + syntax.Identifiers(columnNames(columns)) + ") AS " + translation
}

func (m *migration) replaceView(old *schema.Table, source string) {
	before, after := m.bindView(old).columns, m.bindQuery(source, false, true)
	if len(after.columns) < len(before) {
		fail("42P16", "cannot drop columns from view")
	}
	for i, c := range before {
		if now := after.columns[i]; now.Name != c.Name {
			fail("42P16", "cannot change name of view column %q to %q", c.Name, now.Name)
		} else if now.Type.String() != c.Type.String() {
			fail("42P16", "cannot change data type of view column %q from %s to %s", c.Name, c.Type, now.Type)
		}
	}

	m.resolveViews(old.Name, columnNames(after.columns[len(before):])...)
	known := routine.Typed(m.schema(), old).Columns
	m.redefine(schema.Edit{Name: old.Name, Table: old.Name, SQL: m.viewSQL(old.Name, source)})
	if m.hasLostTypes(old.Name, known) {
		m.redefine(schema.Edit{Name: old.Name, Table: old.Name, SQL: old.SQL})
		m.redefine(schema.Edit{Name: old.Name, Table: old.Name, SQL: m.viewSQL(old.Name, withCasts(source, after.columns))})
	}
	m.exec("SELECT 1 FROM " + syntax.QuoteName(old.Name) + " WHERE 0")
}

// hasLostTypes reports whether the new source of a view no longer tells the types of its known columns. That
// happens if it takes them from a function that returns the view's own rows.
func (m *migration) hasLostTypes(name string, known []*schema.Column) bool {
	view := routine.Typed(m.schema(), m.schema().Describe(m.stored(name).Object))
	return slices.ContainsFunc(known, func(c *schema.Column) bool {
		now := view.Column(c.Name)
		return c.Type.Known() && now != nil && now.Type.OID != c.Type.OID
	})
}

// withCasts returns a source that states the types of its columns.
func withCasts(source string, columns []*schema.Column) string {
	var items []string
	for _, c := range columns {
		name, t := syntax.QuoteName(c.Name), c.Type.String()
		if composite := c.Type.CompositeName(); composite != "" {
			t = namespace.SQL(composite) + strings.TrimPrefix(t, composite)
		} else if c.Enum != "" {
			t = namespace.SQL(c.Enum)
		}
		items = append(items, "v."+name+"::"+t+" AS "+name)
	}
	return "SELECT " + strings.Join(items, ", ") + " FROM (" + source + ") v"
}

// readers returns the views and materialized views whose resolved queries use a column of a relation, or the
// relation itself if column is "".
func (m *migration) readers(relation, column string) []*schema.Table {
	views := slices.DeleteFunc(m.mentioningRelation(relation, `Source":`), func(t *schema.Table) bool { return t.Source == "" })
	for _, t := range m.callersOfRows(relation) {
		// Releases up to 0.6.0 could break such a view. Renaming its column back, or dropping it, must still work.
		if _, binds := tryResolving(m.viewEnv(), t); binds {
			views = appendNew(views, t)
		}
	}

	return slices.DeleteFunc(views, func(t *schema.Table) bool {
		return t.Name == relation || m.dropping[t.Name] || !m.bindView(t).uses(relation, column)
	})
}

func (m *migration) viewsOf(relation, column string) (dependents []dependent) {
	for _, view := range m.readers(relation, column) {
		dependents = append(dependents, m.dependentRelation(view))
	}
	return dependents
}

// renamedIn returns the sources that views must have once a relation or its column is renamed.
func (m *migration) renamedIn(relation, column, to string) map[string]string {
	sources := map[string]string{}
	for _, view := range m.readers(relation, column) {
		if b := m.bindView(view); column != "" || b.names(relation) {
			sources[view.Name] = b.renamed(relation, column, to)
		}
	}
	return sources
}

// suspend empties the stored SQL of views until [migration.replaceSources] translates them again. SQLite's
// renaming misses the names within the arguments of a function in FROM, and then fails.
func (m *migration) suspend(views map[string]string) {
	var edits []schema.Edit
	for _, name := range slices.Sorted(maps.Keys(views)) {
		if t := routine.WithColumns(m.schema(), m.stored(name)); t.Kind == "view" {
			nothing := "SELECT NULL" + strings.Repeat(", NULL", len(t.Columns)-1)
			edits = append(edits, schema.Edit{Name: name, Table: name, SQL: createView(name, t.Source, t.Columns, nothing)})
		}
	}

	if edits != nil {
		m.redefine(edits...)
	}
}

// replaceSources gives views other sources with the same result. All are stored before any is
// translated, because views read each other.
func (m *migration) replaceSources(sources map[string]string) {
	names := slices.Sorted(maps.Keys(sources))
	for _, name := range names {
		m.redefine(schema.Edit{Name: name, Table: name, SQL: m.withSource(m.stored(name), sources[name])})
	}
	for _, name := range names {
		if m.stored(name).Kind == "view" {
			m.redefine(schema.Edit{Name: name, Table: name, SQL: m.viewSQL(name, sources[name])})
		}
	}
}

// withSource returns the SQL of a view or a materialized view in which only the source is replaced.
func (m *migration) withSource(view *schema.Table, source string) string {
	t := m.schema().Describe(view.Object)
	before := t.Info.Comment()
	t.Source = source
	if t.Kind == "view" {
		return strings.Replace(t.SQL, before, t.Info.Comment(), 1)
	}
	return t.Create()
}

func readRefresh(r *reader) statement {
	r.Expect("MATERIALIZED", "VIEW")
	concurrently, name := r.Accept("CONCURRENTLY"), r.name()
	empty := !r.Accept("WITH", "DATA") && r.Accept("WITH", "NO", "DATA")
	if concurrently && empty {
		fail("42601", "CONCURRENTLY and WITH NO DATA options cannot be used together")
	}
	return func(m *migration) {
		m.Complete("REFRESH MATERIALIZED VIEW")
		if m.relation(name, "rvmS").RelKind() != "m" {
			fail("0A000", "%q is not a materialized view", name)
		}
		t := m.edit(m.find(name))
		if concurrently && t.Unpopulated {
			fail("0A000", "CONCURRENTLY cannot be used when the materialized view is not populated")
		} else if concurrently && !slices.ContainsFunc(t.indexes, func(x *index) bool {
			return x.unique && x.columns() != nil
		}) {
			fail("55000", "cannot refresh materialized view %q concurrently: it has no unique index", name)
		}
		m.warnOfDoubt(t.old, m.resolved(t.old))
		t.Unpopulated = empty
		m.empty(t.render())
		if !empty {
			m.fill(t.Name, m.bindQuery(t.Source, false, false).sql)
		}
	}
}
