package types

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"trivet/internal/pgsql/decimal"
	"trivet/pgsql"
)

// maxJSONDepth limits the nesting of a jsonb, each level of which costs a pass over its text.
const maxJSONDepth = 200

// normalJSON returns a document as PostgreSQL prints a jsonb.
func normalJSON(text string) (string, error) {
	if err := checkEncoding(text); err != nil {
		return "", err
	} else if !json.Valid([]byte(text)) {
		return "", Of(JSON).invalid(text)
	} else if strings.Count(text, ",") > MaxElements {
		return "", ErrTooManyElements
	}
	return string(appendNormal(make([]byte, 0, len(text)), strings.TrimSpace(text), 0)), nil
}

func appendNormal(out []byte, item string, depth int) []byte {
	if depth > maxJSONDepth || len(out) > maxArray {
		pgsql.Abort(pgsql.Errorf("54000", "a jsonb has at most %d levels and %d MiB", maxJSONDepth,
			maxArray>>20))
	}
	separator := ""
	switch item[0] {
	case '"':
		return append(out, normalString(item)...)
	case '[':
		out = append(out, '[')
		for element := range JSONItems(item) {
			out, separator = appendNormal(append(out, separator...), element, depth+1), ", "
		}
		return append(out, ']')
	case '{':
		out = append(out, '{')
		for _, m := range normalMembers(item) {
			out = append(append(append(out, separator...), normalString(m.quoted)...), ": "...)
			out, separator = appendNormal(out, m.value, depth+1), ", "
		}
		return append(out, '}')
	case 't', 'f', 'n':
		return append(out, item...)
	}
	return append(out, pgsql.Must(decimal.Parse(item)).String()...)
}

type member struct{ key, quoted, value string }

// normalMembers returns the last member with each key, shorter keys first.
func normalMembers(object string) (members []member) {
	key := ""
	for item := range JSONItems(object) {
		if key == "" {
			key = item
		} else {
			members, key = append(members, member{JSONText(key), key, item}), ""
		}
	}
	slices.Reverse(members)
	slices.SortStableFunc(members, func(a, b member) int {
		return cmp.Or(len(a.key)-len(b.key), strings.Compare(a.key, b.key))
	})
	return slices.CompactFunc(members, func(a, b member) bool { return a.key == b.key })
}

var lineSeparators = strings.NewReplacer(`\\`, `\\`, `\u2028`, "\u2028", `\u2029`, "\u2029")

func normalString(quoted string) string {
	if !strings.Contains(quoted, `\`) {
		return quoted
	}
	text := JSONText(quoted)
	if strings.IndexByte(text, 0) >= 0 {
		pgsql.Abort(pgsql.Errorf("22P05", `\u0000 cannot be converted to text`))
	}
	return lineSeparators.Replace(JSONString(text))
}
