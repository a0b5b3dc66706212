package bind

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// replaceTyped replaces a node by the given SQL, and returns a value of type t.
func (b *binder) replaceTyped(n syntax.Node, sql string, t types.Type) value {
	b.Replace(n, sql)
	return value{Type: t}
}

// undefined aborts because no operator takes these operands. It has a result only so that callers can
// return it.
func (b *binder) undefined(n *syntax.Binary, x, y value) value {
	b.check(n, pgsql.Errorf("42883", "operator does not exist: %s %s %s", x.Unsized(), n.Op,
		y.Unsized()))
	return value{}
}

// unary binds NOT, ISNULL, COLLATE, ~ or a sign. A negated constant stays a constant; the smallest int8
// arrives as a float, because its digits alone overflow.
func (b looseTyping) unary(n *syntax.Unary) value {
	x := b.expr(n.X)
	switch {
	case n.Op == "NOT":
		b.coerce(x, b.sharedType(types.Bool))
		fallthrough
	case n.Op == "ISNULL":
		return b.derived(types.Bool, x)
	case n.Op == "COLLATE":
		return value{Type: b.coerce(x, b.sharedType(types.Text)).Type, column: x.column}
	case n.Op == "-" && x.Is(types.Interval):
		return b.replaceTyped(n, call("interval_mul", b.sql(x), "-1"), interval)
	case n.Op[0] == '~' && !x.IsInteger():
		return value{Type: b.sharedType(types.Int8)}
	}

	if x = b.coerce(x, b.sharedType(types.Numeric)); !x.IsNumber() {
		return value{traits: traits{fractional: x.fractional}}
	}

	v := value{Type: x.Type, neutral: x.neutral, column: n.Op == "+", traits: x.traits}
	if whole, ok := x.constant.(int64); ok && n.Op == "-" {
		v.constant = -whole
	} else if f, ok := x.constant.(float64); ok && n.Op == "-" && f == 1<<63 {
		v.constant = int64(-1 << 63)
		v.Type = b.sharedType(types.Int8)
	} else if ok && n.Op == "-" {
		v.constant = -f
	}
	return v
}

