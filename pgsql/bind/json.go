package bind

import (
	"regexp"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/builtin"
	"trivet/pgsql/syntax"
	"trivet/pgsql/types"
)

// member is document ->> key, which is a text in PostgreSQL, and in SQLite a number for a number or
// a boolean. It has the meaning of its document's dialect, unless its place has a use for the
// other.
type member struct{ document, key string }

func (m *member) json() string   { return m.document + " -> " + m.key }
func (m *member) native() string { return "(" + m.document + " ->> " + m.key + ")" }

// text is PostgreSQL's: the two agree on strings and null.
func (m *member) text() string {
	return "iif(" + m.json() + ` GLOB '["n]*', ` + m.native() + ", " + m.json() + " || '')"
}

// printed looks like text to a client, and sorts like native.
func (m *member) printed() string {
	return "iif(" + m.json() + " GLOB '[tf]*', " + m.json() + ", " + m.native() + ")"
}

// looseMember reports whether a value is a member in SQLite's meaning.
func (v value) looseMember() bool { return v.member != nil && !v.exact() }

// wantsText reports whether SQLite finds a value equal to no number.
func (v value) wantsText() bool { return v.open || v.IsText() && v.Rigor != types.Verbatim }

// member binds ->, ->>, #> and #>>.
func (b operators) member(n syntax.Node, x, key value, op string) value {
	x = b.coerce(x, b.shared(types.JSON))
	ours := op[0] == '#' || x.IsJSON() && x.Rigor < types.Verbatim && (x.exact() || !b.stored)
	if op[0] == '#' && x.exact() && x.Is(types.JSONB) && mayCount(key) {
		b.Replace(x.node, call("jsonb_at", b.sql(x), b.sql(b.coerce(key, text.Array()))))
		b.Replace(key.node, "'$'")
	} else if op[0] == '#' {
		b.path(key)
	} else if key = b.coerce(key, text); strings.HasPrefix(types.String(key.constant), "$") {
		ours = false // a path of SQLite's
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
		return b.yield(n, "("+m.json()+")", x.Type)
	case !ours:
		return value{Type: loose}
	case x.exact():
		b.Replace(n, m.text())
		return value{Type: text, member: m}
	case op == "#>>":
		b.Replace(n, m.native())
	}
	return value{Type: loose, member: m}
}

var numberInPath = regexp.MustCompile(`\b\d+\b`)

// mayCount reports whether a path may have a number, which is a position or a key as the document
// has it. SQLite's paths must say which.
func mayCount(path value) bool {
	return path.constant == nil || numberInPath.MatchString(types.String(path.constant))
}

// path has an array of keys be a path of SQLite's.
func (b *binder) path(keys value) {
	if keys = b.coerce(keys, text.Array()); keys.constant != nil {
		b.set(keys, builtin.JSONPath(pgsql.Must(types.Elements(keys.constant))))
	} else {
		b.Replace(keys.node, call("json_path", b.sql(keys)))
	}
}
