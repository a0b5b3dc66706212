package pgddl

import (
	"slices"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/routine"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// dependent is an object that cannot exist without another.
type dependent struct {
	name string // with its kind
	drop func()
}

// release drops the dependents of an object, or fails without cascade.
func (m *migration) release(object string, dependents []dependent, cascade bool) {
	if len(dependents) > 0 && !cascade {
		err := pgsql.Errorf("2BP01", "cannot drop %s because %s depends on it", object, dependents[0].name)
		err.Hint = "use DROP … CASCADE to drop the dependent objects too"
		pgsql.Abort(err)
	}
	for _, d := range dependents {
		m.Notice("00000", "drop cascades to "+d.name)
		d.drop()
	}
}

func (m *migration) dependentRelation(t *schema.Table) dependent {
	return dependent{describe(t), func() {
		if now := m.stored(t.Name); now != nil {
			m.dropRelation(now, true)
		}
	}}
}

func readDrop(r *reader) statement {
	kind := objectKind(r, "DROP")
	r.Accept("CONCURRENTLY")
	name := r.name
	if kind == "SCHEMA" || kind == "EXTENSION" {
		name = r.identifier
	}

	optional, names, cascade := r.Accept("IF", "EXISTS"), list(r, name), r.cascade()
	return func(m *migration) {
		if kindCodes[kind] != "" {
			m.dropRelations(names, kindCodes[kind], optional, cascade)
			return
		}
		for _, name := range names {
			m.dropping[name] = kind == "TYPE"
		}
		for _, name := range names {
			switch kind {
			case "INDEX":
				m.dropIndex(name, optional, cascade)
			case "EXTENSION":
				m.dropExtension(name, optional)
			case "SCHEMA":
				m.dropSchema(name, optional, cascade)
			default:
				m.dropType(r.storedType(name), kind == "DOMAIN", optional, cascade)
			}
		}
	}
}

func (m *migration) dropRelations(names []string, kind string, optional, cascade bool) {
	var found []string
	for _, name := range names {
		if m.find(name) == nil {
			m.skipRelation(optional, kindNames[kind], name)
		} else {
			found = append(found, m.relation(name, kind).Name)
		}
	}
	m.dropTogether(found, cascade)
}

// dropTogether drops stored relations, which may depend on each other.
func (m *migration) dropTogether(found []string, cascade bool) {
	for _, name := range found {
		m.dropping[name] = true
	}
	// Views go first, while those that read them can still be bound.
	for _, name := range found {
		m.release(describe(m.stored(name)), m.viewsOf(name, ""), cascade)
	}
	for _, name := range found {
		if t := m.stored(name); t != nil {
			m.dropRelation(t, cascade)
		}
	}
}

func (m *migration) dropRelation(t *schema.Table, cascade bool) {
	m.dropping[t.Name] = true
	dependents := m.viewsOf(t.Name, "")
	if t.Sequence != nil {
		dependents = append(dependents, m.usersOfSequence(t)...)
	} else if t.Slots > 0 {
		dependents = append(dependents, m.read(t).foreignKeysTo(func(*schema.Constraint) bool { return true })...)
	}
	m.release(describe(t), dependents, cascade)
	if t.Sequence != nil {
		if owner, _ := m.ownerOf(t.Name); owner != nil && !m.dropping[owner.Name] {
			m.setSequenceOwner(t.Name, []string{})
		}
		m.exec(deleteCounter, t.Sequence.ID)
	}
	m.releasePartitions(t, cascade)
	pgsql.Must(m.Run(altertable.Step{SQL: "DROP " + t.Kind + " " + syntax.QuoteName(t.Name),
		Unchecked: t.Kind == "table" && !altertable.IsTemporary(t.Name)}))
	m.dropInverted(t)
	for _, o := range append(slices.Clip(t.Dependents), t.Object) {
		m.notes().DropComments(o.Name)
	}
	for _, c := range t.Columns {
		m.dropOwned(c, cascade)
	}
}

// Discard drops the temporary objects that satisfy is. Counters are deleted with their last
// sequence.
func Discard(db altertable.Database, is func(schema.Object) bool) (err error) {
	defer pgsql.Recover(&err)
	for _, o := range pgsql.Must(pgsql.Must(db.Schema()).Objects(
		"type <> 'index' AND name GLOB ? ORDER BY type <> 'trigger', rowid DESC", schema.TemporaryPrefix+"*")) {
		if !is(o) {
			continue
		}
		pgsql.Must(db.Run(altertable.Step{SQL: "DROP " + o.Kind + " IF EXISTS " + syntax.QuoteName(o.Name)}))
		if q := o.Counting(); q != nil {
			pgsql.Must(db.Run(altertable.Step{Args: []any{q.ID}, SQL: "DELETE FROM " + sqlfunc.CounterTable +
				" WHERE id = ?1 AND NOT EXISTS (SELECT 1 FROM sqlite_schema WHERE instr(sql, ?1))"}))
		}
	}
	return nil
}

func readTruncate(r *reader) statement {
	r.Accept("TABLE")
	names := list(r, r.tableName)
	restart := !r.Accept("CONTINUE", "IDENTITY") && r.Accept("RESTART", "IDENTITY")
	cascade := r.cascade()
	return func(m *migration) {
		var tables []string
		for _, name := range names {
			if stored := m.relation(name, "r").Name; !slices.Contains(tables, stored) {
				tables = append(tables, stored)
			}
		}
		var emptied []*schema.Table
		for _, name := range m.withReferrers(tables, cascade) {
			emptied = append(emptied, m.stored(name))
		}

		m.fireTruncate(emptied, routine.Before)
		for _, t := range slices.Backward(emptied) {
			m.truncate(t)
			for _, c := range t.Columns {
				for i := 0; restart && i < len(c.Sequences); i++ {
					m.alterSequence(m.stored(c.Sequences[i]), sequenceOptions{numbers: map[string]*int64{"RESTART": nil}})
				}
			}
		}
		m.fireTruncate(emptied, routine.After)
	}
}

func (m *migration) fireTruncate(tables []*schema.Table, timing string) {
	for _, t := range tables {
		if routine.Triggers(t) != nil {
			m.exec(routine.FireTruncate(t, timing))
		}
	}
}

func (m *migration) truncate(t *schema.Table) {
	switch {
	case t.Partitioning != nil && m.only:
		fail("42809", "cannot truncate only a partitioned table; omit ONLY")
	case t.PartitionOf != "":
		m.execQuietly(m.root(t.Name).Name, "DELETE"+m.rowsOf(t.Name))
	default:
		m.empty(t)
	}
}

// withReferrers adds the tables that have foreign keys to tables. Without cascade it fails if any
// is missing.
func (m *migration) withReferrers(tables []string, cascade bool) []string {
	for i := 0; i < len(tables); i++ {
		root := m.root(tables[i]).Name
		for _, child := range m.mayReferTo(root) {
			refers := slices.ContainsFunc(child.Constraints, func(c *schema.Constraint) bool {
				return c.Parent == root && !c.Internal()
			})
			if !refers || slices.Contains(tables, child.Name) || slices.Contains(tables, m.root(child.Name).Name) {
				continue
			} else if !cascade {
				err := pgsql.Errorf("0A000", "cannot truncate a table referenced in a foreign key "+
					"constraint: table %q references %q", schema.Visible(child.Name), schema.Visible(tables[i]))
				err.Hint = "truncate that table at the same time, or use CASCADE"
				pgsql.Abort(err)
			}
			m.Notice("00000", "truncate cascades to "+describe(child))
			tables = append(tables, child.Name)
		}
	}
	return tables
}
