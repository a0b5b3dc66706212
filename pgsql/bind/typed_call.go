package bind

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"trivet/internal/pgsql/composite"
	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgfunc"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file binds calls of the functions and operators in package pgfunc.

// operand is the SQL of a value with its type.
type operand struct {
	sql string
	types.Type
}

// operation returns the SQL and the type of a function or operator applied to operands.
func (b *binder) operation(name string, operands ...operand) (string, types.Type) {
	given := make([]types.Type, len(operands))
	sqls := make([]string, len(operands))
	for i, x := range operands {
		given[i] = x.Type
	}

	m := pgsql.Must(pgfunc.Resolve(name, given))
	for i, x := range operands {
		sqls[i] = x.sql
		if m.Param(i).Type.Known() {
			sqls[i] = pgfunc.CastSQL(x.sql, x.Type, m.Param(i).Type, pgfunc.Implicit, b.zoneSQL())
		}
	}

	if b.wantsExactWords(name, m) {
		sqls[1] = "(" + literal(pgfunc.ExactWords) + " || (" + sqls[1] + "))"
	}
	return m.Expand(sqls, b.zoneSQL()), m.Result(0).Type
}

// overloaded replaces a node by a scalar function or an operator.
func (b *binder) overloaded(n syntax.Node, name string, args ...value) value {
	m := b.overload(n, name, args)
	v := b.rules.resultOf(n, m, m.Expand(b.sqls(args), b.zoneSQL()))
	if m.Results[0].Word == "T[]" {
		v.elementEnum = labelsOf(args)
	}
	return v
}

func (b exactTyping) resultOf(n syntax.Node, m pgfunc.Match, sql string) value {
	return b.replaceTyped(n, sql, m.Result(0).Type)
}

func (exactTyping) functionName(written string) string {
	if written == "trim" {
		return "btrim"
	}
	return written
}

func (exactTyping) usesFunction(invocation) bool { return true }
func (exactTyping) usesSetFunction(string) bool  { return true }
func (exactTyping) usesClockWord(string) bool    { return true }

// checkFunction refuses a function that no family of [binder.call] has bound, unless it is one of the
// catalogue, a session value or an advisory lock.
func (b exactTyping) checkFunction(c invocation) {
	if b.System == nil && (strings.HasPrefix(c.name, "to_reg") || strings.HasPrefix(c.name, "pg_get_")) {
		b.check(c, errNoCatalog(c.name+"()"))
	}

	inCatalog := b.System != nil && b.System.Signature(c.name) != ""
	if !inCatalog && !b.isSessionValue(c.name) && !strings.Contains(c.name, "_advisory_") {
		b.check(c, pgfunc.Mismatch("42883", "does not exist", c.name, false, typesOf(c.args)))
	}
}

// constantType returns the type of a session value such as current_user.
func (exactTyping) constantType(name string) types.Type {
	if name == "version" {
		return text
	}
	return types.Of(types.Name)
}

// overload chooses the overload for some arguments, and converts them to its parameters.
func (b *binder) overload(n syntax.Node, name string, args []value) pgfunc.Match {
	m, err := pgfunc.Resolve(name, typesOf(args))
	b.check(n, err)

	ignoresCase := patternSearches.Has(name) && b.ignoresCase(name, args)
	for i, arg := range args {
		args[i] = b.rules.argument(arg, m.Param(i))
	}

	if ignoresCase {
		b.matchIgnoringCase(name, args)
	}
	if b.wantsExactWords(name, m) {
		b.useExactWords(args[0], args[1], pgfunc.FindsSeveral(name, len(args)))
	}
	return m
}

