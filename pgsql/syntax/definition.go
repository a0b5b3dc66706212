package syntax

import (
	"slices"
	"strings"
)

func (p statementParser) definition() *Definition {
	from := p.At
	d := &Definition{Verb: p.Keyword()}
	if p.PostgreSQL && p.routine(d) {
		d.Span = p.spanFrom(from)
		return d
	}

	switch d.Verb {
	case "CREATE":
		p.create(d)
	case "ALTER":
		p.object(d)
		d.Names = []*Name{p.tableName()}
		d.Actions = list(p.parser, func() *Action { return p.action(d.Object) })
	case "DROP":
		p.object(d)
		d.Names = list(p.parser, p.name)
		if d.Object == "TRIGGER" && p.Accept("ON") {
			d.On = p.name()
		}
		d.Cascade = p.cascade()
	case "TRUNCATE":
		p.Accept("TABLE")
		d.Object = "TABLE"
		d.Names = list(p.parser, p.tableName)
		d.Restart = !p.Accept("CONTINUE", "IDENTITY") && p.Accept("RESTART", "IDENTITY")
		d.Cascade = p.cascade()
	case "COMMENT":
		p.Expect("ON")
		d.Object = p.Keyword()
		d.Names = []*Name{p.name()}
		p.Expect("IS")
		if !p.Accept("NULL") {
			d.Texts = []string{p.identifier()}
		}
	case "DO":
		p.doBlock(d)
	}

	d.Span = p.spanFrom(from)
	return d
}

func (p statementParser) cascade() bool { return !p.Accept("RESTRICT") && p.Accept("CASCADE") }

const orConvert = ", or convert the database to the dialect postgresql"

const triggerHint = "write a trigger as SQLite does: CREATE TRIGGER … BEGIN statements; END" + orConvert

var (
	objects = NewKeywords("TABLE INDEX VIEW TRIGGER TYPE SCHEMA EXTENSION SEQUENCE")
	// unsupportedObjects maps unsupported PostgreSQL objects to a hint about the alternative.
	unsupportedObjects = map[string]string{
		"FUNCTION": triggerHint, "PROCEDURE": triggerHint, "RULE": triggerHint,
		"CONSTRAINT": triggerHint, "MATERIALIZED": "use a view or a table" + orConvert,
		"DOMAIN": "use its type with a CHECK" + orConvert, "DATABASE": "use 'trivet database'",
		"ROLE": "use 'trivet account'", "USER": "use 'trivet account'",
		"POLICY": "grants are for whole databases",
	}
)

// object parses the kind of object that is created, altered or dropped, up to its name.
func (p statementParser) object(d *Definition) {
	d.Object = strings.ToUpper(p.Peek(0).Text)
	if hint, absent := unsupportedObjects[d.Object]; absent {
		refuse(d.Verb+" "+d.Object, hint)
	}
	if !objects.Has(d.Object) {
		p.Unexpected()
	}

	p.At++
	p.acceptNoise("CONCURRENTLY")
	d.Optional = p.ifExists()
}

// ifExists consumes IF EXISTS or IF NOT EXISTS, and reports whether it did.
func (p statementParser) ifExists() bool {
	return p.Accept("IF", "EXISTS") || p.Accept("IF", "NOT", "EXISTS")
}

func (p statementParser) create(d *Definition) {
	d.Replace = p.Sees("OR", "REPLACE")
	p.acceptNoise("OR", "REPLACE")
	p.acceptNoise("UNLOGGED")

	if p.SeesAny("TEMP", "TEMPORARY") {
		refuse("a temporary table, view or trigger", "use a WITH clause, or an ordinary table"+orConvert)
	}

	unique := p.Accept("UNIQUE")
	p.object(d)
	if d.Object != "INDEX" || !p.Sees("ON") {
		d.Names = []*Name{p.name()}
	}

	switch {
	case d.Object == "TABLE" && p.Sees("("):
		d.Table = p.table()
	case d.Object == "TABLE", d.Object == "VIEW":
		p.identifiers()
		p.storageClauses()
		p.Expect("AS")
		d.Query = p.query()
	case d.Object == "INDEX":
		d.Index = p.index(unique)
	case d.Object == "TRIGGER":
		d.Trigger = p.trigger(d.Names[0].Name)
	case d.Object == "TYPE":
		if !p.Accept("AS", "ENUM") {
			refuse("a type other than an ENUM", "use columns, or jsonb")
		}
		d.Texts = parenList(p.parser, p.identifier)
	case d.Object == "SEQUENCE":
		p.sequenceOptions()
	case d.Object == "EXTENSION":
		p.skipRest()
	}
}

