package syntax

import "strings"

// statement parses any statement. It returns nil for a statement that has nothing to translate.
func (p statementParser) statement() Node {
	if d := p.outline(); d != nil {
		return d
	}

	from := p.At
	switch verb := strings.ToUpper(p.Peek(0).Text); verb {
	case "SELECT", "VALUES", "WITH", "(", "INSERT", "REPLACE", "UPDATE", "DELETE", "MERGE":
		return p.queryOrChange()
	case "TABLE":
		if p.PostgreSQL {
			return p.query()
		}
	case "EXPLAIN":
		p.At++
		analyze := p.PostgreSQL && p.explainOptions()
		p.Accept("QUERY", "PLAN")
		inner := p.queryOrChange()
		return &Explain{p.spanFrom(from), inner, analyze}
	case "BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT":
		return p.transaction()
	case "CREATE", "ALTER", "DROP", "TRUNCATE", "COMMENT", "DO":
		if !p.Peek(1).Is("VIRTUAL") {
			return p.definition()
		}
	case "CALL":
		p.needsPostgreSQL(verb, "send the statements one by one")
		p.At++
		return p.call(p.name())
	case "EXECUTE":
		p.At++
		c := &Call{Name: p.name()}
		if p.Sees("(") {
			c.Args = p.row().Items
		}
		return c
	case "GRANT", "REVOKE":
		refuse(verb, "use 'trivet database grant'")
	}
	return nil
}

// explainOptions reads the options of EXPLAIN, and reports whether ANALYZE is on.
func (p statementParser) explainOptions() (analyze bool) {
	const hint = "write EXPLAIN or EXPLAIN ANALYZE"
	analyze = p.AcceptAny("ANALYZE", "ANALYSE")
	if p.Sees("VERBOSE") {
		refuse("the option VERBOSE of EXPLAIN", hint)
	}

	if analyze || p.seesSubquery() || !p.Accept("(") {
		return analyze
	}

	for more := true; more; more = p.Accept(",") {
		option := p.Keyword()
		off := p.AcceptAny("FALSE", "OFF", "0")
		if option == "ANALYZE" || option == "ANALYSE" {
			analyze = !off
			p.AcceptAny("TRUE", "ON", "1")
		} else if !off && (option != "FORMAT" || !p.Accept("TEXT")) {
			refuse("the option "+option+" of EXPLAIN", hint)
		}
	}

	p.Expect(")")
	return analyze
}

var transactionVerbs = map[string]string{
	"BEGIN": "BEGIN", "START": "BEGIN", "COMMIT": "COMMIT", "END": "COMMIT",
	"ROLLBACK": "ROLLBACK", "ABORT": "ROLLBACK",
}

// transactionModes are the words of the modes that PostgreSQL and SQLite allow after BEGIN.
var transactionModes = strings.Fields(`ISOLATION LEVEL SERIALIZABLE REPEATABLE READ COMMITTED UNCOMMITTED
	WRITE ONLY NOT DEFERRABLE , DEFERRED IMMEDIATE EXCLUSIVE CONCURRENT TRANSACTION`)

func (p statementParser) transaction() Node {
	from := p.At
	t := &Transaction{Verb: transactionVerbs[p.Keyword()]}
	p.AcceptAny("WORK", "TRANSACTION")

	switch {
	case t.Verb == "BEGIN": // the session applies the modes
		for p.AcceptAny(transactionModes...) {
		}
		if !p.PostgreSQL && p.At == len(p.Tree.Tokens)-1 && p.Tree.Tokens[p.At-1].Is("TRANSACTION") {
			p.skipRest() // SQLite's name of a transaction
		}
	case p.Sees("PREPARED"):
		refuse("a prepared transaction", "COMMIT is durable on a majority when it returns")
	case t.Verb == "ROLLBACK" && p.Accept("TO"):
		p.Accept("SAVEPOINT")
		t.Savepoint = p.identifier()
	case p.Sees("AND", "CHAIN"):
		refuse("AND CHAIN", "send BEGIN afterwards")
	default:
		p.Accept("AND", "NO", "CHAIN")
	}

	t.Span = p.spanFrom(from)
	return t
}

func (p statementParser) skipRest() {
	for !p.atEnd() {
		p.At++
	}
}
