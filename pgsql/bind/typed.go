package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/composite"
	"trivet/internal/pgsql/hint"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/pgsetting"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// In a database of the dialect postgresql, every expression has one of PostgreSQL's types and that
// type's exact stored form. This file converts between those types.

// finished completes the SQL of an expression that has just been bound.
func (b *binder) finished(v value) value {
	if b.parsedAsPostgreSQL() && needsParentheses(v) { // SQLite's precedence differs
		b.Wrap("(", v.node, ")")
	}
	return b.rules.complete(v)
}

// complete is the last step for each expression: it makes the type exact and adds its collation.
func (b exactTyping) complete(v value) value {
	b.wasTyped = true
	v.Type = v.Exact()
	if _, enclosed := v.node.(*syntax.Row); !enclosed && v.constant == nil {
		b.collate(v)
	}
	return v
}

// needsParentheses reports whether v is a comparison or a similar test, whose precedence differs in
// SQLite.
func needsParentheses(v value) bool {
	switch n := v.node.(type) {
	case *syntax.Binary:
		return n.Op != "AND" && n.Op != "OR" && v.isBool()
	case *syntax.Unary:
		return n.Op == "ISNULL"
	case *syntax.Among, *syntax.Quantified:
		return true
	}
	return false
}

// collate makes SQLite compare a value as its type requires.
func (b *binder) collate(v value) {
	sub, isQuery := v.node.(*syntax.Subquery)
	if !v.Known() || v.IsInteger() || v.isBool() || isQuery && isSet(b.tree, sub) {
		return
	}

	if sql := b.sql(v); collated(sql, v.Type) != sql {
		b.Replace(v.node, collated(sql, v.Type))
	}
}

// collated adds a type's collation to an expression. SQLite passes a collation up from operands, so
// one that has no place in the result must be overridden.
func collated(sql string, t types.Type) string {
	name := t.Collation()
	if name == "" && !t.IsNumber() && !t.Is(types.Bool) && strings.Contains(sql, " COLLATE pg_") {
		name = "BINARY"
	}

	if name == "" || strings.HasSuffix(sql, " COLLATE "+name) {
		return sql
	}
	return sql + " COLLATE " + name
}

// recollated is like [collated] for a converted value. The column of a subquery has a collation even
// if its SQL names none.
func recollated(sql string, from, to types.Type) string {
	const binary = " COLLATE BINARY"
	sql = collated(sql, to)
	if from.Collation() != "" && to.Collation() == "" && to.IsText() && !strings.HasSuffix(sql, binary) {
		return sql + binary
	}
	return sql
}

// zoneSQL returns the SQL of the session's time zone. A translation is only used in the zone that it was
// made for, unless it is stored or changes the zone itself.
func (b *binder) zoneSQL() string {
	if b.stored || (b.setsConfig || b.accesses.readsZone) && b.hasExactTypes() {
		return b.rules.storedZone()
	}
	if b.Zone == nil {
		return pgfunc.UTC
	}
	return literal(b.Zone.String())
}

// storedZone returns SQL that reads the session's time zone when it runs.
func (exactTyping) storedZone() string { return call("session_zone") }

func (exactTyping) withCollation(sql string, t types.Type) string { return collated(sql, t.Exact()) }

func (b exactTyping) reject(n syntax.Node, err error) { b.check(n, err) }

// convertsEachRow reports whether a conversion goes inside a subquery, as it must for the operand of IN,
// ANY or ALL.
func (b exactTyping) convertsEachRow(n *syntax.Subquery) bool { return isSet(b.tree, n) }

// replaceByConstant replaces an expression by a constant.
func (b *binder) replaceByConstant(n syntax.Node, constant any, t types.Type) value {
	b.Replace(n, collated(literal(constant), t.Exact()))
	return value{Type: t.Exact(), node: n, constant: constant}
}

