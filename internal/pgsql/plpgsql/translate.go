package plpgsql

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/pgrewrite"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/bind"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// plan is a query that is translated for one schema and one set of types of its variables.
type plan struct {
	Statement
	verb    string
	changes bool
	fields  []routine.Field
	inputs  []func(*frame) any // the values of its parameters
	env     bind.Env
	rows    map[int][]routine.Field // the fields of the RECORD variables that it uses, by slot

	narrowed *plan   // takes single elements in place of arrays; may be nil
	update   *update // may be nil
}

func (p *plan) fits(f *frame, env bind.Env) bool {
	for slot, fields := range p.rows {
		if !slices.Equal(fields, f.variables[slot].Fields) {
			return false
		}
	}
	return p.env.Schema == env.Schema && p.env.Zone == env.Zone
}

// translator turns the variables of a query into parameters. The binder says which names are values
// and which are columns.
type translator struct {
	*plan
	f       *frame
	scope   *declaration
	numbers map[input]int
	cursor  *routine.Cursor // on the tokens that are being bound
	edits   map[int]edit    // by the first token

	// results has the variables that name a result of a subquery, and earlierResults those of earlier passes.
	results, earlierResults []string
}

// input identifies a parameter: the slot of a variable, and the index of a field or one of the
// constants below.
type input struct{ slot, part int }

const (
	wholeValue = -1 - iota // a row is passed as text
	isPresent              // whether a row is not NULL
)

// edit replaces the tokens up to a position.
type edit struct {
	to   int
	text string
}

// errExpanded ends a pass of the binder after a variable has become more than a parameter.
var errExpanded = errors.New("the text has changed")

// translate translates a query. If given is not nil, $1 and so on have those types, and do not stand
// for the routine's parameters.
func (f *frame) translate(q *query, env bind.Env, given []types.Type) *plan {
	env.AllowsSlips = f.allowsSlips(q)
	p := &plan{Statement: Statement{Text: q.text, Params: given, AllowsSlips: env.AllowsSlips}, verb: syntax.Verb(q.text), env: env,
		rows: map[int][]routine.Field{}}
	p.Stable = f.IsStable(env.Schema)
	t := &translator{plan: p, f: f, scope: q.scope, numbers: map[input]int{}}
	prefix := t.cutDefinition()
	if !dataVerbs.Has(syntax.Verb(p.Text)) {
		return p
	}
	if given == nil {
		t.expandTokens()
	}
	env.Variable = t.resolve
	for err := errExpanded; err == errExpanded; t.apply() {
		tree, failure := env.Schema.Parse(p.Text)
		pgsql.Abort(unplaced(failure))
		if tree.Params > len(p.Params) {
			fail("42P02", "there is no parameter $%d", tree.Params)
		}
		_, p.changes = tree.Root.(*syntax.Change)
		t.cursor, t.edits = routine.CursorOn(tree), map[int]edit{}
		t.earlierResults = t.results
		if p.Plan, err = bind.Statement(tree, env, p.Params); err != errExpanded {
			pgsql.Abort(unplaced(err))
		}
	}
	if prefix != "" {
		p.Text, p.Plan = prefix+p.Text, nil
		return p
	}
	if q.firstRow && p.Plan.HasEffects && p.Plan.Call == nil {
		p.limitToFirstRow()
	}
	for _, c := range p.Plan.Columns {
		p.fields = append(p.fields, routine.Field{Name: c.Name, Type: c.Type})
	}
	t.narrow()
	return p
}

// limitToFirstRow keeps a query, whose variables are parameters by now, from calling functions for
// further rows.
func (p *plan) limitToFirstRow() {
	tree := pgsql.Must(p.env.Schema.Parse(p.Text))
	if p.changes || pgrewrite.NeedsSteps(tree.Root) {
		return
	}
	p.Text = "SELECT * FROM (" + tree.Text(tree.Root) + ") AS pg_first LIMIT 1"
	limited, err := bind.Statement(pgsql.Must(p.env.Schema.Parse(p.Text)), p.env, p.Params)
	pgsql.Abort(unplaced(err))
	p.Plan = limited
}

// cutDefinition leaves only the query of CREATE TABLE … AS, which may use variables, and returns
// what precedes it.
func (t *translator) cutDefinition() (prefix string) {
	c := routine.NewCursor(t.Text)
	if !c.Accept("CREATE") {
		return ""
	}
	c.Until("TABLE", "AS")
	if !c.Accept("TABLE") {
		return ""
	}
	c.Until("AS")
	if c.Accept("AS") && !c.Done() && !c.Tokens[len(c.Tokens)-1].Is("DATA") {
		prefix, t.Text = t.Text[:c.Peek(0).Pos], t.Text[c.Peek(0).Pos:]
	}
	return prefix
}

