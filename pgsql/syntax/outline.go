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
func (p definitions) outline() *Definition {
	from, d := p.at, &Definition{Verb: strings.ToUpper(p.peek(0).Text), Outline: true}
	switch {
	case p.atEnd(), !p.PostgreSQL && !p.seesForeignVacuum():
		return nil
	case p.selectsInto():
		d.Verb = "SELECT"
	case !outlinedVerbs.Has(p.next().Text) || p.routine(&Definition{Verb: d.Verb}):
		p.at = from
		return nil
	default:
		p.outlineObject(d)
	}
	for ; !p.atEnd(); p.at++ {
		if t := p.peek(0); t.Kind == Parameter {
			number, _ := strconv.Atoi(t.Text[1:]) // 0 for ?, which is an operator here
			p.Params = max(p.Params, min(number, maxParams))
		}
	}
	d.Span = p.since(from)
	return d
}

func (p definitions) seesForeignVacuum() bool {
	next := p.peek(1)
	return p.sees("VACUUM") && next.Kind != End &&
		!slices.ContainsFunc([]string{";", "INTO", "main", "temp"}, func(word string) bool {
			return strings.EqualFold(next.Value(), word)
		})
}

// selectsInto reports whether the statement is SELECT … INTO table.
func (p definitions) selectsInto() bool {
	if !p.seesAny("SELECT", "WITH") {
		return false
	}
	depth := 0
	for i, t := range p.Tokens[p.at:] {
		switch {
		case t.Is("("):
			depth++
		case t.Is(")"):
			depth--
		case depth == 0 && t.Is("INTO"):
			before := p.peek(i - 1)
			return !slices.ContainsFunc([]string{"INSERT", "MERGE", "AS", "."}, before.Is)
		}
	}
	return false
}

// outlineObject reads the kind of object, and the names of tables.
func (p definitions) outlineObject(d *Definition) {
	switch d.Verb {
	case "TRUNCATE":
		p.accept("TABLE")
		d.Object = "TABLE"
	case "CREATE", "ALTER", "DROP", "COMMENT", "REFRESH":
		d.Replace = p.accept("OR", "REPLACE")
		for objectModifiers.Has(p.peek(0).Text) {
			p.at++
		}
		if d.Object = p.keyword(); d.Object == "MATERIALIZED" || d.Object == "DEFAULT" {
			d.Object += " " + p.keyword()
		}
	}
	if (d.Object == "TABLE" || d.Object == "VIEW") && (d.Verb != "CREATE" || d.Replace) && d.Verb != "COMMENT" {
		d.Optional, d.Names = p.optional(), list(p.parser, p.tableName)
	}
}

// storage omits the clauses that affect only how PostgreSQL stores a table or an index.
func (p definitions) storage() {
	for from := p.at; ; from = p.at {
		if p.sees("WITH", "(") {
			for !p.next().Is(")") {
			}
		} else if p.accept("TABLESPACE") || p.accept("USING", "INDEX", "TABLESPACE") {
			if name := p.identifier(); !strings.EqualFold(name, "pg_default") {
				refuse("the tablespace "+QuoteName(name), "omit it, or use pg_default")
			}
		} else if !p.accept("WITHOUT", "OIDS") && !p.accept("USING", "heap") {
			return
		}
		p.noise(from)
	}
}
