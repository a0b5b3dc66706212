package convert

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/portable"
	"trivet/internal/pgsql/zoned"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// plan holds a database in PostgreSQL's SQL.
type plan struct {
	*conversion
	portable      *portable.Database
	before, after []step // the rows
	contents      []*content
}

// step is a statement that creates an object.
type step struct {
	object string // for messages
	sql    string
	err    error
}

func stepOf(kind, name, sql string) step {
	return step{object: fmt.Sprintf("%s %q", kind, name), sql: sql}
}

var quote = syntax.QuoteName

// plan reads the database, and reports what PostgreSQL cannot hold.
func (c *conversion) plan() *plan {
	p := &plan{conversion: c, portable: portable.New(c.schema)}
	var tables, views []*schema.Table
	for _, o := range pgsql.Must(c.schema.Objects(`type IN ('table', 'view') AND name NOT GLOB 'sqlite_*'
		AND name NOT IN (?, ?) AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow') AND NOT `+zoned.IsStamp,
		schema.NotesTable, dialect.View)) {
		t := pgsql.Must(c.schema.Table(o.Name))
		switch {
		case dialect.Bookkeeping(o.Name):
			c.problem("%s %q: names that begin with trivet_ are reserved", o.Kind, o.Name)
		case !p.fits(p.portable.Check(t)) && t.Opaque:
		case o.Kind == "view":
			views = append(views, t)
		default:
			tables = append(tables, t)
		}
	}
	portable.CountRowids(tables)
	p.addTypes()
	p.addSequences(tables)
	for _, t := range tables {
		p.addTable(t)
		p.contents = append(p.contents, p.read(t))
	}
	for _, t := range views {
		p.addView(t)
	}
	p.addComments()
	c.Tables = len(tables)
	return p
}

// fits reports whether err is nil. A refusal becomes a problem, and any other error aborts.
func (p *plan) fits(err error) bool {
	if refusal, ok := errors.AsType[*pgsql.Error](err); ok {
		p.problem("%s", refusal.Message)
	} else {
		pgsql.Abort(err)
	}
	return err == nil
}

func (p *plan) addTypes() {
	for _, n := range pgsql.Must(p.schema.Notes(schema.ExtensionNote)) {
		p.before = append(p.before, stepOf("extension", n.Name, "CREATE EXTENSION IF NOT EXISTS "+quote(n.Name)))
	}
	for _, n := range pgsql.Must(p.schema.Notes(schema.EnumNote)) {
		var labels []string
		for _, label := range pgsql.Must(types.Elements(n.Value)) {
			labels = append(labels, syntax.QuoteText(types.String(label)))
		}
		p.before = append(p.before, stepOf("type", n.Name,
			"CREATE TYPE "+quote(n.Name)+" AS ENUM ("+strings.Join(labels, ", ")+")"))
	}
}

// addSequences keeps the names and the counters of sequences. A table creates its own.
func (p *plan) addSequences(tables []*schema.Table) {
	for _, q := range pgsql.Must(p.schema.Sequences(tables)) {
		sequence, usual := syntax.QuoteText(quote(q.Name)), schema.SequenceName(q.Table, q.Column)
		if q.Table == "" {
			p.before = append(p.before, stepOf("sequence", q.Name, "CREATE SEQUENCE "+quote(q.Name)))
		} else {
			sequence = "pg_get_serial_sequence(" + syntax.QuoteText(quote(q.Table)) + ", " +
				syntax.QuoteText(q.Column) + ")"
		}
		if last := pgsql.Must(portable.LastValue(p.schema, q)); last > 0 {
			p.after = append(p.after, stepOf("sequence", q.Name, fmt.Sprintf("SELECT setval(%s, %d)", sequence, last)))
		}
		if q.Table != "" && q.Name != usual {
			p.after = append(p.after, stepOf("sequence", q.Name,
				"ALTER SEQUENCE "+quote(usual)+" RENAME TO "+quote(q.Name)))
		}
	}
}

// noteCase points out names that a statement no longer finds without quotes.
func (p *plan) noteCase(t *schema.Table) {
	var names []string
	for _, token := range syntax.Tokens(t.SQL) {
		name := token.Text
		c := t.Column(name)
		if token.Kind == syntax.Word && name != strings.ToLower(name) && !slices.Contains(names, quote(name)) &&
			(name == t.Name || c != nil && c.Name == name) {
			names = append(names, quote(name))
		}
	}
	if names != nil {
		p.note("%s %q: write %s in quotes from now on, or rename to lower case", t.Kind, t.Name,
			strings.Join(names, ", "))
	}
}

