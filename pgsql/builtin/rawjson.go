package builtin

import (
	"encoding/json"
	"strings"

	"trivet/pgsql"
	"trivet/pgsql/types"
)

// rawJSON is a valid JSON document that is searched as text. As a tree it would need up to fifty
// times its size.
type rawJSON string

// raw validates a JSON argument and returns it unparsed.
func (a Args) raw(i int) rawJSON {
	text := a.Text(i)
	bound(strings.Count(text, ","), types.MaxElements)
	if !json.Valid([]byte(text)) { // as in [Args.document], what follows the first value is ignored
		var first json.RawMessage
		if json.NewDecoder(strings.NewReader(text)).Decode(&first) != nil {
			pgsql.Abort(errJSON(text))
		}
		text = string(first)
	}
	return rawJSON(strings.TrimSpace(text))
}

// member returns the last value that an object has for a key.
func (r rawJSON) member(key string) (value rawJSON, found bool) {
	isKey, wanted := true, false
	for item := range types.JSONItems(string(r)) {
		if isKey {
			wanted = types.JSONText(item) == key
		} else if wanted {
			value, found = rawJSON(item), true
		}
		isKey = !isKey
	}
	return value, found
}

// contains implements the operator @> below the top level of the documents.
func (r rawJSON) contains(part any) bool {
	switch part := part.(type) {
	case object:
		ok := r[0] == '{'
		for key, wanted := range part {
			var v rawJSON
			if ok {
				v, ok = r.member(key)
			}
			ok = ok && v.contains(wanted)
		}
		return ok
	case []any:
		ok := r[0] == '['
		for _, wanted := range part {
			ok = ok && r.hasElement(wanted)
		}
		return ok
	case json.Number:
		n := string(r)
		fractions := strings.ContainsAny(n, ".eE") || strings.ContainsAny(string(part), ".eE")
		return r.kind() == "number" &&
			(n == string(part) || fractions && types.Float(n) == types.Float(string(part)))
	case string:
		return r[0] == '"' && types.JSONText(string(r)) == part
	}
	return string(r) == canonical(part)
}

func (r rawJSON) hasElement(wanted any) bool {
	for item := range types.JSONItems(string(r)) {
		if rawJSON(item).contains(wanted) {
			return true
		}
	}
	return false
}

// kind returns the document's type name, as jsonb_typeof does.
func (r rawJSON) kind() string {
	switch r[0] {
	case '{':
		return "object"
	case '[':
		return "array"
	case '"':
		return "string"
	case 't', 'f':
		return "boolean"
	case 'n':
		return "null"
	}
	return "number"
}