// apply makes the edits in the text.
func (t *translator) apply() {
	var out strings.Builder
	done := 0
	for _, from := range slices.Sorted(maps.Keys(t.edits)) {
		e := t.edits[from]
		t.cursor.At = e.to
		if t.cursor.Sees("[") { // a parameter takes no subscript
			e.text = "(" + e.text + ")"
		}
		out.WriteString(t.Text[done:t.cursor.Tokens[from].Pos] + e.text)
		done = t.cursor.Peek(-1).End()
	}
	t.Text = out.String() + t.Text[done:]
}

// expandTokens replaces $1, row.* and the subscript of TG_ARGV, which counts from 0.
func (t *translator) expandTokens() {
	c := routine.NewCursor(t.Text)
	t.cursor, t.edits = c, map[int]edit{}
	for ; !c.Done(); c.At++ {
		from, token := c.At, c.Peek(0)
		var d *declaration
		switch {
		case token.Kind == syntax.Parameter && token.Text[0] == '$':
			n, _ := strconv.Atoi(token.Text[1:])
			if n < 1 || n > len(t.f.numbered) {
				fail("42P02", "there is no parameter %s", token.Text)
			}
			d = t.f.numbered[n-1]
		case c.Sees("tg_argv", "["):
			t.edits[from+1] = edit{from + 2, "[1 + "}
		case c.Peek(1).Is(".") && c.Peek(2).Is("*"):
			if d = t.scope.find("", token.Folded()); d != nil && !t.f.variables[d.slot].IsRow() {
				d = nil
			}
		}
		switch {
		case d == nil:
		case c.Peek(2).Is("*") && c.Peek(1).Is("."):
			t.expandRow(d, from, from+3, true)
		case c.Peek(1).Is("."):
			t.edits[from] = edit{from + 3, t.reference(d, t.f.variables[d.slot].index(
				&target{d, c.Peek(2).Folded()}))}
		case t.f.variables[d.slot].IsRow():
			t.expandRow(d, from, from+1, false)
		default:
			t.edits[from] = edit{from + 1, t.reference(d, wholeValue)}
		}
	}
	t.apply()
}

// resolve implements [bind.Env.Variable].
func (t *translator) resolve(n *syntax.Name, isColumn bool) (int, types.Type) {
	d, part := t.scope.find(n.Qualifier, n.Name), wholeValue
	if d == nil && n.Qualifier != "" {
		if d = t.scope.find("", n.Qualifier); d == nil || !t.f.variables[d.slot].IsRow() {
			return 0, types.Type{}
		}
		v := &t.f.variables[d.slot]
		if isColumn && !slices.ContainsFunc(v.Fields, func(f routine.Field) bool { return f.Name == n.Name }) {
			return 0, types.Type{}
		}
		part = v.index(&target{d, n.Name})
	}
	switch {
	case d == nil, isColumn && t.f.conflict == "use_column":
		return 0, types.Type{}
	case isColumn && t.f.conflict == "error" && !t.isOwnResult(n):
		pgsql.Abort(&pgsql.Error{State: "42702", Message: "column reference " + syntax.QuoteName(n.Name) +
			" is ambiguous", Detail: "It could refer to either a PL/pgSQL variable or a table column."})
	case part == wholeValue && t.f.variables[d.slot].Is(routine.RecordOID):
		t.expandRow(d, n.From, n.To, false)
		pgsql.Abort(errExpanded)
	}
	sql := t.reference(d, part)
	t.edits[n.From] = edit{n.To, sql}
	if isResultOfSubquery(t.cursor.Tokens, n.Span) { // the outer query knows it by the variable's name
		t.edits[n.From] = edit{n.To, sql + " AS " + syntax.QuoteName(n.Name)}
		t.results = append(t.results, n.Name)
	}
	if sql[0] != '$' {
		pgsql.Abort(errExpanded)
	}
	number := t.numbers[input{d.slot, part}]
	return number, t.Params[number-1]
}

// isOwnResult reports whether an earlier pass has named a result after the variable n. With an enum v,
// SELECT v FROM (SELECT v) s has run in release 0.6.0, so it must not become ambiguous.
func (t *translator) isOwnResult(n *syntax.Name) bool {
	return n.Qualifier == "" && slices.Contains(t.earlierResults, n.Name)
}

var (
	besideResults = syntax.NewKeywords("SELECT DISTINCT , ) FROM WHERE UNION")
	afterResults  = syntax.NewKeywords("FROM WHERE BY VALUES [")
)