// argument converts a bound value for a parameter of package pgfunc: to its type, or to the text or JSON
// that its Word asks for.
func (b exactTyping) argument(v value, p pgfunc.Param) value {
	if p.Type.Is(types.Composite) || p.Word == "printed" || p.Word == "scalar" {
		v = b.packRow(v, p.Type, pgfunc.Implicit)
	} else if fields, absent := b.rowOf(v); fields != nil {
		v = b.rowArgument(v, p, fields, absent)
	}

	if v.open && v.isParam() && (p.Word == "document" || p.Word == "printed") {
		b.check(v.node, pgsql.Errorf("42P18", "could not determine data type of parameter $%d", v.param))
	} else if v.open && p.Word == "encoded" {
		b.check(v.node, pgsql.Errorf("42804", "could not determine polymorphic type because input "+
			"has type unknown"))
	}

	v = b.coerce(v, p.Type)
	switch p.Word {
	case "any":
	case "scalar":
		return b.converted(v, text, pgfunc.Explicit)
	case "printed":
		b.Replace(v.node, collated(pgfunc.PrintSQL(b.sql(v), v.Type, b.zoneSQL()), text))
	case "document":
		b.Replace(v.node, collated(pgfunc.DocumentSQL(b.sql(v), v.Type, b.zoneSQL()), text))
	case "encoded":
		b.Replace(v.node, pgfunc.EncodedSQL(b.sql(v), v.Type, b.zoneSQL()))
	default:
		return b.converted(v, p.Type, pgfunc.Implicit)
	}
	return v
}

// rowOf returns the fields of a value that is a whole row, or nil. absent is the SQL that tests
// whether an outer join has supplied no row, or "".
func (b *binder) rowOf(v value) (fields []column, absent string) {
	if v.isComposite() {
		return nil, ""
	}

	var r *relation
	switch n := v.node.(type) {
	case *syntax.Star:
		r = b.visibleRelation(n, n.Table)
	case *syntax.Name:
		if !v.Known() && n.Qualifier == "" {
			r = b.visibleRelation(n, n.Name)
		}
	case *syntax.Row:
		if v.fields == nil && b.tree.Tokens[n.From].Is("ROW") {
			v.fields = []value{v}
		}

		for i, field := range v.fields {
			if field = b.coerce(field, text); field.node != nil {
				field.name = fmt.Sprint("f", i+1)
				fields = append(fields, column{value: field, sql: b.sql(field)})
			}
		}
	}

	if r == nil {
		return fields, ""
	}
	b.resolveRow(v.node, r)

	var tests []string
	for _, c := range r.columns {
		b.spend(copyWork)
		if !c.hidden {
			c.sql = r.reference(c)
			fields = append(fields, c)
			tests = append(tests, c.sql+" ISNULL")
		}
	}

	if r.optional {
		absent = strings.Join(tests, " AND ")
	}
	return fields, absent
}

// rowArgument converts a row to JSON, which only the functions of JSON and count can use.
func (b *binder) rowArgument(v value, p pgfunc.Param, fields []column, absent string) value {
	if p.Word != "document" && p.Word != "encoded" && p.Word != "any" {
		b.check(v.node, pgsql.Unsupported("a whole row in this place", "use to_jsonb(row)"))
	}

	var pairs []string
	for _, c := range fields {
		pairs = append(pairs, literal(types.JSONString(c.name)),
			pgfunc.DocumentSQL(c.sql, c.Type, b.zoneSQL()))
	}

	b.Replace(v.node, pgfunc.RowSQL(pairs))
	if absent != "" {
		b.Wrap("iif("+absent+", NULL, ", v.node, ")")
	}
	return value{Type: types.Of(types.JSON).Exact(), node: v.node, fields: []value{v}}
}