func (p *plan) addTable(t *schema.Table) {
	var parts []string
	for i, kind := range p.portable.Types(t) {
		parts = append(parts, p.column(t, t.Columns[i], kind))
	}
	for _, k := range t.Constraints {
		named := "CONSTRAINT " + quote(k.Name) + " "
		switch {
		case k.Kind == syntax.PrimaryKey:
			parts = append(parts, named+"PRIMARY KEY "+columnList(t, k.Columns))
		case k.Kind == syntax.Unique:
			parts = append(parts, named+"UNIQUE "+columnList(t, k.Columns))
		case k.Kind == syntax.Check && !strings.HasPrefix(k.Name, schema.EnumMark):
			parts = append(parts, named+"CHECK ("+p.portable.Expression(t, k)+")")
		case k.Kind == syntax.ForeignKey && len(p.Problems) == 0: // so its parent exists
			p.after = append(p.after, stepOf("constraint", k.Name,
				"ALTER TABLE "+quote(t.Name)+" ADD "+named+p.foreignKey(t, k)))
		}
	}
	p.before = append(p.before, stepOf("table", t.Name,
		"CREATE TABLE "+quote(t.Name)+" ("+strings.Join(parts, ", ")+")"))
	p.addIndexes(t)
	p.noteCase(t)
}

var serials = map[types.OID]string{types.Int2: "smallserial", types.Int4: "serial", types.Int8: "bigserial"}

func (p *plan) column(t *schema.Table, c *schema.Column, kind types.Type) string {
	sql := quote(c.Name) + " " + p.typeName(t, c, kind)
	switch generated, initial := t.Clause(c, syntax.Generated), p.portable.Default(t, c, ""); {
	case t.Marked(c, schema.SerialMark) != nil:
		return quote(c.Name) + " " + serials[kind.OID]
	case t.Counter(c) != nil:
		return sql + " GENERATED BY DEFAULT AS IDENTITY"
	case generated != nil:
		sql += " GENERATED ALWAYS AS (" + p.portable.Expression(t, generated) + ") STORED"
	case initial != "":
		sql += " DEFAULT (" + initial + ")"
	}
	if t.Clause(c, syntax.NotNull) != nil {
		sql += " NOT NULL"
	}
	return sql
}

// typeName returns a column's type. Enums and types such as inet were stored as text.
func (p *plan) typeName(t *schema.Table, c *schema.Column, kind types.Type) string {
	element := strings.TrimSuffix(c.Declared, "[]")
	if enum := pgsql.Must(p.schema.Enum(element)); enum != nil {
		return quote(enum.Name) + c.Declared[len(element):]
	}
	if mark := t.Marked(c, schema.EnumMark); mark != nil {
		return quote(strings.TrimPrefix(mark.Name, schema.EnumMark))
	}
	if exact := types.NamedExactly(c.Declared); t.Strict && kind.IsText() && exact.Known() &&
		!exact.IsBits() && !exact.Element().IsBits() { // their text was never checked
		return exact.String()
	}
	return kind.String()
}

// columnList returns columns in parentheses, spelled as their table has them.
func columnList(t *schema.Table, names []string) string {
	quoted := make([]string, len(names))
	for i, name := range names {
		quoted[i] = quote(t.Column(name).Name)
	}
	return "(" + strings.Join(quoted, ", ") + ")"
}

func (p *plan) foreignKey(t *schema.Table, k *schema.Constraint) string {
	parent := pgsql.Must(p.schema.Table(k.Parent))
	sql := "FOREIGN KEY " + columnList(t, k.Columns) + " REFERENCES " + quote(parent.Name)
	if k.ParentColumns != nil {
		sql += " " + columnList(parent, k.ParentColumns)
	}
	if k.OnUpdate != "" {
		sql += " ON UPDATE " + k.OnUpdate
	}
	if k.OnDelete != "" {
		sql += " ON DELETE " + k.OnDelete
	}
	if k.Deferred {
		sql += " DEFERRABLE INITIALLY DEFERRED"
	}
	return sql
}

// addIndexes adds the indexes that are not a part of the table's definition.
func (p *plan) addIndexes(t *schema.Table) {
	for _, x := range t.Indexes() {
		if !slices.ContainsFunc(t.Dependents, func(o schema.Object) bool { return o.Name == x.Name }) {
			continue
		}
		keys, definition := p.portable.Index(t, x)
		sql := "INDEX " + quote(x.Name) + " ON " + quote(t.Name) + " " + definition
		switch {
		case x.Constraint != "":
			sql = "ALTER TABLE " + quote(t.Name) + " ADD CONSTRAINT " + quote(x.Name) + " UNIQUE (" +
				strings.Join(keys, ", ") + ")"
		case x.Unique:
			sql = "CREATE UNIQUE " + sql
		default:
			sql = "CREATE " + sql
		}
		p.after = append(p.after, stepOf("index", x.Name, sql))
	}
}

func (p *plan) addView(t *schema.Table) {
	if query, err := p.portable.View(t); p.fits(err) {
		p.after = append(p.after, stepOf("view", t.Name, "CREATE VIEW "+quote(t.Name)+" AS "+query))
		p.noteCase(t)
	}
}

func (p *plan) addComments() {
	for _, n := range pgsql.Must(p.schema.Notes(schema.CommentNote)) {
		for _, o := range pgsql.Must(p.schema.Objects("name = ? COLLATE NOCASE", n.Name)) {
			object := o.Kind + " " + quote(o.Name)
			if n.Part != "" {
				object = "COLUMN " + quote(o.Name) + "." + quote(n.Part)
			}
			p.after = append(p.after, stepOf("the comment on", n.Name,
				"COMMENT ON "+object+" IS "+syntax.QuoteText(n.Value)))
		}
	}
}
