package syntax

import (
	"slices"
	"strings"

	"trivet/pgsql"
)

// Limits of a statement. SQLite is left to judge one that is nested deeper or has more parts.
const (
	MaxSize   = 1 << 20
	maxDepth  = 1000
	maxParts  = 10_000 // columns and constraints
	maxParams = 32766
)

// ErrTooLong is returned for a statement longer than [MaxSize].
var ErrTooLong = pgsql.Errorf("54000", "the statement is longer than %d bytes", MaxSize)

// parser is a recursive descent parser. It stops at the first error, through [pgsql.Abort].
type parser struct {
	*Tree
	at      int
	depth   int
	deepest int // greatest leaf depth in the current expression
	parts   int
}

// The grammar has three parts, each of which uses the one before.
type (
	expressions struct{ *parser }
	queries     struct{ expressions }
	definitions struct{ queries }
)

// Parse parses one statement. Errors have SQLSTATE 42601, 0A000 for a recognised but unsupported
// feature, or 54000 for [ErrTooLong].
func Parse(sql string) (tree *Tree, err error) { return parse(sql, false, "public") }

// ParsePostgreSQL is like [Parse] for a database of the dialect postgresql. It folds unquoted names
// to lower case.
func ParsePostgreSQL(sql string) (*Tree, error) { return parse(sql, true, "public") }

// ParseInSchema is like [ParsePostgreSQL] for a database with the given main schema.
func ParseInSchema(sql, namespace string) (*Tree, error) { return parse(sql, true, namespace) }

func parse(sql string, postgres bool, namespace string) (tree *Tree, err error) {
	defer pgsql.Recover(&err)
	if len(sql) > MaxSize {
		return nil, ErrTooLong
	}
	if postgres {
		sql = flattenComments(sql)
	}
	tokens := slices.AppendSeq(make([]Token, 0, min(len(sql)/3, 256)), Scan(sql))
	if postgres && slices.ContainsFunc(tokens, Token.isLongName) {
		sql = truncateNames(sql, tokens)
		tokens = slices.Collect(Scan(sql))
	}
	p := &parser{Tree: &Tree{Source: sql, Tokens: tokens, PostgreSQL: postgres, Namespace: namespace}}
	for p.accept(";") {
	}
	p.Root = definitions{queries{expressions{p}}}.statement()
	for p.accept(";") {
	}
	if p.Root != nil && p.peek(0).Kind != End {
		p.fail()
	}
	return p.Tree, nil
}

func (p *parser) peek(ahead int) Token {
	if p.at+ahead < len(p.Tokens) {
		return p.Tokens[p.at+ahead]
	}
	return Token{Pos: len(p.Source)}
}

func (p *parser) next() Token {
	if p.peek(0).Kind == End {
		p.fail()
	}
	p.at++
	return p.Tokens[p.at-1]
}

// keyword consumes the next token and returns it in upper case.
func (p *parser) keyword() string { return strings.ToUpper(p.next().Text) }

// sees reports whether these words come next.
func (p *parser) sees(words ...string) bool {
	for i, word := range words {
		if !p.peek(i).Is(word) {
			return false
		}
	}
	return true
}

func (p *parser) seesAny(words ...string) bool { return slices.ContainsFunc(words, p.peek(0).Is) }

// accept consumes these words if they come next, and reports whether it did.
func (p *parser) accept(words ...string) bool {
	if !p.sees(words...) {
		return false
	}
	p.at += len(words)
	return true
}

func (p *parser) acceptAny(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return p.accept(word) })
}

func (p *parser) expect(words ...string) {
	if !p.accept(words...) {
		p.fail()
	}
}

// acceptNoise is like accept, and marks the words to be omitted for SQLite.
func (p *parser) acceptNoise(words ...string) {
	if from := p.at; p.accept(words...) {
		p.noise(from)
	}
}

func (p *parser) noise(from int) { p.Noise = append(p.Noise, p.since(from)) }

func (p *parser) since(from int) Span { return Span{from, p.at} }

func (p *parser) atEnd() bool { return p.peek(0).Kind == End || p.sees(";") }

func (p *parser) fail() {
	err := pgsql.Errorf("42601", "syntax error at or near %.40q", p.peek(0).Text)
	if p.peek(0).Kind == End {
		err.Message = "syntax error at end of input"
	}
	err.Offset = p.peek(0).Pos + 1
	pgsql.Abort(err)
}

func refuse(feature, hint string) { pgsql.Abort(pgsql.Unsupported(feature, hint)) }

// descend enters a level of the tree, and returns the depth to restore.
func (p *parser) descend() int {
	p.depth++
	p.reach(p.depth)
	return p.depth - 1
}

// reach records a leaf at depth, and aborts if that is too deep.
func (p *parser) reach(depth int) {
	if p.deepest = max(p.deepest, depth); depth > maxDepth {
		pgsql.Abort(pgsql.Errorf("42601", "the statement is nested too deeply"))
	}
}

