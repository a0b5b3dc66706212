package syntax

// seesSubquery reports whether the parenthesis that comes next encloses a query.
func (p queryParser) seesSubquery() bool {
	const maxParentheses = 32 // each costs a look ahead
	open := 0
	for open < maxParentheses && p.Peek(open).Is("(") {
		open++
	}

	if t := p.Peek(open); open == 0 || !beginsQuery.Has(t.Text) {
		return false
	}

	// ((SELECT 1) UNION …) is a subquery, but ((SELECT 1) + 1) is not.
	for i, depth := open, open; open > 1 && p.Peek(i).Kind != End; i++ {
		if p.Peek(i).Is("(") {
			depth++
		} else if p.Peek(i).Is(")") {
			depth--
			if depth == 1 {
				return continuesQuery.Has(p.Peek(i + 1).Text)
			}
		}
	}
	return true
}

var (
	beginsQuery    = NewKeywords("SELECT WITH VALUES TABLE")
	continuesQuery = NewKeywords("UNION EXCEPT INTERSECT ORDER LIMIT")
)

func (p queryParser) subquery() *Subquery {
	from := p.At
	p.Expect("(")
	q := p.query()
	p.Expect(")")
	return &Subquery{Span: p.spanFrom(from), Query: q}
}

func (p queryParser) query() *Query {
	defer p.ascend(p.descend())
	from := p.At
	return p.queryBody(from, p.with())
}

func (p queryParser) with() []*CommonTable {
	if !p.Accept("WITH") {
		return nil
	}
	defer p.ascend(p.descend())

	recursive := p.Accept("RECURSIVE")
	return list(p.parser, func() *CommonTable {
		from := p.At
		c := &CommonTable{Name: p.identifier(), Columns: p.identifiers(), Recursive: recursive}
		c.Head = p.spanFrom(from)
		p.Expect("AS")
		if p.Accept("NOT") && !p.Sees("MATERIALIZED") {
			p.slip(p.last(), omit, "%s cannot stand alone; omit it, or write NOT MATERIALIZED")
		}
		p.Accept("MATERIALIZED")
		p.Expect("(")

		switch body := p.queryOrChange().(type) {
		case *Query:
			c.Query = body
		case *Change:
			p.needsPostgreSQL(body.Verb+" within WITH", "send the statements one by one")
			c.Change = body
		}

		p.Expect(")")
		p.checkRecursion(c)
		c.Span = p.spanFrom(from)
		return c
	})
}

// needsPostgreSQL refuses a feature that only databases of the dialect postgresql have.
func (p queryParser) needsPostgreSQL(feature, alternative string) {
	if !p.PostgreSQL {
		refuse(feature, alternative+", or convert the database to the dialect postgresql")
	}
}

func (p queryParser) queryBody(from int, with []*CommonTable) *Query {
	q := &Query{With: with, Terms: []Node{p.term()}}
	for p.AcceptAny("UNION", "EXCEPT", "INTERSECT") {
		if p.Accept("ALL") && p.Sees("DISTINCT") {
			p.slip(Span{p.At, p.At + 1}, omit, "%s cannot follow ALL; omit one of them")
		}
		p.acceptNoise("DISTINCT")
		q.Terms = append(q.Terms, p.term())
	}

	q.Order = p.orderBy()
	if q.needsResults() {
		p.checkResults(q)
	}

	p.locking(q)
	p.paging(q)
	p.locking(q)
	p.checkOuterClauses(q)
	q.Span = p.spanFrom(from)
	return q
}

// term parses an operand of UNION, EXCEPT or INTERSECT.
func (p queryParser) term() Node {
	from := p.At
	switch {
	case p.Sees("("):
		return p.subquery()
	case p.Accept("VALUES"):
		rows := list(p.parser, p.row)
		return &Values{p.spanFrom(from), rows}
	case p.PostgreSQL && p.Accept("TABLE"): // the word stands for SELECT * FROM
		all := &Item{Span: p.spanFrom(from), X: &Star{Span: p.spanFrom(from)}}
		name := p.tableName()
		table := &Source{Span: name.Span, Table: name, Condition: p.spanFrom(p.At)}
		return &Select{Span: p.spanFrom(from), Items: []*Item{all}, Sources: []*Source{table},
			SourcesEnd: p.At, Grouping: p.spanFrom(p.At)}
	}
	return p.selectCore()
}

