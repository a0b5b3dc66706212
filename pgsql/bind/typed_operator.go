package bind

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file binds operators by PostgreSQL's rules for types.

// requireBoolean coerces v to boolean, and rejects another type. construct names its context in the error.
func (b *binder) requireBoolean(v value, construct string) {
	v = b.coerce(v, b.sharedType(types.Bool))
	if v.Known() && !v.isBool() {
		b.rules.reject(v.node, pgsql.Errorf("42804", "argument of %s must be type boolean, not type %s",
			construct, v.Unsized()))
	}
}

func (b exactTyping) unary(n *syntax.Unary) value {
	if number, ok := n.X.(*syntax.Literal); ok && number.Kind == syntax.Number && n.Op == "-" {
		return b.numberLiteral(n, "-"+number.Text)
	}

	x := b.expr(n.X)
	switch n.Op {
	case "NOT":
		b.requireBoolean(x, n.Op)
	case "ISNULL":
		if x.isComposite() {
			b.compositeNullTest(n, x, !b.tree.Tokens[n.To-1].Is("ISNULL"))
		}
	case "COLLATE":
		if b.Text(syntax.Span{From: n.X.Extent().To, To: n.To}) != "" {
			b.check(n, pgsql.UnknownCollation(b.tree.Tokens[n.To-1].Value()))
		}
		x = b.coerce(x, text)
		return value{Type: x.Type, name: x.name, numericAffinity: x.numericAffinity}
	default:
		return b.overloaded(n, n.Op, x)
	}
	return value{Type: boolean}
}

var (
	comparisons = syntax.NewKeywords("= <> != < <= > >=")
	orders      = syntax.NewKeywords("< <= > >=")
	// operatorNames gives the names in package pgfunc of operators that are words.
	operatorNames = map[string]string{"LIKE": "~~", "ILIKE": "~~*", "SIMILAR": ":similar"}
)

func (b exactTyping) binary(n *syntax.Binary) value {
	x, y := b.expr(n.X), b.expr(n.Y)
	switch word := b.tree.Tokens[n.To-1]; {
	case n.Op == "AND", n.Op == "OR":
		b.requireBoolean(x, n.Op)
		b.requireBoolean(y, n.Op)
		b.shortCircuit(n)
	case n.Op == "IS" && isNull(n.Y):
		b.nullTest(n, x)
	case n.Op == "IS" && !n.Distinct && (word.Is("TRUE") || word.Is("FALSE")):
		b.requireBoolean(x, "IS "+word.Text)
	case n.Op == "IS" && b.listRows(n):
	case n.Op == "IS", comparisons.Has(n.Op):
		bounds := b.localBounds(n.Op, x, y) + b.localBounds(mirrored.Replace(n.Op), y, x)
		b.compareWith(n.Op, []value{x, y})
		if bounds != "" {
			b.Wrap("", n, bounds)
		}
	default:
		return b.operator(n, x, y)
	}
	return value{Type: boolean}
}

// shortCircuit keeps AND and OR from computing a right operand that may fail, if the left one decides.
// SQLite does so itself only in conditions.
func (b *binder) shortCircuit(n *syntax.Binary) {
	const longest = 2000                          // the operand is repeated, and may hold others
	if !b.scope.inSelectList || b.scope.hasKeys { // a key of GROUP BY must keep its translation
		return
	}

	if y := b.Text(n.Y); len(y) <= longest && strings.Contains(y, builtin.Prefix) && !b.hasEffect(n.Y) {
		b.evaluateLazily(n)
	}
}

// evaluateLazily rewrites AND or OR to a CASE, which has the right operand twice.
func (b *binder) evaluateLazily(n *syntax.Binary) {
	decides := "1"
	if n.Op == "AND" {
		decides = "0"
	}

	b.Replace(n, fmt.Sprintf("CASE %s WHEN %s THEN %[2]s WHEN 1 - %[2]s THEN %s ELSE NULL %s (%[3]s) END",
		b.Text(n.X), decides, b.Text(n.Y), n.Op))
}

