package syntax

import (
	"slices"
	"strings"
)

func (p definitions) statement() Node {
	if d := p.outline(); d != nil {
		return d
	}
	from := p.at
	switch verb := strings.ToUpper(p.peek(0).Text); verb {
	case "SELECT", "VALUES", "WITH", "(", "INSERT", "REPLACE", "UPDATE", "DELETE", "MERGE":
		return p.manipulation()
	case "TABLE":
		if p.PostgreSQL {
			return p.query()
		}
	case "EXPLAIN":
		p.at++
		analyze := p.PostgreSQL && p.explainOptions()
		p.accept("QUERY", "PLAN")
		inner := p.manipulation()
		return &Explain{p.since(from), inner, analyze}
	case "BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT":
		return p.transaction()
	case "CREATE", "ALTER", "DROP", "TRUNCATE", "COMMENT", "DO":
		if !p.peek(1).Is("VIRTUAL") {
			return p.definition()
		}
	case "CALL":
		p.needsPostgreSQL(verb, "send the statements one by one")
		p.at++
		return p.call(p.name())
	case "EXECUTE":
		p.at++
		c := &Call{Name: p.name()}
		if p.sees("(") {
			c.Args = p.row().Items
		}
		return c
	case "GRANT", "REVOKE":
		refuse(verb, "use 'trivet database grant'")
	}
	return nil
}

// explainOptions reads the options of EXPLAIN, and reports whether ANALYZE is on.
func (p definitions) explainOptions() (analyze bool) {
	const hint = "write EXPLAIN or EXPLAIN ANALYZE"
	analyze = p.acceptAny("ANALYZE", "ANALYSE")
	if p.sees("VERBOSE") {
		refuse("the option VERBOSE of EXPLAIN", hint)
	}
	if analyze || p.seesSubquery() || !p.accept("(") {
		return analyze
	}
	for more := true; more; more = p.accept(",") {
		option := p.keyword()
		off := p.acceptAny("FALSE", "OFF", "0")
		if option == "ANALYZE" || option == "ANALYSE" {
			analyze = !off
			p.acceptAny("TRUE", "ON", "1")
		} else if !off && (option != "FORMAT" || !p.accept("TEXT")) {
			refuse("the option "+option+" of EXPLAIN", hint)
		}
	}
	p.expect(")")
	return analyze
}

var transactionVerbs = map[string]string{
	"BEGIN": "BEGIN", "START": "BEGIN", "COMMIT": "COMMIT", "END": "COMMIT",
	"ROLLBACK": "ROLLBACK", "ABORT": "ROLLBACK",
}

// transactionModes are the words of the modes that PostgreSQL and SQLite allow after BEGIN.
var transactionModes = strings.Fields(`ISOLATION LEVEL SERIALIZABLE REPEATABLE READ COMMITTED UNCOMMITTED
	WRITE ONLY NOT DEFERRABLE , DEFERRED IMMEDIATE EXCLUSIVE CONCURRENT TRANSACTION`)

func (p definitions) transaction() Node {
	from := p.at
	t := &Transaction{Verb: transactionVerbs[p.keyword()]}
	p.acceptAny("WORK", "TRANSACTION")
	switch {
	case t.Verb == "BEGIN": // the session applies the modes
		for p.acceptAny(transactionModes...) {
		}
		if !p.PostgreSQL && p.at == len(p.Tokens)-1 && p.Tokens[p.at-1].Is("TRANSACTION") {
			p.skipRest() // SQLite's name of a transaction
		}
	case p.sees("PREPARED"):
		refuse("a prepared transaction", "COMMIT is durable on a majority when it returns")
	case t.Verb == "ROLLBACK" && p.accept("TO"):
		p.accept("SAVEPOINT")
		t.Savepoint = p.identifier()
	case p.sees("AND", "CHAIN"):
		refuse("AND CHAIN", "send BEGIN afterwards")
	default:
		p.accept("AND", "NO", "CHAIN")
	}
	t.Span = p.since(from)
	return t
}

func (p definitions) skipRest() {
	for !p.atEnd() {
		p.at++
	}
}

func (p definitions) definition() *Definition {
	from := p.at
	d := &Definition{Verb: p.keyword()}
	if p.PostgreSQL && p.routine(d) {
		d.Span = p.since(from)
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
		if d.Names = list(p.parser, p.name); d.Object == "TRIGGER" && p.accept("ON") {
			d.On = p.name()
		}
		d.Cascade = p.cascade()
	case "TRUNCATE":
		p.accept("TABLE")
		d.Object, d.Names = "TABLE", list(p.parser, p.tableName)
		d.Restart = !p.accept("CONTINUE", "IDENTITY") && p.accept("RESTART", "IDENTITY")
		d.Cascade = p.cascade()
	case "COMMENT":
		p.expect("ON")
		d.Object, d.Names = p.keyword(), []*Name{p.name()}
		if p.expect("IS"); !p.accept("NULL") {
			d.Texts = []string{p.identifier()}
		}
	case "DO":
		p.block(d)
	}
	d.Span = p.since(from)
	return d
}

func (p definitions) cascade() bool { return !p.accept("RESTRICT") && p.accept("CASCADE") }

const orConvert = ", or convert the database to the dialect postgresql"

const triggerHint = "write a trigger as SQLite does: CREATE TRIGGER … BEGIN statements; END" + orConvert