// selectCore parses a SELECT up to its WINDOW clause.
func (p queryParser) selectCore() *Select {
	from := p.At
	s := &Select{}
	p.Expect("SELECT")

	if p.Accept("DISTINCT", "ON") {
		s.DistinctOn = p.row().Items
	}

	s.Distinct = p.Sees("DISTINCT")
	if p.AcceptAny("DISTINCT", "ALL") && s.DistinctOn != nil {
		p.slip(p.last(), "", "%s cannot follow DISTINCT ON; omit one of them")
	}

	if !p.Sees("FROM") {
		s.Items = list(p.parser, p.item)
	} else if s.Distinct || s.DistinctOn != nil {
		p.checkResults(&Query{Terms: []Node{&Select{Span: p.spanFrom(from)}}})
	}
	if p.Accept("FROM") {
		s.Sources = p.sources()
	}

	s.SourcesEnd = p.At
	s.Conditions = p.condition("WHERE", nil)
	p.groupBy(s)

	if p.Accept("HAVING") {
		s.Having = p.expr()
		s.Conditions = append(s.Conditions, s.Having)
	}

	for more := p.Accept("WINDOW"); more; more = p.Accept(",") {
		p.identifier()
		p.Expect("AS")
		s.Groups = append(s.Groups, p.window()...)
	}

	s.Span = p.spanFrom(from)
	return s
}

// condition appends the expression after keyword, if that keyword comes next.
func (p queryParser) condition(keyword string, to []Node) []Node {
	if p.Accept(keyword) {
		return append(to, p.expr())
	}
	return to
}

func (p queryParser) item() *Item {
	from := p.At
	x := p.expr()
	alias := p.alias(true)
	p.checkItem(x, alias)
	return &Item{p.spanFrom(from), x, alias}
}

var (
	joinWords = NewKeywords("NATURAL LEFT RIGHT FULL OUTER INNER CROSS")
	noAlias   = NewKeywords("WINDOW OFFSET FETCH FOR INDEXED WITH OVERRIDING")
)

// alias reads the name of a result or a table, if one comes next.
func (p queryParser) alias(ofResult bool) *Name {
	t := p.Peek(0)
	if p.PostgreSQL && (t.Kind == String || t.Is("AS") && p.Peek(1).Kind == String) {
		p.Accept("AS")
		p.Unexpected()
	}

	bare := t.Kind == Word && !Reserved(t.Text) && !joinWords.Has(t.Text) && !noAlias.Has(t.Text)
	if !bare && t.Kind != Quoted && t.Kind != String && !p.Accept("AS") {
		return nil
	}

	alias := p.nameWith(p.seesNamespace(), ofResult)
	p.checkAlias(alias, t.Is("AS"))
	if !ofResult && valueWords.Has(p.Peek(-1).Text) {
		p.slipOfKeyword()
	}
	return alias
}

// sources parses the tables of a FROM clause, with their joins.
func (p queryParser) sources() []*Source {
	defer p.ascend(p.descend())

	all := []*Source{p.source()}
	for {
		from := p.At
		natural := p.Accept("NATURAL")
		left := p.SeesAny("LEFT", "FULL")
		right := p.SeesAny("RIGHT", "FULL")

		for joinWords.Has(p.Peek(0).Text) {
			p.At++
		}

		if !p.AcceptAny(",", "JOIN") {
			if p.At > from {
				p.slip(p.spanFrom(from), omit, "%s lacks JOIN; complete the join, or omit it")
			}
			return all
		}

		p.descend()
		join := p.spanFrom(from)
		s := p.source()
		s.Natural = natural
		s.Left = left
		s.Right = right

		if p.Accept("USING") {
			s.Using = p.identifiers()
		} else if !p.Sees("ON", "CONFLICT") && p.Accept("ON") {
			s.On = p.expr()
		}

		s.Join = join
		s.Condition = p.spanFrom(s.To)
		p.checkJoin(s)
		all = append(all, s)
	}
}

