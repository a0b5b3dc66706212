package syntax

import (
	"slices"
	"strings"
)

// identifier parses an unqualified name. Like SQLite, it also accepts a string.
func (p *parser) identifier() string { return p.label(p.Peek(-1).Is(".")) }

// label is like identifier. takesAnyWord says that PostgreSQL allows its reserved words here.
func (p *parser) label(takesAnyWord bool) string {
	if kind := p.Peek(0).Kind; kind != Word && kind != Quoted && kind != String {
		p.Unexpected()
	}

	t := p.Next()
	if p.PostgreSQL {
		p.checkName(takesAnyWord)
		return t.Folded()
	}
	return t.Value()
}

// Folded returns the name that a token stands for in PostgreSQL, which converts the ASCII letters
// of an unquoted name to lower case.
func (t Token) Folded() string {
	if t.isLongName() {
		t = t.truncated()
	}

	if t.Kind != Word {
		return t.Value()
	}

	return strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r | 0x20
		}
		return r
	}, t.Text)
}

// maxName is the length in bytes to which PostgreSQL cuts a name.
const maxName = 63

// isLongName reports whether the token is a name that must be truncated. Trivet's own names are exempt.
func (t Token) isLongName() bool {
	if len(t.Text) <= maxName {
		return false
	}

	isName := t.Kind == Word || t.Text[0] == '"' && t.Kind == Quoted
	return isName && len(t.Value()) > maxName &&
		!strings.HasPrefix(t.Value(), "trivet_") && !strings.HasPrefix(t.Value(), "trivet:")
}

func (t Token) truncated() Token {
	name := strings.ToValidUTF8(t.Value()[:maxName], "")
	t.Text = name
	if t.Kind == Quoted {
		t.Text = QuoteName(name)
	}
	return t
}

// truncateNames cuts the long names in a statement. Spaces keep the rest in its place.
func truncateNames(sql string, tokens []Token) string {
	out := []byte(sql)
	for _, t := range tokens {
		if t.isLongName() {
			short := t.truncated().Text
			copy(out[t.Pos:], short+strings.Repeat(" ", len(t.Text)-len(short)))
		}
	}
	return string(out)
}

// identifiers reads names in parentheses, if there are any.
func (p *parser) identifiers() []string {
	if !p.Sees("(") {
		return nil
	}
	return parenList(p, p.identifier)
}

// name parses a qualified name. The schema [Tree.Namespace] is the database itself, so it is dropped.
func (p *parser) name() *Name {
	n := p.nameWith(p.seesNamespace(), false)
	p.checkParts(n.Span, 2)
	return n
}

// seesNamespace reports whether the name of the database's schema and a dot come next.
func (p *parser) seesNamespace() bool {
	return p.Peek(1).Is(".") &&
		(p.Peek(0).Folded() == p.Namespace || !p.PostgreSQL && strings.EqualFold(p.Peek(0).Value(), p.Namespace))
}

// nameWith parses a qualified name, which begins with the database's schema if qualified is true.
// takesAnyWord is as in [parser.label].
func (p *parser) nameWith(qualified, takesAnyWord bool) *Name {
	from := p.At
	n := &Name{}
	if qualified {
		p.At++
		p.checkName(true)
		p.At++
		p.markNoise(from)
	}

	for {
		n.Quoted = p.Peek(0).Kind != Word
		n.Qualifier = n.Name
		n.Name = p.label(takesAnyWord || p.At > from)
		if p.Sees(".", "*") || !p.Accept(".") {
			n.Span = p.spanFrom(from)
			return n
		}
	}
}

// tableName reads [ONLY] name.
func (p *parser) tableName() *Name {
	if next := p.Peek(1); next.Kind == Quoted || next.Kind == Word && !Reserved(next.Text) {
		p.acceptNoise("ONLY")
	}
	return p.name()
}

// typeWords lists the words that continue a type name in any context.
var typeWords = [][]string{
	{"PRECISION"}, {"VARYING"}, {"WITH", "TIME", "ZONE"}, {"WITHOUT", "TIME", "ZONE"},
}

// typeName parses a type. If anyWords is true, the name may consist of any words, as in SQLite.
func (p *parser) typeName(anyWords bool) TypeName {
	from := p.At
	var name strings.Builder
	oneBit := p.PostgreSQL && p.Sees("bit") && !p.Peek(1).Is("(") && !p.Peek(1).Is("varying")
	name.WriteString(p.name().Name)

	if oneBit { // bit means bit(1), whereas "bit" in quotes has any length
		name.WriteString("(1)")
	}

	for {
		at := p.At
		switch {
		case p.Accept("("):
			p.skipPast(")")
			p.checkModifier(at)
		case p.Accept("[", "]"):
		case p.PostgreSQL && p.arraySuffix():
			name.WriteString("[]")
			continue
		case slices.ContainsFunc(typeWords, func(words []string) bool {
			return p.Accept(words...)
		}):
		case anyWords && p.seesTypeWord():
			p.At++
		default:
			return TypeName{p.spanFrom(from), name.String()}
		}

		for _, t := range p.Tree.Tokens[at:p.At] {
			if t.Kind == Word {
				name.WriteByte(' ')
			}
			name.WriteString(t.Text)
		}
	}
}

// arraySuffix reads [3], ARRAY or ARRAY[3] after a type. PostgreSQL ignores the size.
func (p *parser) arraySuffix() bool {
	word := p.Accept("ARRAY")
	if p.Sees("[") && p.Peek(1).Kind == Number && p.Peek(2).Is("]") {
		p.At += 3
		p.checkDimension()
		return true
	}

	if word && (p.Sees("[") || p.Peek(-2).Is("]") || p.Peek(-2).Is("ARRAY")) {
		p.slip(p.last(), "", "%s cannot follow this type; write a comma or an operator")
	}
	return word
}

func (p *parser) seesTypeWord() bool {
	return p.Peek(0).Kind == Word && !Reserved(p.Peek(0).Text) && !p.Sees("GENERATED")
}

// bytewiseCollations lists the PostgreSQL collations that sort like SQLite's default.
var bytewiseCollations = NewKeywords("default C POSIX ucs_basic")

// collation reads COLLATE name, if it comes next.
func (p *parser) collation() bool {
	from := p.At
	if !p.Accept("COLLATE") {
		return false
	}

	if bytewiseCollations.Has(p.name().Name) {
		p.markNoise(from)
	}
	if t := p.Peek(-1); t.Is("C") || t.Is("POSIX") {
		p.slipWith("42704", p.last(), QuoteName(strings.ToUpper(t.Text)), "the collation %s needs double quotes; add them")
	}
	return true
}
