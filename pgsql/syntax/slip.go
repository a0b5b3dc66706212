package syntax

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The grammar is wider than PostgreSQL's, because the definitions that earlier releases have stored must keep their
// results. Where the parser of a postgresql database accepts more, it notes a slip, for which new text is refused.

// Slip is a part of a statement that PostgreSQL refuses, but that has a meaning in a stored definition.
type Slip struct {
	Span
	State   string // PostgreSQL's SQLSTATE
	Problem string
	Cure    string
	Repair  string // replaces the span, with the same meaning in PostgreSQL; empty if there is no such text
	Join    Span   // the words of a join, if the slip is that it has no condition
}

// maxSlips limits the slips of a statement, each of which is compared with the earlier ones.
const maxSlips = 100

// AddSlip notes a slip in a tree of PostgreSQL's dialect, unless it is known.
func (t *Tree) AddSlip(s Slip) {
	if t.PostgreSQL && len(t.Slips) < maxSlips && !slices.Contains(t.Slips, s) {
		t.Slips = append(t.Slips, s)
	}
}

// slip notes a syntax error. text has the problem, with a verb for the beginning of the span's text, and after a
// semicolon the cure.
func (p *parser) slip(at Span, repair, text string) { p.slipWith(syntaxError, at, repair, text) }

const syntaxError = "42601"

// slipWith is like [parser.slip] for any SQLSTATE.
func (p *parser) slipWith(state string, at Span, repair, text string) {
	if p.PostgreSQL && len(p.Slips) < maxSlips {
		problem, cure, _ := strings.Cut(text, "; ")
		p.AddSlip(Slip{Span: at, State: state, Problem: fmt.Sprintf(problem, p.excerpt(at)), Cure: cure, Repair: repair})
	}
}

// omit is the repair of a part that has no effect.
const omit = " "

func (p *parser) excerpt(at Span) string {
	return strings.Join(strings.Fields(fmt.Sprintf("%.60s", p.Tree.Text(at))), " ")
}

// enclosed returns the repair that puts a node in parentheses. A long one gets none, since slips may nest.
func (p *parser) enclosed(n Node) string {
	if text := p.Tree.Text(n); len(text) <= maxCachedSize {
		return "(" + text + ")"
	}
	return ""
}

// last returns the span of the token before the cursor.
func (p *parser) last() Span { return p.spanFrom(p.At - 1) }

var (
	// valueWords are reserved in PostgreSQL, and stand for values.
	valueWords = NewKeywords(`true false user current_user session_user current_role current_catalog current_schema
		current_date current_time current_timestamp localtime localtimestamp`)
	// functionWords are reserved in PostgreSQL, and may stand before a parenthesis.
	functionWords = NewKeywords("left right like overlaps any some all")
	// labelsWithAS name a result only after AS.
	labelsWithAS = NewKeywords(`array char character day filter grant hour minute month over overlaps precision second
		varying within without year`)
)

// checkName checks the name before the cursor. After a dot or AS, PostgreSQL takes any word.
func (p *parser) checkName(takesAnyWord bool) {
	switch t := p.Peek(-1); {
	case t.Kind == String:
		p.slip(p.last(), Identifier(t.Value()), "the text %s stands in the place of a name; write names without quotes, or in double quotes")
	case t.Kind == Quoted, takesAnyWord, !ReservedInPostgreSQL(t.Text):
	case !valueWords.Has(t.Text) && !(p.Sees("(") && functionWords.Has(t.Text)):
		p.slipOfKeyword()
	}
}

func (p *parser) slipOfKeyword() {
	p.slip(p.last(), QuoteName(p.Peek(-1).Folded()), "the keyword %s stands in the place of a name; correct the statement, or write the name in double quotes")
}

// checkParts checks that a name has at most that many parts. Only the last ones count.
func (p *parser) checkParts(name Span, most int) {
	if extra := name.To - name.From - (2*most - 1); extra > 0 {
		state := syntaxError
		if most > 1 && extra == 2 { // PostgreSQL takes the first part for a database
			state = "0A000"
		}
		p.slipWith(state, Span{name.From, name.From + extra}, omit, "%s cannot stand before this name; omit it, or write a comma for a dot")
	}
}

// checkAlias checks an alias that has just been read, and that followed AS if hasAS is true.
func (p *parser) checkAlias(alias *Name, hasAS bool) {
	p.checkParts(alias.Span, 1)

	before, first := p.Tree.Tokens[alias.From-1], p.Tree.Tokens[alias.From]
	if isNumber := before.Kind == Number || before.Kind == Parameter; !hasAS && isNumber && first.Kind == Word && before.End() == first.Pos {
		p.slip(alias.Span, " AS "+first.Text, "%s follows a number without a space; correct the number, or write AS")
	}
}

