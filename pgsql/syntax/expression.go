package syntax

import (
	"slices"
	"strconv"
	"strings"
)

// Operator precedence. Operators that SQLite has keep its order, because SQLite parses them again.
const (
	levelOr = iota + 1
	levelAnd
	levelNot
	levelEqual
	levelLess
	levelAmong // only in PostgreSQL
	levelOther
	levelAdd
	levelMultiply
	levelConcat
	levelZone
	levelSign
	levelSuffix
)

var levels = func() map[string]int {
	levels := map[string]int{}
	for level, operators := range map[int]string{
		levelOr: "OR", levelAnd: "AND", levelLess: "< <= > >=",
		levelEqual: "= == <> != IS IN BETWEEN LIKE ILIKE GLOB MATCH REGEXP ISNULL NOTNULL",
		levelOther: "@@ @@@ <-> ~<~ ~<=~ ~>~ ~>=~ <<= >>= #- ^@ " +
			"& | << >> ~ ~* !~ !~* ~~ ~~* !~~ !~~* @> <@ && ? ?| ?&",
		levelAdd: "+ -", levelMultiply: "* / %", levelConcat: "|| -> ->> #> #>> ^",
		levelZone: "COLLATE", levelSuffix: ":: [ .",
	} {
		for operator := range strings.FieldsSeq(operators) {
			levels[operator] = level
		}
	}
	return levels
}()

// postgresLevels gives the operators whose precedence differs in PostgreSQL. The translation for a
// database of that dialect has parentheses where they are needed.
var postgresLevels = map[string]int{
	"=": levelLess, "<>": levelLess, "!=": levelLess, "IN": levelAmong, "BETWEEN": levelAmong,
	"LIKE": levelAmong, "ILIKE": levelAmong, "OVERLAPS": levelAmong, "||": levelOther,
	"->": levelOther, "->>": levelOther, "#>": levelOther, "#>>": levelOther, "#": levelOther,
	"@?": levelOther,
}

func (p expressions) expr() Node { return p.above(0) }

// above reads an expression whose operators bind more tightly than a level.
func (p expressions) above(level int) Node {
	defer p.ascend(p.descend())
	beside := p.deepest
	p.deepest = p.depth
	x := p.operand()
	for next := p.level(); next > level; next = p.level() {
		p.reach(p.deepest + 1) // the operator pushes everything parsed so far one level down
		x = p.operation(x, next)
	}
	p.reach(beside)
	return x
}

// level returns the precedence of the next operator, or 0 if there is none.
func (p expressions) level() int {
	switch t := p.peek(0); {
	case t.Is(","), t.Is(")"):
		return 0
	case p.PostgreSQL && (t.Is("NOT") && !p.peek(1).Is("NULL") || p.sees("SIMILAR", "TO")):
		return levelAmong
	case p.PostgreSQL && postgresLevels[strings.ToUpper(t.Text)] > 0:
		return postgresLevels[strings.ToUpper(t.Text)]
	case t.Is("NOT"), p.sees("SIMILAR", "TO"):
		return levelEqual
	case p.sees("AT", "TIME", "ZONE"):
		return levelZone
	case p.sees("OPERATOR", "("):
		return levelOther
	default:
		return levels[strings.ToUpper(t.Text)]
	}
}

