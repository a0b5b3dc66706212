package catalog

import (
	"maps"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// A step of a migration changes one table of many. So the catalogue of a postgresql database is built in
// parts, and takes the unchanged ones from its predecessor.

// entries are the contents of a catalogue, or of a part.
type entries struct {
	rows        map[string]*rowSet  // by relation
	size        int64               // of the rows, in bytes
	parents     map[int64]int64     // the table that each foreign key refers to
	definitions map[[2]int64]string // by OID and index key number; 0 is the object itself
	comments    map[[2]int64]string // by OID and column number; 0 is the object itself
	primaryKeys map[int64]int64     // the OID of each table's constraint
	refusals    map[int64]error     // why a view has no definition that PostgreSQL accepts

	mentions []mention
	shared   []sharedRow
	numbered []numberedName // the results of [catalog.oid], in order
}

// sharedRow is a row that several parts may need, and that its OID identifies.
type sharedRow struct {
	relation string
	row      Row
}

type numberedName struct {
	storedName
	oid int64
}

func newEntries() entries {
	return entries{rows: map[string]*rowSet{}, parents: map[int64]int64{}, definitions: map[[2]int64]string{},
		comments: map[[2]int64]string{}, primaryKeys: map[int64]int64{}, refusals: map[int64]error{}}
}

func (e *entries) merge(part *entries) {
	for name, set := range part.rows {
		if e.rows[name] == nil {
			e.rows[name] = &rowSet{}
		}
		e.rows[name].rows = append(e.rows[name].rows, set.rows...)
	}

	e.size += part.size
	maps.Copy(e.parents, part.parents)
	maps.Copy(e.definitions, part.definitions)
	maps.Copy(e.comments, part.comments)
	maps.Copy(e.primaryKeys, part.primaryKeys)
	maps.Copy(e.refusals, part.refusals)
	e.mentions = append(e.mentions, part.mentions...)
	e.shared = append(e.shared, part.shared...)
}

// cachedPart holds the entries that were made from some tables. It does not change.
type cachedPart struct {
	entries
	from []*schema.Table
}

// mayReuse reports whether two catalogues agree in all that parts depend on, apart from tables.
func (c *catalog) mayReuse(previous *catalog) bool {
	typesOf := func(c *catalog) []schema.Note {
		return slices.DeleteFunc(slices.Clone(c.notes), func(n schema.Note) bool { return n.Kind == schema.CommentNote })
	}
	return previous != nil && c.exact && previous.exact && c.ownerName == previous.ownerName &&
		c.path.Main == previous.path.Main && slices.Equal(typesOf(c), typesOf(previous))
}

// describeTable returns the table with a definition. An unchanged table keeps its address.
func (c *catalog) describeTable(o schema.Object, dependents []schema.Object) *schema.Table {
	t := c.previous.tables[strings.ToLower(o.Name)]
	if t != nil && t.Object == o && slices.Equal(t.Dependents, dependents) {
		return t
	}

	t = c.schema.Describe(o)
	t.Dependents = dependents
	if c.mail != nil && c.mail(o.Name) != nil {
		t.Kind = "table" // so that it has the types of these columns
		t.Columns = c.mail(o.Name).Columns
	}
	return t
}

// relatedTo returns the relations from which the rows of a table are made.
func (c *catalog) relatedTo(t *schema.Table) []*schema.Table {
	related := []*schema.Table{t, c.tables[strings.ToLower(t.PartitionOf)]}
	for _, k := range t.Constraints {
		if k.Kind == syntax.ForeignKey {
			related = append(related, c.tables[strings.ToLower(k.Parent)])
		}
	}
	for _, column := range t.Columns {
		for _, name := range column.Sequences {
			related = append(related, c.tables[strings.ToLower(name)])
		}
	}
	return related
}

// addPart adds the entries that fill makes from some tables, unless the previous catalogue has them.
func (c *catalog) addPart(key string, from []*schema.Table, fill func()) {
	// This also assigns the OIDs. One differs only after a new collision.
	hasMoved := func(n numberedName) bool { return c.assignOID(n.kind, n.name) != n.oid }

	p := c.previous.parts[key]
	if p != nil && slices.Equal(p.from, from) && !slices.ContainsFunc(p.numbered, hasMoved) {
		pgsql.Abort(c.memory.Take(p.size))
	} else {
		whole := c.entries
		c.entries = newEntries()
		fill()
		p = &cachedPart{c.entries, from}
		c.entries = whole
	}

	c.parts[key] = p
	c.merge(&p.entries)
}

// share adds a row unless another part does.
func (c *catalog) share(relation string, row Row) {
	c.shared = append(c.shared, sharedRow{relation, row})
}

func (c *catalog) addShared() {
	added := map[any]bool{}
	for _, s := range c.shared {
		if !added[s.row["oid"]] {
			added[s.row["oid"]] = true
			c.add(s.relation, s.row)
		}
	}
}
