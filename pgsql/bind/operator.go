package bind

import (
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// yield replaces a node by SQL of a type.
func (b *binder) yield(n syntax.Node, sql string, t types.Type) value {
	b.Replace(n, sql)
	return value{Type: t}
}

func (b operators) undefined(n *syntax.Binary, x, y value) value {
	b.check(n, pgsql.Errorf("42883", "operator does not exist: %s %s %s", x.Unsized(), n.Op,
		y.Unsized()))
	return value{}
}

func (b operators) unary(n *syntax.Unary) value {
	x := b.expr(n.X)
	switch {
	case n.Op == "NOT":
		b.coerce(x, b.shared(types.Bool))
		fallthrough
	case n.Op == "ISNULL":
		return b.derived(types.Bool, x)
	case n.Op == "COLLATE":
		return value{Type: b.coerce(x, b.shared(types.Text)).Type, column: x.column}
	case n.Op == "-" && x.Is(types.Interval):
		return b.yield(n, call("interval_mul", b.sql(x), "-1"), interval)
	case n.Op[0] == '~' && !x.IsInteger():
		return value{Type: b.shared(types.Int8)}
	}
	if x = b.coerce(x, b.shared(types.Numeric)); !x.IsNumber() {
		return value{}
	}
	v := value{Type: x.Type, neutral: x.neutral, column: n.Op == "+"}
	if whole, ok := x.constant.(int64); ok && n.Op == "-" {
		v.constant = -whole
	} else if f, ok := x.constant.(float64); ok && n.Op == "-" && f == 1<<63 {
		v.constant, v.Type = int64(-1<<63), b.shared(types.Int8)
	} else if ok && n.Op == "-" {
		v.constant = -f
	}
	return v
}

func (b operators) binary(n *syntax.Binary) value {
	outside := b.inLike
	b.inLike = n.Op == "LIKE" || outside && n.Op == "||"
	x, y, truth := b.expr(n.X), b.expr(n.Y), b.shared(types.Bool)
	b.inLike = outside
	switch n.Op {
	case "AND", "OR":
		b.coerce(x, truth)
		b.coerce(y, truth)
	case "<", "<=", ">", ">=":
		b.compareBy([]value{x, y}, true)
	case "IS", "=", "==", "<>", "!=":
		if n.Op != "IS" || !y.open || y.isParam() || y.constant != nil { // not IS NULL
			b.compare([]value{x, y})
		}
	case "+", "-", "*", "/", "%", "&", "|", "<<", ">>":
		return b.arithmetic(n, x, y)
	case "^":
		return b.yield(n, "pow("+b.sql(b.coerce(x, float))+", "+b.sql(b.coerce(y, float))+")",
			float)
	case "||":
		return b.concat(n, x, y)
	case "->", "->>", "#>", "#>>":
		return b.member(n, x, y, n.Op)
	case "@>", "<@", "&&", "?", "?|", "?&":
		return b.containment(n, x, y)
	default:
		operands := []value{b.coerce(x, text), b.coerce(y, text)}
		if n.Escape != nil {
			operands = append(operands, b.coerce(b.expr(n.Escape), text))
		}
		b.checkPrecedence(n, x)
		if strings.Count(n.Op, "~") == 1 {
			b.pattern(operands[1])
		} else if x.open {
			x = y
		}
		if sql := b.match(n, x, b.sqls(operands)); sql != "" {
			b.Replace(n, sql)
		}
	}
	return b.derived(types.Bool, x, y)
}

// checkPrecedence refuses a = b IN (…) and its like, where SQLite compares first and PostgreSQL
// last. x is the left operand of n.
func (b operators) checkPrecedence(n syntax.Node, x value) {
	inner, ok := x.node.(*syntax.Binary)
	if ok && x.exact() && slices.Contains([]string{"=", "<>", "!="}, inner.Op) {
		b.check(n, pgsql.Unsupported(inner.Op+" before IN, LIKE or BETWEEN without parentheses",
			"write a = (b IN (…))"))
	}
}

// pattern has the classes of a regular expression know all letters, as PostgreSQL's do.
func (b *binder) pattern(v value) {
	if written, ok := v.constant.(string); ok {
		b.set(v, builtin.UnicodeClasses(written))
	} else if !b.stored {
		b.Replace(v.node, call("unicode_classes", b.sql(v)))
	}
}

// compare brings values into forms that are equal in SQLite if the values are in PostgreSQL.
func (b operators) compare(values []value) { b.compareBy(values, false) }

// compareBy is compare; order: the forms also sort as the values do.
func (b operators) compareBy(values []value, order bool) {
	if width := len(values[0].fields); width > 0 {
		for i := range width {
			var fields []value
			for _, v := range values {
				if b.spend(1); len(v.fields) == width {
					fields = append(fields, v.fields[i])
				}
			}
			b.compareBy(fields, order)
		}
		return
	}
	if slices.ContainsFunc(values, value.computed) && !b.stored {
		for i, v := range values {
			values[i] = b.number(v)
		}
	}
	texts := slices.ContainsFunc(values, value.wantsText)
	numbers := slices.ContainsFunc(values, value.IsNumber)
	t := value{enum: enumOf(values)}
	t.Type = b.unify(values)
	for _, v := range values {
		if numbers && v.Is(types.Interval) && v.node != nil { // they are seconds
			b.rewrite(v, func(sql string) string { return call(sortKey(interval), sql) + " / 1e6" })
		}
		if texts && v.looseMember() {
			b.Replace(v.node, v.member.text())
		}
		if order && t.ranked() {
			if v.node == nil {
				pgsql.Abort(pgsql.Unsupported("comparing the row of this subquery",
					"compare its columns one by one"))
			}
			b.rewrite(v, b.rank(t))
		} else if key := sortKey(t.Type); key != "" && v.node != nil {
			b.rewrite(v, func(sql string) string { return call(key, sql) })
		}
	}
}

// computed reports whether a value is a number that SQLite would not convert a text for.
func (v value) computed() bool { return v.IsNumber() && !v.column && !v.neutral && !v.exact() }

// sortKey names the function that makes values comparable whose stored forms are not.
func sortKey(t types.Type) string {
	switch {
	case t.Is(types.Interval):
		return "interval_length"
	case t.Is(types.JSONB) && t.Rigor == types.Strict:
		return "jsonb"
	case t.IsArray() && t.Rigor != types.Strict:
		return "array"
	}
	return ""
}

// match writes an operator on patterns; empty: it is SQLite's own.
func (b operators) match(n *syntax.Binary, x value, operands []string) (sql string) {
	op, not := strings.CutPrefix(n.Op, "!")
	switch {
	case op == "~~", op == "LIKE" && (b.strict() || x.exact()):
		sql = call("like", operands...)
	case op == "~~*", op == "ILIKE":
		sql = call("ilike", operands...)
	case op == "~":
		sql = call("regexp_like", operands...)
	case op == "~*":
		sql = call("regexp_like", append(operands, "'i'")...)
	default:
		return ""
	}
	if not || n.Not {
		return "(NOT " + sql + ")"
	}
	return sql
}

// listed returns the elements of ARRAY[…], each with the cast that the array has.
func (b operators) listed(n syntax.Node) ([]syntax.Node, bool) {
	switch n := n.(type) {
	case *syntax.Array:
		return slices.Clone(n.Items), true
	case *syntax.Row:
		if len(n.Items) == 1 {
			return b.listed(n.Items[0])
		}
	case *syntax.Cast:
		items, ok := b.listed(n.X)
		b.spend(copyWork * len(items))
		to := syntax.TypeName{Name: strings.TrimSuffix(n.Type.Name, "[]")}
		for i, item := range items {
			items[i] = &syntax.Cast{Span: item.Extent(), X: item, Type: to}
		}
		return items, ok
	}
	return nil, false
}

// quantified binds ANY and ALL. As IN and NOT IN they use indexes.
func (b operators) quantified(n *syntax.Quantified) value {
	x, in := b.expr(n.X), ""
	if n.Op == "=" && !n.All {
		in = " IN ("
	} else if (n.Op == "<>" || n.Op == "!=") && n.All {
		in = " NOT IN ("
	}
	if items, ok := b.listed(n.Y); ok && in != "" { // a CHECK may have no subquery
		values := append([]value{x}, b.exprs(items)...)
		b.compare(values)
		return b.yield(n, b.sql(x)+in+strings.Join(b.sqls(values[1:]), ", ")+")", boolean)
	}
	rows := b.candidates(x, n.Y, slices.Contains([]string{"<", "<=", ">", ">="}, n.Op))
	if in != "" {
		return b.yield(n, b.sql(x)+in+rows+")", boolean)
	}
	test := b.match(&n.Binary, value{Type: text}, []string{b.sql(x), "pg_value"})
	if test == "" {
		test = "(" + b.sql(x) + ") " + n.Op + " pg_value"
	}
	// NULL counts as half true.
	fold := "coalesce(max(coalesce(" + test + ", 0.5)), 0)"
	if n.All {
		fold = "coalesce(min(coalesce(" + test + ", 0.5)), 1)"
	}
	return b.yield(n, overRows(rows, "nullif("+fold+", 0.5)"), boolean)
}

// candidates writes a query for what ANY or ALL compares x with.
func (b operators) candidates(x value, set syntax.Node, order bool) string {
	if sub, ok := set.(*syntax.Subquery); ok {
		b.compareBy([]value{x, b.expr(sub)}, order)
		return "SELECT * FROM " + b.Text(sub)
	}
	b.sets++
	array, element := b.coerce(b.expr(set), types.Of(x.OID).Array()), "value"
	if x.IsZoned() || array.IsZoned() {
		x, array = b.instant(x), b.instant(array)
	}
	if x = b.coerce(x, array.Element()); x.Is(types.Bytea) {
		element = "unhex(substr(value, 3))"
	} else if order && x.ranked() {
		b.Replace(x.node, b.rank(x)(b.sql(x)))
		element = b.rank(x)(element)
	} else if key := sortKey(x.Type); key != "" {
		b.Replace(x.node, call(key, b.sql(x)))
		element = call(key, element)
	}
	return "SELECT " + element + " FROM json_each(coalesce(" + b.elements(array) + ", '[null]'))"
}

// elements writes an array for json_each.
func (b *binder) elements(array value) string {
	if array.exact() && array.IsArray() {
		return b.sql(array)
	}
	return call("array", b.sql(array))
}

func (b operators) concat(n *syntax.Binary, x, y value) value {
	both := []value{x, y}
	switch t := b.common(x, y); {
	case t.Is(types.JSONB):
		b.unify(both)
		return b.yield(n, call("jsonb_concat", b.sqls(both)...), jsonb)
	case t.IsArray():
		b.unify(both)
		return b.yield(n, call("array_cat", b.sqls(both)...), t)
	case x.IsArray():
		return b.yield(n, call("array_append", b.sqls(both)...), x.Type)
	case y.IsArray():
		return b.yield(n, call("array_cat", "json_array("+b.sql(x)+")", b.sql(y)), y.Type)
	case t.Is(types.Bytea) && t.Rigor == types.Strict:
		b.unify(both)
		return b.yield(n, "CAST("+b.Text(n)+" AS BLOB)", t)
	}
	b.printed(x)
	b.printed(y)
	return b.derived(types.Text, x, y)
}

// printed has a value of PostgreSQL's be the text that it is there.
func (b *binder) printed(v value) {
	if v = b.coerce(v, text); v.exact() && !v.IsText() && !v.IsInteger() {
		b.convert(v, text)
	}
}

// output is printed for the arguments of functions, where a boolean is t or f.
func (b *binder) output(values ...value) {
	for _, v := range values {
		if v.isBool() && v.exact() {
			b.Wrap("substr('ft', 1 + (", v.node, "), 1)")
		} else {
			b.printed(v)
		}
	}
}

func (b operators) containment(n *syntax.Binary, x, y value) value {
	function := "array_contains"
	if n.Op == "&&" || n.Op == "?|" {
		function = "array_overlaps"
	}
	if n.Op[0] == '?' {
		keys := call("jsonb_keys", b.sql(b.coerce(x, jsonb)))
		if n.Op == "?" {
			return b.yield(n, call(function, keys, "json_array("+b.sql(b.coerce(y, text))+")"),
				boolean)
		}
		return b.yield(n, call(function, keys, b.sql(b.coerce(y, text.Array()))), boolean)
	}
	both := []value{x, y}
	if t := b.unify(both); t.IsJSON() && n.Op != "&&" {
		function = "jsonb_contains"
	} else if !t.IsArray() {
		return b.undefined(n, x, y)
	}
	if n.Op == "<@" {
		slices.Reverse(both)
	}
	return b.yield(n, call(function, b.sqls(both)...), boolean)
}