// checkItem checks a result that has just been read.
func (p *parser) checkItem(x Node, alias *Name) {
	if alias == nil {
		return
	}

	if star, ok := x.(*Star); ok && star.Table == "" {
		p.slip(Span{star.To, p.At}, omit, "%s cannot follow *; write a comma, or omit it")
	} else if word := p.Peek(-1).Text; !p.Peek(-2).Is("AS") && labelsWithAS.Has(word) {
		p.slip(p.last(), "AS "+word, "the keyword %s stands in the place of a result's name; correct the statement, or write AS before it")
	}
}

// joinForms lists the words that may precede JOIN, after NATURAL.
var joinForms = []string{"", "INNER", "LEFT", "LEFT OUTER", "RIGHT", "RIGHT OUTER", "FULL", "FULL OUTER"}

// checkJoin checks the words and the condition of a join that has just been read.
func (p *parser) checkJoin(s *Source) {
	if !p.PostgreSQL {
		return
	}

	words := Span{s.Join.From, s.Join.To - 1}
	isComma := p.Tree.Tokens[words.To].Is(",")
	isCross := isComma && words.Empty() || p.spells(words, "CROSS")
	if s.Natural {
		words.From++
	}

	hasCondition := s.On != nil || s.Using != nil
	isKnown := !isComma && slices.ContainsFunc(joinForms, func(form string) bool { return p.spells(words, form) })
	switch {
	case isCross && hasCondition:
		p.slip(s.Join, " JOIN", "%q takes no condition; write JOIN")
	case isCross:
		return
	case !isKnown:
		p.slip(s.Join, " "+s.joinWords(), "%q is no kind of join; write "+s.joinWords())
	}

	switch {
	case s.Natural && hasCondition:
		p.slip(s.Condition, "", "NATURAL JOIN takes no condition such as %q; omit one of them")
	case !s.Natural && !hasCondition:
		p.slipOfMissingCondition(s)
	case p.hasOnlyTrue(s):
		p.TrueJoins = append(p.TrueJoins, s.Span)
	}
}

// hasOnlyTrue reports whether a join has the condition that repairs a missing one. For a function or a LATERAL
// subquery, that is the usual one.
func (p *parser) hasOnlyTrue(s *Source) bool {
	_, isCall := s.Table.(*Call)
	return !isCall && !s.Lateral && s.Condition.To-s.Condition.From == 2 && p.Tree.Text(s.Condition) == "ON true"
}

// slipOfMissingCondition notes that a join lacks ON and USING.
func (p *parser) slipOfMissingCondition(s *Source) {
	table := p.excerpt(s.Span)
	if _, isName := s.Table.(*Name); !isName && s.Alias != nil {
		table = p.excerpt(s.Alias.Span)
	}

	p.AddSlip(Slip{Span: Span{s.To, s.To}, State: syntaxError, Repair: " ON true", Join: s.Join,
		Problem: "the join of " + table + " has no ON or USING",
		Cure:    "add the condition, or write CROSS JOIN to pair every row with every row"})
}

// spells reports whether a span consists of these space-separated words.
func (p *parser) spells(s Span, words string) bool {
	for word := range strings.FieldsSeq(words) {
		if s.Empty() || !p.Tree.Tokens[s.From].Is(word) {
			return false
		}
		s.From++
	}
	return s.Empty()
}

// joinWords returns the words of a join as PostgreSQL takes them.
func (s *Source) joinWords() (words string) {
	if s.Natural {
		words = "NATURAL "
	}

	switch {
	case s.Left && s.Right:
		words += "FULL "
	case s.Left:
		words += "LEFT "
	case s.Right:
		words += "RIGHT "
	}
	return words + "JOIN"
}

// checkNested checks the tables in the parentheses that have just been read, which PostgreSQL allows only around a join.
func (p *parser) checkNested(from int, nested []*Source) {
	for _, s := range nested[1:] {
		if p.Tree.Tokens[s.Join.From].Is(",") && s.Condition.Empty() {
			p.slip(s.Join, " CROSS JOIN", "%q cannot join tables within parentheses; write JOIN with a condition, or CROSS JOIN")
		}
	}

	only := nested[0]
	if _, isQuery := only.Table.(*Subquery); len(nested) == 1 && (only.Nested == nil && !isQuery || only.Alias != nil) {
		for _, at := range []Span{{from, from + 1}, p.last()} {
			p.AddSlip(Slip{Span: at, State: syntaxError, Repair: omit,
				Problem: "the parentheses around " + p.excerpt(only.Span) + " enclose no join", Cure: "omit them"})
		}
	}
}

