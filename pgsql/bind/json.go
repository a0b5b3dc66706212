package bind

import (
	"regexp"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// member is the expression document ->> key. PostgreSQL returns text, while SQLite returns a number
// for numbers and booleans. The document's dialect decides, unless the context needs the other
// form.
type member struct{ document, key string }

func (m *member) json() string   { return m.document + " -> " + m.key }
func (m *member) native() string { return "(" + m.document + " ->> " + m.key + ")" }

// text returns SQL with PostgreSQL's result. The dialects agree on strings and null.
func (m *member) text() string {
	return "iif(" + m.json() + ` GLOB '["n]*', ` + m.native() + ", " + m.json() + " || '')"
}

// printed returns SQL that a client sees as text and that sorts like native.
func (m *member) printed() string {
	return "iif(" + m.json() + " GLOB '[tf]*', " + m.json() + ", " + m.native() + ")"
}

// looseMember reports whether v is a member with SQLite's semantics.
func (v value) looseMember() bool { return v.member != nil && !v.isStrict() }

// wantsText reports whether v is text that SQLite would never find equal to a number.
func (v value) wantsText() bool { return v.open || v.IsText() && v.Rigor != types.Verbatim }

// member binds ->, ->>, #> and #>>.
func (b *binder) member(n syntax.Node, x, key value, op string) value {
	x = b.coerce(x, b.sharedType(types.JSON))
	asPostgreSQL := op[0] == '#' || x.IsJSON() && x.Rigor < types.Verbatim && (x.isStrict() || !b.stored)
	if op[0] == '#' && x.isStrict() && x.Is(types.JSONB) && mayHaveIndex(key) {
		b.Replace(x.node, call("jsonb_at", b.sql(x), b.sql(b.coerce(key, text.Array()))))
		b.Replace(key.node, "'$'")
	} else if op[0] == '#' {
		b.path(key)
	} else if key = b.coerce(key, text); strings.HasPrefix(types.String(key.constant), "$") {
		asPostgreSQL = false // a path in SQLite's syntax
	}

	if !x.IsJSON() {
		x.Type = types.Type{OID: types.JSON, Rigor: types.Verbatim}
	}

	m := &member{b.sql(x), b.sql(key)}
	loose := types.Type{OID: types.Text, Rigor: types.Verbatim}
	switch _, written := n.(*syntax.Binary); {
	case op == "->" && written:
		return value{Type: x.Type}
	case !strings.HasSuffix(op, ">>"):
		return b.replaceTyped(n, "("+m.json()+")", x.Type)
	case !asPostgreSQL:
		return value{Type: loose}
	case x.isStrict():
		b.Replace(n, m.text())
		return value{Type: text, member: m}
	case op == "#>>":
		b.Replace(n, m.native())
	}
	return value{Type: loose, member: m}
}

var numberInPath = regexp.MustCompile(`\b\d+\b`)

// mayHaveIndex reports whether a path may contain a number. Whether that is an array index or a key
// depends on the document, but SQLite's paths must say which.
func mayHaveIndex(path value) bool {
	return path.constant == nil || numberInPath.MatchString(types.String(path.constant))
}

// path converts an array of keys to SQLite's path syntax.
func (b *binder) path(keys value) {
	if keys = b.coerce(keys, text.Array()); keys.constant != nil {
		b.set(keys, builtin.JSONPath(pgsql.Must(types.Elements(keys.constant))))
	} else {
		b.Replace(keys.node, call("json_path", b.sql(keys)))
	}
}
