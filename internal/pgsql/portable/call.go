package portable

import (
	"strings"

	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// form is the PostgreSQL form of a function.
type form struct {
	signature builtin.Signature
	// sql has $1, $2 and so on for the arguments. If it has none, it is the function's name.
	sql string
}

// forms lists the functions of SQLite, and those of package builtin that stored definitions call.
// The first form that takes the number of arguments applies.
var forms = map[string][]form{
	"lower": {{"text -> text", "lower"}}, "upper": {{"text -> text", "upper"}},
	"length":  {{"text -> int4", "length"}},
	"trim":    {{"text text? -> text", "btrim"}},
	"ltrim":   {{"text text? -> text", "ltrim"}},
	"rtrim":   {{"text text? -> text", "rtrim"}},
	"replace": {{"text text text -> text", "replace"}},
	"instr":   {{"text text -> int4", "strpos"}},
	"concat":  {{"text... -> text", "concat"}}, "concat_ws": {{"text... -> text", "concat_ws"}},
	"sqrt": {{"float8 -> float8", "sqrt"}}, "pow": {{"float8 float8 -> float8", "power"}},
	"round": {{"numeric -> numeric", "round(($1)::numeric)"},
		{"numeric int4 -> numeric", "round(($1)::numeric, ($2)::integer)"}},
	"gen_random_uuid": {{"-> uuid", "gen_random_uuid"}},

	"pg_lower": {{"text -> text", "lower"}}, "pg_upper": {{"text -> text", "upper"}},
	"pg_like": {{"text text -> bool", "($1 LIKE $2)"},
		{"text text text -> bool", "($1 LIKE $2 ESCAPE $3)"}},
	"pg_ilike": {{"text text -> bool", "($1 ILIKE $2)"},
		{"text text text -> bool", "($1 ILIKE $2 ESCAPE $3)"}},
	"pg_regexp_like": {{"text text text? -> bool", "regexp_like"}},
	"pg_round": {{"numeric -> numeric", "round(($1)::numeric)"},
		{"numeric int4 -> numeric", "round(($1)::numeric, ($2)::integer)"}},
	"pg_left":           {{"text int4 -> text", `"left"`}},
	"pg_right":          {{"text int4 -> text", `"right"`}},
	"pg_split_part":     {{"text text int4 -> text", "split_part"}},
	"pg_substring":      {{"text int4 int4? -> text", "substr"}},
	"pg_md5":            {{"text -> text", "md5"}},
	"pg_timestamp_diff": {{"timestamp timestamp -> interval", "($1 - $2)"}},
	"pg_interval_mul":   {{"interval float8 -> interval", "($1 * $2)"}},
	"pg_date_part":      {{"text timestamp -> numeric", "date_part($1, $2)::numeric"}},
	"pg_to_char":        {{"timestamp text -> text", "to_char"}},
	"pg_jsonb_contains": {{"jsonb jsonb -> bool", "($1 @> $2)"}},
	"pg_jsonb_typeof":   {{"jsonb -> text", "jsonb_typeof"}},
}

var (
	aggregates = syntax.NewKeywords("count sum avg total min max group_concat string_agg")
	counters   = syntax.NewKeywords("count row_number rank dense_rank")
	// keys are the functions that make a stored value compare like the value in PostgreSQL.
	keys = syntax.NewKeywords(`pg_jsonb pg_array pg_interval_length pg_enum_rank pg_jsonb_rank
		pg_array_rank pg_divisor`)
)

func (x *translator) call(n *syntax.Call) value {
	name := strings.ToLower(n.Name.Name)
	if counters.Has(name) || aggregates.Has(name) && (len(n.Args) == 1 || name[0] != 'm') {
		return x.aggregate(n, name)
	} else if member := memberOf(n); member != nil {
		both := x.exprs([]syntax.Node{member.X, member.Y})
		return of(text, both[0].sql, "->>", both[1].sql)
	} else if n.Clauses != nil || !x.tree.Tokens[n.To-1].Is(")") {
		return x.unsupported(n)
	}
	args := x.exprs(n.Args)
	for _, family := range []func(string, []value) value{x.byForm, x.generic, x.onTimes} {
		if v := family(name, args); v.sql != "" {
			return v
		}
	}
	refuse("this call of the function %s: %.80q", name, x.tree.Text(n))
	return value{}
}

// memberOf recognises the stored form of PostgreSQL's document ->> key, and returns that operation.
func memberOf(n *syntax.Call) *syntax.Binary {
	if !strings.EqualFold(n.Name.Name, "iif") || len(n.Args) != 3 {
		return nil
	}
	test, ok := n.Args[0].(*syntax.Binary)
	if !ok || test.Op != "GLOB" {
		return nil
	}
	pattern, _ := test.Y.(*syntax.Literal)
	if member, ok := test.X.(*syntax.Binary); ok && pattern != nil && pattern.Text == `'["n]*'` {
		return member
	}
	return nil
}

func (x *translator) byForm(name string, args []value) value {
	for _, f := range forms[name] {
		if !f.signature.Takes(len(args)) {
			continue
		}
		params, result := f.signature.Parts()
		var places []string
		for i, arg := range args {
			to := types.Named(strings.TrimRight(params[min(i, len(params)-1)], ".?"))
			args[i] = x.convert(arg, to)
			if to.Is(types.Int4) && arg.constant == nil {
				args[i] = args[i].cast(to)
			} else if arg.IsMoment() {
				x.checkPure(arg.Is(types.Timestamptz) || name == "pg_to_char")
			}
			places = append(places, "$"+types.String(int64(i+1)), args[i].sql)
		}
		if !strings.Contains(f.sql, "$") {
			return value{Type: types.Named(result), sql: f.sql + "(" + list(args) + ")"}
		}
		return value{Type: types.Named(result), sql: strings.NewReplacer(places...).Replace(f.sql)}
	}
	return value{}
}

// checkPure refuses an operation that depends on the session, where PostgreSQL does.
func (x *translator) checkPure(depends bool) {
	if depends && x.pure {
		refuse("an expression that depends on the time zone")
	}
}

// generic translates the functions whose type is that of an argument.
func (x *translator) generic(name string, args []value) value {
	switch count := len(args); {
	case count == 0:
	case keys.Has(name):
		return args[0]
	case name == "coalesce", name == "ifnull", name == "nullif", name == "pg_greatest", name == "pg_least":
		v := x.unify(args)
		name = strings.Replace(strings.TrimPrefix(name, builtin.Prefix), "ifnull", "coalesce", 1)
		v.sql = strings.ToUpper(name) + "(" + list(args) + ")"
		return v
	case name == "iif" && count == 3:
		return x.cases("CASE", []value{x.convert(args[0], boolean)}, args[1:])
	case name == "abs":
		v := x.number(args[0])
		return value{Type: v.Type, sql: "abs(" + v.sql + ")"}
	case name == "length" && args[0].Is(types.Bytea):
		return value{Type: bigint, sql: "length(" + args[0].sql + ")"}
	case name == "pg_decimal" && count == 3 && len(types.String(args[1].constant)) == 1 &&
		strings.Contains("+-*/%", types.String(args[1].constant)):
		numeric := types.Of(types.Numeric)
		return of(numeric, x.number(args[0]).cast(numeric).sql, args[1].constant.(string),
			x.number(args[2]).cast(numeric).sql)
	case (name == "pg_cast" || name == "pg_assign") && count == 3:
		if to := types.Named(types.String(args[2].constant)); to.Known() {
			x.checkPure(to.IsMoment() || args[0].IsMoment())
			return args[0].cast(to)
		}
	case (name == "substr" || name == "substring") && count > 1:
		if args[0].IsMoment() && list(args[1:]) == "1, 10" {
			return x.onTimes("date", args[:1])
		} else if types.Int(args[1].constant) > 0 && (count == 2 || types.Int(args[2].constant) > 0) {
			return x.byForm("pg_substring", args) // SQLite counts other positions from the end
		}
	}
	return value{}
}

// onTimes translates the functions of dates and times. SQLite computes them in UTC.
func (x *translator) onTimes(name string, args []value) value {
	timestamp := types.Of(types.Timestamp)
	if len(args) == 2 && args[1].constant == "auto" {
		args = args[:1]
	}
	if name == "strftime" && len(args) > 0 && args[0].constant == "%s" {
		name, args = "unixepoch", args[1:]
	}
	switch {
	case name == "pg_timestamp_add" && len(args) == 2 && args[0].IsMoment():
		x.checkPure(args[0].Is(types.Timestamptz))
		return of(later(args[0].Type), args[0].sql, "+", x.convert(args[1], types.Of(types.Interval)).sql)
	case name == "pg_date_trunc" && len(args) == 2 && args[1].IsMoment():
		x.checkPure(!args[1].Is(types.Timestamp))
		return value{Type: later(args[1].Type), sql: "date_trunc(" + list(args) + ")"}
	case len(args) > 1:
		return value{}
	}
	at := of(timestamp, "now() AT TIME ZONE 'UTC'")
	if len(args) == 1 && args[0].Is(types.Timestamptz) {
		at = of(timestamp, args[0].sql, "AT TIME ZONE 'UTC'")
	} else if len(args) == 1 && args[0].IsMoment() {
		at = args[0].cast(timestamp)
	} else if len(args) == 1 && args[0].constant != "now" {
		return value{}
	}
	switch name {
	case "date":
		return at.cast(types.Of(types.Date))
	case "datetime":
		return value{Type: timestamp, sql: "date_trunc('second', " + at.sql + ")"}
	case "unixepoch":
		return value{sql: "floor(EXTRACT(epoch FROM " + at.sql + "))"}.cast(bigint)
	}
	return value{}
}

// later returns the type of a date or a time after arithmetic.
func later(t types.Type) types.Type {
	if t.Is(types.Date) {
		return types.Of(types.Timestamp)
	}
	return t.Unsized()
}

// aggregate translates an aggregate or a window function.
func (x *translator) aggregate(n *syntax.Call, name string) value {
	windowed := x.clauses(n)
	if !windowed {
		defer func(bare []*column) { x.scope.bare, x.scope.folds = bare, true }(x.scope.bare)
	}
	if counters.Has(name) {
		for _, arg := range n.Args {
			if _, star := arg.(*syntax.Star); !star {
				x.Replace(arg, x.expr(arg).sql)
			}
		}
		return value{Type: bigint, sql: x.Text(n)}
	} else if len(n.Args) == 0 {
		return x.unsupported(n)
	}
	v := x.expr(n.Args[0])
	switch {
	case name == "group_concat", name == "string_agg":
		x.Replace(n.Name, "string_agg")
		separator := "','"
		if len(n.Args) > 1 {
			separator = x.convert(x.expr(n.Args[1]), text).sql
		}
		x.Replace(syntax.Span{From: n.Args[0].Extent().From, To: n.Args[len(n.Args)-1].Extent().To},
			x.convert(v, text).sql+", "+separator)
		return value{Type: text, sql: x.Text(n)}
	case name[0] == 'm' && v.Is(types.Bool):
		x.Replace(n.Name, map[string]string{"min": "bool_and", "max": "bool_or"}[name])
	case name[0] == 'm' && v.Is(types.UUID, types.Bytea, types.JSON, types.JSONB), name == "total":
		return x.unsupported(n)
	case name[0] != 'm':
		v = x.number(v)
	}
	x.Replace(n.Args[0], v.sql)
	result := (value{Type: v.Unsized(), sql: x.Text(n), enum: v.enum})
	switch {
	case name == "sum" && v.IsInteger(): // PostgreSQL's is a numeric, which divides differently
		return result.cast(bigint)
	case name == "avg" && v.Rigor != types.Strict:
		return result.cast(float)
	case name == "avg" && v.IsInteger():
		return value{Type: types.Of(types.Numeric), sql: result.sql}
	default:
		return result
	}
}

// clauses translates the ORDER BY, FILTER and OVER of a call, and reports whether it has OVER.
func (x *translator) clauses(n *syntax.Call) (windowed bool) {
	bare := x.scope.bare
	for _, key := range n.Order {
		x.ordering(key, x.expr(key.X).sql)
	}
	for _, clause := range n.Clauses {
		if key, ok := clause.(*syntax.Ordering); ok {
			x.ordering(key, x.expr(key.X).sql)
		} else if x.tree.Tokens[clause.Extent().From-1].Is("WHERE") {
			x.Replace(clause, x.condition(clause))
		} else {
			x.Replace(clause, x.expr(clause).sql)
		}
	}
	depth := 0
	for _, t := range x.tree.Tokens[n.From:n.To] {
		if t.Is("(") {
			depth++
		} else if t.Is(")") {
			depth--
		}
		windowed = windowed || depth == 0 && t.Is("OVER")
	}
	if !windowed {
		x.scope.bare = bare
	}
	return windowed
}
