package bind

import (
	"regexp"
	"slices"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// This file binds the functions whose SQL or type depends on their arguments. Each on… method
// reports whether it has handled the call.

// onNumbers binds the functions and aggregates of numbers and intervals under loose typing, and reports
// whether it has handled the call.
func (b *binder) onNumbers(c invocation) (value, bool) {
	x := c.arg(0)
	number := func() value { return b.coerce(x, b.sharedType(types.Numeric)) }
	switch c.name {
	case "sum", "avg", "min", "max":
		adds := c.name == "sum" || c.name == "avg"
		if x.Is(types.Interval) || adds && x.Is(types.Time) && x.isStrict() {
			b.Replace(c.Name, "json_group_array")
			return b.replaceTyped(c, call("interval_fold", literal(c.name), b.Text(c)), interval), true
		}
		if adds {
			return b.sumOrAverage(c, number()), true
		}
	case "greatest", "least":
		if b.commonType(c.args...).Is(types.Interval) {
			b.unify(c.args)
			how := "'max'"
			if c.name == "least" {
				how = "'min'"
			}
			list := "json_array(" + strings.Join(b.sqls(c.args), ", ") + ")"
			return b.replaceTyped(c, call("interval_fold", how, list), interval), true
		}
	case "abs", "ceil", "ceiling", "floor", "trunc", "sign":
		if x = number(); !x.IsNumber() || c.name == "sign" && !x.isStrict() {
			return value{}, true
		}
		if c.name != "abs" && x.IsInteger() && x.isStrict() {
			x.Type = float
		} else if c.name != "abs" && x.Sized {
			x.Type = scaled(x.Type, 0)
		}
		return x, true
	case "nullif":
		if t := b.unify(c.args); t.IsNumber() && !t.IsInteger() {
			return value{Type: t}, true
		}
		return c.arg(0), true
	case "round":
		return b.round(c, number()), true
	case "mod":
		if t := b.unify(c.args); t.Known() && t.Rigor == types.Strict && len(c.args) == 2 {
			return b.replaceTyped(c, call("decimal", b.sql(x), "'%'", call("divisor", b.sql(c.args[1]))),
				t), true
		}
		return value{}, true
	case "random":
		if b.sessionIsPostgreSQL() || b.untypedIsPostgreSQL() && !b.takenForInteger(c) {
			return b.replaceTyped(c, "((random() >> 11) / 9007199254740992.0 + 0.5)", float), true
		}
	}
	return value{}, false
}

// takenForInteger recognises SQLite's idioms, such as abs(random()) and random() % 6.
func (b *binder) takenForInteger(c invocation) bool {
	if c.To == len(b.tree.Tokens) {
		return false
	}
	outer := b.tree.Tokens[max(c.From-2, 0)]
	next := b.tree.Tokens[c.To]
	return outer.Is("abs") && next.Is(")") || next.Is("%") || next.Is("&") || next.Is(">>")
}

// sumOrAverage binds sum and avg.
func (b *binder) sumOrAverage(c invocation, x value) value {
	t := x.Unsized()
	switch {
	case x.Is(types.Numeric) && c.name == "sum" && x.Sized:
		return b.rounded(c, scaled(t, x.Scale))
	case x.Is(types.Numeric) && (x.isStrict() || x.Sized && !b.stored):
		return b.replaceTyped(c, conversion(b.Text(c), float, numeric), t)
	case x.Is(types.Numeric), x.IsInteger() && x.isStrict() && (c.name == "avg" || x.Is(types.Int8)):
		return value{Type: types.Type{OID: types.Numeric, Rigor: x.Rigor}}
	case c.name == "avg":
		return b.derived(types.Float8, x)
	case x.IsInteger(), x.isBool():
		return value{Type: types.Type{OID: types.Int8, Rigor: x.Rigor}}
	case x.IsNumber():
		return value{Type: t}
	}
	return value{}
}

// round binds round(x[, places]). A strict float rounds halves to even, as in PostgreSQL, and a numeric
// gets its scale from constant places.
func (b *binder) round(c invocation, x value) value {
	places := b.coerce(c.arg(1), b.sharedType(types.Int4))
	switch {
	case x.isStrict() && x.Is(types.Float4, types.Float8) && len(c.args) == 1:
		return b.replaceTyped(c, call("rint", b.sql(x)), float)
	case !x.Is(types.Numeric) && !(x.isStrict() && x.IsInteger() && len(c.args) > 1):
		return b.derived(types.Float8, x)
	case x.isStrict(), x.fractional, x.Sized && !b.stored:
		b.Replace(c, call("round", b.sqls(c.args)...))
	}

	t := types.Type{OID: types.Numeric, Rigor: x.Rigor}
	if places.constant != nil || len(c.args) == 1 {
		t = scaled(t, int32(min(max(types.Int(places.constant), 0), maxScale)))
	}
	return value{Type: t}
}

// formatWords matches format specifiers that only PostgreSQL has, and onlyStrings a format with
// none but %s.
var (
	formatWords = regexp.MustCompile(`%([IL]|\d+\$)`)
	onlyStrings = regexp.MustCompile(`^([^%]|%%|%-?\d*s)+$`)
)

// onTexts binds the functions of text under loose typing, and a few others such as pg_typeof. It may
// convert arguments and still report false, which leaves the call itself to [binder.bySignature].
func (b *binder) onTexts(c invocation) (value, bool) {
	x := c.arg(0)
	switch c.name {
	case "upper", "lower":
		// The argument's dialect does not decide: both sides of lower(a) = lower($1) must fold case
		// alike, and must match an index on that function. LIKE uses no index.
		if b.sessionIsPostgreSQL() || b.inLike && b.untypedIsPostgreSQL() {
			return b.builtin(c, c.name), true
		}
	case "format":
		asPostgreSQL := b.sessionIsPostgreSQL() || formatWords.MatchString(types.String(x.constant))
		if asPostgreSQL || b.untypedIsPostgreSQL() && onlyStrings.MatchString(types.String(x.constant)) {
			for i, arg := range c.args {
				b.output(arg)
				c.args[i] = value{Type: text, node: arg.node}
			}
		}

		if asPostgreSQL {
			return b.builtin(c, c.name), true
		}
	case "quote_literal":
		if x.IsNumber() || x.IsMoment() || x.IsArray() || x.isBool() {
			b.castToText(x)
		}
	case "array_to_string":
		if e := x.Element(); x.isStrict() && (e.IsMoment() || e.Is(types.Bool, types.Numeric)) {
			b.convert(x, text)
		}
	case "string_agg":
		if c.Distinct && len(c.args) == 2 {
			return b.joinDistinct(c), true
		}
	case "substring", "substr":
		return b.substring(c), true
	case "position":
		slices.Reverse(c.args)
		c.name = "instr"
		return value{Type: b.native(c, sqliteSignatures[c.name])}, true
	case "concat", "concat_ws":
		b.output(c.args...)
		return b.derived(types.Text, c.args...), true
	case "gen_random_uuid", "uuid_generate_v4", "uuidv4":
		return b.replaceTyped(c, RandomUUID, types.Of(types.UUID)), true
	case "pg_typeof":
		return b.replaceTyped(c, literal(b.coerce(x, text).Unsized().String()), text), true
	case "nextval", "currval", "lastval":
		if b.System == nil || b.plan.Tables != nil {
			b.check(c, pgsql.Unsupported(c.name+"() together with a table",
				"SELECT it by itself, or use DEFAULT and RETURNING"))
		}
	}
	return value{}, false
}

// substring binds substring or substr as a match of a regular expression, as PostgreSQL's function of
// positions, or as SQLite's, which counts negative positions from the end.
func (b *binder) substring(c invocation) value {
	x, from := c.arg(0), c.arg(1)
	asPostgreSQL := (c.Keywords || b.sessionIsPostgreSQL()) && !x.Is(types.Bytea)
	if _, pattern := from.constant.(string); c.name == "substring" && (pattern || from.IsText()) {
		if len(c.args) == 2 && (asPostgreSQL || x.isStrict()) {
			return b.builtin(c, "regexp_group")
		}
	}

	if asPostgreSQL {
		return b.builtin(c, "substring")
	}
	if t := b.native(c, sqliteSignatures[c.name]); t.Is(types.Bytea) {
		return value{Type: t}
	}
	return b.derived(types.Text, x)
}

// onTimes binds the functions of dates and times under loose typing, and reports whether it has handled
// the call. For age(a, b) it converts both arguments to local time, and reports false.
func (b *binder) onTimes(c invocation) (value, bool) {
	switch c.name {
	case "now", "transaction_timestamp", "statement_timestamp", "clock_timestamp",
		"current_timestamp":
		return b.replaceTyped(c, b.now(c.name), timestamptz), true
	case "extract", "date_part":
		v := b.extract(c)
		v.traits = traits{wholeField: v.IsInteger(), fractional: !v.IsInteger()}
		return v, true
	case "date_trunc":
		return b.truncate(c), true
	case "timezone":
		return b.zone(c), true
	case "date":
		if len(c.args) == 1 && c.args[0].isStrict() {
			b.toLocalTime(c.args[0])
			return value{Type: date}, true
		}
	case "age":
		for i, arg := range c.args {
			c.args[i] = b.toLocalTime(arg)
		}
		if len(c.args) == 1 {
			today := b.withLocalClock("CURRENT_DATE")
			return b.replaceTyped(c, call("age", today, b.sql(c.args[0])), interval), true
		}
	case "to_char":
		return b.inZone(c, c.name, c.arg(0).IsZoned() || c.arg(0).open), true
	}
	return value{}, false
}

// now returns the SQL for a function of the present time, in a statement without exact types.
func (b *binder) now(function string) string {
	if !b.parsedAsPostgreSQL() {
		return Now
	}
	if function != "statement_timestamp" && function != "clock_timestamp" {
		function = "now"
	}
	return call(function)
}

// truncate binds date_trunc, whose optional third argument replaces the session's time zone.
func (b *binder) truncate(c invocation) value {
	if c.arg(1).Is(types.Interval, types.Time) {
		b.check(c, pgsql.Unsupported("date_trunc of an interval or a time of day", "use EXTRACT"))
	}

	if !c.arg(1).Is(types.Timestamptz, types.Date) && len(c.args) != 3 {
		return b.builtin(c, c.name)
	}

	c.args[1] = b.toTimestamptz(b.coerce(c.args[1], timestamptz))
	b.inZone(c, c.name, c.args[1].IsZoned() && len(c.args) == 2)
	return value{Type: timestamptz}
}

// fractions gives the scale of the time fields that have a fractional part.
var fractions = map[string]int32{"epoch": 6, "second": 6, "millisecond": 3}

// extract binds EXTRACT and date_part under loose typing. The types are PostgreSQL's if the session or the
// operand follows its rules. Otherwise a field with a fraction is a float, and any other an integer.
func (b *binder) extract(c invocation) value {
	x := c.arg(1)
	function := "date_part"
	if difference := subtraction(x.node); difference != nil && !x.Known() {
		// The operands are declared as text or untyped. Only EXTRACT shows that they are times.
		b.Replace(x.node, call("timestamp_diff", b.Text(difference.X), b.Text(difference.Y)))
		x.Type = interval
	}
	if x.Is(types.Interval) {
		function = "interval_part"
	}

	b.inZone(c, function, x.IsZoned())
	unit := strings.TrimSuffix(strings.ToLower(types.String(c.args[0].constant)), "s")
	switch {
	case !b.sessionIsPostgreSQL() && (!c.args[1].isStrict() || x.neutral) && fractions[unit] == 0 && unit != "":
		return value{Type: b.sharedType(types.Int8)}
	case c.name == "date_part", !b.sessionIsPostgreSQL() && !c.args[1].isStrict():
		return b.replaceTyped(c, conversion(b.Text(c), numeric, float), float)
	case x.Is(types.Date):
		return value{Type: scaled(numeric, 0)}
	}

	return value{Type: scaled(numeric, fractions[unit])}
}

// zone binds AT TIME ZONE.
func (b *binder) zone(c invocation) value {
	x := c.arg(1).asTime()
	function := "to_zone"
	t := timestamp
	if x.Is(types.Timestamp) && !b.leavesUTC(x, c.arg(0)) {
		function = "from_zone"
		t = timestamptz
	} else if x.Is(types.Date) {
		b.toTimestamptz(x)
	}

	if strings.EqualFold(types.String(c.arg(0).constant), "UTC") && !x.open && !x.Is(types.Date) {
		t.Rigor = b.commonType(x).Rigor
		return b.replaceTyped(c, "("+b.sql(x)+")", t)
	}
	return b.builtin(c, function)
}

// constructors maps PostgreSQL's JSON constructors to SQLite's.
var constructors = map[string]string{
	"json_build_object": "json_object", "json_build_array": "json_array",
	"json_agg": "json_group_array", "json_object_agg": "json_group_object",
}

// onDocuments binds array_agg, the functions that build JSON and the bounds of vectors under loose typing.
// It reports whether it has handled the call.
func (b *binder) onDocuments(c invocation) (value, bool) {
	name := strings.Replace(c.name, "jsonb", "json", 1)
	t := jsonb
	if name == c.name {
		t = types.Of(types.JSON)
	}

	switch {
	case name == "array_agg":
		x := b.coerce(c.arg(0), text)
		b.sortDistinct(c, b.sql(x))
		b.Replace(c.Name, "json_group_array")
		return b.replaceTyped(c, "nullif("+b.Text(c)+", '[]')", x.Array()), true
	case constructors[name] != "":
		key := b.sql(c.arg(0))
		for _, arg := range c.args {
			b.Replace(arg.node, b.document(arg))
		}

		if c.arg(0).Known() { // not a whole row
			b.sortDistinct(c, key)
		}

		b.Replace(c.Name, constructors[name])
		if strings.HasSuffix(name, "_agg") {
			b.Wrap("nullif(nullif(", c, ", '[]'), '{}')") // NULL if there are no rows
		}
		return value{Type: t}, true
	case name == "to_json" && c.arg(0).IsJSON():
		return b.replaceTyped(c, b.document(c.args[0]), t), true
	case c.name == "jsonb_set" && (len(c.args) == 4 || takesPath(c)):
		if !c.args[0].isStrict() { // it may be in SQLite's binary JSONB format
			c.args[0] = b.coerce(c.args[0], t)
			b.Wrap("json(", c.args[0].node, ")")
		}
		return b.builtin(c, "jsonb_put"), true
	case name == "to_json", name == "row_to_json", name == "array_to_json":
		return b.replaceTyped(c, "nullif(json_quote("+b.document(c.arg(0))+"), 'null')", t), true
	case (name == "array_lower" || name == "array_upper") && c.arg(0).IsVector():
		b.builtin(c, name)
		return b.replaceTyped(c, "("+b.Text(c)+" - 1)", integer), true
	}
	return value{}, false
}

// takesPath distinguishes PostgreSQL's jsonb_set from SQLite's.
func takesPath(c invocation) bool {
	return len(c.args) == 3 && (c.args[1].IsArray() || c.args[0].isStrict() && c.args[1].isParam() ||
		strings.HasPrefix(types.String(c.args[1].constant), "{"))
}

// document returns the SQL for a value or a whole row as an argument of SQLite's JSON functions.
func (b *binder) document(v value) string {
	table := ""
	if star, ok := v.node.(*syntax.Star); ok {
		table = star.Table
	} else if name, ok := v.node.(*syntax.Name); ok && name.Qualifier == "" && !v.Known() {
		table = name.Name
	}

	for _, r := range b.scope.relations {
		if table != "" && strings.EqualFold(r.name, table) && r.columns != nil {
			var pairs []string
			for _, c := range r.columns {
				b.spend(len(r.name) + len(c.name))
				pairs = append(pairs, literal(c.name), b.asJSON(r.reference(c), c.Type))
			}
			return "json_object(" + strings.Join(pairs, ", ") + ")"
		}
	}

	v = b.coerce(v, text)
	return b.asJSON(b.sql(v), v.Type)
}

// asJSON returns the SQL that passes a value of type t to SQLite's JSON functions. json() keeps them from
// quoting a document as a string.
func (b *binder) asJSON(sql string, t types.Type) string {
	switch {
	case t.IsJSON():
		return "json(" + sql + ")"
	case t.IsText(), t.IsInteger(), !t.Known():
		return sql
	}
	return "json(" + callIn(b.zoneOf(t, text), "json_of", sql, literal(t.String())) + ")"
}

// subtraction returns n as a subtraction, ignoring parentheses, or nil.
func subtraction(n syntax.Node) *syntax.Binary {
	if binary, ok := unparenthesized(n).(*syntax.Binary); ok && binary.Op == "-" {
		return binary
	}
	return nil
}