// binary binds an operator with two operands. The default case is pattern matching, such as LIKE and ~.
func (b looseTyping) binary(n *syntax.Binary) value {
	if borrowed.Has(n.Op) {
		return b.operator(n, b.expr(n.X), b.expr(n.Y))
	}

	outside := b.inLike
	b.inLike = n.Op == "LIKE" || outside && n.Op == "||"
	x := b.expr(n.X)
	y := b.expr(n.Y)
	truth := b.sharedType(types.Bool)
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
		v := b.arithmetic(n, x.asTime(), y.asTime())
		v.fractional = (x.fractional || y.fractional) && !v.temporal() && strings.Contains("+-*/%", n.Op)
		v.wholeField = (x.wholeField || y.wholeField) && v.IsNumber()
		v.mailTime = (x.mailTime || y.mailTime) && v.IsMoment()
		return v
	case "^":
		v := b.replaceTyped(n, "pow("+b.sql(b.coerce(x, float))+", "+b.sql(b.coerce(y, float))+")", float)
		v.fractional = true
		return v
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

// checkPrecedence refuses expressions such as a = b IN (…), where the dialects differ in
// precedence. x is the left operand of n.
func (b *binder) checkPrecedence(n syntax.Node, x value) {
	inner, ok := x.node.(*syntax.Binary)
	if ok && x.isStrict() && !b.parsedAsPostgreSQL() && slices.Contains([]string{"=", "<>", "!="}, inner.Op) {
		b.check(n, pgsql.Unsupported(inner.Op+" before IN, LIKE or BETWEEN without parentheses",
			"write a = (b IN (…))"))
	}
}

// pattern makes the character classes of a regular expression match Unicode, as in PostgreSQL.
func (b *binder) pattern(v value) {
	if written, ok := v.constant.(string); ok {
		b.set(v, builtin.UnicodeClasses(written))
	} else if !b.stored {
		b.Replace(v.node, call("unicode_classes", b.sql(v)))
	}
}

// compare converts values to forms that are equal in SQLite exactly if the values are equal in
// PostgreSQL.
func (b *binder) compare(values []value) { b.compareBy(values, false) }

// compareBy is like compare. If order is set, the forms also sort like the values.
func (b *binder) compareBy(values []value, order bool) {
	if width := len(values[0].fields); width > 0 && !slices.ContainsFunc(values, value.isComposite) {
		for i := range width {
			var fields []value
			for _, v := range values {
				b.spend(1)
				if len(v.fields) == width {
					fields = append(fields, v.fields[i])
				}
				if len(v.fields) == width && isCompound(v.node) {
					b.dropNumericAffinity(v.fields[i])
				}
			}
			b.compareBy(fields, order)
		}
		return
	}

	b.rules.compareScalars(values, order)
}

// compareAsOIDs converts a regproc, which the catalogue stores as a name, if it is compared with an OID.
func (b looseTyping) compareAsOIDs(values []value) {
	for i, v := range values {
		if b.plan.System && v.Is(types.RegProc) && v.column && v.node != nil &&
			slices.ContainsFunc(values, func(other value) bool { return other.Is(types.ObjectID) }) {
			b.Replace(v.node, call("to_regproc", b.sql(v)))
			values[i].Type = types.Of(types.ObjectID)
		}
	}
}

// compareScalars rewrites bound values so that SQLite compares them as their common type requires. order
// says that they must also sort correctly.
func (b looseTyping) compareScalars(values []value, order bool) {
	b.compareAsOIDs(values)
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
		if numbers && v.Is(types.Interval) && v.node != nil { // the numbers are seconds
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

// computed reports whether v is a number without affinity, so that SQLite would not convert text
// that it is compared with.
func (v value) computed() bool { return v.IsNumber() && !v.column && !v.neutral && !v.isStrict() }

// sortKey returns the function that normalises stored values of t for comparison, or "".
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

// match returns the SQL for a pattern matching operator, or "" if SQLite's own applies.
func (b *binder) match(n *syntax.Binary, x value, operands []string) (sql string) {
	op, not := strings.CutPrefix(n.Op, "!")
	if op == "LIKE" && (b.sessionIsPostgreSQL() || x.isStrict()) {
		op = "~~"
	}

	switch op = b.matchOperator(op, x); {
	case op == "~~":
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

// arrayItems returns the elements of ARRAY[…], with the array's cast applied to each.
func (b *binder) arrayItems(n syntax.Node) ([]syntax.Node, bool) {
	switch n := n.(type) {
	case *syntax.Array:
		return slices.Clone(n.Items), true
	case *syntax.Row:
		if len(n.Items) == 1 {
			return b.arrayItems(n.Items[0])
		}
	case *syntax.Cast:
		items, ok := b.arrayItems(n.X)
		b.spend(copyWork * len(items))
		to := syntax.TypeName{Span: n.Type.Span, Name: strings.TrimSuffix(n.Type.Name, "[]")}
		for i, item := range items {
			items[i] = &syntax.Cast{Span: item.Extent(), X: item, Type: to}
		}
		return items, ok
	}
	return nil, false
}

// quantified binds ANY and ALL. Where possible it uses IN and NOT IN, which can use indexes.
func (b looseTyping) quantified(n *syntax.Quantified) value {
	x := b.expr(n.X)
	in := ""
	if n.Op == "=" && !n.All {
		in = " IN ("
	} else if (n.Op == "<>" || n.Op == "!=") && n.All {
		in = " NOT IN ("
	}

	if items, ok := b.arrayItems(n.Y); ok && in != "" { // a list, because a CHECK may have no subquery
		values := append([]value{x}, b.exprs(items)...)
		b.compare(values)
		return b.replaceTyped(n, b.sql(x)+in+strings.Join(b.sqls(values[1:]), ", ")+")", boolean)
	}

	rows := b.candidates(x, n.Y, slices.Contains([]string{"<", "<=", ">", ">="}, n.Op))
	if in != "" {
		return b.replaceTyped(n, b.sql(x)+in+rows+")", boolean)
	}

	test := b.match(&n.Binary, value{Type: text}, []string{b.sql(x), "pg_value"})
	if test == "" {
		test = "(" + b.sql(x) + ") " + n.Op + " pg_value"
	}
	return b.replaceTyped(n, pgrewrite.Quantify(rows, test, n.All), boolean)
}

// candidates returns a query for the values that ANY or ALL compares with x.
// It binds set, which is a subquery or an array, and also rewrites x to the form in which they are
// compared.
func (b *binder) candidates(x value, set syntax.Node, order bool) string {
	if sub, ok := set.(*syntax.Subquery); ok {
		b.compareBy([]value{x, b.expr(sub)}, order)
		return "SELECT * FROM " + b.Text(sub)
	}

	b.sets++
	array := b.coerce(b.expr(set), types.Of(x.OID).Array())
	element := "value"

	if x.IsZoned() || array.IsZoned() {
		x, array = b.toTimestamptz(x), b.toTimestamptz(array)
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

// elements returns the SQL for an array as the argument of json_each.
func (b *binder) elements(array value) string {
	if array.isStrict() && array.IsArray() {
		return b.sql(array)
	}
	return call("array", b.sql(array))
}

// concat binds || under loose typing, for jsonb, arrays, bytea or else text.
func (b *binder) concat(n *syntax.Binary, x, y value) value {
	both := []value{x, y}
	switch t := b.commonType(x, y); {
	case t.Is(types.JSONB):
		b.unify(both)
		return b.replaceTyped(n, call("jsonb_concat", b.sqls(both)...), jsonb)
	case t.IsArray():
		b.unify(both)
		return b.replaceTyped(n, call("array_cat", b.sqls(both)...), t)
	case x.IsArray():
		return b.replaceTyped(n, call("array_append", b.sqls(both)...), x.Type)
	case y.IsArray():
		return b.replaceTyped(n, call("array_cat", "json_array("+b.sql(x)+")", b.sql(y)), y.Type)
	case t.Is(types.Bytea) && t.Rigor == types.Strict:
		b.unify(both)
		return b.replaceTyped(n, "CAST("+b.Text(n)+" AS BLOB)", t)
	}

	b.castToText(x)
	b.castToText(y)
	return b.derived(types.Text, x, y)
}

// castToText converts a strict value to PostgreSQL's text form.
func (b *binder) castToText(v value) {
	if v = b.coerce(v, text); v.isStrict() && !v.IsText() && !v.IsInteger() {
		b.convert(v, text)
	}
}

// output is like castToText for function arguments, where a boolean becomes t or f.
func (b *binder) output(values ...value) {
	for _, v := range values {
		if v.isBool() && v.isStrict() {
			b.Wrap("substr('ft', 1 + (", v.node, "), 1)")
		} else {
			b.castToText(v)
		}
	}
}

// containment binds @>, <@ and && under loose typing. It also binds ?, ?| and ?&, as tests on the array of
// a document's keys.
func (b *binder) containment(n *syntax.Binary, x, y value) value {
	function := "array_contains"
	if n.Op == "&&" || n.Op == "?|" {
		function = "array_overlaps"
	}

	if n.Op[0] == '?' {
		keys := call("jsonb_keys", b.sql(b.coerce(x, jsonb)))
		if n.Op == "?" {
			return b.replaceTyped(n, call(function, keys, "json_array("+b.sql(b.coerce(y, text))+")"),
				boolean)
		}
		return b.replaceTyped(n, call(function, keys, b.sql(b.coerce(y, text.Array()))), boolean)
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
	return b.replaceTyped(n, call(function, b.sqls(both)...), boolean)
}