// listRows lists the columns on both sides of IS DISTINCT FROM, if those are whole rows of one shape.
// It reports whether it has rewritten them.
func (b *binder) listRows(n *syntax.Binary) bool {
	var lists, shapes [2][]string
	for i, side := range []syntax.Node{unparenthesized(n.X), unparenthesized(n.Y)} {
		switch side := side.(type) {
		case *syntax.Star:
		case *syntax.Name:
			if m, _ := b.lookup(side); m.column != nil {
				return false
			}
		default:
			return false
		}

		fields, _ := b.rowOf(value{node: side})
		for _, c := range fields {
			b.checkComparable(n, c)
			lists[i] = append(lists[i], collated(c.sql, c.Exact()))
			shapes[i] = append(shapes[i], c.Info().Name)
		}
	}

	if lists[0] == nil || !slices.Equal(shapes[0], shapes[1]) {
		return false
	}

	b.Replace(n.X, "("+strings.Join(lists[0], ", ")+")")
	b.Replace(n.Y, "("+strings.Join(lists[1], ", ")+")")
	return true
}

func isNull(n syntax.Node) bool {
	word, ok := n.(*syntax.Literal)
	return ok && word.Is("NULL")
}

// nullTest binds IS [NOT] NULL, which for a row tests all its fields.
func (b *binder) nullTest(n *syntax.Binary, x value) {
	if x.isComposite() && !n.Distinct {
		b.compositeNullTest(n, x, n.Not)
		return
	}

	fields, _ := b.rowOf(x)
	if fields == nil {
		return
	}
	if _, isRow := unparenthesized(n.X).(*syntax.Row); isRow && n.Distinct { // the row itself is never NULL
		b.Replace(n, strconv.FormatBool(n.Not))
		return
	}

	tests := make([]string, len(fields))
	for i, field := range fields {
		tests[i] = field.sql + " ISNULL"
		if n.Not {
			tests[i] = field.sql + " NOTNULL"
		}
	}
	b.Replace(n, strings.Join(tests, " AND "))
}

// operator binds an operator of package pgfunc.
func (b *binder) operator(n *syntax.Binary, x, y value) value {
	args := []value{x, y}
	if n.Escape != nil {
		args = append(args, b.expr(n.Escape))
	}

	name, negated := operatorName(n)
	name = b.matchOperator(name, x)

	var v value
	if strings.HasPrefix(name, "~~") && b.inMail() && b.hasExactTypes() {
		v = b.likeInMail(n, name, args)
	} else {
		v = b.overloaded(n, name, args...)
	}
	if negated {
		b.Wrap("(NOT ", n, ")")
	}
	return v
}

// operatorName returns the name in package pgfunc of an operator's positive form, and whether ! or NOT
// negates it.
func operatorName(n *syntax.Binary) (name string, negated bool) {
	name, negated = strings.CutPrefix(n.Op, "!")
	if other, ok := operatorNames[name]; ok {
		name = other
	}
	return name, negated || n.Not
}

var mirrored = strings.NewReplacer("<", ">", ">", "<")

// localBounds returns conditions that follow from "column op instant", and that can use an index on
// a column without a time zone. The comparison itself converts the column.
func (b *binder) localBounds(op string, column, instant value) (sql string) {
	if !column.column || !column.Is(types.Date, types.Timestamp) || !instant.Is(types.Timestamptz) ||
		instant.column || strings.Contains(b.sql(instant), "random") || b.hasEffect(instant.node) ||
		column.Is(types.Timestamp) && b.zoneSQL() == pgfunc.UTC {
		return ""
	}

	bound := func(direction string) string {
		return call("local_bound_timestamptz_text_int4", b.sql(instant), b.zoneSQL(), direction)
	}

	if op == "=" || op == ">" || op == ">=" {
		sql += " AND " + b.sql(column) + " >= " +
			pgfunc.CastSQL(bound("-1"), timestamp, column.Unsized(), pgfunc.Explicit, pgfunc.UTC)
	}
	if op == "=" || op == "<" || op == "<=" {
		sql += " AND " + b.sql(column) + " <= " + bound("1")
	}
	return sql
}