var (
	objects = NewKeywords("TABLE INDEX VIEW TRIGGER TYPE SCHEMA EXTENSION SEQUENCE")
	// absentObjects maps unsupported PostgreSQL objects to a hint about the alternative.
	absentObjects = map[string]string{
		"FUNCTION": triggerHint, "PROCEDURE": triggerHint, "RULE": triggerHint,
		"CONSTRAINT": triggerHint, "MATERIALIZED": "use a view or a table" + orConvert,
		"DOMAIN": "use its type with a CHECK" + orConvert, "DATABASE": "use 'trivet database'",
		"ROLE": "use 'trivet account'", "USER": "use 'trivet account'",
		"POLICY": "grants are for whole databases",
	}
)

// object parses the kind of object that is created, altered or dropped, up to its name.
func (p definitions) object(d *Definition) {
	d.Object = strings.ToUpper(p.peek(0).Text)
	if hint, absent := absentObjects[d.Object]; absent {
		refuse(d.Verb+" "+d.Object, hint)
	}
	if !objects.Has(d.Object) {
		p.fail()
	}
	p.at++
	p.acceptNoise("CONCURRENTLY")
	d.Optional = p.optional()
}

func (p definitions) optional() bool {
	return p.accept("IF", "EXISTS") || p.accept("IF", "NOT", "EXISTS")
}

func (p definitions) create(d *Definition) {
	d.Replace = p.sees("OR", "REPLACE")
	p.acceptNoise("OR", "REPLACE")
	p.acceptNoise("UNLOGGED")
	if p.seesAny("TEMP", "TEMPORARY") {
		refuse("a temporary table, view or trigger", "use a WITH clause, or an ordinary table"+orConvert)
	}
	unique := p.accept("UNIQUE")
	if p.object(d); d.Object != "INDEX" || !p.sees("ON") {
		d.Names = []*Name{p.name()}
	}
	switch {
	case d.Object == "TABLE" && p.sees("("):
		d.Table = p.table()
	case d.Object == "TABLE", d.Object == "VIEW":
		p.identifiers()
		p.storage()
		p.expect("AS")
		d.Query = p.query()
	case d.Object == "INDEX":
		d.Index = p.index(unique)
	case d.Object == "TRIGGER":
		d.Trigger = p.trigger(d.Names[0].Name)
	case d.Object == "TYPE":
		if !p.accept("AS", "ENUM") {
			refuse("a type other than an ENUM", "use columns, or jsonb")
		}
		d.Texts = enclosed(p.parser, p.identifier)
	case d.Object == "SEQUENCE":
		p.sequenceOptions()
	case d.Object == "EXTENSION":
		p.skipRest()
	}
}

// sequenceOptions skips the options of a sequence that counts from 1 by 1, and refuses any others.
func (p definitions) sequenceOptions() {
	for !p.atEnd() && !p.sees(")") {
		plain := true
		switch p.keyword() {
		case "NO", "BY", "NAME": // NO CYCLE, OWNED BY column
			p.name()
		case "START", "INCREMENT", "MINVALUE":
			p.acceptAny("WITH", "BY")
			plain = p.accept("1")
		case "MAXVALUE":
			plain = p.acceptAny("32767", "2147483647", "9223372036854775807")
		case "RESTART", "CYCLE":
			plain = false
		}
		if !plain {
			refuse("a sequence that does not count on from 1 by 1", "move it with setval()"+orConvert)
		}
	}
}

func (p definitions) index(unique bool) *Index {
	p.expect("ON")
	x := &Index{Unique: unique, On: p.since(p.at - 1)}
	x.Table = p.tableName()
	if from := p.at; p.accept("USING") { // the index method does not affect results
		p.next()
		p.noise(from)
	}
	x.Keys = enclosed(p.parser, p.ordering)
	for _, key := range x.Keys {
		if key.Nulls {
			p.Noise = append(p.Noise, Span{key.To - 2, key.To})
		}
	}
	for from := p.at; p.acceptAny("INCLUDE", "WITH"); from = p.at {
		p.row()
		p.noise(from)
	}
	if p.storage(); p.accept("WHERE") {
		x.Where = p.expr()
	}
	return x
}

func (p definitions) trigger(name string) *Trigger {
	for !p.next().Is("ON") {
	}
	t := &Trigger{Table: p.name()}
	if p.accept("FOR", "EACH", "ROW"); p.accept("WHEN") {
		t.When = p.expr()
	}
	executes := func(t Token) bool { return t.Is("EXECUTE") }
	if !p.sees("BEGIN") && slices.ContainsFunc(p.Tokens[p.at:], executes) {
		refuse("trigger "+QuoteName(name)+": EXECUTE FUNCTION", triggerHint)
	}
	for p.expect("BEGIN"); !p.accept("END"); p.expect(";") {
		t.Body = append(t.Body, p.manipulation())
	}
	return t
}

// block reads the one form of DO that needs no procedural language:
// BEGIN definitions [EXCEPTION WHEN condition THEN NULL;] END.
func (p definitions) block(d *Definition) {
	source := p.identifier()
	p.accept("LANGUAGE", "plpgsql")
	body := &parser{Tree: &Tree{Source: source, Tokens: slices.Collect(Scan(source))}}
	plain := body.accept("BEGIN")
	for plain && body.seesAny("CREATE", "ALTER", "DROP", "COMMENT") {
		from := body.at
		for !body.next().Is(";") {
		}
		d.Texts = append(d.Texts, body.Text(body.since(from)))
	}
	for body.accept("EXCEPTION"); plain && body.accept("WHEN"); {
		d.Ignored = append(d.Ignored, strings.ToLower(body.identifier()))
		plain = body.accept("THEN", "NULL", ";")
	}
	if !plain || !body.accept("END") {
		refuse("DO with procedural code", "send its statements one by one")
	}
}