// pgfuncCall binds the functions of package pgfunc, and the forms that look like calls.
func (b *binder) pgfuncCall(c invocation) (value, bool) {
	if !b.rules.usesFunction(c) || pgfunc.Has(c.name, pgfunc.Set) {
		return value{}, false
	}

	b.checkEndOption(c)

	switch to := types.NamedExactly(c.name); {
	case c.Names != nil && pgfunc.Exists(c.name):
		b.check(c, pgsql.Unsupported("naming the arguments of "+c.name, "give them in order"))
	case c.Within != nil:
		return b.orderedSet(c), true
	case c.name == "pg_typeof" && len(c.args) == 1:
		x := c.args[0]
		name := literal(cmp.Or(b.typeLabel(x.enum), namespace.Labels(x.Unsized().String()), "unknown"))
		return b.replaceTyped(c, "iif("+b.sql(x)+" ISNULL, "+name+", "+name+")", text), true
	case c.name == "enum_range" && len(c.args) == 1 && c.args[0].enum != "":
		b.Replace(c, literal(pgsql.Must(b.Schema.Enum(c.args[0].enum)).Value))
		return value{Type: text.Array(), elementEnum: c.args[0].enum}, true
	case conditionalFunctions.Has(c.name) && len(c.args) > 0:
		return b.conditionalCall(c), true
	case pgfunc.Has(c.name, pgfunc.Aggregate), pgfunc.Has(c.name, pgfunc.Window):
		return b.aggregateCall(c), true
	case c.Over || c.Clauses != nil || c.Distinct || c.Order != nil:
		if pgfunc.Exists(c.name) {
			b.check(c, pgsql.Errorf("42809", "%s is not an aggregate or window function", c.name))
		}
	case clockWords.Has(c.name) && len(c.args) == 1 && c.args[0].constant != nil:
		v := b.overloaded(c, c.name)
		to = v.Type
		v.node = c
		to.Sized = true
		to.Size = int32(min(max(types.Int(c.args[0].constant), 0), 6))
		return b.converted(v, to, pgfunc.Explicit), true
	case len(c.args) == 1 && hasField(c.args[0], c.name) && !pgfunc.Exists(c.name): // name(x) is (x).name
		return b.selectField(&syntax.Field{Span: c.Span, Name: c.name}, c.args[0]), true
	case searches.Has(c.name) && b.ignoresCase(c.name, c.args):
		return b.searchIgnoringCase(c), true
	case pgfunc.Exists(c.name):
		b.supplyYear(c)
		b.checkStart(c)
		return b.overloaded(c, c.name, c.args...), true
	case to.Known() && to.Info().Name == c.name && len(c.args) == 1 && !to.IsReference() &&
		pgfunc.CastContext(c.args[0].Type, to) != pgfunc.Never:
		v := b.replaceTyped(c, "("+b.sql(b.converted(c.args[0], to, pgfunc.Explicit))+")", to)
		v.numericAffinity = c.args[0].keepsNumericAffinity(to)
		return v, true
	}
	return value{}, false
}

// clockWords are the functions that are written without parentheses.
var clockWords = syntax.NewKeywords("current_timestamp current_date localtimestamp localtime")

// clockWord binds a name that may be one of clockWords.
func (b *binder) clockWord(n *syntax.Name) (value, bool) {
	if n.Quoted || n.Qualifier != "" || !b.rules.usesClockWord(n.Name) {
		return value{}, false
	}
	if n.Name == "current_time" {
		b.check(n, pgsql.Unsupported("the type time with time zone", "use localtime"))
	} else if !clockWords.Has(n.Name) {
		return value{}, false
	}

	return value{Type: b.overloaded(n, n.Name).Type, name: n.Name}, true
}

// conditionalFunctions return one of their arguments.
var conditionalFunctions = syntax.NewKeywords("coalesce nullif greatest least")