// operation parses the operator after x, and its remaining operands.
func (p expressions) operation(x Node, level int) Node {
	from := x.Extent().From
	if p.collation() {
		return &Unary{p.since(from), "COLLATE", x}
	}
	not, op := p.accept("NOT"), p.operator()
	switch op {
	case "::":
		to := p.typeName(false)
		return &Cast{Span: p.since(from), X: x, Type: to}
	case "[":
		return p.subscript(x)
	case ".":
		if p.PostgreSQL && p.accept("*") {
			return &Field{Span: p.since(from), X: x}
		}
		name := p.identifier()
		return &Field{p.since(from), x, name}
	case "AT":
		p.expect("TIME", "ZONE")
		args := []Node{p.above(level), x}
		return &Call{Span: p.since(from), Name: &Name{Name: "timezone"}, Args: args, Keywords: true}
	case "ISNULL", "NOTNULL", "NULL":
		return &Unary{p.since(from), "ISNULL", x}
	case "BETWEEN":
		if p.PostgreSQL {
			p.acceptAny("SYMMETRIC", "ASYMMETRIC")
		}
		low := p.above(levelNot)
		p.expect("AND")
		bounds := []Node{low, p.above(level)}
		return &Among{p.since(from), x, bounds, true}
	case "IN":
		set := []Node{p.operand()}
		if row, ok := set[0].(*Row); ok {
			set = row.Items
		}
		return &Among{p.since(from), x, set, false}
	case "IS":
		not = p.accept("NOT") != p.accept("DISTINCT", "FROM")
		if p.PostgreSQL && p.accept("UNKNOWN") {
			null := &Literal{p.since(p.at - 1), Token{Kind: Word, Text: "NULL"}}
			return &Binary{Span: p.since(from), Op: op, Not: not, X: x, Y: null}
		}
	case "SIMILAR":
		p.expect("TO")
	case "OVERLAPS":
		first, _ := x.(*Row)
		if first == nil {
			p.fail()
		}
		args := slices.Concat(first.Items, p.row().Items)
		return &Call{Span: p.since(from), Name: &Name{Name: "overlaps"}, Args: args, Keywords: true}
	}
	return p.binary(Binary{Span: Span{From: from}, Op: op, Not: not, X: x}, level)
}

// subscript reads what follows x[.
func (p expressions) subscript(x Node) Node {
	var low, high Node
	if !p.sees(":") {
		if low = p.expr(); p.accept("]") {
			return &Subscript{p.since(x.Extent().From), x, low}
		}
	}
	if p.expect(":"); !p.sees("]") {
		high = p.expr()
	}
	p.expect("]")
	return &Slice{p.since(x.Extent().From), x, low, high}
}

// operator parses an operator, which may be written as OPERATOR(pg_catalog.~).
func (p expressions) operator() string {
	from := p.at
	if !p.accept("OPERATOR", "(") {
		return p.keyword()
	}
	if p.sees("pg_catalog", ".") || p.PostgreSQL && p.peek(1).Is(".") { // or an extension's schema
		p.at += 2
	}
	p.noise(from)
	op := p.keyword()
	p.expect(")")
	p.noise(p.at - 1)
	return op
}

func (p expressions) binary(b Binary, level int) Node {
	if p.peek(1).Is("(") && p.seesAny("ANY", "SOME", "ALL") {
		all := p.next().Is("ALL")
		b.Y = p.operand()
		b.To = p.at
		return &Quantified{b, all}
	}
	if b.Y = p.above(level); (level == levelEqual || level == levelAmong) && p.accept("ESCAPE") {
		b.Escape = p.above(level)
	}
	b.To = p.at
	return &b
}

func (p expressions) operand() Node {
	from, t := p.at, p.peek(0)
	switch {
	case t.Kind == Number, t.Kind == String, t.Kind == Blob, t.Is("NULL"), t.Is("DEFAULT"):
		p.at++
		return &Literal{p.since(from), t}
	case t.Kind == Parameter:
		return p.param()
	case p.accept("*"):
		return &Star{Span: p.since(from)}
	case p.PostgreSQL && p.acceptAny("~", "@", "!!"):
		x := p.above(levelOther)
		return &Unary{p.since(from), t.Text, x}
	case p.acceptAny("-", "+", "~", "~~"):
		x := p.above(levelSign)
		return &Unary{p.since(from), t.Text, x}
	case p.accept("NOT"):
		x := p.above(levelNot)
		return &Unary{p.since(from), "NOT", x}
	case t.Is("("), p.sees("ROW", "("):
		return p.parenthesized()
	case p.accept("CASE"):
		return p.choice(from)
	case p.accept("CAST", "("):
		x := p.expr()
		p.expect("AS")
		to := p.typeName(true)
		p.expect(")")
		return &Cast{p.since(from), x, to, true}
	case p.sees("EXISTS", "("), p.sees("ARRAY", "("):
		keyword, sub := p.keyword(), queries{p}.subquery()
		return &Subquery{p.since(from), keyword, sub.Query}
	case p.accept("ARRAY", "[", "]"):
		return &Array{Span: p.since(from)}
	case p.accept("ARRAY", "["):
		items := list(p.parser, p.expr)
		p.expect("]")
		return &Array{p.since(from), items}
	}
	return p.named()
}