// numberLiteral binds a number as the first of int4, int8 and numeric that holds it.
func (b exactTyping) numberLiteral(n syntax.Node, written string) value {
	if whole, err := strconv.ParseInt(written, 10, 64); err == nil && integer.CheckRange(whole) == nil {
		return b.replaceByConstant(n, whole, integer)
	} else if err == nil {
		return b.replaceByConstant(n, whole, bigint)
	}

	constant, err := numeric.Exact().Parse(written)
	b.check(n, err)
	return b.replaceByConstant(n, constant, numeric)
}

// binaryLiteral binds B'…' and X'…', which are bit strings.
func (b exactTyping) binaryLiteral(n *syntax.Literal) value {
	t := types.Of(types.Bit).Exact()
	bits, err := t.Parse(n.Text[:1] + n.Text[2:len(n.Text)-1])
	b.check(n, err)
	return b.replaceByConstant(n, bits, t)
}

// caseResult converts the bound results of a CASE to their common type, and returns the value of the
// whole. As in PostgreSQL, a column after ELSE gives it its name.
func (b exactTyping) caseResult(n *syntax.Case, results []value) value {
	v := value{name: "case", enum: enumOf(results), elementEnum: labelsOf(results)}
	if otherwise := results[len(n.Whens):]; len(otherwise) > 0 {
		if otherwise[0].column {
			v.name = otherwise[0].name
		}
		results = slices.Concat(otherwise, results[:len(n.Whens)]) // among equally good types, that of ELSE wins
	}

	v.Type = b.unify(results)
	return v
}

// days gives the dates that are words, as days from today.
var days = map[string]string{"yesterday": "-1", "today": "0", "tomorrow": "1"}

// namesPresent reports whether v is a constant such as 'now'::text, which older dumps have in defaults.
func (v value) namesPresent() bool {
	word, _ := v.constant.(string)
	return v.IsText() && (word == "now" || days[word] != "")
}

// coerceOpen gives an open value a type.
// A parameter's type is recorded in the plan. A string is parsed now, unless its value depends on the time
// or the settings of the execution.
func (b exactTyping) coerceOpen(v value, to types.Type) value {
	if !to.Known() {
		to = text
	}

	v.open = false
	v.Type = to.Unsized().Exact()
	written, isText := v.constant.(string)
	switch word := strings.ToLower(written); {
	case v.isParam() && b.plan.Params[v.param-1].Known():
		v.Type = b.plan.Params[v.param-1].Exact()
	case v.isParam():
		b.plan.Params[v.param-1] = v.Type
	case !isText: // NULL
	case word == "now" && (to.IsMoment() || to.Is(types.Time)):
		b.Replace(v.node, call("now"))
		return b.converted(value{Type: timestamptz, node: v.node}, v.Type, pgfunc.Explicit)
	case days[word] != "" && to.IsMoment():
		today, _ := b.operation("current_date")
		sql, _ := b.operation("+", operand{today, date}, operand{days[word], integer})
		b.Replace(v.node, sql)
		return b.converted(value{Type: date, node: v.node}, v.Type, pgfunc.Explicit)
	case !b.stored && b.nesting == 0 && v.node != nil && pgsetting.ReadsByStyle(written, to):
		b.Replace(v.node, literal(written))
		return b.converted(value{Type: text.Exact(), node: v.node, name: v.name}, v.Type, pgfunc.Explicit)
	default:
		constant, err := v.In(b.zoneOfLiteral(v.node, written, v.Type)).Parse(written)
		b.check(v.node, err)
		name := v.name
		v = b.replaceByConstant(v.node, constant, v.Type)
		v.name = name
	}

	b.collate(v)
	return v
}

func (b exactTyping) castValue(v value, to types.Type) value {
	return b.converted(b.packRow(v, to, pgfunc.Explicit), to, pgfunc.Explicit)
}

