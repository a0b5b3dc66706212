package pgddl

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"trivet/internal/pgsql/altertable"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// sequenceOptions has the options that a statement gives for a sequence.
type sequenceOptions struct {
	numbers        map[string]*int64 // by keyword; nil stands for NO MINVALUE, or RESTART alone
	typeName, name string
	cycle          *bool
	owner          []string // table and column; empty but not nil for OWNED BY NONE
}

func readSequenceOptions(r *reader) (o sequenceOptions) {
	for !r.Done() && !r.SeesAny(")", ",") {
		o.read(r)
	}
	return o
}

var sequenceWords = []string{"INCREMENT", "MINVALUE", "MAXVALUE", "START", "CACHE", "RESTART"}

// read reads one option.
func (o *sequenceOptions) read(r *reader) {
	switch no := r.Accept("NO"); {
	case r.Accept("CYCLE"):
		o.cycle = new(!no)
	case no && r.SeesAny("MINVALUE", "MAXVALUE"):
		o.set(r.Keyword(), nil)
	case no:
		r.Unexpected()
	case r.SeesAny(sequenceWords...):
		word := r.Keyword()
		if !r.AcceptAny("BY", "WITH") && word == "RESTART" && r.Peek(0).Kind != syntax.Number && !r.Sees("-") {
			o.set(word, nil)
		} else {
			o.set(word, new(r.integer()))
		}
	case r.Accept("AS"):
		o.typeName = r.typeName(append([]string{"NO", "CYCLE", "OWNED"}, sequenceWords...)...)
	case r.Accept("SEQUENCE", "NAME"):
		o.name = r.name()
	case r.Accept("OWNED", "BY", "NONE"):
		o.owner = []string{}
	default:
		r.Expect("OWNED", "BY")
		table, column := readColumnName(r)
		o.owner = []string{table, column}
	}
}

// readColumnName reads [schema.]table.column.
func readColumnName(r *reader) (table, column string) {
	if r.Peek(3).Is(".") {
		table = r.name()
	} else {
		table = r.identifier()
	}
	r.Expect(".")
	return table, r.identifier()
}

func (o *sequenceOptions) set(word string, n *int64) {
	if _, given := o.numbers[word]; given {
		fail("42601", "conflicting or redundant options")
	} else if o.numbers == nil {
		o.numbers = map[string]*int64{}
	}
	o.numbers[word] = n
}

func copyOptions(q *schema.SequenceOptions) sequenceOptions {
	return sequenceOptions{cycle: &q.Cycle, numbers: map[string]*int64{"INCREMENT": &q.Increment,
		"MINVALUE": &q.Min, "MAXVALUE": &q.Max, "START": &q.Start, "CACHE": &q.Cache}}
}

func limitsOf(typeName string) (least, most int64) {
	t := types.Named(typeName)
	if !t.Is(types.Int2, types.Int4, types.Int8) {
		fail("22023", "sequence type must be smallint, integer, or bigint")
	}
	most = math.MaxInt64 >> (64 - 8*t.Info().Size)
	return ^most, most
}

// applied returns the sequence with these options. q has no ID if it is new.
func (o sequenceOptions) applied(q schema.SequenceOptions) schema.SequenceOptions {
	oldLeast, oldMost := limitsOf(cmp.Or(q.Type, "int8"))
	least, most := limitsOf(cmp.Or(o.typeName, q.Type, "int8"))
	q.Type = types.Named(cmp.Or(o.typeName, q.Type, "int8")).Info().Name
	choose := func(word string, n *int64, otherwise int64) {
		if given, named := o.numbers[word]; given != nil {
			*n = *given
		} else if named || q.ID == 0 {
			*n = otherwise
		}
	}
	if q.Min == oldLeast {
		q.Min = least
	}
	if q.Max == oldMost {
		q.Max = most
	}
	choose("CACHE", &q.Cache, 1)
	choose("INCREMENT", &q.Increment, 1)
	if q.Increment > 0 {
		choose("MINVALUE", &q.Min, 1)
		choose("MAXVALUE", &q.Max, most)
		choose("START", &q.Start, q.Min)
	} else {
		choose("MINVALUE", &q.Min, least)
		choose("MAXVALUE", &q.Max, -1)
		choose("START", &q.Start, q.Max)
	}
	if o.cycle != nil {
		q.Cycle = *o.cycle
	}
	switch {
	case q.Increment == 0 || q.Cache < 1:
		fail("22023", "INCREMENT must not be zero, and CACHE must be positive")
	case q.Min < least || q.Max > most:
		fail("22023", "MINVALUE or MAXVALUE is out of range for sequence data type %s", types.Named(q.Type))
	case q.Min >= q.Max:
		fail("22023", "MINVALUE (%d) must be less than MAXVALUE (%d)", q.Min, q.Max)
	}
	requireWithin(q, "START", q.Start)
	return q
}

