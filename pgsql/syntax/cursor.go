package syntax

import (
	"slices"
	"strings"

	"trivet/pgsql"
)

// Cursor reads tokens for a parser. Its methods fail through [pgsql.Abort].
// It is not safe for concurrent use.
type Cursor struct {
	Source string
	Tokens []Token
	At     int // the index of the next token
}

// Peek returns a token before or after the cursor, or an empty one.
func (c *Cursor) Peek(ahead int) Token {
	if i := c.At + ahead; i >= 0 && i < len(c.Tokens) {
		return c.Tokens[i]
	}
	return Token{Pos: len(c.Source)}
}

// Done reports whether all tokens have been read.
func (c *Cursor) Done() bool { return c.At >= len(c.Tokens) }

// Next consumes a token.
func (c *Cursor) Next() Token {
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

// Text consumes a string literal.
func (c *Cursor) Text() string {
	if c.Peek(0).Kind != String {
		c.Unexpected()
	}
	return c.Next().Value()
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

// Keyword consumes a token, and returns it in upper case.
func (c *Cursor) Keyword() string { return strings.ToUpper(c.Next().Text) }

// AcceptAny consumes one of these words if it comes next, and reports whether it did.
func (c *Cursor) AcceptAny(words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return c.Accept(word) })
}