func (p expressions) param() Node {
	number := p.Params + 1
	if digits := p.peek(0).Text[1:]; digits != "" {
		number, _ = strconv.Atoi(digits) // too many digits give the largest int
	}
	if number < 1 || number > maxParams {
		p.fail()
	}
	p.at++
	p.Params = max(p.Params, number)
	return &Param{p.since(p.at - 1), number}
}

func (p expressions) parenthesized() Node {
	if (queries{p}).seesSubquery() {
		return queries{p}.subquery()
	}
	return p.row()
}

func (p expressions) row() *Row {
	from := p.at
	p.acceptNoise("ROW")
	items := enclosed(p.parser, p.expr)
	return &Row{p.since(from), items}
}

func (p expressions) choice(from int) Node {
	c := &Case{}
	if !p.sees("WHEN") {
		c.X = p.expr()
	}
	for p.accept("WHEN") {
		c.Whens = append(c.Whens, p.expr())
		p.expect("THEN")
		c.Results = append(c.Results, p.expr())
	}
	if p.accept("ELSE") {
		c.Results = append(c.Results, p.expr())
	}
	p.expect("END")
	c.Span = p.since(from)
	return c
}

var (
	literalTypes = NewKeywords(`date time timestamp timestamptz interval uuid json jsonb bytea
		bool boolean numeric`)
	intervalUnits = NewKeywords("year month day hour minute second")
	// unreserved lists words that SQLite reserves but PostgreSQL allows as names.
	unreserved = NewKeywords("index transaction commit")
	// columnWords lists further ones, which only a postgresql database takes for columns.
	columnWords = NewKeywords("add alter autoincrement delete drop escape exists insert nothing set update values")
)

// named parses an expression that begins with a name: a column, a call, or a typed literal.
func (p expressions) named() Node {
	from, t := p.at, p.peek(0)
	if t.Kind == Word && Reserved(t.Text) && !unreserved.Has(t.Text) &&
		!(p.PostgreSQL && columnWords.Has(t.Text) && (!p.peek(1).Is("(") || t.Is("delete"))) { // hstore has delete()
		p.fail()
	}
	zoned := p.peek(2).Is("TIME") && p.peek(3).Is("ZONE") && !p.peek(1).Is("AT")
	switch text := p.peek(1); {
	case text.Kind == String && text.Pos == t.End() && (t.Text == "N" || p.PostgreSQL && t.Is("n")):
		p.at += 2
		national := TypeName{Name: "bpchar"}
		return &Cast{Span: p.since(from), X: &Literal{p.since(from + 1), text}, Type: national}
	case p.PostgreSQL && t.Is("B") && text.Kind == String && text.Pos == t.End():
		p.at += 2
		return &Literal{p.since(from), Token{Blob, t.Text + text.Text, t.Pos}}
	case (text.Kind == String || zoned) && literalTypes.Has(t.Text),
		p.PostgreSQL && t.Kind == Word && (text.Kind == String || p.sees("double", "precision")):
		return p.typedLiteral()
	}
	// In a column's name of two parts, the first is a table, even if it is named like the schema.
	name := p.nameWith(p.seesNamespace() && (!p.PostgreSQL || p.peek(3).Is(".") || p.peek(3).Is("(")))
	switch {
	case p.accept(".", "*"):
		return &Star{p.since(from), name.Name}
	case p.sees("("):
		return p.call(name)
	}
	return name
}

func (p expressions) typedLiteral() Node {
	from := p.at
	to := p.typeName(false)
	if p.peek(0).Kind != String {
		p.fail()
	}
	text := p.next()
	if p.Tokens[to.To-1].Is("bit") { // the text gives the length
		to.Name = "bit"
	}
	if strings.EqualFold(to.Name, "interval") && intervalUnits.Has(p.peek(0).Text) {
		unit := p.next().Text
		if !p.PostgreSQL || !p.accept("TO") {
			text.Text = QuoteText(text.Value() + " " + unit)
		} else if last := p.next(); !last.Is("month") || !strings.Contains(text.Text, "-") {
			refuse("this range of an interval's fields", "write the units into the text")
		}
	}
	return &Cast{Span: p.since(from), X: &Literal{p.since(to.To), text}, Type: to}
}