// converted converts a value whose cast to a type is allowed.
func (b *binder) converted(v value, to types.Type, context pgfunc.Context) value {
	to = to.Exact()
	if v.open && v.node == nil { // a literal that its subquery has made text
		v.open = false
		v.Type = text.Exact()
		context = pgfunc.Explicit
	} else if v.open {
		v = b.coerce(v, to)
	} else if v.namesPresent() && (to.IsMoment() || to.Is(types.Time)) {
		v = b.rules.coerceOpen(v, to)
	}

	cast := func(sql string) string { return pgfunc.CastSQL(sql, v.Type, to, context, b.zoneSQL()) }
	switch {
	case !v.Known(), cast("x") == "x" && v.Collation() == to.Collation():
	case v.constant != nil && (!b.stored || v.IsZoned() == to.IsZoned()) &&
		!((v.Is(types.Interval, types.Bytea) || v.Element().Is(types.Interval)) && to.IsText()): // settings decide these
		convert := types.Cast
		if context == pgfunc.Assignment {
			convert = types.Assign
		}
		constant, err := convert(v.constant, v.In(b.Zone), to.In(b.Zone))
		b.check(v.node, err)
		v.constant = b.replaceByConstant(v.node, constant, to).constant
	case v.node == nil && v.edit == nil:
		pgsql.Abort(pgsql.Unsupported("converting this column from "+v.Unsized().String()+" to "+
			to.String(), "cast it"))
	default:
		b.rewrite(v, func(sql string) string { return recollated(cast(sql), v.Type, to) })
		v.constant = nil
		v.column = false
	}

	v.Type = to
	return v
}

// makeEditable lets the columns of a subquery be converted after it has been bound.
func (b exactTyping) makeEditable(n *syntax.Subquery, columns []column) {
	var original string
	var names, list []string
	for i := range columns {
		columns[i].edit = func(function func(string) string) {
			if list == nil {
				original = b.Text(n)
				for j := range columns {
					names = append(names, fmt.Sprint("c", j))
				}
				list = slices.Clone(names)
			}

			list[i] = function(list[i])
			b.Replace(n, "(WITH pg_rows("+strings.Join(names, ", ")+") AS "+original+" SELECT "+
				aliased(list, columns)+" FROM pg_rows)")
		}
	}
}

// aliased returns a SELECT list with the names of columns.
func aliased(list []string, columns []column) string {
	items := make([]string, len(list))
	for i, sql := range list {
		items[i] = sql + " AS " + syntax.QuoteName(columns[i].name)
	}
	return strings.Join(items, ", ")
}

// operandOfUnion binds a query in parentheses that is a term of another. Its literals stay open.
func (b *binder) operandOfUnion(n *syntax.Subquery, sorted bool) []column {
	columns := b.query(n.Query, destination{operand: true, sorted: sorted})
	b.rules.makeEditable(n, columns)

	s, single := n.Query.Terms[0].(*syntax.Select)
	if !b.hasExactTypes() || !single || len(n.Query.Terms) > 1 || len(s.Items) != len(columns) {
		return columns
	}

	for i, item := range s.Items {
		if word, ok := item.X.(*syntax.Literal); ok && word.Kind != syntax.Number {
			columns[i].open = true
			columns[i].Type = types.Type{}
		}
	}
	return columns
}

// checkComparable refuses to sort or group values of the type json.
func (b *binder) checkComparable(n syntax.Node, columns ...column) {
	for _, c := range columns {
		if c.Is(types.JSON) {
			b.rules.reject(n, pgsql.Errorf("42883", "could not identify an equality operator for type json"))
		}
	}
}

func typesOf(values []value) []types.Type {
	all := make([]types.Type, len(values))
	for i, v := range values {
		all[i] = v.Type
	}
	return all
}

// toCommonType converts values to their common type, which has a size only if all of them have it.
func (b exactTyping) toCommonType(values []value) types.Type {
	b.packRows(values)
	t, ok := pgfunc.Common(typesOf(values))
	if !ok {
		x, y := mismatchedTypes(values)
		pgsql.Abort(pgsql.Errorf("42804", "types %s and %s cannot be matched", x, y))
	}

	if len(values) > 0 && values[0].Known() &&
		!slices.ContainsFunc(values, func(v value) bool { return v.Type != values[0].Type }) {
		return values[0].Type
	}

	for i, v := range values {
		values[i] = b.converted(v, t, pgfunc.Implicit)
	}
	return t
}

