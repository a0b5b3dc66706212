package plpgsql

import (
	"fmt"
	"slices"

	"trivet/internal/pgsql/routine"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// A cursor variable holds the name of a portal. OPEN reads all rows of the query into the portal,
// which lasts until CLOSE or the end of the routine.

// cursor is the declaration of a cursor variable.
type cursor struct {
	query    *query // nil for a refcursor, which gets its query from OPEN
	params   []*declaration
	noScroll bool
}

// portal is an open cursor.
type portal struct {
	*result
	number   int
	at       int64 // the number of the current row; 0 is before the first
	noScroll bool
}

// scrolling parses SCROLL or NO SCROLL, and reports whether it was the latter.
func (p *parser) scrolling() bool { return !p.Accept("SCROLL") && p.Accept("NO", "SCROLL") }

// boundCursor parses what follows the name in the declaration of a cursor with a query.
func (p *parser) boundCursor(label, name string) *declaration {
	c := &cursor{noScroll: p.scrolling()}
	p.Expect("CURSOR")
	outer := p.scope
	if p.Accept("(") {
		for c.params == nil || p.Accept(",") {
			c.params = append(c.params, p.declare(name, p.Cursor.Name(), p.Until(",")))
		}
		p.Expect(")")
	}
	p.OneOf("FOR", "IS")
	c.query = p.sql()
	p.scope = outer
	d := p.declare(label, name, "text")
	d.cursor = c
	d.initial = &query{text: "SELECT " + syntax.QuoteText(name)}
	return d
}

// isCursor reports whether a token is the name of a cursor variable.
func (p *parser) isCursor(t syntax.Token) bool {
	d := p.scope.find("", t.Folded())
	return d != nil && d.cursor != nil
}

func (p *parser) cursorVariable() *declaration {
	d := p.variable()
	if d.cursor == nil {
		p.Fail(pgsql.Errorf("42804", "variable %q must be of type cursor or refcursor", d.name))
	}
	return d
}

// opening is OPEN.
type opening struct {
	source
	variable *declaration
	args     []*query // by parameter
	noScroll bool
}

// opening parses a cursor variable with its arguments or its query.
func (p *parser) opening() *opening {
	o := &opening{variable: p.cursorVariable()}
	if c := o.variable.cursor; c.query != nil {
		o.query, o.noScroll = c.query, c.noScroll
		o.args = p.cursorArguments(c.params)
		return o
	}
	o.noScroll = p.scrolling()
	p.Expect("FOR")
	o.source = p.source()
	return o
}

func (p *parser) cursorArguments(params []*declaration) []*query {
	if params == nil {
		return nil
	}
	args := make([]*query, len(params))
	p.Expect("(")
	for i := range args {
		if i > 0 {
			p.Expect(",")
		}
		if p.Peek(1).Is(":") && p.Peek(2).Is("=") {
			i = slices.IndexFunc(params, func(d *declaration) bool { return d.name == p.Peek(0).Folded() })
			p.At += 3
		}
		if i < 0 || args[i] != nil {
			p.fail("an argument of the cursor is unknown or repeated")
		}
		args[i] = p.expression(",")
	}
	p.Expect(")")
	return args
}

func (o *opening) run(f *frame) *jump {
	name := &f.variables[o.variable.slot].value
	f.opened++
	if *name == nil {
		*name = fmt.Sprintf("<unnamed portal %d>", f.opened)
	}
	if f.portals[types.String(*name)] != nil {
		fail("42P03", "cursor %q already in use", *name)
	}
	for i, d := range o.variable.cursor.params {
		f.declare(d)
		f.assign(&target{declaration: d}, o.args[i])
	}
	r := o.fetch(f, all)
	if r.fields == nil {
		fail("42P11", "cannot open %s query as cursor", r.verb)
	}
	if f.portals == nil {
		f.portals = map[string]*portal{}
	}
	size := sizeOf(*name) + 8*sizeOf(nil) // a portal without rows takes memory too
	f.reserve(size)
	r.held += size
	f.portals[types.String(*name)] = &portal{result: r, number: f.opened, noScroll: o.noScroll}
	return nil
}

// portalOf returns the open portal that a variable names.
func (f *frame) portalOf(d *declaration) *portal {
	name := f.variables[d.slot].value
	if name == nil {
		fail("22004", "cursor variable %q is null", d.name)
	}
	p := f.portals[types.String(name)]
	if p == nil {
		pgsql.Abort(&pgsql.Error{State: "34000", Message: fmt.Sprintf("cursor %q does not exist", name),
			Hint: "open it in the function that uses it"})
	}
	return p
}

// closing is CLOSE.
type closing struct{ variable *declaration }

func (c closing) run(f *frame) *jump {
	f.release(f.portalOf(c.variable).result)
	delete(f.portals, types.String(f.variables[c.variable.slot].value))
	return nil
}

// closePortalsAfter closes the portals with higher numbers, whose block has failed.
func (f *frame) closePortalsAfter(number int) {
	for name, p := range f.portals {
		if p.number > number {
			f.release(p.result)
			delete(f.portals, name)
		}
	}
}

// moveTo makes a row the current one and returns it. Beyond either end it returns nil.
func (p *portal) moveTo(at int64) []any {
	if p.noScroll && at < p.at {
		fail("55000", "cursor can only scan forward; declare it with SCROLL")
	}
	p.at = min(max(at, 0), p.count+1)
	if p.at == 0 || p.at > p.count {
		return nil
	}
	return p.rows[p.at-1]
}

// fetching is FETCH, or without targets MOVE.
type fetching struct {
	variable *declaration
	into     []*target
	distance int64
	factor   *query // multiplies distance, if it is set
	absolute bool   // distance counts from the first row, or if it is negative from the last
	several  bool   // it counts each row that it passes
}

// beyondAll is a distance that passes all rows.
const beyondAll = 1 << 40

func (p *parser) fetching(moves bool) statement {
	s := &fetching{distance: 1}
	if !p.isCursor(p.Peek(0)) {
		p.direction(s)
		p.OneOf("FROM", "IN")
	}
	s.variable = p.cursorVariable()
	if moves {
		return s
	} else if s.several {
		p.Fail(pgsql.Errorf("0A000", "FETCH statement cannot return multiple rows"))
	}
	p.Expect("INTO")
	s.into = p.targets()
	return s
}

func (p *parser) direction(s *fetching) {
	s.absolute = p.SeesAny("FIRST", "LAST", "ABSOLUTE")
	if p.SeesAny("PRIOR", "LAST", "BACKWARD") {
		s.distance = -1
	}
	single := p.SeesAny("ABSOLUTE", "RELATIVE")
	if single || p.SeesAny("NEXT", "PRIOR", "FIRST", "LAST", "FORWARD", "BACKWARD") {
		p.Next()
	}
	if p.SeesAny("FROM", "IN") {
		return
	}
	s.several = !single
	if p.Accept("ALL") {
		s.distance *= beyondAll
	} else {
		s.factor = p.expression("FROM", "IN")
	}
}

func (s *fetching) run(f *frame) *jump {
	distance := s.distance
	if s.factor != nil {
		distance *= f.integer(s.factor, "relative or absolute cursor position")
	}
	p := f.portalOf(s.variable)
	from := p.at
	if s.absolute && distance < 0 {
		from = p.count + 1
	} else if s.absolute {
		from = 0
	}
	row := p.moveTo(from + distance)
	f.rowCount = 0
	if s.several { // the rows between the two positions
		f.rowCount = max(p.at-from-1, from-p.at-1, 0)
	}
	if row != nil {
		f.rowCount++
	}
	if s.into != nil {
		f.storeRow(s.into, p.fields, row)
	}
	f.setFound(f.rowCount > 0)
	return nil
}

// cursorRows is the steps of FOR over a cursor.
type cursorRows struct {
	*opening
	record *declaration
}

func (p *parser) cursorRows(label string) steps {
	name := p.Cursor.Name()
	p.Expect("IN")
	return &cursorRows{p.opening(), p.declare(label, name, routine.Record)}
}

func (c *cursorRows) each(f *frame, yield func() bool) {
	c.run(f)
	f.declare(c.record)
	for more := true; more; more = yield() {
		p := f.portalOf(c.variable)
		row := p.moveTo(p.at + 1)
		if row == nil {
			break
		}
		f.storeRow([]*target{{declaration: c.record}}, p.fields, row)
	}
	closing{c.variable}.run(f)
}