// conditionalCall binds coalesce, nullif, greatest or least. nullif may compare its first argument in
// another form than it returns, and then repeats it.
func (b *binder) conditionalCall(c invocation) value {
	v := value{enum: enumOf(c.args), elementEnum: labelsOf(c.args)}
	if c.name == "nullif" && len(c.args) == 2 {
		x := b.coerce(c.args[0], b.comparedAs(c.args, false))
		v.Type = b.comparedAs([]value{x, c.args[1]}, false)
		if x.IsInteger() && v.IsInteger() ||
			x.Is(types.Float4) || x.IsMoment() {
			v.Type = x.Type // these have operators that compare them with related types
		}

		first := b.sql(b.converted(x, v.Type, pgfunc.Implicit))
		b.compare([]value{{Type: v.Type, node: x.node}, c.args[1]})
		b.Replace(c, "nullif("+strings.Join(b.sqls(c.args), ", ")+")")

		if b.sql(x) != first {
			b.Replace(c, "iif("+b.Text(c)+" ISNULL, NULL, "+first+")")
		}
		return v
	}

	v.Type = b.unify(c.args)
	switch sqls := b.sqls(c.args); {
	case len(sqls) == 1:
		b.Replace(c, "("+sqls[0]+")")
		v.numericAffinity = c.args[0].numericAffinity
	case c.name == "greatest", c.name == "least":
		t := v.Type
		checkSortable(t)
		if v.enum != "" {
			t = integer
		} else if v.elementEnum != "" {
			t = integer.Array().Exact()
		}

		b.Replace(c, b.ofLabels(c, v, func() string {
			return call("extreme_text_text_any", append([]string{literal(c.name), pgfunc.TypeName(t)},
				b.sqls(c.args)...)...)
		}))
	}
	return v
}

// ofLabels returns the SQL of a call that picks one of its arguments by their order. The labels of
// like's enum, also within arrays, are replaced by their ranks meanwhile.
func (b *binder) ofLabels(c invocation, like value, sql func() string) string {
	if like.enum == "" && like.elementEnum == "" {
		return sql()
	}

	for _, arg := range c.args {
		b.Replace(arg.node, b.rank(like)(b.sql(arg)))
	}

	if like.enum == "" {
		return collated(call("ranked_labels_int4s_texts", sql(), b.labelArray(like.elementEnum)), like.Type)
	}
	return call("enum_label", sql(), b.labels(like.enum))
}

// encoders accept an array of rows, because they convert each to JSON anyway.
var encoders = syntax.NewKeywords("array_to_json to_json to_jsonb")

// aggregateCall binds an aggregate or a window function.
func (b *binder) aggregateCall(c invocation) value {
	if star, ok := c.arg(0).node.(*syntax.Star); ok && star.Table == "" && len(c.args) == 1 {
		c.args = nil
	}

	x := c.arg(0)
	extreme := c.name == "min" || c.name == "max"
	if extreme && x.Is(types.Bool, types.UUID, types.Bytea, types.JSON, types.JSONB, types.Composite) {
		b.check(c, pgfunc.Mismatch("42883", "does not exist", c.name, false, typesOf(c.args)))
	}

	if fields, absent := b.rowOf(x); fields != nil && c.name == "array_agg" && c.From > 1 &&
		encoders.Has(b.tree.Tokens[c.From-2].Text) {
		c.args[0] = b.rowArgument(x, pgfunc.Param{Word: "encoded"}, fields, absent)
		c.args[0].node = x.node.Extent()
		c.args[0].fields = nil
	} else if fields != nil && c.name == "array_agg" {
		x = b.rules.packRow(x, types.Type{}, pgfunc.Implicit)
		c.args[0] = x
	}

	if !c.Over && pgfunc.Has(c.name, pgfunc.Window) {
		b.check(c, pgsql.Errorf("42809", "window function %s requires an OVER clause", c.name))
	}

	b.scope.hasAggregateOrWindow = true
	key := b.sql(x)

	m := b.overload(c, c.name, c.args)
	switch {
	case c.name == "string_agg" && c.Distinct && m.Result(0).Type.IsText():
		return b.joinDistinct(c)
	case c.name == "array_agg" && x.IsArray():
		b.check(c, errDimensions)
	case c.name == "array_agg" && x.Is(types.Bytea):
		b.rules.argument(x, pgfunc.Param{Word: "printed"})
	case c.name == "json_agg" && (c.args[0].fields != nil || x.IsArray() || x.isComposite()): // PostgreSQL prints each on a new line
		b.Wrap("iif("+b.sql(x)+" = 'null', '', char(10, 32)) || ", x.node, "")
	}

	if strings.HasSuffix(c.name, "_agg") && x.Known() {
		b.sortDistinct(c, key)
	}

	b.separateAggregate(c)
	if strings.HasSuffix(c.name, "_agg") {
		b.sortAggregate(c)
	}

	sql := func() string {
		return m.ExpandCall(c.Over, func(name string) string {
			b.Replace(c.Name, b.shiftByOffset(c, name))
			return b.Text(c)
		})
	}

	v := value{Type: m.Result(0).Type}
	if extreme && v.Is(types.Varchar, types.Name) {
		v.Type = text
	} else if extreme && v.Is(types.CIDR) {
		v.OID = types.Inet
	}

	if m.Results[0].Word == "T" {
		v.enum, v.elementEnum = x.enum, x.elementEnum
	} else if c.name == "array_agg" {
		v.elementEnum = x.enum
	}

	if extreme {
		b.Replace(c, b.ofLabels(c, v, sql))
	} else {
		b.Replace(c, sql())
	}
	return v
}