// mismatchedTypes returns two of the values' types for an error, different ones if there are any.
func mismatchedTypes(values []value) (x, y types.Type) {
	for _, v := range values {
		x = cmp.Or(x, v.Unsized())
		if v.Known() && (y.OID == x.OID || !y.Known()) {
			y = v.Unsized()
		}
	}
	return x, y
}

// assignValue converts a value for a column or a variable.
func (b exactTyping) assignValue(v value, to types.Type) {
	if !to.Known() {
		b.coerce(v, text)
		return
	}

	if v = b.coerce(v, to); pgfunc.CastContext(v.Type, to) > pgfunc.Assignment {
		b.check(v.node, errAssignment(v.Type, to))
	}
	if v = b.converted(v, to, pgfunc.Assignment); v.constant != nil {
		b.Replace(v.node, literal(v.constant)) // SQLite takes no COLLATE in a constant default
	}
}

func errAssignment(from, to types.Type) error {
	err := pgsql.Errorf("42804", "the target is of type %s but the expression is of type %s",
		to.Unsized(), from.Unsized())
	err.Hint = "rewrite or cast the expression"
	return err
}

// absentTypes lists types of PostgreSQL that have no exact form here.
var absentTypes = syntax.NewKeywords(`bit varbit money xml timetz time interval numeric decimal
	point line lseg box path polygon circle int4range int8range numrange tsrange tstzrange daterange
	jsonpath macaddr8 record`)

// plainCast binds a cast that is none of the special forms of [binder.cast]. It refuses casts that
// PostgreSQL lacks, checks the labels of enums, and names the result as PostgreSQL does.
func (b exactTyping) plainCast(n *syntax.Cast) value {
	to, enum := b.castTarget(n.Type)
	if to.Is(types.Time) {
		b.ignoreYear(n.X)
	}

	var v value
	if list, ok := n.X.(*syntax.Array); ok && to.IsArray() {
		v = b.arrayOf(list, to.Element())
	} else {
		v = b.coerce(b.packRow(b.expr(n.X), to, pgfunc.Explicit), to)
	}

	if pgfunc.CastContext(v.Type, to) == pgfunc.Never {
		b.check(n, pgsql.Errorf("42846", "cannot cast type %s to %s", v.Unsized(), to.Unsized()))
	}

	numericAffinity := v.keepsNumericAffinity(to)
	v = b.converted(v, to, pgfunc.Explicit)
	if enum != "" && v.enum != enum {
		b.checkLabel(v, enum)
	}

	b.Replace(n, b.sql(v))
	if n.Standard && v.constant == nil {
		b.Wrap("(", n, ")")
	}
	if inner, chained := unparenthesized(n.X).(*syntax.Cast); v.name == "" || v.name == "case" ||
		chained && v.name == castName(inner) {
		v.name = castName(n)
	}

	result := value{Type: to, name: v.name, constant: v.constant, enum: enum, numericAffinity: numericAffinity}
	if element, isArray := strings.CutSuffix(n.Type.Name, "[]"); isArray && b.isEnum(element, routine.Builtin(b.Schema, element)) {
		result.elementEnum = element
		if v.constant != nil {
			for _, label := range pgsql.Must(types.Elements(v.constant)) {
				if label != nil {
					b.checkLabel(value{node: n, constant: label}, element)
				}
			}
		}
	}
	return result
}

// castTarget returns the type that a name stands for, and the name again if that is an enum.
// It aborts for an unknown or unsupported type.
func (b *binder) castTarget(name syntax.TypeName) (t types.Type, enum string) {
	element, isArray := strings.CutSuffix(name.Name, "[]")
	stem, _, _ := strings.Cut(strings.ReplaceAll(element, "(", " "), " ")
	switch t = routine.Builtin(b.Schema, name.Name); {
	case b.tree.Text(name) == `"char"`:
		return types.Of(types.Byte).Exact(), ""
	case t.Known():
	case b.isEnum(element, t) && isArray:
		return text.Array(), ""
	case b.isEnum(element, t):
		return text, element
	case composite.Named(b.Schema, name.Name).Known():
		return composite.Named(b.Schema, name.Name), ""
	case name.Name == "cstring", name.Name == "jsonpath": // they occur only as arguments
		return text, ""
	case absentTypes.Has(stem):
		b.check(name, pgsql.Unsupported("the type "+name.Name, cmp.Or(hint.Type(stem), "use another type")))
	default:
		b.check(name, hint.MissingType(name.Name))
	}
	return t, ""
}