// checkResults notes a SELECT without results among the terms of a query, whose columns matter.
func (p *parser) checkResults(q *Query) {
	for _, term := range q.Terms {
		if s, ok := term.(*Select); ok && s.Items == nil {
			state := syntaxError
			if len(q.Terms) == 1 && q.needsResults() { // ORDER BY has a position
				state = "42P10"
			}
			p.slipWith(state, Span{s.From, s.From + 1}, "", "%s has no columns, but here it needs them; list them before FROM")
		} else if sub, ok := term.(*Subquery); ok {
			p.checkResults(sub.Query)
		}
	}
}

// needsResults reports whether a query sorts by position, or combines terms of which one has results.
func (q *Query) needsResults() bool {
	byPosition := func(o *Ordering) bool {
		x := o.X
		if row, ok := x.(*Row); ok && len(row.Items) == 1 && row.Items[0].Extent().From == row.From+1 {
			x = row.Items[0]
		}
		_, isLiteral := x.(*Literal)
		return isLiteral
	}
	hasResults := func(term Node) bool {
		s, isSelect := term.(*Select)
		return !isSelect || s.Items != nil
	}
	return slices.ContainsFunc(q.Order, byPosition) || len(q.Terms) > 1 && slices.ContainsFunc(q.Terms, hasResults)
}

// checkOuterClauses checks that ORDER BY and LIMIT do not also stand within parentheses around the whole query.
func (p *parser) checkOuterClauses(q *Query) {
	inner, ok := q.Terms[0].(*Subquery)
	if !ok || len(q.Terms) > 1 {
		return
	}

	if q.Order != nil && inner.Query.Order != nil || q.Limit != nil && inner.Query.Limit != nil {
		p.slip(inner.Span, "", "%s is sorted or limited twice; omit one of the clauses")
	}
}

// checkRecursion checks that only the last term of a recursive query reads that query.
func (p *parser) checkRecursion(c *CommonTable) {
	if !c.Recursive || c.Query == nil || len(c.Query.Terms) < 3 {
		return
	}

	for i := c.Query.Terms[1].Extent().From; i < c.Query.Terms[len(c.Query.Terms)-1].Extent().From; i++ {
		if before := p.Tree.Tokens[i-1]; (before.Is("FROM") || before.Is("JOIN")) && p.Tree.Tokens[i].Folded() == c.Name {
			p.slipWith("42P19", Span{i, i + 1}, "", "%s reads itself in several parts of its UNION; join them in the last one")
		}
	}
}

// checkRepeated checks that the clause from a token to the cursor is the first of its kind. It returns its span.
func (p *parser) checkRepeated(earlier Span, from int) Span {
	if !earlier.Empty() {
		p.slip(earlier, omit, "%s is followed by another such clause; omit one of them")
	}
	return p.spanFrom(from)
}

// unsizedTypes take no modifier.
var unsizedTypes = NewKeywords(`int integer smallint bigint int2 int4 int8 real float4 float8 precision text citext bool
	boolean date uuid json jsonb bytea inet cidr oid regclass serial bigserial`)

// checkModifier checks the parentheses after a type, which have just been read. PostgreSQL takes one number or two.
func (p *parser) checkModifier(from int) {
	c := Cursor{Tokens: p.Tree.Tokens[from:p.At], At: 1}
	number := func() bool {
		c.Accept("-")
		t := c.Peek(0)
		c.At++
		return (t.Kind == Number || t.Kind == String) && strings.Trim(t.Value(), "0123456789") == ""
	}

	switch name := p.Tree.Tokens[from-1]; {
	case unsizedTypes.Has(name.Text), name.Kind == Symbol:
		p.slip(p.spanFrom(from), omit, "%s cannot follow this type; omit it, or write a comma before it")
	case name.Is("geometry"), name.Is("geography"): // PostGIS takes words, and the missing type has the better hint
	case !number() || c.Accept(",") && !number() || !c.Sees(")"):
		p.slip(p.spanFrom(from), "", "%s is not the size of a type; write it like (20) or (10,2)")
	}
}

// checkDimension checks the size in the brackets of an array type, which have just been read.
func (p *parser) checkDimension() {
	if strings.Trim(p.Peek(-2).Text, "0123456789") != "" {
		p.slip(p.spanFrom(p.At-3), "[]", "%s is not the size of an array; write []")
	}
}

// checkOperand checks the left operand of the operator before the cursor.
func (p *parser) checkOperand(x Node, op string) {
	if op == "[" || op == "." {
		if p.needsParentheses(x) {
			p.slip(x.Extent(), p.enclosed(x), "%s needs parentheses before "+op+"; add them")
		}
	}

	if first, ok := x.(*Binary); ok && postgresComparisons.Has(op) && postgresComparisons.Has(first.Op) {
		p.slip(first.Span, p.enclosed(x), "the result of %s is compared again; join the comparisons with AND, or write parentheses")
	}
}