func requireWithin(q schema.SequenceOptions, what string, n int64) {
	if n < q.Min || n > q.Max {
		fail("22023", "%s value (%d) must be between MINVALUE (%d) and MAXVALUE (%d)", what, n, q.Min, q.Max)
	}
}

// sequenceSQL returns the view that represents a sequence.
func sequenceSQL(name string, q schema.SequenceOptions) string {
	return fmt.Sprintf("CREATE VIEW %s %s AS SELECT %scounter(%d, 0) AS last_value, 0 AS log_cnt, "+
		"%[3]scounter(%[4]d, 1) AS is_called", syntax.Identifier(name),
		schema.Info{Sequence: &q}.Comment(), builtin.Prefix, q.ID)
}

const (
	insertCounter = "INSERT OR IGNORE INTO " + sqlfunc.CounterTable + " VALUES (?, ?, 0)"
	deleteCounter = "DELETE FROM " + sqlfunc.CounterTable + " WHERE id = ?"
)

// newCounter stores a counter whose next value is given, and returns its id. Ids have 53 bits, so
// that tools read them exactly.
func (m *migration) newCounter(next int64) int64 {
	id := m.newID()
	m.exec(insertCounter, id, next)
	return id
}

func readSequence(r *reader, c creation) statement {
	options := readSequenceOptions(r)
	return func(m *migration) {
		if name := m.claim(c); name != "" {
			m.createSequence(name, options)
			m.setSequenceOwner(name, options.owner)
		}
	}
}

func (m *migration) createSequence(name string, o sequenceOptions) {
	q := o.applied(schema.SequenceOptions{})
	first := *cmp.Or(o.numbers["RESTART"], &q.Start)
	requireWithin(q, "RESTART", first)
	q.ID = m.newCounter(first)
	m.exec(sequenceSQL(name, q))
}

// alterSequence changes the options of a sequence. A restart gives it a new counter, so that a
// rollback undoes the restart.
func (m *migration) alterSequence(t *schema.Table, o sequenceOptions) {
	q := o.applied(*t.Sequence)
	if next, restarts := o.numbers["RESTART"]; restarts {
		requireWithin(q, "RESTART", *cmp.Or(next, &q.Start))
		m.exec(deleteCounter, q.ID)
		q.ID = m.newCounter(*cmp.Or(next, &q.Start))
	} else if q.Min > t.Sequence.Min || q.Max < t.Sequence.Max {
		requireWithin(q, "RESTART", types.Int(m.exec("SELECT last_value FROM " + syntax.QuoteName(t.Name))[0][0]))
	}
	if q != *t.Sequence {
		m.exec("DROP VIEW " + syntax.QuoteName(t.Name))
		m.exec(sequenceSQL(t.Name, q))
	}
	m.setSequenceOwner(t.Name, o.owner)
}

// ownerOf returns the table and the column that own a sequence, or nil.
func (m *migration) ownerOf(sequence string) (*schema.Table, *schema.Column) {
	for _, t := range m.mentioningRelation(sequence) {
		for _, c := range t.Columns {
			if slices.Contains(c.Sequences, sequence) {
				return t, c
			}
		}
	}
	return nil, nil
}

// setSequenceOwner applies OWNED BY. It does nothing if owner is nil.
func (m *migration) setSequenceOwner(sequence string, owner []string) {
	if owner == nil {
		return
	}
	if old, c := m.ownerOf(sequence); c != nil && c.Identity != "" && c.Sequences[0] == sequence {
		fail("0A000", "cannot change ownership of identity sequence")
	} else if c != nil {
		t := m.edit(old)
		c = t.column(c.Name)
		c.Sequences = slices.DeleteFunc(c.Sequences, func(name string) bool { return name == sequence })
		t.relabel()
	}
	if len(owner) > 0 {
		t := m.edit(m.relation(owner[0], "r"))
		if prefixOf(t.Name) != prefixOf(sequence) {
			fail("55000", "sequence must be in same schema as table it is linked to")
		}
		c := t.column(owner[1])
		c.Sequences = append(c.Sequences, sequence)
		t.relabel()
	}
}

