package syntax

import (
	"strings"
)

// seesSubquery reports whether the parenthesis that comes next encloses a query.
func (p queries) seesSubquery() bool {
	const most = 32 // each costs a look ahead
	open := 0
	for open < most && p.peek(open).Is("(") {
		open++
	}
	if t := p.peek(open); open == 0 || !beginsQuery.Has(t.Text) {
		return false
	}
	// ((SELECT 1) UNION …) is one, ((SELECT 1) + 1) is not.
	for i, depth := open, open; open > 1 && p.peek(i).Kind != End; i++ {
		if p.peek(i).Is("(") {
			depth++
		} else if p.peek(i).Is(")") {
			if depth--; depth == 1 {
				return continuesQuery.Has(p.peek(i + 1).Text)
			}
		}
	}
	return true
}

var (
	beginsQuery    = NewKeywords("SELECT WITH VALUES TABLE")
	continuesQuery = NewKeywords("UNION EXCEPT INTERSECT ORDER LIMIT")
)

func (p queries) subquery() *Subquery {
	from := p.at
	p.expect("(")
	q := p.query()
	p.expect(")")
	return &Subquery{Span: p.since(from), Query: q}
}

func (p queries) query() *Query {
	defer p.ascend(p.descend())
	from := p.at
	return p.queryBody(from, p.with())
}

func (p queries) with() []*CommonTable {
	if !p.accept("WITH") {
		return nil
	}
	defer p.ascend(p.descend())
	recursive := p.accept("RECURSIVE")
	return list(p.parser, func() *CommonTable {
		from := p.at
		c := &CommonTable{Name: p.identifier(), Columns: p.identifiers(), Recursive: recursive}
		c.Head = p.since(from)
		p.expect("AS")
		p.accept("NOT")
		p.accept("MATERIALIZED")
		p.expect("(")
		switch body := p.manipulation().(type) {
		case *Query:
			c.Query = body
		case *Change:
			p.needsPostgreSQL(body.Verb+" within WITH", "send the statements one by one")
			c.Change = body
		}
		p.expect(")")
		c.Span = p.since(from)
		return c
	})
}

// needsPostgreSQL refuses a feature that only databases of the dialect postgresql have.
func (p queries) needsPostgreSQL(feature, alternative string) {
	if !p.PostgreSQL {
		refuse(feature, alternative+", or convert the database to the dialect postgresql")
	}
}

func (p queries) queryBody(from int, with []*CommonTable) *Query {
	q := &Query{With: with, Terms: []Node{p.term()}}
	for p.acceptAny("UNION", "EXCEPT", "INTERSECT") {
		p.accept("ALL")
		p.acceptNoise("DISTINCT")
		q.Terms = append(q.Terms, p.term())
	}
	q.Order = p.orderBy()
	p.locking(q)
	p.paging(q)
	p.locking(q)
	q.Span = p.since(from)
	return q
}

func (p queries) term() Node {
	from := p.at
	switch {
	case p.sees("("):
		return p.subquery()
	case p.accept("VALUES"):
		rows := list(p.parser, p.row)
		return &Values{p.since(from), rows}
	case p.PostgreSQL && p.accept("TABLE"): // the word stands for SELECT * FROM
		all, name := &Item{Span: p.since(from), X: &Star{Span: p.since(from)}}, p.tableName()
		table := &Source{Span: name.Span, Table: name, Condition: p.since(p.at)}
		return &Select{Span: p.since(from), Items: []*Item{all}, Sources: []*Source{table},
			SourcesEnd: p.at, Grouping: p.since(p.at)}
	}
	return p.selection()
}

func (p queries) selection() *Select {
	from, s := p.at, &Select{}
	if p.expect("SELECT"); p.accept("DISTINCT", "ON") {
		s.DistinctOn = p.row().Items
	}
	s.Distinct = p.sees("DISTINCT")
	p.acceptAny("DISTINCT", "ALL")
	if !p.sees("FROM") {
		s.Items = list(p.parser, p.item)
	}
	if p.accept("FROM") {
		s.Sources = p.sources()
	}
	s.SourcesEnd = p.at
	s.Conditions = p.condition("WHERE", nil)
	p.groupBy(s)
	if p.accept("HAVING") {
		s.Having = p.expr()
		s.Conditions = append(s.Conditions, s.Having)
	}
	for more := p.accept("WINDOW"); more; more = p.accept(",") {
		p.identifier()
		p.expect("AS")
		s.Groups = append(s.Groups, p.window()...)
	}
	s.Span = p.since(from)
	return s
}

// condition appends the expression after keyword, if that keyword comes next.
func (p queries) condition(keyword string, to []Node) []Node {
	if p.accept(keyword) {
		return append(to, p.expr())
	}
	return to
}

func (p queries) item() *Item {
	from := p.at
	x, alias := p.expr(), p.alias()
	return &Item{p.since(from), x, alias}
}