// needsParentheses reports whether PostgreSQL takes no subscript or field directly after a node.
func (p *parser) needsParentheses(x Node) bool {
	switch x := x.(type) {
	case *Call, *Array, *Literal, *Case, *Cast:
		return true
	case *Row:
		return p.Tree.Tokens[x.From].Is("ROW")
	}
	return false
}

// separators lists the keywords that may separate the arguments of a function, by their last letters: PLACING,
// FROM, FOR and IN.
var separators = map[string][]string{
	"extract": {"m"}, "position": {"n"}, "trim": {"m"}, "substring": {"m", "r", "mr", "rm"}, "overlay": {"gm", "gmr"},
}

// checkSeparators checks the keywords between the arguments of a call, which have just been read.
func (p *parser) checkSeparators(c *Call, name string, letters []byte) {
	if !slices.ContainsFunc(separators[name], func(valid string) bool { return valid == string(letters) }) {
		p.slip(c.Name.Span, "", "the keywords between the arguments of %s are wrong; correct them")
	}
}

// checkPredicate checks what follows IS, where SQLite takes any expression.
func (p *parser) checkPredicate(b *Binary) {
	if y, ok := b.Y.(*Binary); ok && b.Op == "IS" && !b.Distinct && !postgresComparisons.Has(y.Op) {
		p.slip(y.Span, "", "%s cannot follow IS; write a comma, or parentheses around the test")
	}
}

var postgresComparisons = NewKeywords("= <> != < <= > >=")

// checkSet checks what follows the IN at a token.
func (p *parser) checkSet(in int, set Node) {
	if !p.Tree.Tokens[in+1].Is("(") {
		p.slip(set.Extent(), p.enclosed(set), "%s needs parentheses after IN; add them")
	}
}

// checkRow checks a row that has just been read.
func (p *parser) checkRow(row *Row) {
	for _, item := range row.Items {
		if star, ok := item.(*Star); ok && star.Table == "" {
			p.slip(row.Span, "", "%s is no value; write a function before it, or omit the parentheses")
		}
	}
}

// leastArguments has the functions that the binder would let go with fewer.
var leastArguments = map[string]int{"grouping": 1, "nullif": 2, "pg_typeof": 1, "generate_subscripts": 2}

// checkArguments checks the arguments of a call, whose closing parenthesis has just been read.
func (p *parser) checkArguments(c *Call) {
	switch name := c.Name.Name; {
	case name == "count" && c.Args == nil:
		p.slipWith("42809", p.spanFrom(p.At-2), "(*)", "count%s has no argument; write count(*), or name a column")
	case len(c.Args) < leastArguments[name], name == "nullif" && len(c.Args) > 2:
		state := "42883"
		if name == "grouping" || name == "nullif" { // these belong to the grammar
			state = syntaxError
		}
		p.slipWith(state, p.spanFrom(c.Name.From), "", "%s has the wrong number of arguments; correct them")
	}
}

// checkColumnTypes checks the list of columns after the alias of a function, which has just been read.
func (p *parser) checkColumnTypes(s *Source) {
	call, _ := s.Table.(*Call)
	switch list := p.spanFrom(s.Alias.To); {
	case s.ColumnTypes == nil:
	case call.Name.Name == "unnest" && len(call.Args) == 1 && len(s.ColumnTypes) > 1: // an array of records needs them
	case !strings.Contains(call.Name.Name, "record"):
		p.slip(list, "("+Identifiers(s.Columns)+")", "this function takes no types, as in %s; omit them, or write commas between the names")
	case len(slices.Compact(slices.Sorted(slices.Values(s.Columns)))) < len(s.Columns):
		p.slipWith("42701", list, "", "%s has a column twice; omit one")
	}
}

// checkConflictKeys checks the keys of ON CONFLICT.
func (p *parser) checkConflictKeys(keys []*Ordering) {
	for _, key := range keys {
		if _, isOperation := key.X.(*Binary); isOperation {
			p.slip(key.X.Extent(), p.enclosed(key.X), "the key %s needs parentheses of its own; add them")
		}
	}
}

// checkPreposition checks the word after the verb of a change, which has just been read.
func (p *parser) checkPreposition(verb string, at int) {
	want := cmp.Or(prepositions[verb], verb)
	if !p.spells(p.spanFrom(at), want) {
		p.slip(p.spanFrom(at), want, "%q is no command; write "+want)
	}
}

var prepositions = map[string]string{"INSERT": "INSERT INTO", "MERGE": "MERGE INTO", "DELETE": "DELETE FROM"}