// among binds IN or BETWEEN. SQLite lacks BETWEEN SYMMETRIC, so that tests both orders of the bounds.
func (b exactTyping) among(n *syntax.Among) value {
	values := append([]value{b.expr(n.X)}, b.exprs(n.List)...)
	if !n.Between {
		if len(values) == 1 {
			b.check(n, pgsql.Errorf("42601", "IN needs at least one value"))
		}
		b.compare(values)
		return value{Type: boolean}
	}

	after := b.tree.Tokens[n.X.Extent().To:]
	negated := after[0].Is("NOT")
	bounds := b.localBounds(">=", values[0], values[1]) + b.localBounds("<=", values[0], values[2])
	b.compareWith(">=", values)

	x := b.sql(values[0])
	low := b.sql(values[1])
	high := b.sql(values[2])
	sql := x + " BETWEEN " + low + " AND " + high
	if after[1].Is("SYMMETRIC") || negated && after[2].Is("SYMMETRIC") {
		sql = sql + " OR " + x + " BETWEEN " + high + " AND " + low
		bounds = ""
	}

	b.Replace(n, sql+bounds)
	if negated {
		b.Wrap("NOT (", n, ")")
	}
	return value{Type: boolean}
}

// compareWith is [binder.compareBy] for an operator, which an error then names.
func (b *binder) compareWith(op string, values []value) {
	b.comparison = op
	b.compareBy(values, orders.Has(op))
	b.comparison = ""
}

// comparedAs returns the type in which values are compared.
// It aborts if they have none.
func (b *binder) comparedAs(values []value, order bool) types.Type {
	t, ok := pgfunc.Compared(typesOf(values))
	if common, _ := pgfunc.Common(typesOf(values)); common.Is(types.Float4) && len(values) > 2 && !order {
		t = common // the items of IN get a common type first
	}

	if !ok {
		x, y := mismatchedTypes(values)
		op := "="
		if comparisons.Has(b.comparison) {
			op = strings.Replace(b.comparison, "!=", "<>", 1)
		} else if order {
			op = "<"
		}
		pgsql.Abort(pgfunc.Mismatch("42883", "does not exist", op, true, []types.Type{x, y}))
	}
	return t
}

// compareScalars converts bound values to the type in which they are compared, and checks the labels of
// enums. If order is set, labels become their ranks.
func (b exactTyping) compareScalars(values []value, order bool) {
	if slices.ContainsFunc(values, value.isComposite) {
		b.packRows(values)
	}

	t := b.comparedAs(values, order)
	enum := value{enum: enumOf(values), elementEnum: labelsOf(values)}
	if order {
		checkSortable(t)
	}

	if t.Is(types.Timestamp) && b.comparedAsDates(values) {
		return
	}

	ordersNumbers := order && slices.ContainsFunc(values, value.mayLookLikeNumber)
	for _, v := range values {
		if v.open && enum.enum != "" && (v.isParam() || v.constant != nil) {
			v = b.coerce(v, t)
			b.checkLabel(v, enum.enum)
		}
		if !v.Is(types.Char) || !t.Is(types.Char) { // the collation ignores the padding
			v = b.converted(v, t, pgfunc.Implicit)
		}
		if ordersNumbers || isCompound(v.node) {
			b.dropNumericAffinity(v)
		}
		if order && enum.ranked() && (v.node != nil || v.edit != nil) {
			b.rewrite(v, b.rank(enum))
		}
	}
	b.compareAsAddresses(values)
}

// comparedAsDates compares columns of dates with timestamps without converting those columns, so that
// their indexes apply. It reports false for other values. The stored text of a date sorts like that of a
// timestamp, once midnight is cut off.
func (b exactTyping) comparedAsDates(values []value) bool {
	isColumn := func(v value) bool { return v.column && v.Is(types.Date) }
	isOther := func(v value) bool { return !v.Is(types.Date) && (!v.Is(types.Timestamp) || v.column || v.node == nil) }
	if b.stored || !slices.ContainsFunc(values, isColumn) || slices.ContainsFunc(values, isOther) {
		return false
	}

	for _, v := range values {
		if v.Is(types.Timestamp) {
			b.rewrite(v, func(x string) string { return "rtrim(replace((" + x + ") || '$', ' 00:00:00$', ''), '$')" })
		}
	}
	return true
}