// count gives a column a sequence of its own as its default.
func (t *table) count(c *schema.Column, o sequenceOptions) {
	prefix := prefixOf(t.Name)
	o.typeName = c.Type.Info().Name
	if o.name == "" {
		o.name = chooseName(t.Name, c.Name, "seq", func(name string) bool { return t.m.taken(prefix + name) })
	}
	name := t.m.claim(creation{name: t.m.beside(t.Name, namespace.Bare(o.name))})
	t.m.createSequence(name, o)
	c.Default, c.Sequences = schema.Nextval(name), slices.Insert(c.Sequences, 0, name)
	t.require(c)
	if t.old != nil {
		t.counted = append(t.counted, t.m.stored(name))
	}
}

// lendCounters implements [altertable.Change.Setup]. Until the statement commits, the counters of its
// new sequences belong to temporary ones.
func (t *table) lendCounters(prefix string) (steps []altertable.Step) {
	for i, sequence := range t.counted {
		q := *sequence.Sequence
		steps = append(steps, altertable.Step{SQL: sequenceSQL(fmt.Sprint(prefix, "_seq", i), q)},
			altertable.Step{SQL: insertCounter, Args: []any{q.ID, q.Start}},
			altertable.Step{SQL: "SELECT " + builtin.Prefix + "setval('', ?, 0, " + // the first attempt drew some
				strings.Join(sqlfunc.SequenceArguments(&q), ", ") + ")", Args: []any{q.Start}})
	}
	return steps
}

func requireInteger(c *schema.Column) {
	if !c.Type.Is(types.Int2, types.Int4, types.Int8) || c.Domain != "" {
		fail("22023", "identity column type must be smallint, integer, or bigint")
	}
}

func (t *table) addIdentity(c *schema.Column, kind string, o sequenceOptions) {
	requireInteger(c)
	t.count(c, o)
	c.Identity = kind
}

// readIdentityChange reads the forms of ALTER COLUMN that concern an identity.
func readIdentityChange(r *reader) func(*table, *schema.Column) {
	if r.Accept("ADD") {
		kind, options := readIdentity(r)
		return func(t *table, c *schema.Column) {
			requireInteger(c)
			if c.Default != "" || !t.Required(c) {
				fail("55000", "column %q must be NOT NULL and have no default to become an identity", c.Name)
			}
			t.addIdentity(c, kind, options)
		}
	}
	const plain = "column %q is not an identity column"
	if r.Accept("DROP", "IDENTITY") {
		optional := r.Accept("IF", "EXISTS")
		return func(t *table, c *schema.Column) {
			if c.Identity == "" {
				t.m.skip(optional, "55000", plain, c.Name)
				return
			}
			sequence := c.Sequences[0]
			c.Identity, c.Default, c.Sequences = "", "", c.Sequences[1:]
			t.later = append(t.later, func() { t.m.dropRelation(t.m.stored(sequence), false) })
		}
	}
	kind, options := "", sequenceOptions{}
	for more := true; more; more = r.SeesAny("SET", "RESTART") {
		if !r.Sees("RESTART") {
			r.Expect("SET")
		}
		if r.Sees("GENERATED") {
			kind = readIdentityKind(r)
		} else {
			options.read(r)
		}
	}
	return func(t *table, c *schema.Column) {
		if c.Identity == "" {
			fail("55000", plain, c.Name)
		}
		c.Identity = cmp.Or(kind, c.Identity)
		t.m.alterSequence(t.m.stored(c.Sequences[0]), options)
	}
}

// dropOwned drops the sequences of a column that no longer exists.
func (m *migration) dropOwned(c *schema.Column, cascade bool) {
	for _, name := range c.Sequences {
		if t := m.stored(name); t != nil {
			m.dropRelation(t, cascade)
		}
	}
}

// usersOfSequence returns the defaults and views that draw from a sequence.
func (m *migration) usersOfSequence(sequence *schema.Table) (dependents []dependent) {
	name := schema.Visible(sequence.Name)
	edit := m.renaming(namespace.Relation, sequence.Name, name+"_")
	for _, user := range m.mentioningRelation(sequence.Name) {
		if m.dropping[user.Name] || altertable.IsTemporary(sequence.Name) && !altertable.IsTemporary(user.Name) {
			continue
		} else if affects(edit, user.Source) {
			dependents = append(dependents, m.dependentRelation(user))
		}
		for _, c := range user.Columns {
			if c.Identity != "" && c.Sequences[0] == sequence.Name {
				fail("2BP01", "cannot drop sequence %s because column %s of %s requires it", name, c.Name,
					describe(user))
			} else if affects(edit, c.Default) {
				dependents = append(dependents, dependent{
					"default value for column " + c.Name + " of " + describe(user), func() {
						t := m.edit(m.stored(user.Name))
						t.column(c.Name).Default = ""
						t.save()
					}})
			}
		}
	}
	return dependents
}
