package contentline

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// Property is one unfolded content line. Text, Split and Param accept a nil receiver.
type Property struct {
	Group  string // "item1" of item1.EMAIL
	Name   string // in upper case
	Params []Param
	Value  string // as it is written, with its escapes
}

// Param is a property parameter. In vCard 2.1 it may have no values.
type Param struct {
	Name   string // in upper case
	Values []string
}

var (
	escape = strings.NewReplacer(`\`, `\\`, ";", `\;`, ",", `\,`, "\r\n", `\n`, "\n", `\n`,
		"\r", `\n`)
	unescape = strings.NewReplacer(`\\`, `\`, `\;`, ";", `\,`, ",", `\:`, ":", `\n`, "\n",
		`\N`, "\n")
	escapeParam   = strings.NewReplacer("^", "^^", "\n", "^n", `"`, "^'")
	unescapeParam = strings.NewReplacer("^^", "^", "^n", "\n", "^'", `"`)
)

// Escape escapes text for use as a value. Multiple fields are joined with semicolons.
func Escape(fields ...string) string {
	escaped := make([]string, len(fields))
	for i, f := range fields {
		escaped[i] = escape.Replace(f)
	}
	return strings.Join(escaped, ";")
}

// Parse parses an unfolded line. It returns nil if the line is not a property.
func Parse(line string) *Property {
	end := strings.IndexAny(line, ";:")
	name := strings.TrimRight(line[:max(end, 0)], " ")
	dot := strings.LastIndexByte(name, '.')
	if dot == len(name)-1 || strings.ContainsFunc(name, notInName) {
		return nil
	}
	p := &Property{Group: name[:max(dot, 0)], Name: strings.ToUpper(name[dot+1:])}
	rest := line[end:]
	for strings.HasPrefix(rest, ";") {
		var param Param
		if param, rest = cutParam(rest[1:]); param.Name != "" {
			p.Params = append(p.Params, param)
		}
	}
	if !strings.HasPrefix(rest, ":") {
		return nil
	}
	p.Value = rest[1:]
	return p
}

func notInName(r rune) bool {
	return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' ||
		r == '-' || r == '_' || r == '.')
}

func cutParam(text string) (p Param, rest string) {
	end := strings.IndexAny(text, "=;:")
	if end < 0 {
		return p, ""
	}
	p.Name, rest = strings.ToUpper(strings.TrimSpace(text[:end])), text[end:]
	for rest[0] == '=' || rest[0] == ',' {
		value := ""
		if rest = rest[1:]; strings.HasPrefix(rest, `"`) {
			if quoted, after, closed := strings.Cut(rest[1:], `"`); closed {
				value, rest = quoted, after
			}
		}
		if end = strings.IndexAny(rest, ",;:"); end < 0 {
			return p, ""
		}
		value, rest = value+rest[:end], rest[end:]
		if strings.Contains(value, "^") {
			value = unescapeParam.Replace(value)
		}
		p.Values = append(p.Values, value)
	}
	return p, rest
}

// Text returns the unescaped value as valid UTF-8.
func (p *Property) Text() string {
	if p == nil {
		return ""
	}
	return plain(p.Value)
}

func plain(value string) string {
	if strings.Contains(value, `\`) {
		value = unescape.Replace(value)
	}
	return strings.TrimSpace(strings.ToValidUTF8(value, "\ufffd"))
}

// Split returns the texts between separators: ';' for fields, ',' for lists.
func (p *Property) Split(separator byte) (texts []string) {
	if p == nil {
		return nil
	}
	start := 0
	for i := 0; i < len(p.Value); i++ {
		switch p.Value[i] {
		case '\\':
			i++
		case separator:
			texts, start = append(texts, plain(p.Value[start:i])), i+1
		}
	}
	return append(texts, plain(p.Value[start:]))
}

// Param returns all values of a parameter, with commas between them.
func (p *Property) Param(name string) string {
	if p == nil {
		return ""
	}
	var values []string
	for _, param := range p.Params {
		if param.Name == name {
			values = append(values, param.Values...)
		}
	}
	return strings.ToValidUTF8(strings.Join(values, ","), "\ufffd")
}

// SetParam replaces a parameter, or removes it if values is empty or starts with "". It returns p.
func (p *Property) SetParam(name string, values ...string) *Property {
	named := func(param Param) bool { return param.Name == name }
	at := slices.IndexFunc(p.Params, named)
	if at < 0 {
		at = len(p.Params)
	}
	p.Params = slices.DeleteFunc(p.Params, named)
	if len(values) > 0 && values[0] != "" {
		p.Params = slices.Insert(p.Params, at, Param{name, values})
	}
	return p
}

// Clone returns a copy that can be changed.
func (p *Property) Clone() *Property {
	return &Property{p.Group, p.Name, slices.Clone(p.Params), p.Value}
}

// String returns the unfolded line. Control characters are removed, so a value cannot inject a
// line.
func (p *Property) String() string {
	var b strings.Builder
	if p.Group != "" {
		b.WriteString(p.Group + ".")
	}
	b.WriteString(p.Name)
	for _, param := range p.Params {
		b.WriteString(";" + param.Name)
		separator := "="
		for _, v := range param.Values {
			if v = escapeParam.Replace(v); strings.ContainsAny(v, ",;:") {
				v = `"` + v + `"`
			}
			b.WriteString(separator + v)
			separator = ","
		}
	}
	b.WriteString(":" + p.Value)
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\t' {
			return -1
		}
		return r
	}, b.String())
}

// Append appends the line to a buffer, folded at 75 bytes on character boundaries.
func (p *Property) Append(to []byte) []byte {
	line := p.String()
	for width := 75; len(line) > width; width = 74 {
		for !utf8.RuneStart(line[width]) {
			width--
		}
		to, line = append(append(to, line[:width]...), "\r\n "...), line[width:]
	}
	return append(append(to, line...), "\r\n"...)
}