// isResultOfSubquery reports whether a name is by itself a result of a SELECT in parentheses, as in (SELECT name) s.
func isResultOfSubquery(tokens []syntax.Token, name syntax.Span) bool {
	open := enclosingCall(tokens, name.From) + 1
	if open == 0 || name.To == len(tokens) || !tokens[open+1].Is("SELECT") ||
		!besideResults.Has(tokens[name.From-1].Text) || !besideResults.Has(tokens[name.To].Text) {
		return false
	}
	return !slices.ContainsFunc(tokens[open:name.From], func(t syntax.Token) bool { return afterResults.Has(t.Text) })
}

// reference returns the SQL for a part of a variable.
func (t *translator) reference(d *declaration, part int) string {
	v, slot := &t.f.variables[d.slot], d.slot
	if v.loose {
		t.rows[slot] = v.Fields
	}
	of, enum, value := v.Type.Type, v.Enum, func(f *frame) any { return f.get(&f.variables[slot]) }
	switch {
	case part >= 0:
		of, enum = v.Fields[part].Type, v.Fields[part].Enum
		value = func(f *frame) any { return f.variables[slot].field(part) }
	case part == isPresent:
		of, value = integer, func(f *frame) any { return int64(len(f.variables[slot].row)) }
	case v.IsRow():
		of = packedType(v.Type)
		value = func(f *frame) any { return f.pack(f.variables[slot].Type, f.variables[slot].row) }
	}
	cast := ""
	if enum != "" {
		cast = namespace.SQL(t.env.Schema.Path.Full(enum))
	} else if of.IsReference() { // the variable holds the object's name
		of, cast = text, of.String()
	}
	if t.numbers[input{slot, part}] == 0 {
		t.Params, t.inputs = append(t.Params, of), append(t.inputs, value)
		t.numbers[input{slot, part}] = len(t.Params)
	}
	sql := "$" + strconv.Itoa(t.numbers[input{slot, part}])
	if cast != "" {
		return "(" + sql + "::" + cast + ")"
	}
	return sql
}

var comparisons = syntax.NewKeywords("= <> != IS FROM")

// expandRow replaces the tokens that name a whole row, as their context requires: by a list of its
// fields, a JSON document, a row constructor, a test for NULL, or its text.
func (t *translator) expandRow(d *declaration, from, to int, starred bool) {
	v, c := &t.f.variables[d.slot], *t.cursor
	if v.Fields == nil {
		fail("55000", "record %q is not assigned yet", d.name)
	}
	list := func(separator string, each func(sql, name string) string) string {
		parts := make([]string, len(v.Fields))
		for i, field := range v.Fields {
			parts[i] = each(t.reference(d, i), syntax.QuoteName(field.Name))
		}
		return strings.Join(parts, separator)
	}
	plain := func(sql, _ string) string { return sql }
	named := func(sql, name string) string { return sql + " AS " + name }
	at := enclosingCall(c.Tokens, from)
	c.At = at
	function := c.Peek(0).Folded()
	c.At = to
	before := c.Peek(from - to - 1)
	var sql string
	switch {
	case v.Is(types.Composite) && !starred:
		sql = t.reference(d, wholeValue)
	case c.Accept("IS", "NULL"), c.Accept("IS", "NOT", "NULL"):
		test := " " + c.Since(to)
		sql = "(" + list(" AND ", func(sql, _ string) string { return sql + test }) + ")"
	case c.Sees("::"):
		sql = t.reference(d, wholeValue)
	case comparisons.Has(before.Text), comparisons.Has(c.Peek(0).Text) && !c.Sees("FROM"):
		sql = "ROW(" + list(", ", plain) + ")"
	case strings.Contains(function, "json") && !before.Is("SELECT"):
		convert := "to_json"
		if strings.Contains(function, "jsonb") {
			convert = "to_jsonb"
		} else if function == "row_to_json" {
			t.edits[at] = edit{at + 1, convert}
		}
		sql = "(SELECT " + convert + "(pg_row) FROM (SELECT " + list(", ", named) + ") AS pg_row WHERE " +
			t.reference(d, isPresent) + " > 0)"
	case starred && (at < 0 || before.Is("SELECT")):
		sql = list(", ", named)
	case starred && listWords.Has(function):
		sql = list(", ", plain)
	default:
		sql = t.reference(d, wholeValue)
	}
	t.edits[from] = edit{c.At, sql}
}

// listWords precede the parentheses in which row.* stands for its fields.
var listWords = syntax.NewKeywords("ROW VALUES , ( FROM AS SELECT")

// enclosingCall returns the position before the parenthesis that encloses a token, or -1.
func enclosingCall(tokens []syntax.Token, at int) int {
	for depth := 0; at > 0; {
		if at--; tokens[at].Is(")") {
			depth++
		} else if tokens[at].Is("(") {
			if depth--; depth < 0 {
				return at - 1
			}
		}
	}
	return -1
}
