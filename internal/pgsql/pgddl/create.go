package pgddl

import (
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/slip"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// maxColumns is PostgreSQL's limit, which includes dropped columns.
const maxColumns = 1600

// maxParts limits the columns and constraints of one statement, whose work is quadratic.
const maxParts = 4000

func readTable(r *reader, c creation) statement {
	switch {
	case r.Accept("PARTITION", "OF"):
		return readPartitionOf(r, c)
	case r.Sees("OF"):
		refuse("a typed table", "list the columns")
	case !r.Sees("(") || r.Peek(2).Is(",") || r.Peek(2).Is(")"):
		return readTableAs(r, c, false)
	}
	var parts []func(*table) []*constraint
	if !r.Accept("(", ")") {
		parts = enclosed(r, func() func(*table) []*constraint { return readTablePart(r) })
	}
	scheme := readScheme(r)
	if r.Sees("INHERITS") {
		refuse("INHERITS", "use one table, or PARTITION BY")
	} else if scheme != nil && c.temporary {
		refuse("a temporary partitioned table", "omit PARTITION BY")
	} else if len(parts) > maxParts {
		fail("54011", "a table can have at most %d columns and constraints", maxParts)
	}
	onCommit := readTableOptions(r, c)
	return func(m *migration) {
		name := m.claim(c)
		if name == "" {
			return
		}
		t := m.newTable(name)
		t.OnCommit = onCommit
		t.Partitioning = scheme
		var constraints []*constraint
		for _, part := range parts {
			constraints = append(constraints, part(t)...)
		}
		t.addConstraints(constraints)
		t.save()
	}
}

// readTablePart reads a column, a constraint or LIKE. The result adds columns, and returns the
// constraints, which may refer to later columns.
func readTablePart(r *reader) func(*table) []*constraint {
	switch {
	case seesConstraint(r):
		c := readConstraint(r, nil)
		return func(*table) []*constraint { return []*constraint{c} }
	case r.Accept("LIKE"):
		return readLike(r)
	}
	d := readColumn(r)
	return func(t *table) []*constraint {
		t.addColumn(d)
		return d.constraints
	}
}

func readTableOptions(r *reader, c creation) (onCommit string) {
	r.storage()
	defer r.storage()
	switch {
	case !r.Accept("ON", "COMMIT"):
	case !c.temporary:
		fail("42P16", "ON COMMIT can only be used on temporary tables")
	case r.Accept("DROP"):
		return "DROP"
	case r.Accept("DELETE", "ROWS"):
		return "DELETE"
	default:
		r.Expect("PRESERVE", "ROWS")
	}
	return ""
}

var likeOptions = strings.Fields(
	"COMMENTS COMPRESSION CONSTRAINTS DEFAULTS GENERATED IDENTITY INDEXES STATISTICS STORAGE")

func readLike(r *reader) func(*table) []*constraint {
	name, with := r.name(), map[string]bool{}
	for r.SeesAny("INCLUDING", "EXCLUDING") {
		include := r.Next().Is("INCLUDING")
		if !r.Sees("ALL") && !r.SeesAny(likeOptions...) {
			r.Unexpected()
		}
		word := r.Keyword()
		for _, option := range likeOptions {
			if word == option || word == "ALL" {
				with[option] = include
			}
		}
	}
	return func(t *table) []*constraint {
		from := t.m.relation(name, "rvm")
		t.copyColumns(from, with)
		if from.Kind == "view" {
			return nil
		}
		return t.copyConstraints(t.m.read(from), with)
	}
}

func (t *table) copyColumns(from *schema.Table, with map[string]bool) {
	columns := from.Columns
	if from.Kind == "view" {
		columns = t.m.bindView(from).columns
	}
	for _, old := range columns {
		c := t.appendColumn(old.Name)
		c.Type, c.Domain, c.Enum, c.Collation = old.Type, old.Domain, old.Enum, old.Collation
		if from.Required(old) {
			t.require(c)
		}
		switch {
		case old.Identity != "" && with["IDENTITY"]:
			t.addIdentity(c, old.Identity, copyOptions(t.m.stored(old.Sequences[0]).Sequence))
		case old.Identity == "" && with["DEFAULTS"]:
			c.Default = old.Default
		}
		if with["GENERATED"] {
			c.Generated = old.Generated
		}
		if with["COMMENTS"] {
			t.m.notes().CopyPartComment(from.Name, c.Name, t.Name)
		}
	}
}

func (t *table) copyConstraints(from *table, with map[string]bool) (constraints []*constraint) {
	for _, old := range from.Constraints {
		c := &constraint{}
		c.Kind, c.Columns, c.Source = old.Kind, old.Columns, old.Source
		switch {
		case c.Kind == syntax.Check && with["CONSTRAINTS"]:
			c.Name, constraints = old.Name, append(constraints, c)
		case c.Kind == syntax.PrimaryKey && with["INDEXES"]:
			constraints = append(constraints, c)
		}
	}
	for _, x := range from.indexes {
		if with["INDEXES"] {
			x.name = ""
			t.addIndex(x)
		}
	}
	return constraints
}

// selection is the part of a statement that makes a table from a query.
type selection struct {
	creation
	columns      []string
	query        string
	onCommit     string
	materialized bool
	empty        bool // WITH NO DATA
}

func readTableAs(r *reader, c creation, materialized bool) statement {
	s := selection{creation: c, columns: r.columns(), materialized: materialized}
	s.onCommit = readTableOptions(r, c)
	r.Expect("AS")
	s.query, s.empty = readQuery(r, "WITH NO DATA", "WITH DATA")
	return s.create
}

// readQuery reads the rest of a statement, which may have one of some endings. It reports whether
// that is the first one.
func readQuery(r *reader, endings ...string) (query string, first bool) {
	from, end := r.At, len(r.Tokens)
	defer func() { r.At = len(r.Tokens) }()
	for i, ending := range endings {
		words := strings.Fields(ending)
		if r.At = len(r.Tokens) - len(words); r.At > from && r.Sees(words...) {
			end, first = r.At, i == 0
			break
		}
	}
	r.At = end
	if from == end {
		r.Unexpected()
	}
	query = r.Since(from)
	if r.Tokens[from].Is("TABLE") {
		if _, err := syntax.ParsePostgreSQL(query); err != nil {
			r.refuseSlip(slip.Error("42601", "TABLE takes only the name of a table", "write SELECT * FROM"))
		}
		query = "SELECT * FROM" + query[len("TABLE"):]
	}
	return r.resolved(query), first
}

func readSelectInto(r *reader) statement {
	for r.At = 0; !r.Sees("INTO"); {
		r.skipTerm()
	}
	s := selection{query: r.Since(0)}
	r.Expect("INTO")
	r.AcceptAny("GLOBAL", "LOCAL", "UNLOGGED")
	s.temporary = r.AcceptAny("TEMP", "TEMPORARY")
	r.Accept("TABLE")
	s.name = r.name()
	if t := r.Peek(0); t.Kind != syntax.End && !syntax.ReservedInPostgreSQL(t.Text) {
		r.refuseSlip(slip.Error("42601", "no result can follow the table of INTO", "write FROM there"))
	}

	s.query = r.resolved(s.query + " " + r.rest())
	return s.create
}

func (s selection) create(m *migration) {
	m.Complete("CREATE TABLE AS")
	if s.materialized {
		m.Complete("CREATE MATERIALIZED VIEW")
		s.query, s.columns = m.viewSource(s.query, s.columns), nil
	}
	query := m.bindQuery(s.query, true, false)
	if len(s.columns) > len(query.columns) {
		fail("42601", "too many column names were specified")
	}
	name := m.claim(s.creation)
	if name == "" {
		return
	}
	t := m.newTable(name)
	t.OnCommit = s.onCommit
	if s.materialized {
		t.Source, t.Unpopulated = s.query, s.empty
	}
	for i, from := range query.columns {
		if i < len(s.columns) {
			from.Name = s.columns[i]
		}
		c := t.appendColumn(from.Name)
		c.Type, c.Enum = from.Type, from.Enum
	}
	t.save()
	if !s.empty {
		m.fill(name, query.sql)
		m.Complete(fmt.Sprint("SELECT ",
			types.Int(m.exec("SELECT count(*) FROM " + syntax.QuoteName(name))[0][0])))
	}
}

// fill inserts the rows of a query that is in SQLite's dialect.
func (m *migration) fill(table, query string) {
	var names []string
	for _, c := range m.stored(table).Columns {
		names = append(names, c.Name)
	}
	pgsql.Must(m.Run(altertable.Step{Client: true, SQL: "INSERT INTO " + syntax.QuoteName(table) +
		" (" + syntax.Identifiers(names) + ") SELECT * FROM (" + query + ")"}))
}

// appendColumn adds a column without a type.
func (t *table) appendColumn(name string) *schema.Column {
	switch {
	case t.Column(name) != nil:
		fail("42701", "column %q specified more than once", name)
	case t.Slots >= maxColumns:
		fail("54011", "tables can have at most %d columns", maxColumns)
	case namespace.IsReserved(name) || slices.Contains(systemColumns, name):
		fail("42701", "column name %q conflicts with a system column name", name)
	}
	t.Slots++
	c := &schema.Column{Name: name, ColumnInfo: schema.ColumnInfo{Position: t.Slots}}
	t.Columns = append(t.Columns, c)
	return c
}

var systemColumns = strings.Fields("tableoid xmin cmin xmax cmax ctid _rowid_")
