package routine

import (
	"slices"
	"strings"

	"trivet/internal/pgsql/namespace"
	"trivet/pgsql"
	"trivet/pgsql/syntax"
)

// Cursor reads the tokens of a definition or a body. Its methods fail through [pgsql.Abort].
type Cursor struct {
	Source string
	Tokens []syntax.Token
	At     int
}

// NewCursor returns a cursor at the start of source. Unlike in SQL, ".." is a token.
func NewCursor(source string) *Cursor {
	c := &Cursor{Source: source}
	for from, more := 0, true; more; {
		more = false
		for t := range syntax.Scan(source[from:]) {
			t.Pos += from
			dots := strings.Index(source[t.Pos:min(t.End()+1, len(source))], "..")
			if dots < 0 || t.Kind != syntax.Number && !t.Is(".") {
				c.Tokens = append(c.Tokens, t)
				continue
			}
			if t.Text = t.Text[:dots]; dots > 0 {
				c.Tokens = append(c.Tokens, t)
			}
			c.Tokens = append(c.Tokens, syntax.Token{Kind: syntax.Symbol, Text: "..", Pos: t.End()})
			from, more = t.End()+2, true
			break
		}
	}
	return c
}

// Peek returns a token before or after the cursor, or an empty one.
func (c *Cursor) Peek(ahead int) syntax.Token {
	if i := c.At + ahead; i >= 0 && i < len(c.Tokens) {
		return c.Tokens[i]
	}
	return syntax.Token{Pos: len(c.Source)}
}

// Done reports whether all tokens have been read.
func (c *Cursor) Done() bool { return c.At >= len(c.Tokens) }

// Next consumes a token.
func (c *Cursor) Next() syntax.Token {
	if c.Done() {
		c.Unexpected()
	}
	c.At++
	return c.Peek(-1)
}

// Sees reports whether these words come next.
func (c *Cursor) Sees(words ...string) bool {
	for i, word := range words {
		if !c.Peek(i).Is(word) {
			return false
		}
	}
	return true
}

// SeesAny reports whether one of these words comes next.
func (c *Cursor) SeesAny(words ...string) bool { return slices.ContainsFunc(words, c.Peek(0).Is) }

// Accept consumes these words if they come next, and reports whether it did.
func (c *Cursor) Accept(words ...string) bool {
	found := c.Sees(words...)
	if found {
		c.At += len(words)
	}
	return found
}

// Expect consumes these words, which must come next.
func (c *Cursor) Expect(words ...string) {
	for _, word := range words {
		if !c.Accept(word) {
			c.Unexpected()
		}
	}
}

// OneOf consumes one of these words, and returns it.
func (c *Cursor) OneOf(words ...string) string {
	i := slices.IndexFunc(words, c.Peek(0).Is)
	if i < 0 {
		c.Unexpected()
	}
	c.At++
	return words[i]
}

// Name consumes an identifier.
func (c *Cursor) Name() string {
	if !isName(c.Peek(0)) {
		c.Unexpected()
	}
	return c.Next().Folded()
}

// ObjectName consumes a name that may be qualified by a schema, and returns it as a written name.
func (c *Cursor) ObjectName() string {
	name := c.Name()
	if !c.Accept(".") {
		return name
	} else if name == "pg_catalog" {
		return c.Name()
	}
	return namespace.Join(name, c.Name())
}

// Text consumes a string literal.
func (c *Cursor) Text() string {
	if c.Peek(0).Kind != syntax.String {
		c.Unexpected()
	}
	return c.Next().Value()
}

// Until consumes the tokens before a semicolon, an unmatched bracket or one of the words, and
// returns their text. Words within brackets or CASE … END do not count.
func (c *Cursor) Until(words ...string) string {
	from := c.At
	for depth := 0; !c.Done(); c.At++ {
		switch field := c.Peek(-1).Is(".") || c.Peek(-1).Is("AS"); {
		case field && isName(c.Peek(0)):
		case depth == 0 && (c.SeesAny(words...) || c.SeesAny(")", "]")), c.Sees(";"):
			return c.Since(from)
		case c.SeesAny("(", "[", "CASE"):
			depth++
		case c.SeesAny(")", "]", "END") && depth > 0:
			depth--
		}
	}
	return c.Since(from)
}

// Since returns the text from the token at an earlier position up to the cursor.
func (c *Cursor) Since(from int) string {
	if from >= c.At {
		return ""
	}
	return c.Source[c.Tokens[from].Pos:c.Peek(-1).End()]
}

// Fail aborts with err, at the position of the next token.
func (c *Cursor) Fail(err *pgsql.Error) {
	err.Offset = c.Peek(0).Pos + 1
	pgsql.Abort(err)
}

// Unexpected aborts with a syntax error at the next token.
func (c *Cursor) Unexpected() {
	if c.Done() {
		c.Fail(pgsql.Errorf("42601", "syntax error at end of input"))
	}
	c.Fail(pgsql.Errorf("42601", "syntax error at or near %.40q", c.Peek(0).Text))
}

func isName(t syntax.Token) bool { return t.Kind == syntax.Word || t.Kind == syntax.Quoted }

// InBody returns an error of a body with its position in the whole statement. body is the string
// that holds the body, or else its first token.
func InBody(err *pgsql.Error, body syntax.Token) *pgsql.Error {
	placed := *err
	if placed.Offset > 0 {
		placed.Offset += body.Pos
	}
	if placed.Offset > 0 && body.Kind == syntax.String {
		placed.Offset += max(strings.Index(body.Text, body.Value()), 1) // the opening quote
	}
	return &placed
}