var (
	joinWords = NewKeywords("NATURAL LEFT RIGHT FULL OUTER INNER CROSS")
	noAlias   = NewKeywords("WINDOW OFFSET FETCH FOR INDEXED WITH OVERRIDING")
)

func (p queries) alias() *Name {
	t := p.peek(0)
	if p.PostgreSQL && (t.Kind == String || t.Is("AS") && p.peek(1).Kind == String) {
		p.accept("AS")
		p.fail()
	}
	bare := t.Kind == Word && !Reserved(t.Text) && !joinWords.Has(t.Text) && !noAlias.Has(t.Text)
	if bare || t.Kind == Quoted || t.Kind == String || p.accept("AS") {
		return p.name()
	}
	return nil
}

func (p queries) sources() []*Source {
	defer p.ascend(p.descend())
	all := []*Source{p.source()}
	for {
		from := p.at
		natural := p.accept("NATURAL")
		left, right := p.seesAny("LEFT", "FULL"), p.seesAny("RIGHT", "FULL")
		for joinWords.Has(p.peek(0).Text) {
			p.at++
		}
		if !p.acceptAny(",", "JOIN") {
			return all
		}
		p.descend()
		join, s := p.since(from), p.source()
		if s.Natural, s.Left, s.Right = natural, left, right; p.accept("USING") {
			s.Using = p.identifiers()
		} else if !p.sees("ON", "CONFLICT") && p.accept("ON") {
			s.On = p.expr()
		}
		s.Join, s.Condition = join, p.since(s.To)
		all = append(all, s)
	}
}

func (p queries) source() *Source {
	s := &Source{Lateral: p.sees("LATERAL")}
	p.acceptNoise("LATERAL")
	from := p.at
	if p.seesSubquery() {
		s.Table = p.subquery()
	} else if p.accept("(") {
		s.Nested = p.sources()
		p.expect(")")
	} else if name := p.tableName(); p.sees("(") {
		s.Table, s.Ordinality = p.call(name), p.accept("WITH", "ORDINALITY")
	} else {
		s.Table = name
	}
	if s.Alias = p.alias(); s.Alias != nil {
		p.columnList(s)
	}
	s.Span, s.Condition = p.since(from), p.since(p.at)
	p.indexedBy()
	return s
}

func (p queries) indexedBy() {
	if !p.accept("NOT", "INDEXED") && p.accept("INDEXED", "BY") {
		p.identifier()
	}
}

func (p queries) paging(q *Query) {
	from := p.at
	for {
		switch {
		case p.accept("LIMIT", "ALL"), p.accept("LIMIT", "NULL"):
		case p.accept("LIMIT"):
			q.PlainPaging = q.Offset == nil
			if q.Limit = p.expr(); p.accept(",") {
				q.Offset = q.Limit
				q.Limit = p.expr()
			}
		case p.accept("OFFSET"):
			q.Offset = p.expr()
			p.acceptNoise("ROWS")
			p.acceptNoise("ROW")
		case p.accept("FETCH", "FIRST"), p.accept("FETCH", "NEXT"):
			if p.acceptAny("ROW", "ROWS") {
				q.Limit = &Literal{p.since(p.at - 1), Token{Kind: Number, Text: "1"}}
			} else {
				q.Limit = p.expr()
				p.acceptAny("ROW", "ROWS")
			}
			if p.PostgreSQL && p.sees("WITH", "TIES") {
				refuse("FETCH … WITH TIES", "select by rank() in a subquery")
			}
			p.expect("ONLY")
		default:
			q.Paging = p.since(from)
			return
		}
	}
}

// locking reads FOR UPDATE and its like.
func (p queries) locking(q *Query) {
	for from := p.at; p.accept("FOR"); from = p.at {
		l := Locking{Strength: 4}
		switch {
		case p.accept("KEY", "SHARE"):
			l.Strength = 1
		case p.accept("SHARE"):
			l.Strength = 2
		case p.accept("NO", "KEY", "UPDATE"):
			l.Strength = 3
		default:
			p.expect("UPDATE")
		}
		if p.accept("OF") {
			l.Of = list(p.parser, p.name)
		}
		p.Locks, p.NoWait = true, p.accept("NOWAIT") || p.NoWait
		l.SkipLocked = p.accept("SKIP", "LOCKED")
		q.Locking = append(q.Locking, l)
		p.noise(from)
	}
}

// manipulation reads a query, or an INSERT, UPDATE, DELETE or MERGE.
func (p queries) manipulation() Node {
	from := p.at
	with := p.with()
	if !p.seesAny("INSERT", "REPLACE", "UPDATE", "DELETE", "MERGE") {
		return p.queryBody(from, with)
	}
	c := &Change{With: with, Verb: p.keyword()}
	if p.accept("OR") {
		p.next()
	}
	p.acceptAny("INTO", "FROM")
	c.Table, c.Alias = p.tableName(), p.alias()
	p.indexedBy()
	switch c.Verb {
	case "UPDATE", "DELETE":
		p.modification(c)
	case "MERGE":
		p.merge(c)
	default:
		p.insertion(c)
	}
	if c.Verb != "MERGE" && p.accept("RETURNING") {
		c.Returning = list(p.parser, p.item)
	}
	c.Span = p.since(from)
	return c
}