// sequenceOptions skips the options of a sequence that counts from 1 by 1, and refuses any others.
func (p statementParser) sequenceOptions() {
	for !p.atEnd() && !p.Sees(")") {
		plain := true
		switch p.Keyword() {
		case "NO", "BY", "NAME": // NO CYCLE, OWNED BY column
			p.name()
		case "START", "INCREMENT", "MINVALUE":
			p.AcceptAny("WITH", "BY")
			plain = p.Accept("1")
		case "MAXVALUE":
			plain = p.AcceptAny("32767", "2147483647", "9223372036854775807")
		case "RESTART", "CYCLE":
			plain = false
		}

		if !plain {
			refuse("a sequence that does not count on from 1 by 1", "move it with setval()"+orConvert)
		}
	}
}

func (p statementParser) index(unique bool) *Index {
	p.Expect("ON")
	x := &Index{Unique: unique, On: p.spanFrom(p.At - 1)}
	x.Table = p.tableName()

	if p.Accept("USING") { // the index method does not affect results
		from := p.At - 1
		p.Next()
		p.markNoise(from)
	}

	x.Keys = parenList(p.parser, p.ordering)
	for _, key := range x.Keys {
		if key.Nulls {
			p.Noise = append(p.Noise, Span{key.To - 2, key.To})
		}
	}

	for from := p.At; p.AcceptAny("INCLUDE", "WITH"); from = p.At {
		p.row()
		p.markNoise(from)
	}

	p.storageClauses()
	if p.Accept("WHERE") {
		x.Where = p.expr()
	}
	return x
}

func (p statementParser) trigger(name string) *Trigger {
	p.skipPast("ON")

	t := &Trigger{Table: p.name()}
	p.Accept("FOR", "EACH", "ROW")
	if p.Accept("WHEN") {
		t.When = p.expr()
	}

	executes := func(t Token) bool { return t.Is("EXECUTE") }
	if !p.Sees("BEGIN") && slices.ContainsFunc(p.Tree.Tokens[p.At:], executes) {
		refuse("trigger "+QuoteName(name)+": EXECUTE FUNCTION", triggerHint)
	}

	p.Expect("BEGIN")
	for !p.Accept("END") {
		t.Body = append(t.Body, p.queryOrChange())
		p.Expect(";")
	}
	return t
}

// doBlock reads the one form of DO that needs no procedural language:
// BEGIN definitions [EXCEPTION WHEN condition THEN NULL;] END.
func (p statementParser) doBlock(d *Definition) {
	source := p.identifier()
	p.Accept("LANGUAGE", "plpgsql")

	body := newParser(&Tree{Source: source, Tokens: slices.Collect(Scan(source))})
	plain := body.Accept("BEGIN")
	for plain && body.SeesAny("CREATE", "ALTER", "DROP", "COMMENT") {
		from := body.At
		body.skipPast(";")
		d.Texts = append(d.Texts, body.Tree.Text(body.spanFrom(from)))
	}

	body.Accept("EXCEPTION")
	for plain && body.Accept("WHEN") {
		d.Ignored = append(d.Ignored, strings.ToLower(body.identifier()))
		plain = body.Accept("THEN", "NULL", ";")
	}

	if !plain || !body.Accept("END") {
		refuse("DO with procedural code", "send its statements one by one")
	}
}
