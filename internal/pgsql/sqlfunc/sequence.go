package sqlfunc

import (
	"cmp"
	"slices"
	"strings"

	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// The functions of a sequence take its name first. If that is a constant, the binder adds
// [SequenceArguments] at the end, which saves looking it up for each row.
var sequences = map[string]Function{
	"nextval":         {Signature: "text int8...? -> int8", Kind: Outside, Body: nextval},
	"setval":          {Signature: "text int8 bool int8...? -> int8", Kind: Outside, Body: setval},
	"currval":         {Signature: "text int8...? -> int8", Kind: Volatile, Body: currval},
	"lastval":         {Signature: "-> int8", Kind: Volatile, Body: lastval},
	"serial_sequence": {Signature: "text text -> text", Kind: Stable, Body: serialSequence},
	// counter returns last_value, or is_called if its second argument is true.
	"counter": {Signature: "int8 bool -> any", Kind: Volatile, Body: func(c Connection, a builtin.Args) any {
		counter := pgsql.Must(c.Counter(types.Int(a[0])))
		if a.Int(1) != 0 {
			return counter.Called
		}
		return counter.Last
	}},
	// fail raises an error with an SQLSTATE and a message.
	"fail": {Signature: "text text -> any", Kind: Stable, Body: func(_ Connection, a builtin.Args) any {
		pgsql.Abort(&pgsql.Error{State: a.Text(0), Message: a.Text(1)})
		return nil
	}},
}

// SequenceArguments returns the arguments that describe a sequence to its functions.
func SequenceArguments(q *schema.SequenceOptions) []string {
	var cycle int64
	if q.Cycle {
		cycle = 1
	}

	var args []string
	for _, n := range []int64{q.ID, q.Increment, q.Min, q.Max, cycle} {
		args = append(args, types.String(n))
	}
	return args
}

// sequenceOf returns the sequence that is described from argument i on, or else the named one.
func sequenceOf(c Connection, a builtin.Args, i int) *schema.SequenceOptions {
	if len(a) == i {
		return pgsql.Must(SequenceNamed(schemaOf(c), a.Text(0))).Sequence
	}
	number := func(at int) int64 { return types.Int(a.At(i + at)) }
	return &schema.SequenceOptions{ID: number(0), Increment: number(1), Min: number(2),
		Max: number(3), Cycle: number(4) != 0}
}

func schemaOf(c Connection) *schema.Schema {
	s := pgsql.Must(schema.Open(func(sql string, args ...any) (rows [][]any, err error) {
		_, err = c.Query(sql, args, func(row []any) error {
			rows = append(rows, slices.Clone(row))
			return nil
		})
		return rows, err
	}))
	s.Temporary = c.Context().Temporary
	return OnPath(c, s)
}

func relationNamed(s *schema.Schema, text string) (*schema.Table, error) {
	written := namespace.Parse(text)
	space, name := namespace.Split(written)
	if space != "" && space != namespace.Temporary && !s.Path.Exists(space) {
		return nil, s.Path.Require(space)
	}
	t, err := s.Relation(written)
	if err == nil && (t == nil || schema.Visible(t.Name) != name) {
		return nil, hint.MissingRelation(s, "relation", cmp.Or(written, text))
	}
	return t, err
}

// SequenceNamed returns the sequence that a text names, as regclass reads it.
func SequenceNamed(s *schema.Schema, text string) (*schema.Table, error) {
	t, err := relationNamed(s, text)
	if err == nil && t.Sequence == nil {
		return nil, pgsql.Errorf("42809", "%q is not a sequence", schema.Visible(t.Name))
	}
	return t, err
}

func nextval(c Connection, a builtin.Args) any {
	q := sequenceOf(c, a, 1)
	counter := pgsql.Must(c.Counter(q.ID))
	if counter.Called {
		counter.Last = following(q, counter.Last, a.Text(0))
	}
	counter.Called = true
	pgsql.Abort(c.SetCounter(q.ID, counter))
	noteDrawn(c, q.ID, counter.Last)
	noteDrawn(c, 0, counter.Last)
	return counter.Last
}

// following returns the value that comes after last.
func following(q *schema.SequenceOptions, last int64, name string) int64 {
	next := last + q.Increment
	switch overflows := (next > last) != (q.Increment > 0); {
	case !overflows && next >= q.Min && next <= q.Max:
		return next
	case q.Cycle && q.Increment > 0:
		return q.Min
	case q.Cycle:
		return q.Max
	}
	end, limit := "maximum", q.Max
	if q.Increment < 0 {
		end, limit = "minimum", q.Min
	}
	pgsql.Abort(pgsql.Errorf("2200H", "nextval: reached %s value of sequence %q (%d)", end, name,
		limit))
	return 0
}

func noteDrawn(c Connection, id, value int64) {
	r := c.Report()
	if r.Drawn == nil {
		r.Drawn = map[int64]int64{}
	}
	r.Drawn[id] = value
}

func setval(c Connection, a builtin.Args) any {
	q, counter := sequenceOf(c, a, 3), Counter{Last: types.Int(a[1]), Called: a.Int(2) != 0}
	if counter.Last < q.Min || counter.Last > q.Max {
		pgsql.Abort(pgsql.Errorf("22003", "setval: value %d is out of bounds for sequence %q (%d..%d)",
			counter.Last, a.Text(0), q.Min, q.Max))
	}
	pgsql.Abort(c.SetCounter(q.ID, counter))
	if counter.Called {
		noteDrawn(c, q.ID, counter.Last)
	}
	return counter.Last
}

// drawn returns the session's last value of a sequence, and aborts with a message if there is none.
func drawn(c Connection, id int64, what string) int64 {
	value, ok := c.Report().Drawn[id]
	if !ok {
		value, ok = c.Context().Drawn[id]
	}
	if !ok {
		pgsql.Abort(pgsql.Errorf("55000", "%s is not yet defined in this session", what))
	}
	return value
}

func currval(c Connection, a builtin.Args) any {
	return drawn(c, sequenceOf(c, a, 1).ID, "currval of sequence "+syntax.QuoteName(a.Text(0)))
}

func lastval(c Connection, _ builtin.Args) any { return drawn(c, 0, "lastval") }

func serialSequence(c Connection, a builtin.Args) any {
	s := schemaOf(c)
	t := pgsql.Must(relationNamed(s, a.Text(0)))
	column := t.Column(a.Text(1))
	switch {
	case column == nil || column.Name != a.Text(1):
		pgsql.Abort(pgsql.Errorf("42703", "column %q of relation %q does not exist", a.Text(1),
			schema.Visible(t.Name)))
		return nil
	case column.Sequences == nil:
		return nil
	case strings.HasPrefix(t.Name, schema.TemporaryPrefix):
		return namespace.SQL(namespace.Join(namespace.Temporary, schema.Visible(column.Sequences[0])))
	}
	return namespace.SQL(s.Path.Full(column.Sequences[0]))
}
