package bind

import (
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// userAggregate binds a call of a user's aggregate, and reports whether the call is one. SQLite
// collects the arguments of all rows, and so applies DISTINCT, ORDER BY, FILTER and OVER.
func (b *binder) userAggregate(c invocation) (value, bool) {
	if star, ok := c.arg(0).node.(*syntax.Star); ok && star.Table == "" && len(c.args) == 1 {
		c.args = nil
	}

	if !b.meansRoutine(c) {
		return value{}, false
	}

	o := b.choose(c)
	if o == nil || o.Aggregate == nil {
		return value{}, false
	}

	switch {
	case c.Args == nil || c.Within != nil || c.Names != nil:
		b.check(c, pgsql.Errorf("42809", "aggregate %s must be called with * or with plain arguments", c))
	case c.Distinct && len(c.args) != 1:
		b.check(c, pgsql.Unsupported("DISTINCT with several arguments", "use SELECT DISTINCT in a subquery"))
	case routine.Of(b.Schema).Effects(o.Routine).Writes:
		b.check(c, pgsql.Unsupported("an aggregate that writes", "write in a statement of its own"))
	}

	b.collect(c, o)
	b.Replace(c, call(routine.CallReading, literal(o.Key()), "0", literal(int64(routine.AsValue)), b.Text(c)))
	b.scope.hasAggregateOrWindow = true

	if !c.Over && !postgreSQLAggregates.Has(c.name) { // [binder.noteGrouping] records those
		b.noteAggregate(c.Call)
	}

	b.noteChoice(c, o)
	t := o.Result(b.Schema)
	return value{Type: t.Type, enum: t.Enum}, true
}

// collect turns a call into one that returns the array which a [routine.Aggregate] takes.
func (b *binder) collect(c invocation, o *overload) {
	for i, p := range o.params {
		t := b.typeOf(p)
		v := b.convert(c.args[i], t.Type)
		if t.Is(types.Bytea) || t.Is(types.Float4, types.Float8) && !c.Distinct { // JSON has no bytes and no infinity
			b.rules.argument(v, pgfunc.Param{Word: "printed"})
		} else if t.IsArray() || t.IsJSON() { // they must stay texts
			b.Replace(v.node, collated("("+b.sql(v)+" || '')", t.Type))
		}
	}

	all := through(c.Args[0], c.Args[len(c.Args)-1])
	switch len(c.args) {
	case 0:
		b.Replace(all, "'[]'")
	case 1:
		b.sortDistinct(c, b.Text(all))
	default:
		b.Replace(all, pgfunc.ArraySQL(b.sqls(c.args))+" || ''")
	}

	b.separateAggregate(c)
	b.sortAggregate(c)
	b.expectStored(literal(o.Key()))
	b.resolveCall(c, o)
	b.resolveDistinctOrder(c)
	b.Replace(c.Name, "json_group_array")
}