// orderedSet binds an aggregate with WITHIN GROUP.
func (b *binder) orderedSet(c invocation) value {
	x := b.coerce(b.expr(c.Within.X), text)
	if c.name == "percentile_cont" && x.IsNumber() {
		x = b.converted(x, float, pgfunc.Implicit)
	}

	element := b.sql(x)
	b.scope.hasAggregateOrWindow = true
	b.ordering(c.Within, x)
	order := b.Text(c.Within)

	if len(c.args) == 1 && !strings.HasPrefix(types.String(c.args[0].constant), "{") {
		c.args[0] = b.coerce(c.args[0], float)
	}

	args := append(slices.Clone(c.args), value{Type: x.Array()})
	m, err := pgfunc.Resolve(":"+c.name, typesOf(args))
	b.check(c, err)

	for i, arg := range c.args {
		b.rules.argument(arg, m.Param(i))
	}

	sqls := b.sqls(c.args)
	b.Replace(through(c, c.Within), "json_group_array("+element+" ORDER BY "+order)
	v := b.rules.resultOf(c, m, m.Expand(append(sqls, b.Text(c)), b.zoneSQL()))
	v.enum = x.enum
	return v
}

// rowFunctions lists the set-returning functions that only package pgfunc has.
var rowFunctions = syntax.NewKeywords(`json_each_text json_object_keys regexp_matches
	regexp_split_to_table string_to_table`)

// returnsRows reports whether a name is that of a set-returning function.
func (b *binder) returnsRows(name string) bool {
	return setFunctions.Has(name) || rowFunctions.Has(name) ||
		b.parsedAsPostgreSQL() && pgfunc.Has(strings.ToLower(name), pgfunc.Set)
}

// pgfuncArrays is like [binder.arrays] for the functions of package pgfunc, and otherwise nil.
func (b *binder) pgfuncArrays(c invocation) (columns []column) {
	if !pgfunc.Has(c.name, pgfunc.Set) || !b.rules.usesSetFunction(c.name) ||
		c.name == "unnest" && len(c.args) > 1 {
		return nil
	}

	m := b.overload(c, c.name, c.args)
	for i, sql := range m.Arrays(b.sqls(c.args), b.zoneSQL()) {
		result := m.Result(i)
		v := value{Type: result.Type, name: result.Column, enum: c.arg(0).elementEnum}
		columns = append(columns, column{value: v, sql: sql})
	}
	return columns
}

var recordFunctions = syntax.NewKeywords(`json_to_record json_to_recordset jsonb_to_record
	jsonb_to_recordset json_populate_record json_populate_recordset jsonb_populate_record
	jsonb_populate_recordset`)

