package portable

import (
	"strconv"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

var (
	boolean = types.Of(types.Bool)
	bigint  = types.Of(types.Int8)
	float   = types.Of(types.Float8)
	text    = types.Of(types.Text)
)

// translator translates one statement. Its methods fail through [pgsql.Abort].
type translator struct {
	*Database
	*syntax.Writer
	tree  *syntax.Tree
	scope *scope
	pure  bool // the expression is part of an index or a generated column
}

// value is a translated expression. Its SQL needs no parentheses as an operand.
type value struct {
	types.Type // unknown for NULL and a string
	sql        string
	constant   any  // of a literal
	enum       bool // its type is an enum, which Type calls text
}

// parse parses a query as SQLite has stored it.
func (d *Database) parse(sql string) (*translator, *syntax.Query) {
	var plain strings.Builder // without comments, which PostgreSQL nests
	sql, end := strings.ReplaceAll(sql, bind.RandomUUID, "gen_random_uuid()"), 0
	for t := range syntax.Scan(sql) {
		if t.Pos > end {
			plain.WriteByte(' ')
		}
		plain.WriteString(t.Text)
		end = t.End()
	}
	tree, err := syntax.Parse(plain.String())
	if err != nil {
		refuse("syntax that only SQLite has (%v)", err)
	}
	return &translator{Database: d, Writer: syntax.NewWriter(tree), tree: tree, scope: &scope{}},
		tree.Root.(*syntax.Query)
}

// Enclosed puts SQL in parentheses, unless it is in a pair already.
func Enclosed(sql string) string {
	depth := 0
	for t := range syntax.Scan(sql) {
		if t.Is("(") {
			depth++
		} else if t.Is(")") {
			depth--
		}
		if depth == 0 && (!t.Is(")") || t.End() < len(sql)) {
			return "(" + sql + ")"
		}
	}
	return sql
}

// of returns a value whose SQL is the words in parentheses.
func of(t types.Type, words ...string) value {
	return value{Type: t, sql: "(" + strings.Join(words, " ") + ")"}
}

func (v value) cast(to types.Type) value {
	return value{Type: to, sql: Enclosed(v.sql) + "::" + to.String()}
}

func (x *translator) unsupported(n syntax.Node) value {
	refuse("the expression %.80q", x.tree.Text(n))
	return value{}
}

func (x *translator) expr(n syntax.Node) value {
	switch n := n.(type) {
	case *syntax.Literal:
		return x.literal(n)
	case *syntax.Name:
		return x.column(n)
	case *syntax.Row:
		if len(n.Items) == 1 {
			return x.expr(n.Items[0])
		}
	case *syntax.Unary:
		return x.unary(n)
	case *syntax.Binary:
		return x.binary(n)
	case *syntax.Among:
		return x.among(n)
	case *syntax.Case:
		return x.choice(n)
	case *syntax.Cast:
		return x.affinity(n)
	case *syntax.Call:
		return x.call(n)
	case *syntax.Subquery:
		columns := x.query(n.Query)
		if n.Keyword == "EXISTS" {
			return of(boolean, x.Text(n))
		} else if len(columns) == 1 && n.Keyword == "" {
			return value{Type: columns[0].Type, enum: columns[0].enum, sql: x.Text(n)}
		}
	}
	return x.unsupported(n)
}

func (x *translator) exprs(nodes []syntax.Node) []value {
	values := make([]value, len(nodes))
	for i, n := range nodes {
		values[i] = x.expr(n)
	}
	return values
}

func (x *translator) literal(n *syntax.Literal) value {
	switch n.Kind {
	case syntax.String:
		return value{sql: syntax.QuoteText(n.Value()), constant: n.Value()}
	case syntax.Blob:
		return value{Type: types.Of(types.Bytea), sql: `'\x` + n.Text[2:] + "::bytea"}
	case syntax.Number:
		if whole, err := strconv.ParseInt(n.Text, 10, 64); err == nil {
			return value{Type: bigint, sql: n.Text, constant: whole}
		} else if f, err := strconv.ParseFloat(n.Text, 64); err == nil && !strings.ContainsAny(n.Text, "_xX") {
			return value{Type: types.Of(types.Numeric), sql: n.Text, constant: f}
		}
		return x.unsupported(n)
	}
	return value{sql: "NULL"}
}

// compatible reports whether PostgreSQL converts between two types implicitly.
func compatible(a, b types.Type) bool {
	return a.OID == b.OID || a.IsNumber() && b.IsNumber() || a.IsText() && b.IsText() ||
		a.IsMoment() && b.IsMoment()
}

// convert makes explicit the conversions that SQLite does implicitly. to may be unknown.
func (x *translator) convert(v value, to types.Type) value {
	switch {
	case !to.Known():
	case v.enum && to.IsText():
		return v.cast(text)
	case compatible(v.Type, to):
	case v.constant != nil:
		constant, err := convertLiteral(v.constant, to)
		if err != nil {
			refuse("the value %s in place of a value of type %s", v.sql, to.Unsized())
		}
		return constant
	case !v.Known():
		v.Type = to
	case to.Is(types.Bool) && v.IsNumber():
		return of(to, v.sql, "<> 0")
	case to.IsNumber() && v.Is(types.Bool):
		return v.cast(types.Of(types.Int4))
	case to.IsText() && (v.IsInteger() || v.Is(types.UUID, types.Date, types.Timestamp, types.Time)),
		to.IsJSON() && v.IsJSON():
		return v.cast(to.Unsized())
	case to.IsText() && v.Is(types.Timestamptz) && !x.pure:
		return value{Type: text, sql: "to_char(" + v.sql + " AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS')"}
	default:
		refuse("a value of type %s in place of one of type %s", v.Unsized(), to.Unsized())
	}
	return v
}

func convertLiteral(constant any, to types.Type) (value, error) {
	to = types.Of(to.OID)
	converted, err := convert(constant, to)
	v := (value{Type: to, sql: to.Format(converted), constant: converted})
	switch {
	case to.Is(types.Bool):
		v.sql = strconv.FormatBool(v.sql == "t")
		return v, err
	case to.IsNumber():
		return v, err
	case to.IsText(): // it may be the label of an enum
		v.sql = syntax.QuoteText(v.sql)
		return v, err
	default:
		v.sql = syntax.QuoteText(v.sql) + "::" + to.String()
		return v, err
	}
}

// unify converts values to one type, and returns it without SQL.
func (x *translator) unify(values []value) (common value) {
	for _, v := range values { // a literal decides only among literals
		if v.Known() && (!common.Known() || common.constant != nil && v.constant == nil) {
			common = v
		}
	}
	if !common.Known() {
		common.Type = text
	}
	for _, v := range values {
		if common.IsInteger() && v.IsNumber() && !v.IsInteger() {
			common.OID = v.OID
		}
		common.enum = common.enum && (v.enum || !v.Known())
	}
	for i, v := range values {
		if !common.enum {
			values[i] = x.convert(v, common.Type)
		}
	}
	return value{Type: common.Unsized(), enum: common.enum}
}

func (x *translator) condition(n syntax.Node) string { return x.convert(x.expr(n), boolean).sql }

// number converts an operand of arithmetic.
func (x *translator) number(v value) value {
	if v.IsNumber() {
		return v
	}
	return x.convert(v, bigint)
}

func (x *translator) unary(n *syntax.Unary) value {
	switch n.Op {
	case "NOT":
		return of(boolean, "NOT", x.condition(n.X))
	case "ISNULL":
		if x.tree.Tokens[n.To-1].Is("ISNULL") {
			return of(boolean, x.expr(n.X).sql, "IS NULL")
		}
		return of(boolean, x.expr(n.X).sql, "IS NOT NULL")
	case "+":
		return x.expr(n.X)
	case "-":
		v := x.number(x.expr(n.X))
		negative := value{Type: v.Type, sql: "(-" + v.sql + ")"}
		if whole, ok := v.constant.(int64); ok {
			negative.constant = -whole
		}
		return negative
	}
	return x.unsupported(n)
}

func (x *translator) binary(n *syntax.Binary) value {
	if n.Op == "AND" || n.Op == "OR" {
		return of(boolean, x.condition(n.X), n.Op, x.condition(n.Y))
	}
	both, not := x.exprs([]syntax.Node{n.X, n.Y}), ""
	if n.Not {
		not = "NOT "
	}
	switch n.Op {
	case "=", "==", "<>", "!=", "<", "<=", ">", ">=":
		x.compare(both)
		return of(boolean, both[0].sql, strings.Replace(n.Op, "==", "=", 1), both[1].sql)
	case "IS":
		if both[1].sql == "NULL" {
			return of(boolean, both[0].sql, "IS", not+"NULL")
		}
		x.compare(both)
		return of(boolean, both[0].sql, "IS", strings.TrimPrefix("NOT DISTINCT FROM", not), both[1].sql)
	case "LIKE":
		escape := "''"
		if n.Escape != nil {
			escape = x.convert(x.expr(n.Escape), text).sql
		}
		return of(boolean, x.convert(both[0], text).sql, not+"ILIKE", x.convert(both[1], text).sql,
			"ESCAPE", escape)
	case "||":
		return of(text, x.convert(both[0], text).sql, n.Op, x.convert(both[1], text).sql)
	case "+", "-", "*", "/", "%", "&", "|", "<<", ">>":
		return x.arithmetic(n, both)
	case "->", "->>":
		if key, ok := both[1].constant.(string); ok && both[0].Is(types.JSON, types.JSONB) &&
			!strings.HasPrefix(key, "$") && n.Op == "->" {
			return of(both[0].Type, both[0].sql, n.Op, both[1].sql)
		}
	}
	return x.unsupported(n)
}

func (x *translator) compare(values []value) {
	if x.unify(values).Is(types.JSON) {
		refuse("a comparison of json")
	}
}

func (x *translator) arithmetic(n *syntax.Binary, both []value) value {
	both[0], both[1] = x.number(both[0]), x.number(both[1])
	t := x.unify(both).Type
	if !t.IsInteger() && !strings.Contains("+-*/", n.Op) {
		return x.unsupported(n)
	}
	if (n.Op == "/" || n.Op == "%") && types.Float(both[1].constant) == 0 { // SQLite gives NULL
		both[1].sql = "NULLIF(" + both[1].sql + ", 0)"
	}
	return of(t, both[0].sql, n.Op, both[1].sql)
}

func (x *translator) among(n *syntax.Among) value {
	not := ""
	if x.tree.Tokens[n.X.Extent().To].Is("NOT") {
		not = "NOT "
	}
	values := x.exprs(append([]syntax.Node{n.X}, n.List...))
	if len(values) == 1 {
		return value{Type: boolean, sql: strconv.FormatBool(not != "")}
	}
	subquery := values[1].sql
	x.compare(values)
	if n.Between {
		return of(boolean, values[0].sql, not+"BETWEEN", values[1].sql, "AND", values[2].sql)
	} else if _, rows := n.List[0].(*syntax.Subquery); !rows || len(n.List) > 1 {
		return of(boolean, values[0].sql, not+"IN ("+list(values[1:])+")")
	} else if values[1].sql != subquery {
		return x.unsupported(n)
	}
	return of(boolean, values[0].sql, not+"IN", subquery)
}

func list(values []value) string {
	sqls := make([]string, len(values))
	for i, v := range values {
		sqls[i] = v.sql
	}
	return strings.Join(sqls, ", ")
}

func (x *translator) choice(n *syntax.Case) value {
	head, whens := "CASE", x.exprs(n.Whens)
	if n.X != nil {
		all := append([]value{x.expr(n.X)}, whens...)
		x.compare(all)
		head, whens = "CASE "+all[0].sql, all[1:]
	} else {
		for i, when := range whens {
			whens[i] = x.convert(when, boolean)
		}
	}
	return x.cases(head, whens, x.exprs(n.Results))
}

// cases returns a CASE. A result beyond the conditions is that of ELSE.
func (x *translator) cases(head string, whens, results []value) value {
	v, words := x.unify(results), []string{head}
	for i, result := range results {
		if i < len(whens) {
			words = append(words, "WHEN", whens[i].sql, "THEN", result.sql)
		} else {
			words = append(words, "ELSE", result.sql)
		}
	}
	v.sql = strings.Join(append(words, "END"), " ")
	return v
}

// affinity translates SQLite's CAST.
func (x *translator) affinity(n *syntax.Cast) value {
	switch v, to := x.expr(n.X), types.Declared(n.Type.Name); {
	case to.Is(types.Text):
		return x.convert(v, text)
	case to.Is(types.Float8):
		return x.number(v).cast(float)
	case to.Is(types.Int8) && x.number(v).IsInteger():
		return x.number(v)
	case to.Is(types.Int8):
		return value{sql: "trunc(" + v.sql + ")"}.cast(bigint)
	}
	return x.unsupported(n)
}

// recovered runs f and returns the error that aborted it.
func recovered(f func()) (err error) {
	defer pgsql.Recover(&err)
	f()
	return nil
}
