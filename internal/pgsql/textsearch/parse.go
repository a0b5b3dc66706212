package textsearch

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// operatorCharacters end a word of a query.
const operatorCharacters = "!&|()<"

// queryParser reads a query with operators.
type queryParser struct {
	reader
	config *Config // nil: words are lexemes already
	depth  int
}

// ParseQuery reads the text form of a query.
func ParseQuery(text string) *Query { return (*Config)(nil).Query(text) }

// Query reads a query and normalises its words, as to_tsquery does.
func (c *Config) Query(text string) *Query {
	p := &queryParser{reader: reader{text: text, rest: text, of: "tsquery"}, config: c}
	if !p.more() {
		return nil
	}
	q := p.above(0)
	if p.more() {
		p.fail()
	}
	q, _, _ = q.withoutStopWords()
	return q
}

// above reads an expression whose operators bind more tightly than a level.
func (p *queryParser) above(level int) *Query {
	if p.depth++; p.depth > maxNodes/10 {
		fail("54001", "the text search query is nested too deeply")
	}
	q := p.operand()
	for p.more() {
		op := map[byte]Operator{'&': And, '|': Or, '<': Phrase}[p.rest[0]]
		if op == operand || precedence[op] <= level {
			break
		}
		distance := 1
		p.rest = p.rest[1:]
		if op == Phrase && !p.accept("->") {
			distance = p.number()
			if !p.accept(">") {
				p.fail()
			}
		}
		q = Combine(op, q, p.above(precedence[op]), distance)
	}
	p.depth--
	return q
}

func (p *queryParser) operand() *Query {
	p.more()
	switch {
	case p.accept("!"):
		return Combine(Not, nil, p.above(precedence[Not]), 0)
	case p.accept("("):
		q := p.above(0)
		if !p.accept(")") {
			p.fail()
		}
		return q
	case strings.HasPrefix(p.rest, ":"):
		p.fail()
	}
	q := Query{lexeme: p.lexeme(operatorCharacters)}
	for more := p.accept(":"); more; {
		if weight := p.weight(); weight >= 0 {
			q.weights |= 1 << weight
		} else if more = p.accept("*"); more {
			q.prefix = true
		}
	}
	if p.config != nil {
		return cmp.Or(p.config.join(q.lexeme, Phrase, q), &Query{})
	} else if len(q.lexeme) > maxLexeme {
		fail("54000", "word is too long in tsquery: %.100q", p.text)
	}
	return &q
}

// join returns the lexemes of a text with an operator between them. Each has the modifiers of like.
func (c *Config) join(text string, op Operator, like Query) (q *Query) {
	last := 0
	for lexeme, at := range c.lexemes(text) {
		next := like
		next.lexeme = lexeme
		q, last = Combine(op, q, &next, at-last), at
	}
	return q
}

// Words returns the query for all words of a text, with [And] or [Phrase] between them.
func (c *Config) Words(text string, op Operator) *Query { return c.join(text, op, Query{}) }

// WebQuery reads a query as search engines do: with "phrases", or, and -word. Every text is valid.
func (c *Config) WebQuery(text string) *Query {
	var alternatives, all *Query
	r, negations, follows := reader{rest: text}, 0, false
	for r.more() {
		var words string
		switch {
		case follows && startsWithOr(r.rest):
			alternatives, all = Combine(Or, alternatives, all, 0), nil
			r.rest, follows = r.rest[len("or"):], false
			continue
		case r.accept("-"):
			negations, follows = negations+1, false
			continue
		case among(rune(r.rest[0]), operatorCharacters):
			r.rest = r.rest[1:]
			continue
		case r.accept(`"`):
			words, r.rest, _ = strings.Cut(r.rest, `"`)
		default:
			words, r.rest = cutWord(r.rest)
		}
		q := c.Words(words, Phrase)
		for ; negations > 0; negations-- {
			q = Combine(Not, nil, q, 0)
		}
		all, follows = Combine(And, all, q, 0), true
	}
	return Combine(Or, alternatives, all, 0)
}

// startsWithOr reports whether a text begins with the word "or", and has more after it.
func startsWithOr(text string) bool {
	if len(text) < 3 || !strings.EqualFold(text[:2], "or") {
		return false
	}
	next, size := utf8.DecodeRuneInString(text[2:])
	return !isAlnum(next) && !among(next, "-_") && strings.TrimSpace(text[2+size:]) != ""
}

func cutWord(text string) (word, rest string) {
	for i, r := range text {
		if i > 0 && (unicode.IsSpace(r) || among(r, operatorCharacters+`":`)) {
			return text[:i], text[i:]
		}
	}
	return text, ""
}
