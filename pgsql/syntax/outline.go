package syntax

import (
	"slices"
	"strconv"
	"strings"
)

var (
	outlinedVerbs = NewKeywords(
		"CREATE ALTER DROP TRUNCATE COMMENT REFRESH GRANT REVOKE VACUUM ANALYZE ANALYSE REINDEX CLUSTER")
	objectModifiers = NewKeywords("GLOBAL LOCAL UNLOGGED TEMP TEMPORARY UNIQUE ON")
)

// outline reads only the kind of a statement that has a grammar of its own, and otherwise returns
// nil. Those are the DDL of a postgresql database, except for functions and triggers, and
// PostgreSQL's forms of VACUUM in any database.
func (p statementParser) outline() *Definition {
	from := p.At
	d := &Definition{Verb: strings.ToUpper(p.Peek(0).Text), Outline: true}
	switch {
	case p.atEnd(), !p.PostgreSQL && !p.seesPostgreSQLVacuum():
		return nil
	case p.selectsInto():
		d.Verb = "SELECT"
	case !outlinedVerbs.Has(p.Next().Text) || p.routine(&Definition{Verb: d.Verb}):
		p.At = from
		return nil
	default:
		p.outlineObject(d)
	}

	for ; !p.atEnd() || d.Object == "RULE" && !p.Done(); p.At++ { // a rule may have several statements
		if t := p.Peek(0); t.Kind == Parameter {
			number, _ := strconv.Atoi(t.Text[1:]) // 0 for ?, which is an operator here
			p.Params = max(p.Params, min(number, maxParams))
		}
	}

	d.Span = p.spanFrom(from)
	return d
}

func (p statementParser) seesPostgreSQLVacuum() bool {
	next := p.Peek(1)
	return p.Sees("VACUUM") && next.Kind != End &&
		!slices.ContainsFunc([]string{";", "INTO", "main", "temp"}, func(word string) bool {
			return strings.EqualFold(next.Value(), word)
		})
}

// selectsInto reports whether the statement is SELECT … INTO table.
func (p statementParser) selectsInto() bool {
	if !p.SeesAny("SELECT", "WITH") {
		return false
	}

	depth := 0
	for i, t := range p.Tree.Tokens[p.At:] {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case depth == 0 && t.Is("INTO"):
			before := p.Peek(i - 1)
			return !slices.ContainsFunc([]string{"INSERT", "MERGE", "AS", "."}, before.Is)
		}
	}
	return false
}

// outlineObject reads the kind of object, and the names of tables.
func (p statementParser) outlineObject(d *Definition) {
	switch d.Verb {
	case "TRUNCATE":
		p.Accept("TABLE")
		d.Object = "TABLE"
	case "CREATE", "ALTER", "DROP", "COMMENT", "REFRESH":
		d.Replace = p.Accept("OR", "REPLACE")
		for objectModifiers.Has(p.Peek(0).Text) {
			p.At++
		}

		d.Object = p.Keyword()
		if d.Object == "MATERIALIZED" || d.Object == "DEFAULT" {
			d.Object += " " + p.Keyword()
		}
	}

	isRelation := d.Object == "TABLE" || d.Object == "VIEW"
	changesExisting := (d.Verb != "CREATE" || d.Replace) && d.Verb != "COMMENT"
	if isRelation && changesExisting {
		d.Optional = p.ifExists()
		d.Names = list(p.parser, p.tableName)
	}
}

// storageClauses omits the clauses that affect only how PostgreSQL stores a table or an index.
func (p statementParser) storageClauses() {
	for from := p.At; ; from = p.At {
		if p.Sees("WITH", "(") {
			p.skipPast(")")
		} else if p.Accept("TABLESPACE") || p.Accept("USING", "INDEX", "TABLESPACE") {
			if name := p.identifier(); !strings.EqualFold(name, "pg_default") {
				refuse("the tablespace "+QuoteName(name), "omit it, or use pg_default")
			}
		} else if !p.Accept("WITHOUT", "OIDS") && !p.Accept("USING", "heap") {
			return
		}

		p.markNoise(from)
	}
}
