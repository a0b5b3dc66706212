package catalog

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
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

// addSequences adds all sequences. byName has the tables by their lower-case names.
func (c *catalog) addSequences(sorted []*schema.Table, byName map[string]*schema.Table) {
	if c.exact {
		c.sequences = sequencesAmong(sorted)
	}
	for _, q := range c.sequences {
		owner, options := byName[strings.ToLower(q.Table)], schema.SequenceOptions{Type: "int8",
			Start: 1, Increment: 1, Min: 1, Max: math.MaxInt64, Cache: 1}
		if c.exact {
			options = *byName[strings.ToLower(q.Name)].Sequence
		} else if owner != nil {
			kind := owner.Column(q.Column).Type.Info()
			options.Type, options.Max = kind.Name, int64(1)<<(8*kind.Size-1)-1
		}
		from := []*schema.Table{byName[strings.ToLower(q.Name)], owner}
		c.addPart("sequence "+q.Name, from, func() { c.addSequence(q, options, owner) })
	}
}

// sequencesAmong returns the sequences among the relations of a postgresql database.
func sequencesAmong(relations []*schema.Table) (all []schema.Sequence) {
	owned := map[string]schema.Sequence{}
	for _, t := range relations {
		for _, column := range t.Columns {
			for _, name := range column.Sequences {
				owned[name] = schema.Sequence{Name: name, Table: t.Name, Column: column.Name}
			}
		}
	}
	for _, t := range relations {
		if t.Sequence != nil {
			all = append(all, cmp.Or(owned[t.Name], schema.Sequence{Name: t.Name}))
		}
	}
	return all
}

// addSequence adds a sequence. t is the table that owns it, or nil.
func (c *catalog) addSequence(q schema.Sequence, o schema.SequenceOptions, t *schema.Table) {
	oid, kind := c.addClass(q.Name, "S", Row{}), types.Named(o.Type)
	identity := t != nil && properties(t, t.Column(q.Column)).Identity != ""
	if t != nil {
		dependency := "a" // automatic
		if identity {
			dependency = "i" // internal
		}
		c.add("pg_depend", Row{"classid": classOID, "objid": oid, "refclassid": classOID,
			"refobjid": c.oid("class", t.Name), "refobjsubid": place(t, q.Column), "deptype": dependency})
	}
	c.add("pg_sequence", Row{"seqrelid": oid, "seqtypid": int64(kind.OID), "seqstart": o.Start,
		"seqincrement": o.Increment, "seqmin": o.Min, "seqmax": o.Max, "seqcache": o.Cache,
		"seqcycle": o.Cycle})
	c.add("pg_sequences", Row{"sequencename": q.Name, "cache_size": o.Cache,
		"sequenceowner": c.ownerName, "data_type": int64(kind.OID), "start_value": o.Start,
		"min_value": o.Min, "max_value": o.Max, "increment_by": o.Increment, "cycle": o.Cycle})
	if !identity {
		row := sizes(kind)
		maps.Copy(row, Row{"sequence_name": q.Name, "data_type": kind.String(), "increment": o.Increment,
			"start_value": o.Start, "minimum_value": o.Min, "maximum_value": o.Max,
			"cycle_option": yesNo(o.Cycle)})
		c.add("sequences", row)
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
	if name := c.catalog().sequenceName(c.parseName("class", a.Text(0)), a.Text(1)); name != "" {
		return c.catalog().qualified(name)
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

// sequenceFunctions defines the functions of sequences. A postgresql database evaluates them itself.
func (c *query) sequenceFunctions(define func(string, builtin.Signature, func(builtin.Args) any)) {
	either := func(name string, signature builtin.Signature, body func(builtin.Args) any) {
		define(name, signature, func(a builtin.Args) any {
			if !pgsql.Must(c.Schema()).IsPostgreSQL() {
				return body(a)
			}
			var args builtin.Args
			if len(a) > 0 {
				args = append(builtin.Args{c.catalog().qualified(c.sequence(a).Name)}, a[1:]...)
			}
			if name == "setval" && len(args) == 2 {
				args = append(args, int64(1))
			}
			return c.forwarded(name).Body(args)
		})
	}
	either("setval", "regclass int8 bool? -> int8", c.setval)
	either("nextval", "regclass -> int8", func(a builtin.Args) any {
		return pgsql.Must(c.Sequences.NextValue(*c.sequence(a)))
	})
	either("currval", "regclass -> int8", func(a builtin.Args) any {
		return pgsql.Must(c.Sequences.LastValue(c.sequence(a)))
	})
	either("lastval", "-> int8", func(builtin.Args) any {
		return pgsql.Must(c.Sequences.LastValue(nil))
	})
	define("pg_get_serial_sequence", "text text -> text", c.serialSequence)
	define("pg_sequence_last_value", "regclass -> int8", func(a builtin.Args) any {
		return c.lastValue(c.sequence(a).Name)
	})
}

// lastValue returns the last value of a postgresql database's sequence, or nil if it is unused.
func (c *query) lastValue(name string) (last any) {
	if c.catalog().exact {
		pgsql.Abort(c.Read("SELECT last_value FROM "+syntax.QuoteName(name)+" WHERE is_called", nil,
			func(row []any) error {
				last = row[0]
				return nil
			}))
	}
	return last
}

// withLastValues returns the rows of pg_sequences with the values that the cache cannot have.
func (c *query) withLastValues(r *relation, cached *rowSet) *rowSet {
	set := &rowSet{}
	for _, row := range cached.rows {
		row = slices.Clone(row)
		name := namespace.Join(types.String(row[r.places["schemaname"]]), types.String(row[r.places["sequencename"]]))
		row[r.places["last_value"]] = c.lastValue(c.path().Stored(name))
		set.rows = append(set.rows, row)
	}
	return set
}

func (c *query) setval(a builtin.Args) any {
	last := types.Int(a[1])
	if a.At(2) == int64(0) {
		last--
	}
	pgsql.Abort(c.Sequences.SetSequence(*c.sequence(a), last))
	return a[1]
}
