// Package hstore reads and prints the values of PostgreSQL's extension hstore. They are stored as
// they are printed, so equal values have equal texts.
package hstore

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"trivet/pgsql"
)

// MaxPairs limits the size of a value.
const MaxPairs = 100_000

// Map holds a string, or nil for NULL, for each key.
type Map map[string]any

// Add adds a pair unless the key is there already. It fails through [pgsql.Abort].
func (m Map) Add(key string, value any) {
	if _, there := m[key]; there {
		return
	}
	if len(m) == MaxPairs {
		pgsql.Abort(pgsql.Errorf("54000", "an hstore has at most %d keys; use a table", MaxPairs))
	}
	m[key] = value
}

// Keys returns the keys in PostgreSQL's order, which has shorter ones first.
func (m Map) Keys() []string {
	return slices.SortedFunc(maps.Keys(m), func(a, b string) int {
		return cmp.Or(len(a)-len(b), strings.Compare(a, b))
	})
}

// String returns the stored form.
func (m Map) String() string {
	pairs := m.Keys()
	for i, key := range pairs {
		pairs[i] = quote(key) + "=>" + quote(m[key])
	}
	return strings.Join(pairs, ", ")
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func quote(v any) string {
	if text, ok := v.(string); ok {
		return `"` + escapes.Replace(text) + `"`
	}
	return "NULL"
}

// Parse reads a list such as a=>1, "b c"=>NULL. It fails through [pgsql.Abort].
func Parse(text string) Map {
	m := Map{}
	for r := (reader{text}); r.more(); {
		key, _ := r.word("=")
		r.expect("=>")
		if value, quoted := r.word(","); quoted || !strings.EqualFold(value, "NULL") {
			m.Add(key, value)
		} else {
			m.Add(key, nil)
		}
		if r.more() {
			r.expect(",")
		}
	}
	return m
}

const spaces = " \t\n\r\f"

type reader struct{ rest string }

// more skips spaces, and reports whether anything follows.
func (r *reader) more() bool {
	r.rest = strings.TrimLeft(r.rest, spaces)
	return r.rest != ""
}

func (r *reader) expect(symbol string) {
	if !r.more() || !strings.HasPrefix(r.rest, symbol) {
		r.fail()
	}
	r.rest = r.rest[len(symbol):]
}

func (r *reader) fail() {
	err := pgsql.Errorf("42601", "syntax error in hstore, near %.20q", r.rest)
	err.Hint = `write "key"=>"value", with commas between pairs`
	pgsql.Abort(err)
}

// word reads a quoted text, or a bare one up to a space or the delimiter.
func (r *reader) word(delimiter string) (text string, quoted bool) {
	r.more()
	r.rest, quoted = strings.CutPrefix(r.rest, `"`)
	if quoted {
		text = r.until(`"`)
		r.expect(`"`)
		return text, true
	}
	text = r.until(spaces + delimiter)
	if text == "" {
		r.fail()
	}
	return text, false
}

// until reads up to one of the characters, unless a backslash precedes it.
func (r *reader) until(ends string) string {
	var text strings.Builder
	for r.rest != "" && strings.IndexByte(ends, r.rest[0]) < 0 {
		if r.rest == `\` {
			r.fail()
		}
		r.rest = strings.TrimPrefix(r.rest, `\`)
		text.WriteByte(r.rest[0])
		r.rest = r.rest[1:]
	}
	return text.String()
}
