// Package rowtext reads and writes PostgreSQL's text format of a row, such as (1,,"a b"). A field is
// a string, or nil for NULL.
package rowtext

import "strings"

var escapes = strings.NewReplacer(`"`, `""`, `\`, `\\`)

// Join returns the text of a row.
func Join(fields []any) string {
	parts := make([]string, len(fields))
	for i, field := range fields {
		text, present := field.(string)
		if present && (text == "" || strings.ContainsAny(text, "(),\"\\ \t\r\n\v\f")) {
			text = `"` + escapes.Replace(text) + `"`
		}
		parts[i] = text
	}
	return "(" + strings.Join(parts, ",") + ")"
}

// Split is the reverse of [Join]. ok is false unless text is a row of count fields.
func Split(text string, count int) (fields []any, ok bool) {
	rest := strings.TrimSpace(text)
	if count == 0 {
		return nil, rest == "()"
	}
	fields = make([]any, count)
	separator := "("
	for i := range fields {
		if !strings.HasPrefix(rest, separator) {
			return nil, false
		}
		fields[i], rest = cutField(rest[1:])
		separator = ","
	}
	return fields, rest == ")"
}

// cutField reads up to the first comma or closing parenthesis outside quotes.
func cutField(s string) (field any, rest string) {
	var text []byte
	quoted := false
	for i := 0; i < len(s); i++ {
		switch c := s[i]; {
		case i+1 < len(s) && (c == '\\' || quoted && c == '"' && s[i+1] == '"'):
			i++
			text = append(text, s[i])
		case c == '"':
			quoted = !quoted
		case quoted || c != ',' && c != ')':
			text = append(text, c)
		case i == 0:
			return nil, s
		default:
			return string(text), s[i:]
		}
	}
	return nil, ""
}
