package answers

import (
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/internal/pgsql/routine"
	"trivet/pgsql/builtin"
	"trivet/pgsql/schema"
	"trivet/pgsql/syntax"
)

// definitions holds the texts of a database's views and routines, by lower-case name without the schema.
// The name of a routine ends in "(".
type definitions map[string][]string

func definitionsOf(s *schema.Schema, views []view) definitions {
	d := definitions{}
	add := func(name, text string) {
		name = strings.ToLower(namespace.Bare(name))
		d[name] = append(d[name], text)
	}

	for _, v := range views {
		if !v.materialized {
			add(v.name, v.source)
		}
	}
	if s.IsPostgreSQL() {
		for _, r := range routine.Of(s).All() {
			add(r.Name+"(", r.Body)
		}
	}
	return d
}

// volatility returns the reason not to compare the rows of a query that may reach a volatile function, or "".
// Running it twice would not tell: a random pick of one row is often the same.
func (d definitions) volatility(sql string) string {
	seen := map[string]bool{}
	for texts := []string{sql}; len(texts) > 0; texts = texts[1:] {
		for _, name := range namesIn(texts[0]) {
			if function, called := strings.CutSuffix(name, "("); called && isVolatile(function) {
				return "it is volatile, because of " + function + "()"
			}
			if !seen[name] {
				seen[name] = true
				texts = append(texts, d[name]...)
			}
		}
	}
	return ""
}

// isVolatile also knows SQLite's functions, and the names in the translated views of auto databases.
func isVolatile(function string) bool {
	return function == "randomblob" || routine.IsVolatileBuiltin(function) ||
		routine.IsVolatileBuiltin(strings.TrimPrefix(function, builtin.Prefix))
}

// namesIn returns the names in a text, as keys of [definitions].
func namesIn(sql string) (names []string) {
	tokens := syntax.Tokens(sql)
	for i, t := range tokens {
		if t.Kind != syntax.Word && t.Kind != syntax.Quoted {
			continue
		}

		name := strings.ToLower(namespace.Bare(t.Value()))
		if i+1 < len(tokens) && tokens[i+1].Is("(") {
			name += "("
		}
		names = append(names, name)
	}
	return names
}