// populatedRow returns the type bill for a call such as json_populate_record(NULL::bill, …), if bill is a table.
func (b *binder) populatedRow(n *syntax.Call) routine.Type {
	if !b.defining || !recordFunctions.Has(n.Name.Name) || !strings.Contains(strings.ToLower(n.Name.Name), "populate") {
		return routine.Type{}
	}

	if cast, ok := n.Args[0].(*syntax.Cast); ok {
		if t := pgsql.Must(b.Schema.Table(b.withStoredType(cast).Type.Name)); t != nil {
			return routine.RowOf(b.Schema, t)
		}
	}
	return routine.Type{}
}

// records returns the columns of a function in FROM that makes rows of JSON objects.
func (b *binder) records(s *syntax.Source, n *syntax.Call) (columns []column) {
	name := strings.ToLower(n.Name.Name)
	arguments := 1
	if strings.Contains(name, "populate") {
		columns = b.rowType(n)
		arguments = 2
	}

	for i, declared := range s.ColumnTypes {
		t := types.NamedExactly(declared)
		if !t.Known() {
			t = composite.Named(b.Schema, routine.StoredType(b.Schema, declared))
		}
		if !b.databaseIsPostgreSQL() && (t.Is(types.Bit, types.Varbit, types.Hstore) || t.Element().Is(types.Bit, types.Varbit, types.Hstore)) {
			t = types.Type{}
		}
		if !t.Known() && !b.isEnum(declared, t) {
			b.check(s, pgsql.Errorf("42704", "type %q does not exist", declared))
		}

		columns = append(columns, column{value: value{Type: cmp.Or(t, text), name: s.Columns[i]}})
	}

	if columns == nil || len(n.Args) != arguments {
		b.check(n, pgsql.Errorf("42601", "%s needs a document, and columns with their types", name))
	}

	kind := types.Of(types.Named(name[:strings.Index(name, "_")]).OID)
	x := b.coerce(b.expr(n.Args[arguments-1]), kind)
	if x.OID != kind.OID {
		b.rules.reject(n, pgfunc.Mismatch("42883", "does not exist", name, false, []types.Type{x.Type}))
	}

	objects := b.sql(x)
	if !strings.HasSuffix(name, "set") {
		objects = "'[' || coalesce(" + objects + ", '{}') || ']'"
	}

	for i, c := range columns {
		columns[i] = b.rules.recordColumn(objects, c)
	}
	return columns
}

// recordColumn returns c with the SQL that collects its values from an array of JSON objects.
func (b exactTyping) recordColumn(objects string, c column) column {
	if c.IsMoment() || c.Element().IsMoment() {
		objects = call("month_first", objects)
	}
	c.sql = pgfunc.FieldSQL(objects, literal(c.name), c.Type, b.zoneSQL())
	c.Type = c.Exact()
	return c
}

// rowType returns the columns of the table in the first argument of a call, NULL::table.
func (b *binder) rowType(n *syntax.Call) (columns []column) {
	var cast *syntax.Cast
	if len(n.Args) > 0 {
		cast, _ = n.Args[0].(*syntax.Cast)
	}

	if cast != nil && strings.EqualFold(b.tree.Text(cast.X), "NULL") {
		cast = b.withStoredType(cast)
		if t := composite.Named(b.Schema, cast.Type.Name); t.Is(types.Composite) {
			for _, f := range t.Fields() {
				columns = append(columns, fieldColumn(f))
			}
			return columns
		}

		if t := pgsql.Must(b.Schema.Table(cast.Type.Name)); t != nil {
			for _, c := range b.columnsOf(t) {
				columns = append(columns, column{value: value{Type: c.Type, name: c.name, enum: c.enum}})
			}
			return columns
		}
	}

	b.check(n, pgsql.Unsupported("this first argument of "+n.Name.Name, "write NULL::table"))
	return nil
}

// element converts the SQL of an array's element to the stored form of its type.
func (b exactTyping) element(sql string, t types.Type) string {
	return collated(pgfunc.ElementSQL(sql, t), t.Exact())
}
