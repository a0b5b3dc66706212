package types

import (
	"encoding/json"
	"iter"
	"strings"
	"unicode/utf8"
)

// JSONString writes a text as JSON, with no more escapes than SQLite uses.
func JSONString(text string) string {
	if Escapes(text) == 0 {
		return `"` + text + `"`
	}
	var b strings.Builder
	encoder := json.NewEncoder(&b)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // a string into memory cannot fail
	return strings.TrimSuffix(b.String(), "\n")
}

// Escapes returns how many characters of a text [JSONString] replaces, by up to six bytes each.
func Escapes(text string) (count int) {
	for _, r := range text {
		if r < ' ' || r == '"' || r == '\\' || r == utf8.RuneError || r == '\u2028' || r == '\u2029' {
			count++
		}
	}
	return count
}

// JSONText returns the text of a valid JSON string.
func JSONText(quoted string) (text string) {
	if text = quoted[1 : len(quoted)-1]; strings.IndexByte(text, '\\') < 0 && utf8.ValidString(text) {
		return text
	}
	var decoded string
	_ = json.Unmarshal([]byte(quoted), &decoded) // it is valid
	return decoded
}

// JSONItems yields the elements of a valid JSON array, or the keys and values of an object in
// turn, as they are written. It allocates nothing.
func JSONItems(container string) iter.Seq[string] {
	return func(yield func(string) bool) {
		depth, start := 0, 1
		for i := 1; i < len(container); i++ {
			switch c := container[i]; {
			case c == '"':
				for i++; container[i] != '"'; i++ {
					if container[i] == '\\' {
						i++
					}
				}
			case c == '[', c == '{':
				depth++
			case depth > 0 && (c == ']' || c == '}'):
				depth--
			case depth == 0 && (c == ',' || c == ':' || c == ']' || c == '}'):
				if item := strings.TrimSpace(container[start:i]); item == "" || !yield(item) {
					return
				}
				start = i + 1
			}
		}
	}
}