func (p queryParser) source() *Source {
	s := &Source{Lateral: p.Sees("LATERAL")}
	p.acceptNoise("LATERAL")
	from := p.At

	if p.seesSubquery() {
		s.Table = p.subquery()
	} else if p.Accept("(") {
		s.Nested = p.sources()
		p.Expect(")")
		p.checkNested(from, s.Nested)
	} else {
		name := p.tableName()
		if p.Sees("(") {
			s.Table = p.call(name)
			s.Ordinality = p.Accept("WITH", "ORDINALITY")
		} else {
			s.Table = name
			if s.Lateral {
				p.slip(Span{from - 1, from}, omit, "%s cannot stand before a table; omit it")
			}
		}
	}

	s.Alias = p.alias(false)
	if s.Alias != nil {
		p.columnList(s)
	}

	s.Span = p.spanFrom(from)
	s.Condition = p.spanFrom(p.At)
	p.indexedBy()
	return s
}

func (p queryParser) indexedBy() {
	if !p.Accept("NOT", "INDEXED") && p.Accept("INDEXED", "BY") {
		p.identifier()
	}
}

// paging parses LIMIT, OFFSET and FETCH, in any order.
func (p queryParser) paging(q *Query) {
	from := p.At
	var limit, offset Span
	for {
		switch clause := p.At; {
		case p.Accept("LIMIT", "ALL"), p.Accept("LIMIT", "NULL"):
			if !limit.Empty() {
				p.slip(p.spanFrom(clause), omit, "%s follows another limit; omit one of them")
			} else {
				limit = p.spanFrom(clause)
			}
		case p.Accept("LIMIT"):
			q.PlainPaging = q.Offset == nil
			q.Limit = p.expr()
			if p.Accept(",") {
				q.Offset = q.Limit
				q.Limit = p.expr()
				p.slip(p.spanFrom(clause), "", "%s has two numbers; write LIMIT and OFFSET")
			}
			limit = p.checkRepeated(limit, clause)
		case p.Accept("OFFSET"):
			q.Offset = p.expr()
			p.acceptNoise("ROWS")
			p.acceptNoise("ROW")
			offset = p.checkRepeated(offset, clause)
		case p.Accept("FETCH", "FIRST"), p.Accept("FETCH", "NEXT"):
			if p.AcceptAny("ROW", "ROWS") {
				q.Limit = &Literal{p.spanFrom(p.At - 1), Token{Kind: Number, Text: "1"}}
			} else {
				q.Limit = p.expr()
				if !p.AcceptAny("ROW", "ROWS") && p.Sees("ONLY") {
					p.slip(Span{p.At, p.At + 1}, "ROWS ONLY", "%s lacks a word; write ROWS ONLY")
				}
			}

			if p.PostgreSQL && p.Sees("WITH", "TIES") {
				refuse("FETCH … WITH TIES", "select by rank() in a subquery")
			}
			p.Expect("ONLY")
			limit = p.checkRepeated(limit, clause)
		default:
			q.Paging = p.spanFrom(from)
			return
		}
	}
}

// locking reads FOR UPDATE and its like.
func (p queryParser) locking(q *Query) {
	for from := p.At; p.Accept("FOR"); from = p.At {
		l := Locking{Strength: 4}
		switch {
		case p.Accept("KEY", "SHARE"):
			l.Strength = 1
		case p.Accept("SHARE"):
			l.Strength = 2
		case p.Accept("NO", "KEY", "UPDATE"):
			l.Strength = 3
		default:
			p.Expect("UPDATE")
		}

		if p.Accept("OF") {
			l.Of = list(p.parser, p.name)
		}

		p.Locks = true
		p.NoWait = p.Accept("NOWAIT") || p.NoWait
		l.SkipLocked = p.Accept("SKIP", "LOCKED")
		q.Locking = append(q.Locking, l)
		p.markNoise(from)
	}
}
