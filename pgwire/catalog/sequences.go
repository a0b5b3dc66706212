package catalog

import (
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// Sequences reads and changes sequences on behalf of a session.
type Sequences interface {
	// SetSequence makes q continue after last.
	SetSequence(q schema.Sequence, last int64) error
	// NextValue advances q and returns its new value.
	NextValue(q schema.Sequence) (int64, error)
	// LastValue returns the session's most recent sequence value, which must come from q unless q
	// is nil.
	LastValue(q *schema.Sequence) (int64, error)
}

// addSequence adds a sequence. t is the table that owns it, or nil.
func (c *catalog) addSequence(q schema.Sequence, t *schema.Table) {
	oid, kind, listed := c.addClass(q.Name, "S", Row{}), types.Of(types.Int8), true
	if t != nil {
		column := t.Column(q.Column)
		kind, listed = column.Type, t.Marked(column, schema.IdentityMark) == nil
		dependency := Row{"classid": classOID, "objid": oid, "refclassid": classOID,
			"refobjid": c.oid("class", t.Name), "refobjsubid": place(t, q.Column), "deptype": "a"}
		if !listed {
			dependency["deptype"] = "i"
		}
		c.add("pg_depend", dependency)
	}
	most := int64(1)<<(8*kind.Info().Size-1) - 1
	c.add("pg_sequence", Row{"seqrelid": oid, "seqtypid": int64(kind.OID), "seqstart": 1,
		"seqincrement": 1, "seqmin": 1, "seqmax": most, "seqcache": 1})
	c.add("pg_sequences", Row{"schemaname": "public", "sequencename": q.Name, "cache_size": 1,
		"sequenceowner": Owner, "data_type": int64(kind.OID), "start_value": 1, "min_value": 1,
		"max_value": most, "increment_by": 1})
	if listed {
		c.add("sequences", Row{"sequence_name": q.Name, "data_type": kind.String(), "increment": 1,
			"start_value": 1, "minimum_value": 1, "maximum_value": most, "cycle_option": "NO"})
	}
}

// sequenceName returns the name of a column's sequence, or "".
func (c *catalog) sequenceName(table, column string) string {
	for _, q := range c.sequences {
		if strings.EqualFold(q.Table, table) && strings.EqualFold(q.Column, column) {
			return q.Name
		}
	}
	return ""
}

func (c *query) serialSequence(a builtin.Args) any {
	if name := c.catalog().sequenceName(unqualified(a.Text(0)), a.Text(1)); name != "" {
		return "public." + syntax.Identifier(name)
	}
	return nil
}

// sequence returns the sequence whose OID is the first argument.
func (c *query) sequence(a builtin.Args) *schema.Sequence {
	for _, q := range c.catalog().sequences {
		if c.catalog().find("class", q.Name) == types.Int(a[0]) {
			return &q
		}
	}
	pgsql.Abort(pgsql.Errorf("42809", "%s is not a sequence", c.catalog().names[types.Int(a[0])]))
	return nil
}

func (c *query) setval(a builtin.Args) any {
	last := types.Int(a[1])
	if a.At(2) == int64(0) {
		last--
	}
	pgsql.Abort(c.Sequences.SetSequence(*c.sequence(a), last))
	return a[1]
}
