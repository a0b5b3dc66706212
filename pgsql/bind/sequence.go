package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/sqlfunc"
	"trivet/pgsql"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// sequenceParams has the parameters of the functions of sequences that follow the name.
var sequenceParams = map[string][]types.Type{
	"nextval": nil, "currval": nil, "setval": {bigint, boolean}, "pg_get_serial_sequence": {text},
}

// onSequences binds a function of sequences in a postgresql database. The catalogue has its own.
func (b *binder) onSequences(n *syntax.Call) (v value, ok bool) {
	name := n.Name.Name
	params, ok := sequenceParams[name]
	if !b.databaseIsPostgreSQL() || b.plan.System || !ok && name != "lastval" {
		return v, false
	}

	v = value{Type: bigint.Exact(), name: name}
	switch given := len(n.Args) - 1; {
	case name == "lastval" && given < 0:
		b.Replace(n, call(name))
		return v, true
	case name == "lastval", given != len(params) && (name != "setval" || given != 1):
		b.check(n, pgsql.Errorf("42883", "wrong number of arguments to function %s()", name))
	}

	b.checkSequenceCasts(n.Args[0])
	first := b.expr(uncast(n.Args[0]))
	rest := []string{}
	for i, arg := range b.exprs(n.Args[1:]) {
		b.assign(arg, params[i].Exact())
		rest = append(rest, b.sql(arg))
	}

	if name == "setval" && len(rest) == 1 {
		rest = append(rest, "1")
	}

	written, constant := first.constant.(string)
	if name == "pg_get_serial_sequence" {
		name = "serial_sequence"
		v.Type = text.Exact()
	} else if constant {
		sequence, err := sqlfunc.SequenceNamed(b.Schema, written)
		b.check(first.node, err)
		if !b.stored { // a view must follow ALTER SEQUENCE
			b.Replace(n, sequenceCall(name, sequence, rest...))
			return v, true
		}
		if !strings.HasPrefix(sequence.Name, schema.TemporaryPrefix) {
			full := literal(namespace.SQL(b.Schema.Path.Full(sequence.Name)))
			b.Replace(n, call(name, append([]string{full}, rest...)...))
			return v, true
		}
	}

	b.Replace(n, call(name, append([]string{b.sql(b.coerce(first, text.Exact()))}, rest...)...))
	return v, true
}

// uncast returns a sequence's name without parentheses and casts to regclass.
func uncast(n syntax.Node) syntax.Node {
	switch x := n.(type) {
	case *syntax.Cast:
		if _, literal := uncast(x.X).(*syntax.Literal); literal || types.Named(x.Type.Name).Is(types.RegClass) {
			return uncast(x.X)
		}
	case *syntax.Row:
		if len(x.Items) == 1 {
			return uncast(x.Items[0])
		}
	}
	return n
}

// sequenceCall returns the SQL that calls a function on a known sequence.
func sequenceCall(function string, sequence *schema.Table, args ...string) string {
	return call(function, slices.Concat([]string{literal(schema.Visible(sequence.Name))}, args,
		sqlfunc.SequenceArguments(sequence.Sequence))...)
}

// defaultKeys replaces nextval of a table's own sequence by DEFAULT, where VALUES gives it to the
// serial key. Outside postgresql databases, that is the only way to draw a number within a change.
func (b *binder) defaultKeys(n *syntax.Change, t *schema.Table, columns []*schema.Column) {
	values, ok := n.Rows.Terms[0].(*syntax.Values)
	at := slices.Index(columns, t.Key())
	if !ok || at < 0 || t.Key() == nil || t.Counter(t.Key()) == nil {
		return
	}

	for _, row := range values.Rows {
		if at < len(row.Items) && b.isNextvalOf(row.Items[at], t) {
			row.Items[at] = &syntax.Literal{Span: row.Items[at].Extent(),
				Token: syntax.Token{Kind: syntax.Word, Text: "DEFAULT"}}
		}
	}
}

// isNextvalOf reports whether x is nextval of the sequence that belongs to a table.
func (b *binder) isNextvalOf(x syntax.Node, t *schema.Table) bool {
	c, ok := x.(*syntax.Call)
	if !ok || !strings.EqualFold(c.Name.Name, "nextval") || len(c.Args) != 1 {
		return false
	}

	written, ok := uncast(c.Args[0]).(*syntax.Literal)
	if !ok {
		return false
	}

	name := namespace.Bare(namespace.Parse(written.Value()))
	return slices.ContainsFunc(pgsql.Must(b.Schema.Sequences([]*schema.Table{t})), func(q schema.Sequence) bool {
		return q.Table == t.Name && strings.EqualFold(q.Name, name)
	})
}
