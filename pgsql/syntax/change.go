package syntax

import "strings"

// queryOrChange reads a query, or an INSERT, UPDATE, DELETE or MERGE.
func (p queryParser) queryOrChange() Node {
	from := p.At
	with := p.with()
	if !p.SeesAny("INSERT", "REPLACE", "UPDATE", "DELETE", "MERGE") {
		return p.queryBody(from, with)
	}

	verb := p.At
	c := &Change{With: with, Verb: p.Keyword()}
	if p.Accept("OR") {
		p.Next()
	}

	p.AcceptAny("INTO", "FROM")
	p.checkPreposition(c.Verb, verb)
	c.Table = p.tableName()
	c.Alias = p.alias(false)
	p.indexedBy()

	switch c.Verb {
	case "UPDATE", "DELETE":
		p.updateOrDelete(c)
	case "MERGE":
		p.merge(c)
	default:
		p.insert(c)
	}

	if c.Verb != "MERGE" && p.Accept("RETURNING") {
		c.Returning = list(p.parser, p.item)
	}

	c.Span = p.spanFrom(from)
	return c
}

func (p queryParser) updateOrDelete(c *Change) {
	if p.PostgreSQL && p.Sees("SET") != (c.Verb == "UPDATE") {
		p.Unexpected()
	}
	if p.Accept("SET") {
		c.Set = list(p.parser, p.assignment)
	}

	from := p.At
	using := p.Sees("USING")
	if p.AcceptAny("FROM", "USING") {
		if using == (c.Verb == "UPDATE") {
			p.slip(p.last(), "", "%s cannot join further tables here; write UPDATE … FROM, or DELETE … USING")
		}
		c.Sources = p.sources()
	}

	c.Conditions = p.condition("WHERE", nil)
	if using {
		c.Using = p.spanFrom(from)
	}
	c.Filter = p.spanFrom(from)
}

func (p queryParser) merge(c *Change) {
	p.needsPostgreSQL("MERGE", "use INSERT … ON CONFLICT")
	p.Expect("USING")
	c.Sources = p.sources()
	p.Expect("ON")
	c.Conditions = []Node{p.expr()}

	for c.Whens == nil || p.Sees("WHEN") {
		c.Whens = append(c.Whens, p.mergeWhen())
	}
}

func (p queryParser) mergeWhen() *When {
	p.Expect("WHEN")
	w := &When{Matched: !p.Accept("NOT")}
	p.Expect("MATCHED")

	if p.Accept("AND") {
		w.And = p.expr()
	}

	p.Expect("THEN")
	from := p.At + 1
	switch {
	case p.Accept("DO", "NOTHING"):
		w.Verb = "NOTHING"
	case w.Matched && p.Accept("DELETE"):
		w.Verb = "DELETE"
	case w.Matched:
		p.Expect("UPDATE", "SET")
		list(p.parser, p.assignment)
		w.Verb = "UPDATE"
		w.Clause = p.spanFrom(from)
	default:
		p.Expect("INSERT")
		p.identifiers()
		p.overriding()
		w.Verb = "INSERT"
		w.Clause = p.spanFrom(from)
		if !p.Accept("DEFAULT", "VALUES") {
			p.Expect("VALUES")
			w.Values = p.row()
		}
	}
	return w
}

// overriding reads OVERRIDING … VALUE, if it comes next, and returns the word in between.
func (p queryParser) overriding() (kind string) {
	from := p.At
	if p.Accept("OVERRIDING", "SYSTEM", "VALUE") ||
		p.PostgreSQL && p.Accept("OVERRIDING", "USER", "VALUE") {
		p.markNoise(from)
		return strings.ToUpper(p.Tree.Tokens[from+1].Text)
	}
	return ""
}

// stripParentheses omits the parentheses around a whole query.
func (p queryParser) stripParentheses(q *Query) *Query {
	inner, ok := q.Terms[0].(*Subquery)
	if !ok || inner.Span != q.Span {
		return q
	}
	p.Noise = append(p.Noise, Span{q.From, q.From + 1}, Span{q.To - 1, q.To})
	return p.stripParentheses(inner.Query)
}

func (p queryParser) insert(c *Change) {
	c.Verb = "INSERT"
	if c.Alias != nil && c.Alias.From == c.Table.To {
		p.slip(c.Alias.Span, "AS "+p.Tree.Text(c.Alias), "%s cannot follow the table; omit it, or write AS before another name of the table")
	}
	if p.Sees("(") && !p.seesSubquery() {
		c.Columns = parenList(p.parser, p.name)
	}

	c.Overriding = p.overriding()
	from := p.At
	if p.Accept("DEFAULT", "VALUES") {
		c.Defaults = p.spanFrom(from)
	} else {
		c.Rows = p.stripParentheses(p.query())
	}
	if c.Rows != nil && c.Columns != nil {
		p.checkResults(c.Rows)
	}

	for p.Accept("ON", "CONFLICT") {
		if c.Upsert {
			p.slip(p.spanFrom(p.At-2), "", "%s occurs twice; omit one of the clauses")
		}
		c.Upsert = true
		if p.Accept("ON", "CONSTRAINT") {
			c.Constraint = p.name()
		} else if p.Sees("(") {
			keys := parenList(p.parser, p.ordering)
			p.checkConflictKeys(keys)
			c.Keys = append(c.Keys, keys...)
			c.Conditions = p.condition("WHERE", c.Conditions)
		}

		if !p.Accept("DO", "NOTHING") {
			p.Expect("DO", "UPDATE", "SET")
			c.Set = append(c.Set, list(p.parser, p.assignment)...)
			c.Conditions = p.condition("WHERE", c.Conditions)
		}
	}
}

func (p queryParser) assignment() (a Assignment) {
	if p.PostgreSQL && p.Sees("(", ")") {
		p.At++
		p.Unexpected()
	}

	if p.Sees("(") {
		a.Columns = parenList(p.parser, p.name)
	} else if p.PostgreSQL && p.Peek(1).Is(".") { // a field of a column
		from := p.At
		a.Columns = []*Name{{Span: Span{from, from + 1}, Quoted: p.Peek(0).Kind == Quoted, Name: p.identifier()}}
		p.Expect(".")
		field := p.identifier()
		a.Subscript = p.spanFrom(from + 1)
		a.Index = &Field{Span: a.Subscript, Name: field}
	} else {
		a.Columns = []*Name{p.name()}
	}

	if p.PostgreSQL && len(a.Columns) == 1 && a.Index == nil && p.Accept("[") {
		from := p.At - 1
		a.Index = p.expr()
		if !p.Accept("]") || p.Sees("[") {
			refuse("assigning to a slice or to a nested element", "use jsonb_set or ||")
		}
		a.Subscript = p.spanFrom(from)
	}

	p.Expect("=")
	a.X = p.expr()
	return a
}
