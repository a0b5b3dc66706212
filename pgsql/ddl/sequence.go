package ddl

import (
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// sequence returns the named sequence, or nil.
func (m *migration) sequence(name string) *schema.Sequence {
	owners := "instr(lower(?1), lower(name)) = 1"
	if m.lookup(schema.NotesTable) != nil {
		owners += " OR name COLLATE NOCASE IN (SELECT part FROM " + schema.NotesTable +
			" WHERE name = ?1)"
	}
	var tables []*schema.Table
	for _, o := range pgsql.Must(m.schema().Objects("type = 'table' AND ("+owners+")", name)) {
		tables = append(tables, m.schema().Describe(o))
	}
	for _, q := range pgsql.Must(m.schema().Sequences(tables)) {
		if strings.EqualFold(q.Name, name) {
			return &q
		}
	}
	return nil
}

func (m *migration) createSequence() {
	if m.sequence(m.name()) == nil && m.object(m.name()) == nil {
		m.notes().PutSequence(schema.Sequence{Name: m.name()})
	} else if !m.Optional {
		fail("42P07", "relation %q already exists", m.name())
	}
}

// renameSequence renames a sequence. It accepts one that already has the new name, because a serial
// column's sequence follows its table's name.
func (m *migration) renameSequence(to string) {
	switch q, other := m.sequence(m.name()), m.sequence(to); {
	case q != nil && other != nil:
		fail("42P07", "relation %q already exists", to)
	case q != nil:
		m.notes().ForgetSequence(q.Name)
		q.Name = to
		m.notes().PutSequence(*q)
	case other == nil && !m.Optional:
		fail("42P01", "relation %q does not exist", m.name())
	}
}

// dropSequence drops a sequence. It accepts a missing one, because a sequence disappears with its
// table or its column's default.
func (m *migration) dropSequence(name string) {
	if q := m.sequence(name); q != nil && q.Table != "" {
		if !m.Cascade {
			fail("2BP01", "a default of table %q depends on sequence %q; drop it first, or use "+
				"CASCADE", q.Table, name)
		}
		a := m.table(q.Table)
		a.uncount(a.column(q.Column), schema.SerialMark)
		a.save(nil)
	}
	m.notes().ForgetSequence(name)
}

// drawsNumbers reports whether a clause is DEFAULT nextval(…).
func drawsNumbers(c *schema.Constraint) bool {
	call, _ := c.X.(*syntax.Call)
	return call != nil && strings.EqualFold(call.Name.Name, "nextval")
}

// adoptSequence turns a column with DEFAULT nextval(…) into a serial column that continues that
// sequence.
func (a alteration) adoptSequence(c *schema.Constraint) {
	adopted := schema.Sequence{Table: a.t.Name, Column: c.Owner.Name}
	for t := range syntax.Scan(c.Expr) {
		if parts := syntax.Tokens(t.Value()); t.Kind == syntax.String && parts != nil {
			adopted.Name = parts[len(parts)-1].Value()
		}
	}
	switch q := a.sequence(adopted.Name); {
	case q == nil:
	case q.Table != "" && !strings.EqualFold(q.Table, a.t.Name):
		refuse("a sequence for several tables", "give each table a serial key of its own")
	case q.Last != 0:
		pgsql.Abort(a.db.Begin())
		pgsql.Abort(a.db.SetSequence(adopted, q.Last))
	}
	a.notes().PutSequence(adopted)
	a.count(c.Owner, schema.SerialMark)
}