func (p *parser) ascend(depth int) { p.depth = depth }

// list reads one item or more, with commas between them.
func list[T any](p *parser, item func() T) []T {
	items := []T{item()}
	for p.accept(",") {
		items = append(items, item())
	}
	return items
}

// enclosed reads a list in parentheses, which may be empty.
func enclosed[T any](p *parser, item func() T) (items []T) {
	if p.expect("("); !p.sees(")") {
		items = list(p, item)
	}
	p.expect(")")
	return items
}

// identifier parses an unqualified name. Like SQLite, it also accepts a string.
func (p *parser) identifier() string {
	if kind := p.peek(0).Kind; kind != Word && kind != Quoted && kind != String {
		p.fail()
	}
	if p.PostgreSQL {
		return p.next().Folded()
	}
	return p.next().Value()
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

func (t Token) isLongName() bool {
	return len(t.Text) > maxName && (t.Kind == Word || t.Text[0] == '"' && t.Kind == Quoted) &&
		len(t.Value()) > maxName && !strings.HasPrefix(t.Value(), "trivet_") && !strings.HasPrefix(t.Value(), "trivet:")
}

func (t Token) truncated() Token {
	name := strings.ToValidUTF8(t.Value()[:maxName], "")
	if t.Text = name; t.Kind == Quoted {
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
	if !p.sees("(") {
		return nil
	}
	return enclosed(p, p.identifier)
}

// name parses a qualified name. The schema [Tree.Namespace] is the database itself, so it is dropped.
func (p *parser) name() *Name { return p.nameWith(p.seesNamespace()) }

// seesNamespace reports whether the name of the database's schema and a dot come next.
func (p *parser) seesNamespace() bool {
	return p.peek(1).Is(".") &&
		(p.peek(0).Folded() == p.Namespace || !p.PostgreSQL && strings.EqualFold(p.peek(0).Value(), p.Namespace))
}

// nameWith parses a qualified name, which begins with the database's schema if qualified is true.
func (p *parser) nameWith(qualified bool) *Name {
	from, n := p.at, &Name{}
	if qualified {
		p.at += 2
		p.noise(from)
	}
	for {
		n.Quoted = p.peek(0).Kind != Word
		n.Qualifier, n.Name = n.Name, p.identifier()
		if p.sees(".", "*") || !p.accept(".") {
			n.Span = p.since(from)
			return n
		}
	}
}

// tableName reads [ONLY] name.
func (p *parser) tableName() *Name {
	if next := p.peek(1); next.Kind == Quoted || next.Kind == Word && !Reserved(next.Text) {
		p.acceptNoise("ONLY")
	}
	return p.name()
}

// typeWords lists the words that continue a type name in any context.
var typeWords = [][]string{
	{"PRECISION"}, {"VARYING"}, {"WITH", "TIME", "ZONE"}, {"WITHOUT", "TIME", "ZONE"},
}

// typeName parses a type. If free is true, the name may consist of any words, as in SQLite.
func (p *parser) typeName(free bool) TypeName {
	from := p.at
	var name strings.Builder
	oneBit := p.PostgreSQL && p.sees("bit") && !p.peek(1).Is("(") && !p.peek(1).Is("varying")
	name.WriteString(p.name().Name)
	if oneBit { // in quotes, it has any length
		name.WriteString("(1)")
	}
	for {
		at := p.at
		switch {
		case p.accept("("):
			for !p.next().Is(")") {
			}
		case p.accept("[", "]"):
		case p.PostgreSQL && p.arraySuffix():
			name.WriteString("[]")
			continue
		case slices.ContainsFunc(typeWords, func(words []string) bool {
			return p.accept(words...)
		}):
		case free && p.seesTypeWord():
			p.at++
		default:
			return TypeName{p.since(from), name.String()}
		}
		for _, t := range p.Tokens[at:p.at] {
			if t.Kind == Word {
				name.WriteByte(' ')
			}
			name.WriteString(t.Text)
		}
	}
}

// arraySuffix reads [3], ARRAY or ARRAY[3] after a type. PostgreSQL ignores the size.
func (p *parser) arraySuffix() bool {
	word := p.accept("ARRAY")
	if p.sees("[") && p.peek(1).Kind == Number && p.peek(2).Is("]") {
		p.at += 3
		return true
	}
	return word
}

func (p *parser) seesTypeWord() bool {
	return p.peek(0).Kind == Word && !Reserved(p.peek(0).Text) && !p.sees("GENERATED")
}

// bytewise lists the PostgreSQL collations that sort like SQLite's default.
var bytewise = NewKeywords("default C POSIX ucs_basic")

// collation reads COLLATE name, if it comes next.
func (p *parser) collation() bool {
	from := p.at
	if !p.accept("COLLATE") {
		return false
	}
	if bytewise.Has(p.name().Name) {
		p.noise(from)
	}
	return true
}