// quantified binds ANY and ALL. Where possible it uses IN and NOT IN, which can use indexes.
func (b exactTyping) quantified(n *syntax.Quantified) value {
	x := b.expr(n.X)
	set := b.expr(n.Y)

	order := orders.Has(n.Op)
	element := operand{"pg_value", set.Type}
	rows := ""
	if _, ok := n.Y.(*syntax.Subquery); !ok {
		if order {
			b.dropNumericAffinity(x)
		}

		x, set = b.arrayOperands(n, x, set)
		element.Type = set.Element()
		rows = "SELECT " + pgfunc.ElementSQL("value", element.Type) + " FROM json_each(coalesce(" +
			b.sql(set) + ", '[null]'))"
	} else {
		if comparisons.Has(n.Op) {
			b.compareWith(n.Op, []value{x, set})
		}
		rows = "SELECT * FROM " + b.sql(set)
	}

	test := b.sql(x) + " " + n.Op + " pg_value"
	list := rows
	if array, ok := set.constant.(string); ok { // a CHECK may have no subquery
		list = elementList(array, element.Type)
	}

	rank := b.rank(x)
	if order && x.enum != "" && set.IsArray() {
		test = rank(b.sql(x)) + " " + n.Op + " " + rank("pg_value")
	}

	searches := b.perRow && set.IsArray() && set.constant == nil
	switch {
	case !comparisons.Has(n.Op):
		name, negated := operatorName(&n.Binary)
		x = b.coerce(x, text)

		var result types.Type
		if test, result = b.operation(b.matchOperator(name, x), operand{b.sql(x), x.Type}, element); !result.Is(types.Bool) {
			b.slip(n, "42809", n.Op+" is no comparison, which ANY and ALL need", "correct the operator")
		}
		if negated {
			test = "NOT " + test
		}
	case n.Op == "=" && !n.All && searches:
		return b.replaceTyped(n, b.isElement(x, set), boolean)
	case n.Op != "=" && n.All && !order && searches:
		return b.replaceTyped(n, "NOT "+b.isElement(x, set), boolean)
	case n.Op == "=" && !n.All:
		return b.replaceTyped(n, b.sql(x)+" IN ("+list+")", boolean)
	case n.Op != "=" && n.All && !order:
		return b.replaceTyped(n, b.sql(x)+" NOT IN ("+list+")", boolean)
	}

	return b.replaceTyped(n, pgrewrite.Quantify(rows, test, n.All), boolean)
}

// isElement returns the SQL of x = ANY (array) without a subquery.
func (b *binder) isElement(x, array value) string {
	has := func(element string) string {
		position, _ := b.operation("array_position", operand{b.sql(array), array.Type}, operand{element, array.Element()})
		return position + " NOT NULL"
	}

	sql := "CASE WHEN json_array_length(" + b.sql(array) + ") = 0 THEN 0" +
		" WHEN (" + b.sql(array) + ") IS NULL OR (" + b.sql(x) + ") IS NULL THEN NULL" +
		" WHEN " + has(b.sql(x)) + " THEN 1 WHEN " + has("NULL") + " THEN NULL ELSE 0 END"
	b.spend(len(sql))
	return sql
}

// arrayOperands converts the operands of ANY or ALL, of which the second is an array.
func (b *binder) arrayOperands(n *syntax.Quantified, x, array value) (value, value) {
	b.sets++
	if array.Known() && !array.IsArray() {
		b.check(n, pgsql.Errorf("42809", "op ANY/ALL (array) requires array on right side"))
	} else if !comparisons.Has(n.Op) {
		return x, b.coerce(array, text.Array())
	}

	x = b.rules.packRow(x, array.Element(), pgfunc.Implicit)
	t := b.comparedAs([]value{x, {Type: array.Element()}}, false)
	converted := b.converted(x, t, pgfunc.Implicit)
	b.compareAsAddresses([]value{x, {}})
	return converted, b.converted(array, t.Array(), pgfunc.Implicit)
}

// elementList returns the elements of a constant array as a list for IN. t is their type.
func elementList(array string, t types.Type) string {
	var items []string
	for _, v := range pgsql.Must(types.Elements(array)) {
		items = append(items, pgfunc.ElementSQL(literal(v), t))
	}
	return strings.Join(items, ", ")
}
