package bind

import (
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// An aggregate that SQLite lacks collects its values into an array, which a function folds.

var statistics = syntax.NewKeywords("stddev stddev_samp stddev_pop variance var_samp var_pop")

func (b calls) statistic(c invocation) (value, bool) {
	if !statistics.Has(c.name) || len(c.args) != 1 {
		return value{}, false
	}
	t := float
	if x := b.coerce(c.args[0], float); x.exact() && (x.IsInteger() || x.Is(types.Numeric)) {
		t = numeric
	}
	b.scope.folds = true
	b.Replace(c.Name, "json_group_array")
	return b.yield(c, call("statistic", literal(c.name), b.Text(c)), t), true
}

// withinGroup binds the aggregates of sorted values.
func (b calls) withinGroup(c invocation) (value, bool) {
	if c.Within == nil {
		return value{}, false
	}
	x := b.expr(c.Within.X)
	result, args := value{Type: x.Type, enum: x.enum}, []string(nil)
	switch fraction := len(c.args) == 1 && !c.args[0].IsArray(); {
	case c.name == "percentile_cont" && fraction && (x.IsNumber() || !x.Known()):
		result.Type = float
		fallthrough
	case c.name == "percentile_disc" && fraction:
		args = []string{b.sql(b.coerce(c.args[0], float))}
	case c.name != "mode" || len(c.args) > 0:
		b.check(c, pgsql.Unsupported("this form of "+c.name+"() WITHIN GROUP",
			"use mode(), percentile_disc(fraction), or percentile_cont(fraction) of numbers"))
	}
	b.scope.folds = true
	element := b.sql(x)
	queries(b).ordering(c.Within, x)
	b.Replace(through(c, c.Within), "json_group_array("+element+" ORDER BY "+b.Text(c.Within))
	b.Replace(c, call("sorted_"+c.name, append([]string{b.Text(c)}, args...)...))
	if name := literal(result.String()); b.stored && result.exact() { // so that a view has the type
		b.Replace(c, call("cast", b.Text(c), name, name))
	}
	return result, true
}

// sortDistinct has an aggregate with DISTINCT take its values in order, as PostgreSQL's do. key is
// the SQL of its first argument.
func (b calls) sortDistinct(c invocation, key string) {
	if !c.Distinct || c.Order != nil || len(c.args) == 0 {
		return
	}
	if x := c.args[0]; x.ranked() {
		key = b.rank(x)(key)
	}
	b.Wrap("", through(c.Args[0], c.Args[len(c.Args)-1]), " ORDER BY "+key+" NULLS LAST")
}

// joinDistinct binds string_agg(DISTINCT x, separator): SQLite allows no second argument there.
func (b calls) joinDistinct(c invocation) value {
	x, separator := b.sql(b.coerce(c.args[0], text)), b.sql(b.coerce(c.args[1], text))
	b.Replace(c.Name, "json_group_array")
	b.Replace(through(c.Args[0], c.Args[1]), x)
	b.sortDistinct(c, x)
	list := "nullif(nullif(" + b.Text(c) + ", '[]'), '[null]')"
	return b.yield(c, call("array_to_string", list, "coalesce("+separator+", '')"), text)
}
