package bind

import (
	"cmp"
	"slices"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/types"
)

// ranked reports whether the stored form of v sorts differently from its value.
func (v value) ranked() bool {
	return v.enum != "" || v.elementEnum != "" || !v.IsExact() &&
		(v.Is(types.Interval) || v.isStrict() && (v.IsArray() || v.Is(types.JSONB)))
}

// rank returns a function that produces the SQL of the sort key for values of like's type.
func (b *binder) rank(like value) func(sql string) string {
	function := "jsonb_rank"
	more := []string(nil)
	switch {
	case like.enum != "":
		function = "enum_rank"
		more = []string{b.labels(like.enum)}
	case like.elementEnum != "":
		labels := b.labelArray(like.elementEnum)
		return func(sql string) string {
			return collated(call("label_ranks_texts_texts", sql, labels), integer.Array().Exact())
		}
	case like.Is(types.Interval):
		function = "interval_length"
	case like.IsArray():
		function = "array_rank"
	}

	return func(sql string) string { return call(function, append([]string{sql}, more...)...) }
}

// labels returns the labels of an enum as a SQL literal.
func (b *binder) labels(enum string) string {
	b.spend(lookupWork)
	note := pgsql.Must(b.Schema.Enum(enum))
	if note == nil {
		pgsql.Abort(pgsql.Errorf("42704", "type %q does not exist", enum))
		return ""
	}
	return literal(builtin.Labels(pgsql.Must(types.Elements(note.Value))))
}

// labelArray returns the labels of an enum as the SQL of an array.
func (b *binder) labelArray(enum string) string {
	return literal(pgsql.Must(b.Schema.Enum(enum)).Value)
}

// enumOf returns the enum type that the values share, or "".
func enumOf(values []value) (enum string) {
	for _, v := range values {
		if v.enum != "" {
			enum = v.enum
		} else if !v.open && !v.isParam() && v.constant == nil {
			return ""
		}
	}
	return enum
}

// labelsOf returns the enum of the elements of the arrays among values, or "".
func labelsOf(values []value) (enum string) {
	for _, v := range values {
		enum = cmp.Or(enum, v.elementEnum)
	}
	return enum
}

// extreme binds min, max, greatest and least on ranked types other than interval.
func (b *binder) extreme(c invocation) (value, bool) {
	if !slices.Contains([]string{"min", "max", "greatest", "least"}, c.name) {
		return value{}, false
	}

	v := value{Type: text, enum: enumOf(c.args)}
	x := c.arg(0)
	if v.enum == "" {
		if x.ranked() && x.IsArray() && x.elementEnum == "" {
			b.check(c, pgsql.Unsupported(c.name+"() of arrays", "use ORDER BY with LIMIT"))
		}
		return value{}, false
	}

	rank := b.rank(v)
	for i, arg := range c.args {
		b.Replace(arg.node, rank(b.sql(b.coerce(arg, text))))
		c.args[i] = value{Type: integer, node: arg.node}
	}

	b.bySignature(c)
	b.Replace(c, call("enum_label", b.Text(c), b.labels(v.enum)))
	return v, true
}