// castName returns the name of a result column that is a cast of something without a name.
func castName(n syntax.Node) string {
	name := strings.TrimSuffix(n.(*syntax.Cast).Type.Name, "[]")
	if t := types.NamedExactly(name); t.Known() {
		return t.Info().Name
	}
	return namespace.Bare(name)
}

// checkLabel refuses a text that is not a label of an enum.
// A value that is not constant is wrapped in a check at run time, except in stored SQL.
func (b *binder) checkLabel(v value, enum string) {
	labels := b.labels(enum)
	if label, ok := v.constant.(string); ok {
		known := pgsql.Must(types.Elements(pgsql.Must(b.Schema.Enum(enum)).Value))
		if !slices.Contains(known, any(label)) {
			b.check(v.node, pgsql.Errorf("22P02", "invalid input value for enum %s: %.60q", enum, label))
		}
	} else if !b.stored {
		b.Replace(v.node, call("enum_label", call("enum_rank", b.sql(v), labels), labels))
	}
}

var errDimensions = pgsql.Unsupported("an array of several dimensions", "use jsonb")

func (b exactTyping) array(n *syntax.Array) value { return b.arrayOf(n, types.Type{}) }

// arrayOf binds ARRAY[…]. If element is known, each item is cast to it.
func (b exactTyping) arrayOf(n *syntax.Array, element types.Type) value {
	items := b.exprs(n.Items)
	enum := enumOf(items)
	if slices.ContainsFunc(items, value.IsArray) {
		b.check(n, errDimensions)
	} else if len(items) == 0 && !element.Known() {
		b.check(n, pgsql.Errorf("42P18", "cannot determine type of empty array"))
	} else if !element.Known() {
		element = b.unify(items)
	}

	constants := make([]any, 0, len(items))
	for i, item := range items {
		item = b.converted(b.castValue(item, element), element.Unsized(), pgfunc.Implicit)
		items[i] = item
		if item.constant != nil {
			constants = append(constants, item.constant)
		}
	}

	v := value{Type: element.Unsized().Array().Exact(), node: n}
	sqls := b.sqls(items)
	if len(constants) == len(items) {
		v = b.replaceByConstant(n, types.ArrayOf(constants), v.Type)
	} else if len(items) <= maxArguments {
		b.Replace(n, pgfunc.ArraySQL(sqls))
	} else {
		b.Replace(n, pgrewrite.OverRows("VALUES ("+strings.Join(sqls, "), (")+")", "json_group_array(pg_value)"))
	}

	v.name = "array"
	v.elementEnum = enum
	return v
}

func (b exactTyping) subscript(n *syntax.Subscript) value {
	x, index := b.expr(n.X), b.expr(n.Index)
	if x.Is(types.JSONB) {
		function := "jsonb_extract_path"
		if index.IsInteger() && b.lacksSecondCorrections() {
			function = "->"
		} else if index.IsInteger() { // in an object, a number is a key
			b.Wrap("CAST(", n.Index, " AS TEXT)")
			index = value{Type: text.Exact(), node: n.Index}
		}
		return value{Type: b.overloaded(n, function, x, index).Type, name: x.name}
	}
	if !x.IsArray() {
		b.check(n, pgsql.Errorf("42804", "cannot subscript type %s", x.Unsized()))
	}

	b.assignValue(index, integer)
	b.Replace(n, pgfunc.ElementSQL(call("element", b.sql(x), b.sql(index)), x.Element()))
	return value{Type: x.Element(), name: x.name, enum: x.elementEnum}
}

// describe marks the parameters and results of a plan as having exact stored forms.
func (exactTyping) describe(p *Plan) {
	for i, t := range p.Params {
		p.Params[i] = t.Exact()
	}
	for i, c := range p.Columns {
		p.Columns[i].Type = c.Type.Exact()
	}
}