func (p expressions) call(name *Name) *Call {
	c := &Call{Name: name}
	p.expect("(")
	c.Distinct = p.sees("DISTINCT")
	if p.acceptAny("DISTINCT", "ALL"); !p.sees(")") {
		p.arguments(c)
	}
	c.Order = p.orderBy()
	p.expect(")")
	if p.accept("WITHIN", "GROUP", "(", "ORDER", "BY") {
		c.Within = p.ordering()
		p.expect(")")
	}
	if p.accept("FILTER", "(", "WHERE") {
		c.Clauses = append(c.Clauses, p.expr())
		p.expect(")")
	}
	if c.Over = p.accept("OVER"); c.Over {
		c.Clauses = append(c.Clauses, p.window()...)
	}
	c.Span = p.since(name.From)
	return c
}

var trimSides = map[string]string{"BOTH": "trim", "LEADING": "ltrim", "TRAILING": "rtrim"}

// arguments parses a call's arguments, which the standard separates by keywords for some functions.
func (p expressions) arguments(c *Call) {
	name := strings.ToLower(c.Name.Name)
	switch {
	case name == "extract":
		field := Token{Kind: String, Text: QuoteText(p.identifier())}
		c.Args = []Node{&Literal{p.since(p.at - 1), field}}
	case name == "position":
		c.Args = []Node{p.above(levelAmong)}
	case name == "trim" && p.seesAny("BOTH", "LEADING", "TRAILING"):
		c.Name.Name, c.Keywords = trimSides[p.keyword()], true
		p.accept("FROM")
		fallthrough
	default:
		for p.argument(c); p.accept(","); {
			p.argument(c)
		}
	}
	if p.sees("FOR") && p.PostgreSQL {
		c.Args = append(c.Args, &Literal{Span{p.at, p.at + 1}, Token{Kind: Number, Text: "1"}})
	} else if p.sees("FOR") {
		c.Name.Name = "left"
	}
	for p.acceptAny("PLACING", "FROM", "FOR", "IN") {
		c.Args, c.Keywords = append(c.Args, p.expr()), true
		if name == "trim" {
			c.Args[0], c.Args[1] = c.Args[1], c.Args[0]
		}
	}
}

var frameWords = NewKeywords(`ROWS RANGE GROUPS BETWEEN AND UNBOUNDED PRECEDING FOLLOWING CURRENT
	ROW EXCLUDE NO OTHERS GROUP TIES`)

// window parses a window's name or definition, and returns its expressions and orderings.
func (p expressions) window() (parts []Node) {
	if !p.accept("(") {
		p.identifier()
		return nil
	}
	for !p.accept(")") {
		switch {
		case p.accept("PARTITION", "BY"):
			parts = append(parts, list(p.parser, p.expr)...)
		case p.sees("ORDER", "BY"):
			for _, key := range p.orderBy() {
				parts = append(parts, key)
			}
		case frameWords.Has(p.peek(0).Text):
			p.at++
		default:
			parts = append(parts, p.expr())
		}
	}
	return parts
}

func (p expressions) orderBy() []*Ordering {
	if !p.accept("ORDER", "BY") {
		return nil
	}
	return list(p.parser, p.ordering)
}

func (p expressions) ordering() *Ordering {
	from := p.at
	o := &Ordering{X: p.expr()}
	if class := p.peek(0).Text; strings.HasSuffix(class, "_ops") {
		p.acceptNoise(class)
	}
	if using := p.at; p.accept("USING") {
		if o.Desc = p.acceptAny(">", "~>~"); !o.Desc && !p.acceptAny("<", "~<~") {
			refuse("this operator in ORDER BY … USING", "write ASC or DESC")
		}
		o.Using = p.since(using)
	} else {
		o.Desc = !p.accept("ASC") && p.accept("DESC")
	}
	o.Nulls = p.accept("NULLS", "FIRST") || p.accept("NULLS", "LAST")
	o.Span = p.since(from)
	return o
}

// columnList parses the names that an alias gives to columns, and their types if it has any.
func (p expressions) columnList(s *Source) {
	if !p.sees("(") {
		return
	}
	s.Columns = enclosed(p.parser, func() string {
		name := p.identifier()
		if _, isCall := s.Table.(*Call); isCall && !p.seesAny(",", ")") {
			s.ColumnTypes = append(s.ColumnTypes, p.typeName(false).Name)
		}
		return name
	})
}