func (p queries) modification(c *Change) {
	if p.accept("SET") {
		c.Set = list(p.parser, p.assignment)
	}
	from, using := p.at, p.sees("USING")
	if p.acceptAny("FROM", "USING") {
		c.Sources = p.sources()
	}
	if c.Conditions = p.condition("WHERE", nil); using {
		c.Using = p.since(from)
	}
	c.Filter = p.since(from)
}

func (p queries) merge(c *Change) {
	p.needsPostgreSQL("MERGE", "use INSERT … ON CONFLICT")
	p.expect("USING")
	c.Sources = p.sources()
	p.expect("ON")
	c.Conditions = []Node{p.expr()}
	for c.Whens == nil || p.sees("WHEN") {
		c.Whens = append(c.Whens, p.when())
	}
}

func (p queries) when() *When {
	p.expect("WHEN")
	w := &When{Matched: !p.accept("NOT")}
	if p.expect("MATCHED"); p.accept("AND") {
		w.And = p.expr()
	}
	p.expect("THEN")
	switch from := p.at + 1; {
	case p.accept("DO", "NOTHING"):
		w.Verb = "NOTHING"
	case w.Matched && p.accept("DELETE"):
		w.Verb = "DELETE"
	case w.Matched:
		p.expect("UPDATE", "SET")
		list(p.parser, p.assignment)
		w.Verb, w.Clause = "UPDATE", p.since(from)
	default:
		p.expect("INSERT")
		p.identifiers()
		p.overriding()
		if w.Verb, w.Clause = "INSERT", p.since(from); !p.accept("DEFAULT", "VALUES") {
			p.expect("VALUES")
			w.Values = p.row()
		}
	}
	return w
}

// overriding reads OVERRIDING … VALUE, if it comes next, and returns the word in between.
func (p queries) overriding() (whose string) {
	if from := p.at; p.accept("OVERRIDING", "SYSTEM", "VALUE") ||
		p.PostgreSQL && p.accept("OVERRIDING", "USER", "VALUE") {
		p.noise(from)
		return strings.ToUpper(p.Tokens[from+1].Text)
	}
	return ""
}

// unenclosed omits the parentheses around a whole query.
func (p queries) unenclosed(q *Query) *Query {
	inner, ok := q.Terms[0].(*Subquery)
	if !ok || inner.Span != q.Span {
		return q
	}
	p.Noise = append(p.Noise, Span{q.From, q.From + 1}, Span{q.To - 1, q.To})
	return p.unenclosed(inner.Query)
}

func (p queries) insertion(c *Change) {
	if c.Verb = "INSERT"; p.sees("(") && !p.seesSubquery() {
		c.Columns = enclosed(p.parser, p.name)
	}
	c.Overriding = p.overriding()
	if from := p.at; p.accept("DEFAULT", "VALUES") {
		c.Defaults = p.since(from)
	} else {
		c.Rows = p.unenclosed(p.query())
	}
	for p.accept("ON", "CONFLICT") {
		if c.Upsert = true; p.accept("ON", "CONSTRAINT") {
			c.Constraint = p.name()
		} else if p.sees("(") {
			c.Keys = append(c.Keys, enclosed(p.parser, p.ordering)...)
			c.Conditions = p.condition("WHERE", c.Conditions)
		}
		if !p.accept("DO", "NOTHING") {
			p.expect("DO", "UPDATE", "SET")
			c.Set = append(c.Set, list(p.parser, p.assignment)...)
			c.Conditions = p.condition("WHERE", c.Conditions)
		}
	}
}

func (p queries) assignment() (a Assignment) {
	if p.sees("(") {
		a.Columns = enclosed(p.parser, p.name)
	} else if from := p.at; p.PostgreSQL && p.peek(1).Is(".") { // a field of a column
		a.Columns = []*Name{{Span: Span{from, from + 1}, Quoted: p.peek(0).Kind == Quoted, Name: p.identifier()}}
		p.expect(".")
		field := p.identifier()
		a.Subscript = p.since(from + 1)
		a.Index = &Field{Span: a.Subscript, Name: field}
	} else {
		a.Columns = []*Name{p.name()}
	}
	if from := p.at; p.PostgreSQL && len(a.Columns) == 1 && a.Index == nil && p.accept("[") {
		if a.Index = p.expr(); !p.accept("]") || p.sees("[") {
			refuse("assigning to a slice or to a nested element", "use jsonb_set or ||")
		}
		a.Subscript = p.since(from)
	}
	p.expect("=")
	a.X = p.expr()
	return a
}
